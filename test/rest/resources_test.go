// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// shop is a worker with a connector that captures a table with one row.
type shop struct {
	*harness.Shell
	t      *testing.T
	pg     *harness.Postgres
	d      *harness.Daemon
	config harness.Config
}

func newShop(t *testing.T) *shop {
	t.Helper()
	t.Parallel()
	pg := harness.SharedPostgres(t)
	pg.Do("CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1)")
	d := harness.Start(t, harness.Settings{})
	s := &shop{harness.NewShell(t, d), t, pg, d, pg.Source(d.Name("shop"))}
	s.create("shop", s.config)
	d.WaitCount(s.topic(), 1)
	pg.WaitWalsender(0)
	return s
}

func (s *shop) topic() string { return s.config["topic.prefix"] + ".public.a" }

func (s *shop) create(name string, c harness.Config) {
	s.t.Helper()
	s.d.Must(201, "PUT", "/connectors/"+name+"/config", c)
}

// with returns the configuration with other settings, given as keys and values.
func (s *shop) with(pairs ...string) harness.Config {
	c := maps.Clone(s.config)
	for i := 0; i < len(pairs); i += 2 {
		c[pairs[i]] = pairs[i+1]
	}
	return c
}

// file writes NAME.json.
func (s *shop) file(name string, c harness.Config) {
	text, err := json.Marshal(map[string]any{"name": name, "config": c})
	testkit.Must(s.t, err)
	harness.WriteFile(s.t, filepath.Join(s.Dir, name+".json"), string(text))
}

// onServer checks the slots and publications of the database.
func (s *shop) onServer(want string) {
	s.t.Helper()
	got := s.pg.One(`SELECT (SELECT count(*) FROM pg_replication_slots WHERE database = current_database()) || ' slots, ' ||
 (SELECT count(*) FROM pg_publication WHERE pubname NOT LIKE '%\_inserts') || ' publications'`)
	if got != want {
		s.t.Errorf("the database has %s, want %s", got, want)
	}
}

func TestSecondConnectorOnASlotIsRefused(t *testing.T) {
	s := newShop(t)
	s.file("shop", s.config)
	if out, code := s.Run("connectd doctor shop.json"); code != 0 || strings.Contains(out, "pg_terminate_backend") {
		t.Errorf("doctor for the running connector exits with code %d:\n%s", code, out)
	}
	refusal := []string{"Connector shop uses the replication slot " + s.pg.Slot, `Set another "slot.name", such as connectd_copy`}
	s.file("copy", s.with("topic.prefix", "copy"))
	s.Want(2, "connectd validate shop.json copy.json", refusal...)
	s.Want(2, "connectd doctor copy.json", refusal...)
	s.Want(2, "connectd apply -f copy.json --yes", refusal...)

	// Another worker does not know the first connector.
	other := harness.Start(t, harness.Settings{})
	if got := other.Must(400, "PUT", "/connectors/copy/config", s.with("topic.prefix", "copy")); !strings.Contains(got, "Another client (process ") {
		t.Errorf("the other worker answers %s", got)
	}
	other.Must(201, "POST", "/connectors", map[string]any{"name": "copy", "config": s.with("topic.prefix", "copy"), "initial_state": "STOPPED"})
	other.Must(202, "PUT", "/connectors/copy/resume", nil)
	other.WaitTasks("copy", 1, "FAILED")
	status := other.Must(200, "GET", "/connectors/copy/status", nil)
	if !strings.Contains(status, "set another slot.name") || strings.Contains(status, "resnapshot") || strings.Contains(status, "connectd_next_restart") {
		t.Errorf("the status is %s", status)
	}
	harness.NewShell(t, other).Want(3, "connectd delete --drop copy", "it is in use by process")
	s.onServer("1 slots, 1 publications")

	s.Want(0, "connectd stop shop")
	for _, same := range [][]string{{"database.hostname", "localhost"}, {"database.dbname", "postgres"}} {
		s.file("copy", s.with(append(same, "topic.prefix", "copy")...))
		s.Want(2, "connectd apply -f copy.json --yes", refusal...)
	}
	s.file("copy", s.with("slot.name", s.pg.Slot+"_2"))
	s.Want(4, "connectd apply -f copy.json --dry-run", "Connector shop uses the topic prefix")
}

func TestDeletedConnectorLeavesItsSlotUntilItIsDropped(t *testing.T) {
	s := newShop(t)
	left := []string{"Connector shop has left the replication slot " + s.pg.Slot, "retains WAL", "SELECT pg_drop_replication_slot('" + s.pg.Slot + "');", "DROP PUBLICATION", "connectd leftovers drop shop"}
	s.Want(0, "connectd delete shop", left...)
	s.d.Stop()
	s.d.Start()
	s.Shell = harness.NewShell(t, s.d)
	s.Want(0, "connectd doctor", left...)
	s.onServer("1 slots, 1 publications")

	inserts := "SELECT count(*) FROM pg_publication WHERE pubname = '" + s.pg.Publication + "_inserts'"
	if s.pg.One(inserts) != "1" {
		t.Error("there is no publication of inserts")
	}
	s.Want(0, "connectd leftovers drop shop", "dropped the replication slot", "dropped the publication", "offsets reset")
	s.onServer("0 slots, 0 publications")
	if s.pg.One(inserts) != "0" {
		t.Error("the publication of inserts is left")
	}
	s.Want(0, "connectd doctor", "warnings: 0")

	s.create("shop", s.config)
	s.d.WaitCount(s.topic(), 2) // a new snapshot
	s.pg.WaitWalsender(0)
	s.Want(0, "connectd delete shop", left...)
	s.pg.Do("SELECT pg_drop_replication_slot('" + s.pg.Slot + "')")
	s.Want(0, "connectd leftovers list | grep -c warning", "1") // the publication
	s.Want(0, "connectd leftovers dismiss shop && connectd doctor", "warnings: 0")
	s.onServer("0 slots, 1 publications")
}

