// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"

	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/admin"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
	"github.com/connectd/connectd/internal/engine/worker/live"
	"github.com/connectd/connectd/internal/engine/worker/offsets"
	"github.com/connectd/connectd/internal/engine/worker/replay"
	"github.com/connectd/connectd/internal/engine/worker/resources"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/engine/worker/topicadmin"
)

// Herder is a running Worker, and the parts that handle the requests of the REST API for it. None of them knows the Worker.
type Herder struct {
	*Worker
	Catalog    *catalog.Catalog
	Connectors *admin.Connectors
	Statuses   *status.Reporter
	Offsets    *offsets.Editor
	Resources  *resources.Tracker
	Topics     *topicadmin.Admin
	Replays    *replay.Replayer
	Tasks      *live.Tasks
}

// Start reads the internal topics and starts the connectors. ctx only limits the start; use Stop to
// stop the worker.
func Start(ctx context.Context, o Options) (*Herder, error) {
	w := newWorker(o)
	var h *Herder
	statuses, err := w.open(ctx)
	if err == nil {
		h = assemble(w, statuses)
		err = h.Offsets.Import(ctx, o.OffsetsFile, o.StateDir)
	}
	if err != nil {
		w.close()
		w.leave()
		return nil, err
	}
	w.run()
	w.background(func(ctx context.Context) { h.Resources.Watch(ctx, w.changed) })
	return h, nil
}

// assemble gives each part what it needs.
func assemble(w *Worker, statuses *topics.Status) *Herder {
	o, c := &w.o, w.catalog
	h := &Herder{Worker: w, Catalog: c}
	h.Statuses = &status.Reporter{Catalog: c, Statuses: statuses, WorkerID: o.ID, Metrics: o.Metrics, History: o.History, Warnings: w.connectorWarnings, Homes: w.homes}
	h.Offsets = &offsets.Editor{Catalog: c, Cluster: o.Cluster, Offsets: w.offsets, Statuses: statuses, Consumer: o.Settings.Consumer, Log: w.log, Now: o.Now, Crash: o.Crash}
	h.Resources = &resources.Tracker{
		Catalog: c, Offsets: w.offsets, DiscardOffsets: h.Offsets.Discard, Leads: w.leads, Warnings: o.Warnings, WarningsOf: w.warningsOf, Log: w.log, Now: o.Now,
	}
	h.Connectors = &admin.Connectors{
		Catalog: c, Validator: w.validator, Resources: h.Resources, Cluster: o.Cluster, Clusters: o.Clusters,
		StartAt: h.Offsets.StartAt, Status: h.Statuses.Status, Removal: w.removal, ShowSecrets: o.ShowSecrets, Log: w.log,
	}
	h.Topics = &topicadmin.Admin{
		Catalog: c, Cluster: o.Cluster, Statuses: statuses, ConfigTopic: o.Config.Topic, OffsetsTopic: o.Offsets.Topic, StatusTopic: o.Status.Topic,
		ServiceTopics: o.ServiceTopics, Converters: o.Settings.Converters, Tracking: o.Tracking, TrackingReset: o.TrackingReset,
	}
	h.Replays = &replay.Replayer{Catalog: c, Cluster: o.Cluster, Offsets: w.offsets, Topics: h.Topics}
	h.Tasks = &live.Tasks{Catalog: c, Running: w.running, Readable: h.Topics.Readable}
	return h
}
