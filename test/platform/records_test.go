// SPDX-License-Identifier: Apache-2.0

//go:build cluster

package platform

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

const (
	smallSegments = " -c segment.bytes=1048576 -c compression.type=uncompressed"
	firstSegment  = "gregor-data/orders-0/00000000000000000000.*"
)

// severalSegments returns 4 MB of numbered lines.
func severalSegments() string {
	var lines strings.Builder
	for i := range 4000 {
		fmt.Fprintf(&lines, "%-999d\n", i)
	}
	return lines.String()
}

func TestQuickStart(t *testing.T) {
	n := startNode(t)
	n.produce("greetings", "hello\n")
	n.expect("greetings", "hello\n")

	_, port, _ := strings.Cut(n.addr, ":")
	_, second := n.background("server --data-dir second --port " + port)
	await.Match(t, second.String, "Another server may be running")
}

func TestRecordsAndOffsetsSurviveKills(t *testing.T) {
	n, lines := startNode(t), severalSegments()
	n.run("topic create orders" + smallSegments)
	n.produce("orders", lines)
	n.killAndStart()
	n.expect("orders --group billing", lines)

	n.produce("orders", "last\n")
	n.killAndStart()
	n.expect("orders --group billing", "last\n")
	n.expect("orders", lines+"last\n")
}

func TestRetentionRemovesSegmentsThatWereRead(t *testing.T) {
	n, lines := startNode(t), severalSegments()
	n.run("topic create orders -c retention.bytes=1048576" + smallSegments)
	n.produce("orders", "first\n")
	n.expect("orders", "first\n")
	assert.Equal(t, "the first segment exists", len(n.files(firstSegment)) > 0, true)

	n.produce("orders", lines)
	n.awaitRemoval(firstSegment)
	n.killAndStart()
	n.expect("orders --from 3001", lines[3000*1000:])
}

func TestADeletedTopicStaysDeleted(t *testing.T) {
	n, lines := startNode(t), severalSegments()
	n.run("topic create orders" + smallSegments)
	n.produce("orders", lines)
	n.expect("orders", lines)
	assert.Equal(t, "the first segment exists", len(n.files(firstSegment)) > 0, true)

	n.run("topic delete orders")
	n.awaitRemoval("gregor-data/orders-0*")
	n.produce("orders", "new\n")
	n.killAndStart()
	n.expect("orders", "new\n")
}

// Compaction replaces files, which Windows refuses while they are open.
func TestCompactionReplacesSegments(t *testing.T) {
	n := startNode(t)
	n.run("topic create orders -c cleanup.policy=compact -c max.compaction.lag.ms=500")
	n.produce("orders --key a", "old\nnew\n")
	await.Match(t, func() string { return n.run("consume orders") }, `^new\n$`)
	n.killAndStart()
	n.expect("orders", "new\n")
}
