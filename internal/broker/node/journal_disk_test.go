// SPDX-License-Identifier: Apache-2.0

package node

import (
	"slices"
	"testing"

	"gregor/internal/broker/node/metrics"
	"gregor/internal/diagnose"
	"gregor/internal/testing/assert"
)

func TestTheJournalDiskIsInTheMetricsAndTheCauses(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 1)
	v.more = []string{"gregor.journal.dir=/journal", "gregor.journal.bytes=1000000000000000000"}
	defer v.close()
	v.startAllWhole()
	v.await("a broker", func(n *Node) bool { return inService(n) == 1 })

	n := v.nodes[0]
	path := n.dirs.Hosting()[0].JournalDisk().Path()
	hasSeries := slices.ContainsFunc(n.volumes(), func(v metrics.Volume) bool { return v.Dir == path && v.Space.Total > 0 })
	assert.Equal(t, "the metrics have its space", hasSeries, true)
	hasCause := slices.ContainsFunc(n.health.reporter.Causes(), func(c diagnose.Cause) bool { return c.Kind == diagnose.JournalSpaceLow })
	assert.Equal(t, "it is too small for the journal", hasCause, true)
}
