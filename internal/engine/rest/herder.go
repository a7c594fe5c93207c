// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/engine/worker"
	"github.com/connectd/connectd/internal/engine/worker/admin"
	"github.com/connectd/connectd/internal/engine/worker/live"
	"github.com/connectd/connectd/internal/engine/worker/replay"
	"github.com/connectd/connectd/internal/engine/worker/resources"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/engine/worker/topicadmin"
)

// Herder has the parts of a worker that handle the requests.
type Herder struct {
	Worker     Worker
	Catalog    Catalog
	Connectors Connectors
	Statuses   Statuses
	Offsets    Offsets
	Resources  Resources
	Topics     Topics
	Replays    Replays
	Tasks      Tasks
}

// HerderOf returns the parts of a running worker.
func HerderOf(h *worker.Herder) *Herder {
	return &Herder{h.Worker, h.Catalog, h.Connectors, h.Statuses, h.Offsets, h.Resources, h.Topics, h.Replays, h.Tasks}
}

// Worker is this member of the group.
type Worker interface {
	Health() error
	Leader(ctx context.Context) (url string, err error)
	Owner(ctx context.Context, connector string, task int) (url string, err error)
	Peers() []string
	URL() string
	RestartTask(ctx context.Context, name string, task int) error
}

// Catalog is the config topic.
type Catalog interface {
	Names() []string
	Sync(ctx context.Context) error
	access.Keys
}

// Connectors reads and changes configurations.
type Connectors interface {
	Info(name string) (admin.Info, error)
	Revision(name string) admin.Revision
	Create(ctx context.Context, name string, config map[string]string, target topics.Target, initial ...connect.Position) (admin.Info, error)
	Put(ctx context.Context, name string, config map[string]string, conditions ...admin.Condition) (info admin.Info, created bool, err error)
	Patch(ctx context.Context, name string, patch map[string]*string, conditions ...admin.Condition) (admin.Info, error)
	Delete(ctx context.Context, name string, conditions ...admin.Condition) error
	SetTarget(ctx context.Context, name string, target topics.Target) error
	Restart(ctx context.Context, r topics.Restart) (status.Status, error)
	TaskConfigs(name string) ([]admin.TaskConfig, error)
	Validate(ctx context.Context, plugin string, config map[string]string) (*validate.ConfigInfos, error)
}

// Statuses describes connectors and tasks.
type Statuses interface {
	Status(name string) (status.Status, error)
	TaskStatus(name string, task int) (status.TaskStatus, error)
	Reports(connector string) map[string]map[int]status.TaskReport
	Overview(since int64) status.Overview
	Pipeline(name string) (status.Pipeline, error)
	Activity(name string) status.StageActivity
}

// Offsets reads and changes offsets, and resets state.
type Offsets interface {
	Positions(ctx context.Context, name string) ([]connect.Position, error)
	AlterPositions(ctx context.Context, name string, ps []connect.Position, state string) (string, error)
	ResetPositions(ctx context.Context, name string) (string, error)
	ResetState(ctx context.Context, name, step string) (string, error)
}

// Resources knows what connectors have left in other systems.
type Resources interface {
	HasLeft(name string) bool
	Leftovers(ctx context.Context, name string) ([]resources.Leftover, error)
	DropLeftovers(ctx context.Context, name string) (resources.Dropped, error)
	DismissLeftovers(ctx context.Context, name string) error
}

// Topics reads and writes topics.
type Topics interface {
	AllTopics(ctx context.Context) ([]topicadmin.TopicInfo, error)
	Records(ctx context.Context, topic string, q browse.Query) (browse.Result, error)
	Write(ctx context.Context, topic string, n browse.NewRecords) error
	DeleteTopic(ctx context.Context, topic string) error
	ActiveTopics(name string) ([]string, error)
	OwnTopics(mine func(connector string) bool) topicadmin.OwnTopics
	ResetTopics(ctx context.Context, name string) error
}

// Replays replays error records.
type Replays interface {
	Replay(ctx context.Context, name string, q replay.ReplayRequest) (replay.Replay, error)
	Replayed(ctx context.Context, name string) (map[int32]replay.OffsetSet, error)
}

// Tasks passes requests to the tasks that run on this worker.
type Tasks interface {
	StateStores(name string) ([]live.StateStore, error)
	ReadState(ctx context.Context, name string, q live.StateQuery, fn func(live.StateEntry) bool) error
	StateHere(name string) (live.StateHere, error)
	ReadStateHere(ctx context.Context, name string, q live.StateQuery, fn func(live.StateEntry) bool) error
	Signal(ctx context.Context, name string, s connect.Signal) error
	Tap(ctx context.Context, name string, q live.TapQuery, opened func(), fn func(trace.Trace) bool) error
}

// usage returns what decides about the rights for topics.
func (h *Herder) usage() access.TopicUsage {
	return struct {
		Catalog
		Topics
	}{h.Catalog, h.Topics}
}
