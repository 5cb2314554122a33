// SPDX-License-Identifier: Apache-2.0

// Package release knows which release of Gregor this source is.
package release

import (
	"strconv"
	"strings"
)

// Version is the first version in CHANGELOG.md, and differs from the version of every earlier
// release; tests of internal/cli check both. It stands in the source so that every way of building
// knows it.
const Version = "0.11.0"

// Minor returns the N of the version 0.N.x. Releases are counted by that number.
func Minor() int {
	n, _ := strconv.Atoi(strings.Split(Version, ".")[1]) // A test checks the form of Version.
	return n
}
