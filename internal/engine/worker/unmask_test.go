// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/testkit"
)

// secretSettings have a secret in each way that is known. SECRET is the secret, and any placeholder has another one.
var secretSettings = [][3]string{ // key, value, what is shown
	{"a.sasl.jaas.config", `a.Plain required username="${p:u}" password="SECRET";`, `[hidden]`},
	{"a.sasl.jaas.config", `a.Plain required username="me" password="${p:x}" clientSecret='SECRET';`, `[hidden]`},
	{"a.password", `${p:x}SECRET`, `[hidden]`},
	{"basic.auth.user.info", `${p:u}:SECRET`, `[hidden]`},
	{"value.converter.request.header.Authorization", `Bearer SECRET`, `[hidden]`},
	{"value.converter.request.header.X-Tenant", `SECRET`, `[hidden]`},
	{"http.headers", `Accept:a/b,Authorization: Bearer SECRET,X-Api-Key:SECRET`, `Accept:a/b,Authorization: Bearer [hidden],X-Api-Key:[hidden]`},
	{"a", `http://${p:u}:SECRET@h`, `http://${p:u}:[hidden]@h`},
	{"a", `http://u:${p:x}SECRET@${p:h}`, `http://u:[hidden]@${p:h}`},
	{"a", `${p:scheme}://h?a=1,http://i?sig=SECRET&b=2`, `${p:scheme}://h?a=1,http://i?sig=[hidden]&b=2`},
	{"a", `host=h password=SECRET user=${p:u}`, `host=h password=[hidden] user=${p:u}`},
	{"a", `host=h sslpassword = 'a \' SECRET' user=u`, `host=h sslpassword = '[hidden]' user=u`},
	{"a", `Server=h;Pwd=a SECRET;Uid=u`, `Server=h;Pwd=[hidden];Uid=u`},
	{"a", `jdbc:oracle:thin:u/SECRET@h`, `jdbc:oracle:thin:u/[hidden]@h`},
	{"a.url", `u:SECRET@h:1`, `u:[hidden]@h:1`},
	{"a", `{"user": "u", "apiKey": "SECRET"}`, `{"user": "u", "apiKey": "[hidden]"}`},
	{"a", `ALTER ROLE u PASSWORD 'SECRET'`, `ALTER ROLE u PASSWORD '[hidden]'`},
	{"a", "-----BEGIN PRIVATE KEY-----SECRET-----END PRIVATE KEY-----", "-----BEGIN PRIVATE KEY-----[hidden]-----END PRIVATE KEY-----"},
	{"column.mask.hash.SHA-256.with.salt.SECRET", `public.a.b`, `public.a.b`},
	// All that is secret comes from providers. Tools that compare configurations rely on these being shown.
	{"a.sasl.jaas.config", `a.Plain required username="me" password="${p:x}";`, ""},
	{"basic.auth.user.info", `me:${p:x}`, ""},
	{"request.header.Authorization", `Bearer ${p:x}`, ""},
	{"a", `host=h password=${p:x}`, ""},
	{"transforms.a.aggregates", `token=last(value.token)`, ""},
	{"a", `value.a == "${p:x}" && value.token == "${p:y}" && value.c == "${p:z}"`, ""},
}

// TestEverySecretIsMaskedRestoredAndRedacted checks all uses of the definition of secrets with each kind of them.
func TestEverySecretIsMaskedRestoredAndRedacted(t *testing.T) {
	plugins := &connect.Plugins{}
	providers := Providers{"p": func(_, key string) (string, bool, error) { return key + "-\"pr0vided", true, nil }}
	for _, c := range secretSettings {
		key, value, want := strings.ReplaceAll(c[0], "SECRET", "s3cret"), strings.ReplaceAll(c[1], "SECRET", "s3cret"), c[2]
		if want == "" {
			want = value
		}
		stored := map[string]string{key: value}
		shown := Mask(plugins, stored)
		if !maps.Equal(shown, map[string]string{strings.ReplaceAll(c[0], "SECRET", connect.Hidden): want}) || !maps.Equal(Mask(plugins, shown), shown) {
			t.Errorf("%v is shown as %v, and then as %v", stored, shown, Mask(plugins, shown))
		}
		if unmask(plugins, shown, stored); !maps.Equal(shown, stored) {
			t.Errorf("%v is restored as %v", stored, shown)
		}
		resolved, err := providers.Resolve(stored)
		testkit.Must(t, err)
		message := fmt.Sprintf("%s is %s, or %[2]q", key, resolved[key])
		for _, name := range connect.Placeholder.FindAllString(value, -1) {
			if part, _ := providers.resolve(name); !strings.Contains(value, name+"s3cret") {
				message += fmt.Sprintf(", with %s or %[1]q", part)
			}
		}
		if got := Redactor(plugins, stored, resolved)(message); strings.Contains(got, "s3cret") || strings.Contains(got, "pr0vided") {
			t.Errorf("a message about %v is %s", stored, got)
		}
	}
}

