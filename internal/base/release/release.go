// SPDX-License-Identifier: Apache-2.0

// Package release knows which release of Gregor this source is.
package release

import "fmt"

// Version is the first version in CHANGELOG.md, and differs from the version of every earlier
// release; tests of internal/cli check both. It stands in the source so that every way of building
// knows it.
const Version = "0.12.0"

// Minor returns the N of the version 0.N.x. Releases are counted by that number.
func Minor() int {
	n, _ := MinorOf(Version) // A test checks the form of Version.
	return n
}

// MinorOf returns the N of a version 0.N.x, and false for any other text.
func MinorOf(version string) (int, bool) {
	var n int
	_, err := fmt.Sscanf(version, "0.%d.", &n)
	return n, err == nil
}

// OldestPeer is the N of the oldest release 0.N from which a cluster can be upgraded node by node.
//
// Nodes of 0.10 are not refused, because they support the same feature levels as those of 0.11. The code that they need
// therefore stays until a release requires gregor.version=14.
const OldestPeer = 11

// The releases that have changed the defaults of connectors, as values of connect.Behaviour.
const (
	// Behaviour02 is not supported. A worker does not start a connector that has it.
	Behaviour02 = 2
	// Behaviour03 is the version of a stored connector that has no other, as after a Java worker.
	Behaviour03 = 3
	// Behaviour04 is the version of a connector that a release from 0.4 to 0.11 has created.
	Behaviour04 = 4
	// Behaviour012 selects today's defaults, with which a value arrives equal or its record is refused.
	Behaviour012 = 12
)

// UpgradeWays names the two ways to leave a release before OldestPeer. members is a noun such as "nodes".
func UpgradeWays(members string) string {
	return fmt.Sprintf("either upgrade all %s to 0.%d first, or stop all %[1]s and then start them with 0.%[3]d", members, OldestPeer, Minor())
}
