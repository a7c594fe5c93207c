// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"cmp"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
)

// leastSecret is the minimum length of a secret that is redacted in texts: shorter values would
// match everywhere.
const leastSecret = 4

// secret is a value that must not be disclosed, and its replacement.
type secret struct{ value, shown string }

// secrets are the confidential values of a configuration: resolved placeholders and the values of
// password settings.
type secrets []secret

// secretsOf collects the secrets of a configuration, given as written and with placeholders resolved.
func secretsOf(plugins *connect.Plugins, written, resolved map[string]string) secrets {
	var out secrets
	keys := masksOf(plugins, written)
	for k, value := range resolved {
		if text, known := written[k]; known && text != value {
			out = append(append(out, secret{value, keys.value(k, text)}), provided(text, value)...)
		}
		for _, part := range keys.texts(k, value) {
			out = append(out, secret{part, connect.Hidden})
		}
	}
	out = out.withSpellings()
	// A password that also occurs as a public value, such as the user name, is not redacted: that
	// would make messages unreadable.
	open := map[string]bool{}
	for _, shown := range keys.config(written) {
		open[shown] = true
	}
	out = slices.DeleteFunc(out, func(s secret) bool { return open[s.value] || len(s.value) < leastSecret })
	return out.ordered()
}

// ordered sorts the longest first, so that a secret that contains another one is replaced as a whole.
func (s secrets) ordered() secrets {
	slices.SortFunc(s, func(a, b secret) int {
		return cmp.Or(cmp.Compare(len(b.value), len(a.value)), strings.Compare(a.value, b.value), strings.Compare(a.shown, b.shown))
	})
	return slices.CompactFunc(s, func(a, b secret) bool { return a.value == b.value })
}

// Redactor returns a function that replaces the secrets of a configuration in a text, as the worker does in its messages.
func Redactor(plugins *connect.Plugins, written, resolved map[string]string) func(text string) string {
	return secretsOf(plugins, written, resolved).hide
}

// texts returns the secrets of a setting, and those parts of them that a plugin may quote on their own.
func (m masks) texts(key, value string) (out []string) {
	if _, salt, ok := strings.Cut(key, saltMark); ok {
		out = append(out, salt)
	}
	for _, at := range append(m.spans(key, value), secretParts(key, value)...) {
		out = append(out, value[at.from:at.to])
	}
	if !m.secret(key) || onlyRefers(key, value) {
		return out
	}
	if _, password, ok := strings.Cut(value, ":"); ok && strings.HasSuffix(oneWord(key), "userinfo") {
		out = append(out, password)
	}
	if words := strings.Fields(value); len(words) == 2 && slices.Contains([]string{"basic", "bearer"}, strings.ToLower(words[0])) {
		out = append(out, words[1])
	}
	return out
}

// withSpellings adds the forms that secrets take in messages: trimmed, quoted, and encoded or decoded for a URL.
func (s secrets) withSpellings() secrets {
	for _, x := range slices.Clone(s) {
		quoted := strconv.Quote(x.value)
		plain, _ := url.PathUnescape(x.value) // "" if it is not encoded
		for _, form := range []string{strings.TrimSpace(x.value), quoted[1 : len(quoted)-1], plain, url.QueryEscape(x.value), url.PathEscape(x.value)} {
			if form != x.value {
				s = append(s, secret{form, x.shown})
			}
		}
	}
	return s
}

// provided returns the parts of a resolved value that have replaced the placeholders of text. They are derived from the value,
// since a provider may have others by now. The text between two placeholders may occur in their values too, so it is
// searched for from both ends.
func provided(text, value string) (out secrets) {
	names, between := connect.Placeholder.FindAllString(text, -1), connect.Placeholder.Split(text, -1)
	last := len(names) - 1
	if last < 0 || len(between) != len(names)+1 {
		return nil
	}
	value = strings.TrimSuffix(strings.TrimPrefix(value, between[0]), between[last+1])
	front, back := value, value
	for i := range last {
		if part, rest, ok := strings.Cut(front, between[i+1]); ok {
			out, front = append(out, secret{part, names[i]}), rest
		}
		if at := strings.LastIndex(back, between[last-i]); at >= 0 {
			out, back = append(out, secret{back[at+len(between[last-i]):], names[last-i]}), back[:at]
		}
	}
	return append(out, secret{front, names[last]}, secret{back, names[0]})
}

// hide replaces all secrets in a text.
func (s secrets) hide(text string) string {
	for _, x := range s {
		text = strings.ReplaceAll(text, x.value, x.shown)
	}
	return text
}

// hideInError replaces the secrets in an error's message. A Problem keeps its status.
func (s secrets) hideInError(err error) error {
	var p *Problem
	switch {
	case err == nil || s.hide(err.Error()) == err.Error():
		return err
	case errors.As(err, &p):
		return &Problem{p.Status, s.hide(p.Message)}
	default:
		return errors.New(s.hide(err.Error()))
	}
}

// redact removes the secrets from a validation result. Values are shown with their placeholders.
func (i *ConfigInfos) redact(s secrets, keys masks, written map[string]string) {
	i.Name = s.hide(i.Name)
	names := maskedKeys(written)
	for n := range i.Configs {
		v := &i.Configs[n].Value
		text, ok := written[v.Name]
		if short, found := written[strings.TrimSuffix(v.Name, ".ms")]; found && !ok {
			text, ok = short, true
		}
		if ok && v.Value != nil && *v.Value != connect.Hidden {
			text = keys.value(v.Name, text)
			v.Value = &text
		}
		for e := range v.Errors {
			v.Errors[e] = s.hide(v.Errors[e])
		}
		v.Name = cmp.Or(names[v.Name], v.Name)
	}
	for n := range i.Warnings {
		i.Warnings[n] = s.hide(i.Warnings[n])
	}
	for n := range i.ignored {
		x := &i.ignored[n]
		x.Subject, x.Message = cmp.Or(names[x.Subject], x.Subject), s.hide(x.Message)
	}
}

// hidden returns the secrets of the connector's current configuration, and of the one that its tasks have.
func (c *connector) hidden() secrets {
	out := c.w.secretsOf(c.config, c.resolved)
	if !maps.Equal(c.resolved, c.set.resolved) {
		out = append(out, c.w.secretsOf(c.set.config, c.set.resolved)...).ordered()
	}
	return out
}

func (w *Worker) secretsOf(written, resolved map[string]string) secrets {
	return secretsOf(w.o.Plugins, written, resolved)
}

// masked masks a configuration whose plugins are unknown.
func masked(props map[string]string) map[string]string { return masks{}.config(props) }
