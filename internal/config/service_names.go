// SPDX-License-Identifier: Apache-2.0

package config

import "strings"

// ServiceNames returns the names of the services that can run beside a broker.
func ServiceNames() (names []string) {
	for _, prefix := range servicePrefixes {
		if rest, ok := strings.CutPrefix(prefix, "gregor."); ok {
			names = append(names, strings.TrimSuffix(rest, "."))
		}
	}
	return names
}
