// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/engine/worker/catalog/catalogtest"
	"github.com/connectd/connectd/internal/engine/worker/resources"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

var source, code = catalogtest.Source, catalogtest.Code

// start returns the connectors of a leader that runs none of them.
func start(t *testing.T) *Connectors {
	s := catalogtest.Open(t)
	validator := &validate.Validator{Plugins: s.Catalog.Plugins}
	validator.Settings.Converters = map[string]string{"key.converter": "StringConverter", "value.converter": "StringConverter"}
	return &Connectors{
		Catalog: s.Catalog, Resources: &resources.Tracker{Catalog: s.Catalog, Offsets: s.Offsets, Now: time.Now}, Cluster: s.Cluster, Clusters: &kafka.Clusters{},
		Validator: validator, Log: slog.New(slog.DiscardHandler),
	}
}

func create(t *testing.T, all *Connectors, name string, config map[string]string) {
	t.Helper()
	_, err := all.Create(testkit.Deadline(t), name, config, "")
	testkit.Must(t, err)
}

func hidden(t *testing.T, where string, v any) {
	t.Helper()
	text, err := json.Marshal(v)
	testkit.Must(t, err)
	if strings.Contains(string(text), "s3cret") {
		t.Errorf("%s shows the secret: %s", where, text)
	}
}

func TestNewConfigurationsAreProbed(t *testing.T) {
	all := start(t)
	asked := 0
	all.Catalog.Plugins.Sources[0].Probe = func(_ context.Context, c connect.Config) connect.ConfigErrors {
		asked++
		if c.String("file") != "away" {
			return nil
		}
		text := "no file, and the secret " + c.String("pass") + " was wrong"
		return connect.ConfigErrors{{Key: "file", Value: "away", Text: text}}
	}
	bad := map[string]string{"connector.class": "test.FakeSourceConnector", "file": "away", "pass": "hunter2"}
	_, err := all.Create(testkit.Deadline(t), "c", bad, topics.Stopped)
	if code(err) != 400 || !strings.Contains(err.Error(), "no file, and the secret "+connect.Hidden) || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("create: %v", err)
	}
	infos, err := all.Validate(testkit.Deadline(t), "FakeSourceConnector", bad)
	testkit.Must(t, err)
	if infos.ErrorCount != 1 || len(infos.Errors()) != 1 || strings.Contains(infos.Errors()[0], "hunter2") {
		t.Errorf("validate: %+v", infos.Errors())
	}
	create(t, all, "c", source())
	good := asked
	if _, _, err := all.Put(testkit.Deadline(t), "c", source()); err != nil || asked != good {
		t.Errorf("an unchanged configuration was probed %d times, %v", asked-good, err)
	}
	away := "away"
	if _, err := all.Patch(testkit.Deadline(t), "c", map[string]*string{"file": &away}); code(err) != 400 || asked != good+1 {
		t.Errorf("patch: %v after %d probes", err, asked-good)
	}
	if _, _, err := all.Put(testkit.Deadline(t), "c", source("tasks.max", "2")); err != nil {
		t.Errorf("put: %v", err)
	}
}

func TestKeysWithADeclaredPrefixAreKnown(t *testing.T) {
	all := start(t)
	all.Catalog.Plugins.Sources[0].Prefixes = []string{"column.mask."}
	infos, err := all.Validate(testkit.Deadline(t), "FakeSourceConnector", source("column.mask.with.4.chars", "a", "colunm.mask", "b"))
	testkit.Must(t, err)
	if len(infos.Warnings) != 1 || !strings.Contains(infos.Warnings[0], "colunm.mask") {
		t.Errorf("warnings %q", infos.Warnings)
	}
}

func TestSaltsKeepTheirColumns(t *testing.T) {
	const key = "column.mask.hash.MD5.with.salt."
	all := start(t)
	ctx := testkit.Deadline(t)
	create(t, all, "c", source(key+"z-s3cret", "a", key+"y-s3cret", "b", key+"x-s3cret", "c"))
	info, err := all.Info("c")
	testkit.Must(t, err)
	hidden(t, "the configuration", info)
	infos, err := all.Validate(ctx, "FakeSource", info.Config)
	testkit.Must(t, err)
	hidden(t, "validate", infos)
	delete(info.Config, key+"[hidden]")
	_, _, err = all.Put(ctx, "c", info.Config)
	testkit.Must(t, err)
	columns := "c,d"
	_, err = all.Patch(ctx, "c", map[string]*string{key + "[hidden]2": &columns})
	testkit.Must(t, err)
	stored, _ := all.Catalog.Connector("c")
	if got := connect.WithPrefix(stored.Config, key); !maps.Equal(got, map[string]string{"y-s3cret": "b", "x-s3cret": "c,d"}) {
		t.Errorf("the salts are %v", got)
	}
	if _, err := all.Create(ctx, "other", source(key+"[hidden]", "a"), ""); code(err) != 400 {
		t.Errorf("a mask as the salt of a new connector: %v", err)
	}
}

// TestStoredSecretsStayWithTheirAddress changes each kind of address with each request that restores secrets.
func TestStoredSecretsStayWithTheirAddress(t *testing.T) {
	all := start(t)
	create(t, all, "c", source("pass", "s3cret", "database.port", "1", "file", "http://me:s3cret@here", "conninfo", "host=here"))
	shown := func(key, value string) map[string]string {
		info, err := all.Info("c")
		testkit.Must(t, err)
		info.Config[key] = value
		return info.Config
	}
	for name, send := range map[string]func(ctx context.Context, key, value string) error{
		"PUT": func(ctx context.Context, key, value string) error {
			_, _, err := all.Put(ctx, "c", shown(key, value))
			return err
		},
		"PATCH": func(ctx context.Context, key, value string) error {
			_, err := all.Patch(ctx, "c", map[string]*string{key: &value})
			return err
		},
		"validate": func(ctx context.Context, key, value string) error {
			infos, err := all.Validate(ctx, "FakeSource", shown(key, value))
			testkit.Must(t, err)
			return infos.Refusal()
		},
	} {
		for key, value := range map[string]string{
			"database.port": "2", "database.hostname": "there", "consumer.override.bootstrap.servers": "there:1", "value.converter.schema.registry.url": "there",
			"sasl.oauthbearer.token.endpoint.url": "there", "proxyHost": "there", "file": "http://me:[hidden]@there", "conninfo": "host=there",
		} {
			if err := send(testkit.Deadline(t), key, value); code(err) != 400 || !strings.Contains(err.Error(), key+" has changed") {
				t.Errorf("%s with another %s: %v", name, key, err)
			}
		}
		testkit.Must(t, send(testkit.Deadline(t), "report", name))
	}
	port, pass, file := "2", "other", "http://me:other@here"
	_, err := all.Patch(testkit.Deadline(t), "c", map[string]*string{"database.port": &port, "pass": &pass, "file": &file})
	testkit.Must(t, err)
}
