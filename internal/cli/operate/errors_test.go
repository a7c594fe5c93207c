// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"
)

func TestErrorsAsksTheWorkerForTheQueueOfAPlaceholder(t *testing.T) {
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, map[string]string{
			"config": `{"errors.deadletterqueue.topic.name":"${env:Q}"}`, "pipeline": `{"dead_letter_queue":"dead"}`, "topics": "[]",
		}[path.Base(r.URL.Path)])
	}))
	defer worker.Close()
	if out, code := run(t, worker.URL, "", "errors", "c"); code != 0 || !strings.Contains(out, "queue dead") {
		t.Errorf("exit code %d: %s", code, out)
	}
}
