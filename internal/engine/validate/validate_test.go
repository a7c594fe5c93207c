// SPDX-License-Identifier: Apache-2.0

package validate

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/transforms"
)

// testConverters are the worker's converter settings in tests.
var testConverters = map[string]string{"key.converter": "StringConverter", "value.converter": "StringConverter"}

// validator returns the validator of a worker with these plugins.
func validator(plugins *connect.Plugins, policy OverridePolicy) *Validator {
	return &Validator{Plugins: plugins, Override: policy, Settings: plan.Worker{Converters: testConverters}}
}

// checked returns the errors and warnings of a configuration.
func checked(t *testing.T, policy OverridePolicy, config map[string]string) (errs, warnings []string) {
	t.Helper()
	plugins := fakePlugins()
	plugins.Transforms, plugins.Predicates = transforms.Plugins(), transforms.Predicates()
	infos, err := validator(plugins, policy).Validate(config)
	testkit.Must(t, err)
	if got := infos.Errors(); infos.ErrorCount != len(got) {
		t.Errorf("error_count is %d for %d errors", infos.ErrorCount, len(got))
	}
	return infos.Errors(), infos.Warnings
}

func TestValidation(t *testing.T) {
	all := OverridePolicy{Name: "All"}
	isSink := []string{"connector.class", "FakeSink"}
	cases := []struct {
		name   string
		policy OverridePolicy
		config []string
		want   []string // a part of each error, in order
	}{
		{"good", all, nil, nil},
		{"a number", all, []string{"tasks.max", "0"}, []string{"Invalid value 0 for configuration tasks.max: Value must be at least 1"}},
		{"an alias twice", all, []string{"transforms", "a,b,a", "transforms.a.type", "Filter", "transforms.b.type", "Filter"}, []string{"Invalid value [a, b, a] for configuration transforms: Duplicate alias provided."}},
		{"a transform's name", all, []string{"transforms", "a", "transforms.a.type", "RegexRoutr"}, []string{"Class RegexRoutr could not be found. (did you mean RegexRouter?)"}},
		{"a transform without a type", all, []string{"transforms", "a"}, []string{`Missing required configuration "transforms.a.type" which has no default value.`}},
		{"a misspelt required key", all, []string{"transforms", "a", "transforms.a.type", "HoistField$Value", "transforms.a.feild", "x"}, []string{"found transforms.a.feild: did you mean transforms.a.field?"}},
		{"a misspelt required duration", all, []string{"transforms", "a", "transforms.a.type", "Distinct", "transforms.a.id", "x", "transforms.a.witin", "3s"}, []string{"found transforms.a.witin: did you mean transforms.a.within?"}},
		{"a misspelt size", all, []string{"transforms", "a", "transforms.a.type", "Window", "transforms.a.aggregates", "n=count()", "transforms.a.sise", "3s"}, []string{"found transforms.a.sise: did you mean transforms.a.size?"}},
		{"a unit that does not exist", all, []string{"transforms", "a", "transforms.a.type", "Distinct", "transforms.a.id", "x", "transforms.a.within", "3x"}, []string{"Not a number of type LONG (durations are numbers of milliseconds, or have a unit: 500ms, 3s, 5m, 1h or 7d)"}},
		{"a transform's keys", all, []string{"transforms", "a", "transforms.a.type", "RegexRouter"}, []string{`"transforms.a.regex"`, `"transforms.a.replacement"`}},
		{"an unknown predicate", all, []string{"transforms", "a", "transforms.a.type", "Filter", "transforms.a.predicate", "tomb", "predicates", "tombs", "predicates.tombs.type", "RecordIsTombstone"},
			[]string{"there is no predicate with this alias (did you mean tombs?)"}},
		{"negate alone", all, []string{"transforms", "a", "transforms.a.type", "Filter", "transforms.a.condition", "true", "transforms.a.negate", "true"}, []string{"has no meaning without"}},
		{"a converter", all, []string{"value.converter", "JsonConvertr"}, []string{"Class JsonConvertr could not be found. (did you mean JsonConverter?)"}},
		{"a converter's keys", all, []string{"value.converter", "JsonConverter", "value.converter.schemas.enable", "maybe"}, []string{"Invalid value maybe for configuration value.converter.schemas.enable"}},
		{"a header converter for values", all, []string{"value.converter", "SimpleHeaderConverter"}, []string{"does not implement this type of converter"}},
		{"a name that is not possible in URLs", all, []string{"name", ".."}, []string{"Invalid value .. for configuration name"}},
		{"an empty alias", all, []string{"transforms", "a,", "transforms.a.type", "DropHeaders", "transforms.a.headers", "h"}, []string{"Invalid value [a, ] for configuration transforms: List has an empty element (remove the extra comma)"}},
		{"a transform that cannot be created", all, []string{"transforms", "a", "transforms.a.type", "Cast$Value", "transforms.a.spec", "x:nonsense"}, []string{"nonsense"}},
		{"the default group", all, []string{"topic.creation.groups", "default", "topic.creation.default.partitions", "1", "topic.creation.default.replication.factor", "1"}, nil},
		{"a client setting", all, []string{"producer.override.compression.type", "rar"}, []string{"producer.override.compression.type"}},
		{"a transaction timeout", all, []string{"producer.override.transaction.timeout.ms", "soon"}, []string{"producer.override.transaction.timeout.ms"}},
		{"a mask without a stored secret", all, []string{"pass", "[hidden]"}, []string{"has no stored secret for it"}},
		{"too many transforms", all, []string{"transforms", manyNames(20_000)}, []string{"List has 20000 elements, 1000 are allowed"}},
		{"a transform with a long alias", all, []string{"transforms", strings.Repeat("x", 250)}, []string{"more than 249 bytes"}},
		{"no topics", all, isSink, []string{"Must configure one of", "Must configure one of"}},
		{"topics twice", all, append([]string{"topics", "a", "topics.regex", "b"}, isSink...), []string{"mutually exclusive", "mutually exclusive"}},
		{"the dead letter queue is an input topic", all, append([]string{"topics", "a, b", "errors.deadletterqueue.topic.name", "b"}, isSink...), []string{"The DLQ topic 'b' may not be included in the list of topics ('topics=[a, b]')"}},
		{"the dead letter queue matches topics.regex", all, append([]string{"topics.regex", "b.*", "errors.deadletterqueue.topic.name", "bad"}, isSink...), []string{"may not be matched by the regex"}},
		{"overrides", all, []string{"producer.override.linger.ms", "5"}, nil},
		{"no overrides", OverridePolicy{Name: "None"}, []string{"producer.override.linger.ms", "5"}, []string{"producer.override.linger.ms"}},
		{"the principal", OverridePolicy{Name: "Principal"}, []string{"producer.override.sasl.jaas.config", "x", "consumer.override.fetch.min.bytes", "5"}, []string{"consumer.override.fetch.min.bytes"}},
		{"a list", OverridePolicy{Name: "Allowlist", Allowed: []string{"linger.ms"}}, []string{"producer.override.linger.ms", "5", "admin.override.retries", "5"}, []string{"admin.override.retries"}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			errs, _ := checked(t, c.policy, source(append([]string{"name", "n"}, c.config...)...))
			if len(errs) != len(c.want) {
				t.Fatalf("the errors are\n%s\nwant %d", strings.Join(errs, "\n"), len(c.want))
			}
			for i, part := range c.want {
				if !strings.Contains(errs[i], part) {
					t.Errorf("error %d is %q, want %q in it", i, errs[i], part)
				}
			}
		})
	}
}

