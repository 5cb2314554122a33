// SPDX-License-Identifier: Apache-2.0

package command

import (
	"strings"

	"gregor/internal/base/lazyregexp"
)

var plainArgument = lazyregexp.New(`^[\w.:@/-]+$`)

// ShellArgument quotes a word for a POSIX shell if it needs it.
func ShellArgument(s string) string {
	if plainArgument().MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
