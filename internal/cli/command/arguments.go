// SPDX-License-Identifier: Apache-2.0

package command

import (
	"strings"
)

// ParsePairs parses arguments of the form name=value.
func ParsePairs(words []string) (map[string]*string, error) {
	m := map[string]*string{}
	for _, w := range words {
		k, v, ok := strings.Cut(w, "=")
		if !ok {
			return nil, Usagef("%q: expected name=value", w)
		}
		m[k] = &v
	}
	return m, nil
}
