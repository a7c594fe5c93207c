// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/kafka"
)

// Kinds of warnings about the worker itself.
const (
	warnKafkaUnavailable  = "kafka_unavailable"
	warnBrokerUnavailable = "broker_unavailable"
	warnSessionKey        = "session_key_not_written"
	warnTopicsShared      = "internal_topics_shared"
)

// strangerDelay is how long a worker that is not known may be a new member of the group.
const strangerDelay = 5 * time.Second

// Health returns nil if the worker is healthy, otherwise the reason. It does not block.
func (w *Worker) Health() error {
	if err := w.o.Cluster.Unreachable(); err != nil {
		return err
	}
	var errs []error
	if w.group != nil {
		errs = append(errs, w.group.Err())
	}
	for _, f := range w.followers {
		err := f.Err()
		var denied *kafka.DeniedError
		if err != nil && !errors.As(err, &denied) { // it continues by itself once it has the right
			err = fmt.Errorf("%w. %s", err, f.advice)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// follower is a consumer of an internal topic.
type follower struct {
	// Err returns the error that has stopped it, and advice is what to do then.
	Err    func() error
	advice string
}

// What to do when an internal topic cannot be consumed. A restart creates a deleted one again, empty.
const (
	restartAdvice = "Restart the worker after the cause has been fixed"
	configAdvice  = "If the topic was deleted, the connectors are gone after a restart: save them first with GET /connectors?expand=info. " + restartAdvice
	offsetsAdvice = "If the topic was deleted, source connectors write all their records again after a restart: stop them first with PUT /connectors/NAME/stop, " +
		"and set their offsets with PATCH /connectors/NAME/offsets before you resume them. " + restartAdvice
)

// watch adds warnings while a broker or all of them are unavailable, and while another worker uses the same topics.
func (w *Worker) watch(status *topics.Status) {
	stop := w.o.Cluster.Watch(func(broker string, away error) {
		kind, where := warnBrokerUnavailable, broker
		if broker == "" {
			kind, where = warnKafkaUnavailable, strings.Join(w.o.Cluster.Brokers(), ",")
		}
		switch {
		case away == nil:
			w.o.Warnings.Clear(kind, where)
		case broker == "":
			w.o.Warnings.Set(kind, where, "No data flows: "+away.Error()+". Connectors resume automatically once a broker is available.")
		default:
			w.o.Warnings.Set(kind, where, "The broker refuses connections: "+away.Error()+". Tasks wait for the partitions and groups that it is responsible for, and resume automatically once it is back or others have taken over.")
		}
	})
	w.closers = append(w.closers, stop)
	status.OnOther(w.o.ID, func(connector string, task int, st topics.InstanceStatus) {
		w.checkOverwritten(connector, task, st)
		switch {
		case st.State == topics.StateUnassigned:
			w.setStranger(st.WorkerID, false)
			w.o.Warnings.Clear(warnTopicsShared, st.WorkerID)
		case st.State == topics.StateRunning && !w.isKnown(st.WorkerID):
			w.setStranger(st.WorkerID, true)
			// A new member may have written it before this worker has heard of it.
			time.AfterFunc(min(w.o.Membership.Session, strangerDelay), func() { w.warnStranger(st.WorkerID) })
		}
	})
}

// isKnown reports whether a worker is or was a member of the group.
func (w *Worker) isKnown(id string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.known[id] || w.stopping
}

// setStranger records whether a worker that is not known runs connectors.
func (w *Worker) setStranger(id string, runs bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if runs {
		w.strangers[id] = true
	} else {
		delete(w.strangers, id)
	}
}

func (w *Worker) warnStranger(id string) {
	w.mu.Lock()
	runs := w.strangers[id]
	w.mu.Unlock()
	if !runs || w.isKnown(id) {
		return
	}
	w.o.Warnings.Add(warnTopicsShared, id, "A worker of another group uses the same config topic, "+w.o.Config.Topic+
		", and runs the same connectors: sources write each record twice. Stop one of the workers, or configure separate config, offset and status topics.", 1)
}
