// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"regexp"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
)

// span is a range of bytes in a value.
type span struct{ from, to int }

// reference replaces each byte of a placeholder while a value is searched: placeholders have separators themselves.
const reference = "\x00"

func (m Masks) blankPlaceholders(value string) string {
	if m.refers == nil || !strings.Contains(value, "${") {
		return value
	}
	return connect.Placeholder.ReplaceAllStringFunc(value, func(p string) string {
		if !m.refers(p) {
			return p
		}
		return strings.Repeat(reference, len(p))
	})
}

// quotedText matches text in single quotes, double quotes or braces, with a group for each.
const quotedText = `'((?:[^'\\]|\\.|'')*)'|"((?:[^"\\]|\\.)*)"|\{((?:[^}]|\}\})*)\}`

// passwordName matches the end of a name that is followed by a secret in any text.
const passwordName = `(?:password|passwd|passphrase|pwd|secret|token|(?:api|access|account|secret|private)[_.-]?key)`

// secretForms match secrets in values that are otherwise public. Each group is a secret.
var secretForms = []*regexp.Regexp{
	urlLogin,
	regexp.MustCompile(`^jdbc:oracle:\w+:[^/@]+/(.+)@`),
	// Connection strings of libpq, ODBC and others, and options of JAAS. In a URL, & ends the value: see urlParameter.
	regexp.MustCompile(`(?is)(?:^|[\s,(])[\w.-]*` + passwordName + `\s*=\s*(?:` + quotedText + `|((?:[^\s=\\]|\\.)(?:[^\s\\]|\\.)*))`),
	regexp.MustCompile(`(?is);[\w.-]*` + passwordName + `\s*=\s*(?:` + quotedText + `|([^;=][^;]*))`),
	// JSON, SQL, HTTP headers and PEM.
	regexp.MustCompile(`(?is)` + passwordName + `"\s*:\s*"((?:[^"\\]|\\.)*)"`),
	regexp.MustCompile(`(?i)\bpassword\s+'((?:[^']|'')*)'`),
	regexp.MustCompile(`(?i)(?:authorization|\bx-[\w-]*(?:key|token|secret))"?\s*[:=]\s*"?(?:(?:basic|bearer) +)?([^\s,|"=][^,|"\n]*)`),
	regexp.MustCompile(`(?s)PRIVATE KEY-----(.+?)-----END`),
}

var (
	// urlLogin matches scheme://user:password@host. The password may contain unescaped special characters, so the last @ ends it.
	urlLogin = regexp.MustCompile(`://[^\s/?#,@:]*:([^\s/?#]*|[^\s,]*)@`)
	// recordField matches a field in an expression. There, token=value.token gives a result its name.
	recordField = regexp.MustCompile(`\b(?:value|key|state)\.\w`)
	// urlParameter matches the names of the query parameters of a URL, as in ?user=me&password=…
	urlParameter = regexp.MustCompile(`[?&;]([^=&;?\s]+)=`)
	// bareLogin matches user:password@host in an address without a scheme.
	bareLogin = regexp.MustCompile(`^[^\s/@:]*:([^/\s]\S*)@`)
)

// secretParts returns the secrets within a value, in order.
func (m Masks) secretParts(key, value string) []span {
	if !strings.ContainsAny(value, "=:'-") {
		return nil
	}
	text := m.blankPlaceholders(value)
	found := secretParameters(text)
	forms := secretForms
	if strings.HasPrefix(key, "transforms.") && recordField.MatchString(text) && !addressValue.MatchString(text) {
		forms = []*regexp.Regexp{urlLogin}
	} else if !strings.Contains(text, "://") && !strings.HasPrefix(text, "jdbc:") && addressKey.MatchString(key) {
		forms = append(slices.Clip(forms), bareLogin)
	}
	for _, form := range forms {
		for _, at := range form.FindAllStringSubmatchIndex(text, -1) {
			for i := 2; i < len(at); i += 2 {
				found = append(found, span{at[i], at[i+1]})
			}
		}
	}
	found = slices.DeleteFunc(found, func(s span) bool { return s.from < 0 || strings.Trim(text[s.from:s.to], reference) == "" })
	slices.SortFunc(found, func(a, b span) int { return a.from - b.from })
	var out []span
	for _, s := range found {
		if last := len(out) - 1; last >= 0 && s.from <= out[last].to {
			out[last].to = max(out[last].to, s.to)
		} else {
			out = append(out, s)
		}
	}
	return out
}

// secretParameters returns the values of the parameters of URLs whose names mark a secret.
func secretParameters(text string) (out []span) {
	begin := strings.Index(text, "://")
	if begin < 0 {
		return nil
	}
	end := begin
	for _, at := range urlParameter.FindAllStringSubmatchIndex(text, -1) {
		name := oneWord(text[at[2]:at[3]])
		if at[0] >= end && (isSecret(name) || name == "key" || name == "sig" || strings.HasSuffix(name, "signature")) {
			if end = len(text); strings.ContainsAny(text[at[1]:], "&; \n") {
				end = at[1] + strings.IndexAny(text[at[1]:], "&; \n")
			}
			out = append(out, span{at[1], end})
		}
	}
	return out
}

var (
	// references matches placeholders, after the scheme of an Authorization header if there is one.
	references = regexp.MustCompile(`^\s*(?i:basic |bearer )?\x00+\s*$`)
	// referredLogin matches user:password if the password is a placeholder.
	referredLogin = regexp.MustCompile(`^[^:]*:\x00+$`)
	// referredJAAS matches a login module whose options are placeholders, or known not to be secrets.
	referredJAAS = regexp.MustCompile(`^\s*[\w.$\x00]+\s+(?i:required|requisite|sufficient|optional)(?:\s+(?:[\w.-]+\s*=\s*["']?\x00+["']?|` +
		`(?:username|clientId|scope|principal|serviceName|keyTab|useKeyTab|storeKey|ticketCache|useTicketCache|tokenauth|extension_\w+)` +
		`\s*=\s*(?:"[^"]*"|'[^']*'|[^\s"';]+)))*\s*;?\s*$`)
)

// onlyRefers reports whether all that is secret in the value of a secret setting comes from config providers.
func (m Masks) onlyRefers(key, value string) bool {
	text := m.blankPlaceholders(value)
	return text != value && (references.MatchString(text) || referredJAAS.MatchString(text) ||
		strings.HasSuffix(oneWord(key), "userinfo") && referredLogin.MatchString(text))
}
