// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
)

// TestChunkIsReadAgainForUnsentValues: while the chunk of a row is read, the row is updated, and
// the stream lacks the value that the update did not touch. Some record must have that value.
func TestChunkIsReadAgainForUnsentValues(t *testing.T) {
	t.Parallel()
	w, r := updateDuringChunks(t, 1)
	if w.checkState("a"); r.warned(warnValuesUnavailable) != "" {
		t.Errorf("the warnings are %v", w.warnings.List())
	}
}

func TestChunkIsNotReadAgainForever(t *testing.T) {
	t.Parallel()
	_, r := updateDuringChunks(t, maxRepeats+1)
	if got := r.warned(warnValuesUnavailable); !strings.Contains(got, "public.a") || !strings.Contains(got, "REPLICA IDENTITY FULL") {
		t.Errorf("the warning is %q", got)
	}
}

// updateDuringChunks takes an incremental snapshot, and updates a row during the first attempts to read its chunk.
func updateDuringChunks(t *testing.T, attempts int) (*world, *taskRun) {
	w := newWorld(t, signalDDL+`; CREATE TABLE a (id int PRIMARY KEY, v text); ALTER TABLE a ALTER v SET STORAGE EXTERNAL;
		INSERT INTO a SELECT i, repeat('large ' || i, 1000) FROM generate_series(1, 9) i`,
		map[string]string{"snapshot.mode": "no_data", "signal.data.collection": "public.signals"})
	r := w.start()
	t.Cleanup(r.stop)
	e := r.task.emitter
	ask := func() {
		r.task.chunkPause = time.Time{}
		r.task.openWindow()
		r.task.chunkPause = time.Now().Add(time.Hour)
	}
	until := func(what string, done func() bool) {
		t.Helper()
		w.eventually(what, func() bool {
			b := r.poll(50*time.Millisecond, 1000)
			r.commit(b, len(b.Records))
			return done()
		})
	}
	r.task.chunkPause = time.Now().Add(time.Hour)
	w.signal("1", offset.SignalExecute, `{"data-collections": ["public.a"]}`)
	until("the signal has come", func() bool { return e.Offset.Incremental.Active() })
	ask()
	until("it is known which table it means", func() bool { return r.task.window == nil && e.Offset.Incremental.UnresolvedPattern() < 0 })
	for range attempts {
		until("the attempt has ended", func() bool { return r.task.window == nil })
		w.exec("UPDATE a SET id = id WHERE id = 5")
		ask() // the rows that are read have the update, and the stream has not sent it
	}
	r.task.chunkPause = time.Time{}
	r.incrementalDone(w.position())
	return w, r
}