func TestSecretsAreNotInMessages(t *testing.T) {
	errs, warnings := checked(t, OverridePolicy{Name: "None"}, source("name", "n", "producer.override.ssl.key.password", "s3cret", "db.pasword", "s3cret", "tasks.max", "x"))
	if len(errs) != 2 || strings.Contains(strings.Join(append(errs, warnings...), "\n"), "s3cret") {
		t.Errorf("errors %v, warnings %v", errs, warnings)
	}
}

func TestUnknownKeysAreWarnings(t *testing.T) {
	errs, warnings := checked(t, OverridePolicy{Name: "All"}, source("name", "n", "task.max", "3", "key.converter.x", "1", "topic.creation.default.partitions", "1", "topic.creation.default.replication.factor", "1"))
	if len(errs) != 0 {
		t.Errorf("the errors are %v", errs)
	}
	if len(warnings) != 1 || !strings.Contains(warnings[0], `"task.max"`) || !strings.Contains(warnings[0], "did you mean tasks.max?") {
		t.Errorf("the warnings are %v", warnings)
	}
}

func manyNames(n int) string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprint("a", i)
	}
	return strings.Join(names, ",")
}

// TestWarningsSuggestTheCorrectKey covers misspelt settings of transforms, predicates, converters and topic groups.
func TestWarningsSuggestTheCorrectKey(t *testing.T) {
	config := source("name", "n", "transforms", "w", "transforms.w.type", "Window", "transforms.w.size.ms", "5", "transforms.w.aggregates", "n = count()",
		"predicates", "p", "predicates.p.type", "TopicNameMatches", "predicates.p.pattern", "a",
		"value.converter", "JsonConverter", "topic.creation.default.partitions", "1", "topic.creation.default.replication.factor", "1")
	cases := []struct{ key, want string }{
		{"transforms.w.emmit", "did you mean transforms.w.emit?"},
		{"transforms.w.gracee", "did you mean transforms.w.grace?"},
		{"transforms.v.type", "transforms does not name v"},
		{"predicates.p.patern", "did you mean predicates.p.pattern?"},
		{"value.converter.schema.enable", "did you mean value.converter.schemas.enable?"},
		{"value.converter.of.a.plugin", ""},
		{"key.converter.converter.encoding", "key.converter.converter.encoding has no effect without key.converter"},
		{"topic.creation.default.partition", "did you mean topic.creation.default.partitions?"},
		{"topic.creation.default.cleanup.policy", ""},
		{"topic.creation.big.partitions", "topic.creation.groups does not name big"},
		{"producer.override.linger.ms", ""},
		{"topic.creation.groups", "topic.creation.groups contains the group default, which always exists"},
	}
	for _, c := range cases {
		t.Run(c.key, func(t *testing.T) {
			changed := maps.Clone(config)
			changed[c.key] = "default"
			errs, warnings := checked(t, OverridePolicy{Name: "All"}, changed)
			if len(errs) > 0 {
				t.Fatalf("the errors are %v", errs)
			}
			if all := strings.Join(warnings, "\n"); (c.want == "") != (all == "") || !strings.Contains(all, c.want) {
				t.Errorf("the warnings are %q, want %q", all, c.want)
			}
		})
	}
}

