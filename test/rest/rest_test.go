// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

func TestRESTSettings(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{Properties: map[string]string{
		"listeners": "http://127.0.0.1:0,http://127.0.0.1:0", "admin.listeners": "", "response.http.headers.config": "set X-Frame-Options: DENY",
	}})
	resp, err := http.Get(d.REST + "/")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if got := resp.Header.Get("X-Frame-Options"); got != "DENY" {
		t.Errorf("header is %q", got)
	}
	if code, answer, err := d.Call("GET", "/admin/loggers", nil); err != nil || code != 404 {
		t.Errorf("admin without a listener: %d %s %v", code, answer, err)
	}
}

func TestLoggersOfComponents(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	d.Must(200, "PUT", "/admin/loggers/worker", map[string]string{"level": "DEBUG"})
	if answer := d.Must(200, "GET", "/admin/loggers", nil); !strings.Contains(answer, `"worker"`) || !strings.Contains(answer, `"root"`) || !strings.Contains(answer, "DEBUG") {
		t.Errorf("loggers %s", answer)
	}
}

// TestRecordsAreDecoded reads a topic in Avro, with the embedded registry.
func TestRecordsAreDecoded(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	file, topic := filepath.Join(t.TempDir(), "lines"), d.Name("avro")
	testkit.Must(t, os.WriteFile(file, []byte("{\"id\":9007199254740993}\n"), 0o600))
	d.Create("avro", harness.Config{"connector.class": "FileStreamSource", "file": file, "format": "json", "topic": topic, "value.converter": "io.confluent.connect.avro.AvroConverter"})
	d.WaitCount(topic, 1)
	if got := d.Must(200, "GET", "/connectd/v1/topics/"+topic+"/records", nil); !strings.Contains(got, `"value":{"format":"avro","text":"{\"id\":9007199254740993}"`) || !strings.Contains(got, `"schema_id":1`) {
		t.Errorf("the records are %s", got)
	}
	if got := d.Must(200, "GET", "/connectd/v1/topics", nil); strings.Contains(got, `"`+d.Name("configs")+`"`) {
		t.Errorf("the config topic is listed: %s", got)
	}
	d.Must(403, "GET", "/connectd/v1/topics/"+d.Name("configs")+"/records", nil)
	d.Must(404, "GET", "/connectd/v1/topics/"+topic+"x/records", nil)
}
