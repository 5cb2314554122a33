// SPDX-License-Identifier: Apache-2.0

// Package lazyregexp compiles a regular expression when it is first used. Every command of the
// program initializes all packages, and most commands use none of their patterns.
package lazyregexp

import (
	"regexp"
	"sync"
)

// New returns a function that returns the compiled pattern, and panics if the pattern is invalid.
func New(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}