// TestSinkCannotUseTheWorkerGroup also checks that the error is included in error_count.
func TestSinkCannotUseTheWorkerGroup(t *testing.T) {
	v := validator(fakePlugins(), OverridePolicy{Name: "All"})
	v.Group = "workers"
	infos, err := v.Validate(source("name", "n", "connector.class", "FakeSink", "topics", "t", "consumer.override.group.id", "workers"))
	if err != nil || infos.ErrorCount != 1 || !strings.Contains(infos.Errors()[0], "conflicts with Connect worker group workers") {
		t.Errorf("%d errors: %v, %v", infos.ErrorCount, infos.Errors(), err)
	}
}

// TestValidationOfLargeConfigurations checks the limits for settings in a request and warnings in its response.
func TestValidationOfLargeConfigurations(t *testing.T) {
	config := source("name", "n")
	for i := range MostKeys - len(config) {
		config[fmt.Sprint("unknown.", i)] = "x"
	}
	errs, warnings := checked(t, OverridePolicy{Name: "All"}, config)
	if len(errs) > 0 || len(warnings) != mostUnknown+1 {
		t.Errorf("%d errors, %d warnings", len(errs), len(warnings))
	}
	config["one.more"] = "x"
	_, err := validator(fakePlugins(), OverridePolicy{}).Validate(config)
	if status(err) != 400 || !strings.Contains(err.Error(), "limit of 10000 settings") {
		t.Errorf("too many settings: %v", err)
	}
}

// TestDurationsAreReportedWithTheirDeclaredNames: user interfaces look up values by declared names.
func TestDurationsAreReportedWithTheirDeclaredNames(t *testing.T) {
	config := source("name", "n", "transforms", "w", "transforms.w.type", "Window", "transforms.w.size", "5s", "transforms.w.aggregates", "n = count()")
	plugins := fakePlugins()
	plugins.Transforms = transforms.Plugins()
	infos, err := validator(plugins, OverridePolicy{}).Validate(config)
	testkit.Must(t, err)
	i := slices.IndexFunc(infos.Configs, func(c ConfigInfo) bool { return c.Value.Name == "transforms.w.size.ms" })
	if got := infos.Configs[i].Value; got.Value == nil || *got.Value != "5s" || len(infos.Errors()) > 0 || len(infos.Warnings) > 0 {
		t.Errorf("got %+v, errors %v, warnings %v", got, infos.Errors(), infos.Warnings)
	}
}

func TestConnectorClasses(t *testing.T) {
	p := fakePlugins()
	v := validator(p, OverridePolicy{})
	for _, class := range []string{"test.FakeSourceConnector", "FakeSourceConnector", "FakeSource"} {
		if infos, err := v.Validate(map[string]string{"connector.class": class, "name": "n", "file": "f"}); err != nil || infos.Name != class || infos.ErrorCount != 0 {
			t.Errorf("%s: %v, %v", class, infos, err)
		}
	}
	_, err := v.Validate(map[string]string{"connector.class": "FakeSorce"})
	if status(err) != 400 || !strings.Contains(err.Error(), "did you mean FakeSource?") || !strings.Contains(err.Error(), "test.FakeSinkConnector") {
		t.Errorf("misspelt class: %v", err)
	}
	if _, err := v.Validate(map[string]string{"name": "n"}); status(err) != 400 || !strings.Contains(err.Error(), "{name=n} contains no connector type") {
		t.Errorf("no class: %v", err)
	}
}

