// SPDX-License-Identifier: Apache-2.0

package config

import (
	"slices"
	"strings"
)

// secretWords are in the names of settings and flags that take a secret.
var secretWords = []string{"password", "passphrase", "secret", "jaas.config", "keystore.key", "--hmac"}

// SecretStart returns the position of the first secret in an argument of a command line, or its
// length if it has none. previous is the argument before it.
func SecretStart(previous, arg string) int {
	isFlagValue := strings.HasPrefix(previous, "-") && !strings.Contains(previous, "=") && !strings.HasPrefix(arg, "-")
	if previous == "--hmac" || (isFlagValue && namesSecret(previous)) {
		return 0
	}
	end := 0
	for name := range strings.SplitAfterSeq(arg, "=") {
		end += len(name)
		if namesSecret(name) {
			break
		}
	}
	return min(end, urlPasswordStart(arg))
}

func namesSecret(name string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc(secretWords, func(word string) bool { return strings.Contains(name, word) })
}

// urlPasswordStart returns the position of the password in scheme://user:password@host, or the
// length of arg.
func urlPasswordStart(arg string) int {
	_, rest, _ := strings.Cut(arg, "://")
	authority, _, _ := strings.Cut(rest, "/")
	colon := strings.Index(authority, ":")
	if colon < 0 || colon > strings.LastIndex(authority, "@") {
		return len(arg)
	}
	return len(arg) - len(rest) + colon + 1
}
