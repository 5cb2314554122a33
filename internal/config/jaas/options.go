// SPDX-License-Identifier: Apache-2.0

package jaas

import "strings"

// Text returns an option, "" if it is not set.
func (l Login) Text(name string) string {
	v, _ := l.Option(name)
	return v
}

// Flag tells whether an option is set to true.
func (l Login) Flag(name string) bool { return strings.EqualFold(l.Text(name), "true") }

// Extensions returns the SASL extensions of an OAUTHBEARER client (KIP-342).
func (l Login) Extensions() map[string]string { return l.Prefixed("extension_") }

// Prefixed returns the options whose names have a prefix, without it.
func (l Login) Prefixed(prefix string) map[string]string {
	if l.options == nil {
		return nil
	}
	out := map[string]string{}
	for option, value := range *l.options {
		if name, ok := strings.CutPrefix(option, prefix); ok {
			out[name] = value
		}
	}
	return out
}