func TestSaltsKeepTheirColumns(t *testing.T) {
	const key = "column.mask.hash.MD5.with.salt."
	s, _ := secretive(t)
	w := s.start(t)
	ctx := testkit.Deadline(t)
	create(t, w, "c", source(key+"z-s3cret", "a", key+"y-s3cret", "b", key+"x-s3cret", "c"))
	info, err := w.Info("c")
	testkit.Must(t, err)
	hidden(t, "the configuration", info)
	infos, err := w.Validate(ctx, "FakeSource", info.Config)
	testkit.Must(t, err)
	hidden(t, "validate", infos)
	delete(info.Config, key+"[hidden]")
	_, _, err = w.Put(ctx, "c", info.Config)
	testkit.Must(t, err)
	columns := "c,d"
	_, err = w.Patch(ctx, "c", map[string]*string{key + "[hidden]2": &columns})
	testkit.Must(t, err)
	stored, _ := w.config.Connector("c")
	if got := connect.WithPrefix(stored.Config, key); !maps.Equal(got, map[string]string{"y-s3cret": "b", "x-s3cret": "c,d"}) {
		t.Errorf("the salts are %v", got)
	}
	if _, err := w.Create(ctx, "other", source(key+"[hidden]", "a"), ""); status(err) != 400 {
		t.Errorf("a mask as the salt of a new connector: %v", err)
	}
}

// TestStoredSecretsStayWithTheirAddress changes each kind of address with each request that restores secrets.
func TestStoredSecretsStayWithTheirAddress(t *testing.T) {
	s, _ := secretive(t)
	w := s.start(t)
	create(t, w, "c", source("pass", "s3cret", "database.port", "1", "file", "http://me:s3cret@here", "conninfo", "host=here"))
	shown := func(key, value string) map[string]string {
		info, err := w.Info("c")
		testkit.Must(t, err)
		info.Config[key] = value
		return info.Config
	}
	for name, send := range map[string]func(ctx context.Context, key, value string) error{
		"PUT": func(ctx context.Context, key, value string) error {
			_, _, err := w.Put(ctx, "c", shown(key, value))
			return err
		},
		"PATCH": func(ctx context.Context, key, value string) error {
			_, err := w.Patch(ctx, "c", map[string]*string{key: &value})
			return err
		},
		"validate": func(ctx context.Context, key, value string) error {
			infos, err := w.Validate(ctx, "FakeSource", shown(key, value))
			testkit.Must(t, err)
			return refusal(infos)
		},
	} {
		for key, value := range map[string]string{
			"database.port": "2", "database.hostname": "there", "consumer.override.bootstrap.servers": "there:1", "value.converter.schema.registry.url": "there",
			"sasl.oauthbearer.token.endpoint.url": "there", "proxyHost": "there", "file": "http://me:[hidden]@there", "conninfo": "host=there",
		} {
			if err := send(testkit.Deadline(t), key, value); status(err) != 400 || !strings.Contains(err.Error(), key+" has changed") {
				t.Errorf("%s with another %s: %v", name, key, err)
			}
		}
		testkit.Must(t, send(testkit.Deadline(t), "report", name))
	}
	port, pass, file := "2", "other", "http://me:other@here"
	_, err := w.Patch(testkit.Deadline(t), "c", map[string]*string{"database.port": &port, "pass": &pass, "file": &file})
	testkit.Must(t, err)
}

// A secret that only its plugin declares would be shown once the connector has another plugin.
func TestStoredSecretsStaySecret(t *testing.T) {
	plugins := &connect.Plugins{Sources: []connect.SourcePlugin{{PluginInfo: connect.PluginInfo{Class: "A", Config: connect.Define(connect.PasswordKey("pin", ""))}}}}
	for class, want := range map[string]string{"A": "1234", "B": connect.Hidden} {
		config := map[string]string{"connector.class": class, "pin": connect.Hidden}
		if unmask(plugins, config, map[string]string{"connector.class": "A", "pin": "1234"}); config["pin"] != want {
			t.Errorf("with class %s the pin is %s", class, config["pin"])
		}
	}
}
