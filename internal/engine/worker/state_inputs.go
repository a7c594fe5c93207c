// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"time"

	"github.com/connectd/connectd/internal/engine/runtime"
	"github.com/connectd/connectd/internal/engine/validate"
)

// checkTimeout limits the time that a request waits for topic metadata. Tasks check the topics
// again when they start.
const checkTimeout = 10 * time.Second

// checkInputs adds an error for each reason why the stateful transforms cannot process the input
// topics as they are. Without it the tasks would fail.
func (w *Worker) checkInputs(ctx context.Context, infos *validate.ConfigInfos, config, resolved map[string]string) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	o := runtime.TaskOptions{Connector: config["name"], Config: resolved, Plugins: w.o.Plugins, Clusters: w.o.Clusters, Worker: w.o.Settings}
	errs, err := runtime.CheckInputs(ctx, o, w.o.Cluster)
	if err != nil {
		w.log.Info("failed to check the input topics of a stateful connector; its tasks will check them on start", "connector", config["name"], "error", err)
	}
	hidden := w.masker.Redactor(config, resolved)
	for _, e := range errs {
		infos.Add(e.Key, hidden.Hide(e.Error()))
	}
}
