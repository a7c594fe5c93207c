// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/problem"
)

// leastSecret is the minimum length of a secret that is redacted in texts: shorter values would
// match everywhere.
const leastSecret = 4

// secret is a value that must not be disclosed, and its replacement.
type secret struct{ value, shown string }

// Redactor has the confidential values of a configuration, resolved placeholders and the values of
// password settings, and replaces them in messages.
type Redactor []secret

// Redactor collects the secrets of a configuration, given as written and with placeholders resolved.
func (k Masker) Redactor(written, resolved map[string]string) Redactor {
	var out Redactor
	keys := k.For(written)
	// A message may name a placeholder for which its provider has no value, since that is what has to be fixed.
	keys.refers = func(placeholder string) bool {
		return k.Elsewhere || k.Providers[connect.Placeholder.FindStringSubmatch(placeholder)[1]] != nil
	}
	for key, value := range resolved {
		if text, known := written[key]; known && text != value {
			out = append(append(out, secret{value, keys.Value(key, text)}), provided(text, value)...)
		}
		for _, part := range keys.texts(key, value) {
			out = append(out, secret{part, connect.Hidden})
		}
	}
	out = out.withSpellings()
	// A password that also occurs as a public value, such as the user name, is not redacted: that
	// would make messages unreadable.
	open := map[string]bool{}
	for _, shown := range keys.Config(written) {
		open[shown] = true
	}
	out = slices.DeleteFunc(out, func(s secret) bool { return open[s.value] || len(s.value) < leastSecret })
	return out.With(nil)
}

// With returns the secrets of both. The longest are first, so that a secret that contains another one is replaced as a
// whole.
func (s Redactor) With(more Redactor) Redactor {
	s = slices.Concat(s, more)
	slices.SortFunc(s, func(a, b secret) int {
		return cmp.Or(cmp.Compare(len(b.value), len(a.value)), strings.Compare(a.value, b.value), strings.Compare(a.shown, b.shown))
	})
	return slices.CompactFunc(s, func(a, b secret) bool { return a.value == b.value })
}

// texts returns the secrets of a setting, and those parts of them that a plugin may quote on their own.
func (m Masks) texts(key, value string) (out []string) {
	if _, salt, ok := strings.Cut(key, saltMark); ok {
		out = append(out, salt)
	}
	for _, at := range append(m.spans(key, value), m.secretParts(key, value)...) {
		out = append(out, value[at.from:at.to])
	}
	if !m.secret(key) || m.onlyRefers(key, value) {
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
func (s Redactor) withSpellings() Redactor {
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
func provided(text, value string) (out Redactor) {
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

// Hide replaces all secrets in a text.
func (s Redactor) Hide(text string) string {
	for _, x := range s {
		text = strings.ReplaceAll(text, x.value, x.shown)
	}
	return text
}

// HideInError replaces the secrets in an error's message. A problem.Error keeps its status.
func (s Redactor) HideInError(err error) error {
	var p *problem.Error
	switch {
	case err == nil || s.Hide(err.Error()) == err.Error():
		return err
	case errors.As(err, &p):
		return &problem.Error{Status: p.Status, Message: s.Hide(p.Message)}
	default:
		return errors.New(s.Hide(err.Error()))
	}
}