func TestDropSaysThatOnlyThePublicationOfInsertsWasLeft(t *testing.T) {
	s := newShop(t)
	s.Want(0, "connectd delete shop")
	s.pg.Do("DROP PUBLICATION " + s.pg.Publication)
	s.Want(0, "connectd leftovers drop shop", "only its insert-only companion "+s.pg.Publication+"_inserts", "itself does not exist")
}

func TestPublicationsOfOthersAreNotDropped(t *testing.T) {
	s := newShop(t)
	s.pg.Do("CREATE PUBLICATION theirs FOR TABLE a; COMMENT ON PUBLICATION theirs IS 'connectd: connectors may alter this publication'")
	for name, publication := range map[string]string{"shared": s.pg.Publication, "given": "theirs"} {
		s.create(name, s.with("slot.name", s.pg.Slot+"_"+name, "topic.prefix", s.d.Name(name), "publication.name", publication))
		s.d.WaitCount(s.d.Name(name)+".public.a", 1)
	}
	s.Want(0, "connectd delete shared given --drop", "shared: dropped the replication slot", "given: dropped the replication slot")
	s.onServer("1 slots, 2 publications")

	s.pg.Do("SELECT pg_create_logical_replication_slot('" + s.pg.Slot + "_stranger', 'pgoutput')")
	s.Want(3, "connectd delete shop --drop", "dropped the replication slot", "other replication slots may read it: "+s.pg.Slot+"_stranger")
	s.onServer("1 slots, 2 publications")
}

func TestEachWorkerOfAGroupKnowsTheResources(t *testing.T) {
	t.Parallel()
	pg := harness.SharedPostgres(t)
	pg.Do("CREATE TABLE a (id int PRIMARY KEY)")
	_, broker := harness.StartHost(t)
	all := harness.Workers(t, broker, 2)
	for _, d := range all {
		d.Start()
	}
	config := pg.Source(all[0].Name("shop"))
	all[0].Create("shop", config)
	pg.WaitWalsender(0)
	for _, d := range all {
		if got := d.Must(400, "PUT", "/connectors/copy/config", config); !strings.Contains(got, "Connector shop uses the replication slot") {
			t.Errorf("the answer is %s", got)
		}
	}
	resp, err := http.DefaultClient.Do(&http.Request{Method: "DELETE", URL: &url.URL{Scheme: "http", Host: strings.TrimPrefix(all[1].REST, "http://"), Path: "/connectors/shop"}})
	testkit.Must(t, err)
	testkit.Must(t, resp.Body.Close())
	if notice := resp.Header.Get("Connectd-Notice"); resp.StatusCode != 204 || !strings.Contains(notice, "/connectd/v1/leftovers/shop/drop") {
		t.Errorf("DELETE answers %d with the notice %q", resp.StatusCode, notice)
	}
	for _, d := range all {
		harness.NewShell(t, d).Want(0, "connectd doctor", "has left the replication slot")
	}
	harness.NewShell(t, all[1]).Want(0, "connectd leftovers drop shop", "dropped the replication slot")
	for _, d := range all {
		harness.NewShell(t, d).Want(0, "connectd leftovers list", "No connector has left anything")
	}
}

func TestOnlyUnusedTopicsAreDeleted(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in, path := d.Name("in"), "/connectd/v1/topics/"
	d.CreateTopic(in, 1)
	d.Create("copy", harness.Config{"connector.class": "KafkaSource", "topics": in, "topic": d.Name("out")})
	for _, key := range []string{"config.storage.topic", "offset.storage.topic", "status.storage.topic"} {
		d.Must(403, "DELETE", path+d.Property(key), nil)
	}
	d.Must(403, "DELETE", path+"_schemas", nil)
	d.Must(409, "DELETE", path+in, nil)
	d.Must(204, "DELETE", "/connectors/copy", nil)
	d.Must(204, "DELETE", path+in, nil)
	d.Eventually("the topic is gone", func() error {
		if topics := d.Must(200, "GET", "/connectd/v1/topics", nil); strings.Contains(topics, `"`+in+`"`) {
			return errors.New(topics)
		}
		return nil
	})
}

func TestSinksThatTruncateAFileDoNotShareIt(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	s := &shop{t: t, Shell: harness.NewShell(t, d), d: d, config: harness.Config{"connector.class": "FileSink", "topics": "in", "file": "out.txt"}}
	s.file("a", s.config)
	s.file("b", s.with("file", "./out.txt"))
	s.Want(0, "connectd validate a.json b.json", "b.json: warning: Connector a uses the file", "mixed")
	s.file("a", s.with("exactly.once", "true"))
	s.Want(2, "connectd validate a.json b.json", "b.json: error: Connector a uses the file", "truncates")
}