func TestOrderInGroup(t *testing.T) {
	keys := []connect.ConfigKey{{Name: "a", Group: "x"}, {Name: "b"}, {Name: "c", Group: "x"}, {Name: "d", Group: "y"}, {Name: "e", Group: "x", Order: 9}}
	var got []int
	for _, d := range Describe(keys) {
		got = append(got, d.Order)
	}
	if want := []int{0, -1, 1, 0, 9}; !slices.Equal(got, want) {
		t.Errorf("order is %v, want %v", got, want)
	}
}

func TestDefaultConvertersAreThoseOfTheWorker(t *testing.T) {
	infos, err := validator(fakePlugins(), OverridePolicy{}).Validate(source("name", "n"))
	testkit.Must(t, err)
	for key, want := range map[string]string{
		"key.converter": "org.apache.kafka.connect.storage.StringConverter", "header.converter": simpleHeaders, "connector.plugin.version": "7",
	} {
		i := slices.IndexFunc(infos.Configs, func(c ConfigInfo) bool { return c.Value.Name == key })
		if got := infos.Configs[i].Definition.Default; got == nil || *got != want {
			t.Errorf("the default of %s is %v, want %s", key, got, want)
		}
	}
}

// TestUnresolvedPlaceholders checks that placeholders without a value are reported, since connectors would use
// them literally.
func TestUnresolvedPlaceholders(t *testing.T) {
	t.Setenv("CONNECTD_TEST_FILE", "in.txt")
	providers, errs := secrets.NewProviders([]string{"env", "file", "directory"}, nil, nil)
	testkit.Must(t, errs.OrNil())
	v := validator(fakePlugins(), OverridePolicy{})
	v.Providers = providers
	for _, c := range []struct {
		value, mistake, warning string
		elsewhere               bool
	}{
		{"${env:CONNECTD_TEST_FILE}", "", "", false},
		{"${env:CONNECTD_TEST_NONE}", "the config provider env has no value for CONNECTD_TEST_NONE", "", false},
		{"${env:CONNECTD_TEST_NONE}", "", "the config provider env has no value for CONNECTD_TEST_NONE", true},
		{"${vault:a:b}", "", "unknown config provider vault", false},
	} {
		v.Elsewhere = c.elsewhere
		infos, err := v.Validate(source("name", "n", "file", c.value))
		testkit.Must(t, err)
		for want, got := range map[string]string{"e" + c.mistake: strings.Join(infos.Errors(), "\n"), "w" + c.warning: strings.Join(infos.Warnings, "\n")} {
			if want = want[1:]; (want == "") != (got == "") || !strings.Contains(got, want) {
				t.Errorf("%s: %q, want %q", c.value, got, want)
			}
		}
	}
	v.Elsewhere = false
	if infos, err := v.Validate(source("name", "n", "pass", "${env:CONNECTD_TEST_NONE}")); err != nil || !strings.Contains(strings.Join(infos.Errors(), ""), "${env:CONNECTD_TEST_NONE}") {
		t.Errorf("the placeholder of a secret is hidden: %v, %v", infos.Errors(), err)
	}
	v.Elsewhere = true
	if infos, err := v.Validate(source("name", "n", "tasks.max", "${env:CONNECTD_TEST_NONE}")); err != nil || infos.ErrorCount != 0 {
		t.Errorf("a number that only the worker can resolve: %v, %v", infos, err)
	}
}

// fakePlugins are a source and a sink that do nothing.
func fakePlugins() *connect.Plugins {
	keys := connect.Define(connect.StringKey("file", "", "A file.").Require(), connect.PasswordKey("pass", "A secret."))
	return &connect.Plugins{
		Converters: format.Plugins(),
		Sources:    []connect.SourcePlugin{{PluginInfo: connect.PluginInfo{Class: "test.FakeSourceConnector", Version: "7", Config: keys}}},
		Sinks:      []connect.SinkPlugin{{PluginInfo: connect.PluginInfo{Class: "test.FakeSinkConnector", Version: "7", Config: keys}}},
	}
}

// source returns a configuration of the fake source with additional settings, given as keys and values.
func source(pairs ...string) map[string]string {
	out := map[string]string{"connector.class": "FakeSource", "file": "f", "restart.backoff.ms": "1"}
	for i := 0; i < len(pairs); i += 2 {
		out[pairs[i]] = pairs[i+1]
	}
	return out
}

// status returns the HTTP status of an error; 0 for nil, -1 if it has none.
func status(err error) int {
	var p *problem.Error
	if errors.As(err, &p) {
		return p.Status
	}
	if err != nil {
		return -1
	}
	return 0
}
