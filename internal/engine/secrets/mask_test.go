// SPDX-License-Identifier: Apache-2.0

package secrets

import (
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
	masker := Masker{Plugins: plugins, Providers: providers}
	for _, c := range secretSettings {
		key, value, want := strings.ReplaceAll(c[0], "SECRET", "s3cret"), strings.ReplaceAll(c[1], "SECRET", "s3cret"), c[2]
		if want == "" {
			want = value
		}
		stored := map[string]string{key: value}
		shown := masker.For(stored).Config(stored)
		if client := Mask(plugins, stored); !maps.Equal(client, shown) {
			t.Errorf("the worker shows %v, a client %v", shown, client)
		}
		if !maps.Equal(shown, map[string]string{strings.ReplaceAll(c[0], "SECRET", connect.Hidden): want}) || !maps.Equal(Mask(plugins, shown), shown) {
			t.Errorf("%v is shown as %v, and then as %v", stored, shown, Mask(plugins, shown))
		}
		if masker.Unmask(shown, stored); !maps.Equal(shown, stored) {
			t.Errorf("%v is restored as %v", stored, shown)
		}
		resolved, err := providers.Resolve(stored)
		testkit.Must(t, err)
		message := fmt.Sprintf("%s is %s, or %[2]q", key, resolved[key])
		for _, name := range connect.Placeholder.FindAllString(value, -1) {
			if part, _ := providers.ResolveValue(name); !strings.Contains(value, name+"s3cret") {
				message += fmt.Sprintf(", with %s or %[1]q", part)
			}
		}
		if got := masker.Redactor(stored, resolved).Hide(message); strings.Contains(got, "s3cret") || strings.Contains(got, "pr0vided") {
			t.Errorf("a message about %v is %s", stored, got)
		}
	}
}

// A secret that only its plugin declares would be shown once the connector has another plugin.
func TestStoredSecretsStaySecret(t *testing.T) {
	plugins := &connect.Plugins{Sources: []connect.SourcePlugin{{PluginInfo: connect.PluginInfo{Class: "A", Config: connect.Define(connect.PasswordKey("pin", ""))}}}}
	for class, want := range map[string]string{"A": "1234", "B": connect.Hidden} {
		config := map[string]string{"connector.class": class, "pin": connect.Hidden}
		if (Masker{Plugins: plugins}).Unmask(config, map[string]string{"connector.class": "A", "pin": "1234"}); config["pin"] != want {
			t.Errorf("with class %s the pin is %s", class, config["pin"])
		}
	}
}

func TestSecretsByName(t *testing.T) {
	for key, want := range map[string]bool{
		"passwd": true, "db_pass": true, "db.pwd": true, "apikey": true, "api_key": true, "API-Key": true, "my.credential": true, "my.api.token": true, "clientSecret": true,
		"sasl.jaas.config": true, "ssl.keystore.key": true, "basic.auth.user.info": true, "transforms.x.secret.salt": true,
		"basic.auth.credentials.source": false, "transforms.maskPassword.type": false, "predicates.token.pattern": false, "file": false, "passive": false, "message.key.columns": false,
	} {
		if got := isSecret(key); got != want {
			t.Errorf("%s: %t", key, got)
		}
	}
}

func TestSecretsInURLs(t *testing.T) {
	for value, want := range map[string]string{
		"http://user:pa55@host:8081":                                      "http://user:[hidden]@host:8081",
		"http://u:one@a:1,http://u:two@b:2":                               "http://u:[hidden]@a:1,http://u:[hidden]@b:2",
		"postgres://u:p@ss:w@host/db":                                     "postgres://u:[hidden]@host/db",
		"http://u:p/ss@host/x":                                            "http://u:[hidden]@host/x",
		"http://u:p,ss@host/x":                                            "http://u:[hidden]@host/x",
		"mongodb://u:pw@h1:27017,h2:27017/?replicaSet=r":                  "mongodb://u:[hidden]@h1:27017,h2:27017/?replicaSet=r",
		"jdbc:postgresql://h/db?user=me&password=pa55&ssl=true&api_key=k": "jdbc:postgresql://h/db?user=me&password=[hidden]&ssl=true&api_key=[hidden]",
		"http://user@host:8081/a:b@c":                                     "http://user@host:8081/a:b@c",
		"http://user:${env:PW}@host":                                      "http://user:${env:PW}@host",
		"http://host:8081":                                                "http://host:8081",
		"value.token == 'a' ? x : y@z":                                    "value.token == 'a' ? x : y@z",
		"a,b":                                                             "a,b",
	} {
		if got := (Masker{Elsewhere: true}).For().Value("k", value); got != want {
			t.Errorf("%s was masked as %s, want %s", value, got, want)
		}
	}
}

// The worker uses a placeholder literally if no provider has a value for it. Then it is the secret itself.
func TestOnlyPlaceholdersThatResolveAreShown(t *testing.T) {
	masker := Masker{Plugins: &connect.Plugins{}, Providers: Providers{"p": func(_, key string) (string, bool, error) { return "v", key == "set", nil }}}
	for _, c := range [][3]string{ // key, value, what is shown
		{"password", "${p:set}", "${p:set}"},
		{"password", "${nosuchprovider:x}", "[hidden]"},
		{"password", "${p:unset}", "[hidden]"},
		{"password", "${p:set}${nosuchprovider:x}", "[hidden]"},
		{"url", "http://u:${nosuchprovider:x}@h", "http://u:[hidden]@h"},
		{"a", "host=${nosuchprovider:h} password=${nosuchprovider:x}", "host=${nosuchprovider:h} password=[hidden]"},
		{"sasl.jaas.config", `a.Plain required username="me" password="${nosuchprovider:x}";`, "[hidden]"},
	} {
		stored := map[string]string{c[0]: c[1]}
		shown := masker.For(stored).Config(stored)
		if shown[c[0]] != c[2] {
			t.Errorf("%s is shown as %s, want %s", c[1], shown[c[0]], c[2])
		}
		if masker.Unmask(shown, stored); !maps.Equal(shown, stored) {
			t.Errorf("%v is restored as %v", stored, shown)
		}
		if got := masker.Redactor(stored, stored).Hide("refused: " + c[1]); strings.Contains(got, "nosuchprovider:x") {
			t.Errorf("a message is %s", got)
		}
	}
}

// As a public value, it would also keep the same password from being hidden in messages.
func TestMisspeltPasswordIsASecret(t *testing.T) {
	config := map[string]string{"database.pasword": "s3cret-pw", "url": "http://me:s3cret-pw@host"}
	masker := Masker{Plugins: &connect.Plugins{}}
	if got := masker.For(config).Value("database.pasword", "s3cret-pw"); got != connect.Hidden {
		t.Errorf("it is shown as %s", got)
	}
	if got := masker.Redactor(config, config).Hide("cannot reach " + config["url"]); strings.Contains(got, "s3cret") {
		t.Errorf("the message is %s", got)
	}
}
