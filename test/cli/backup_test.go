// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// TestRestoredBackupContinues backs up a running worker whose source has state and whose sink writes to a file. After the
// restore both continue as of the backup: the topic and the file have each sum once.
func TestRestoredBackupContinues(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.OwnBroker())
	input, output, file, topic := filepath.Join(d.Dir, "in"), filepath.Join(d.Dir, "out"), filepath.Join(d.Dir, "backup.tar"), d.Name("sums")
	jobs.AppendNumbers(t, input, 1, 40)
	d.Create(d.Name("source"), jobs.SumConfig(input, topic))
	d.Create(d.Name("sink"), harness.Config{
		"connector.class": "FileStreamSink", "topics": topic, "file": output, "exactly.once": "true",
		"key.converter": "org.apache.kafka.connect.storage.StringConverter", "value.converter": "org.apache.kafka.connect.storage.StringConverter",
	})
	sunk := func(n int) {
		d.Eventually("the sink has written all sums", func() error {
			text, err := os.ReadFile(output)
			if got := strings.Fields(string(text)); err == nil && !slices.Equal(got, jobs.RunningSums(n)) {
				err = fmt.Errorf("the file has %q", got)
			}
			return err
		})
	}
	sunk(40)
	c := harness.NewShell(t, d)
	data := filepath.Join(d.Dir, "data")
	jobs.AppendNumbers(t, input, 41, 60)
	c.Want(0, "connectd backup "+file+" --data-dir "+data, "backed up")
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the backup has the mode %v, %v", info.Mode(), err)
	}
	c.Want(2, "connectd backup "+file+" --data-dir "+data, "exists already")
	jobs.AppendNumbers(t, input, 61, 80)
	sunk(80)

	c.Want(2, "connectd restore "+file+" --data-dir "+data, "is not empty")
	d.Kill()
	if err := os.Rename(data, data+".old"); err != nil {
		t.Fatal(err)
	}
	c.Want(0, "connectd restore "+file+" --data-dir "+data, "restored")
	jobs.AppendNumbers(t, input, 81, 100)
	d.Start()
	wantOnce(t, d, topic, jobs.RunningSums(100)...)
	sunk(100)
}
