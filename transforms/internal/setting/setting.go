// SPDX-License-Identifier: Apache-2.0

// Package setting checks the settings of transforms that have a syntax of their own.
package setting

// Parses returns a check for ConfigKey.Validate that accepts what parse accepts. T is string, or []string for a list.
func Parses[T, R any](parse func(T) (R, error)) func(any) (rule, hint string) {
	return func(v any) (rule, hint string) {
		text, _ := v.(T)
		if _, err := parse(text); err != nil {
			return err.Error(), ""
		}
		return "", ""
	}
}
