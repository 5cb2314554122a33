// SPDX-License-Identifier: Apache-2.0

package node

import (
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/diagnose"
	"gregor/internal/testing/assert"
)

func TestAnIncompleteKeyIndexIsReportedAndHoldsAReassignment(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3)
	defer v.close()
	var stalled atomic.Bool
	v.keyIndex.Stalled = stalled.Load
	v.startAllWhole()
	v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })

	producer := client(t, v.nodes[0], kgo.DefaultProduceTopic("t"))
	admin := kadm.NewClient(producer)
	settings := map[string]*string{"gregor.keys": new("conditional"), "gregor.durable": new("false")}
	assert.Must(admin.CreateTopic(t.Context(), 1, 1, settings, "t"))
	v.await("the topic", func(n *Node) bool { return n.Image().Topic("t") != nil })
	assert.NoError(t, producer.ProduceSync(t.Context(), kgo.KeyStringRecord("k", "value")).FirstErr())
	from := v.nodes[0].Image().Partition("t", 0).Leader
	to := from%3 + 1
	source, target := v.nodes[from-1], v.nodes[to-1]
	has := func(n *Node, kind diagnose.Kind) bool {
		return slices.ContainsFunc(n.health.reporter.Causes(), func(c diagnose.Cause) bool { return c.Kind == kind })
	}
	assert.Equal(t, "a warning that the topic is not durable", has(source, diagnose.ConditionsUnsafe), true)
	v.await("the first index", func(*Node) bool { return source.health.keyIndexComplete("t", 0) })

	stalled.Store(true)
	moved := assert.Must(admin.AlterPartitionAssignments(t.Context(), kadm.AlterPartitionAssignmentsReq{"t": {0: {to}}}))
	assert.NoError(t, moved.Error())
	v.await("the new replica in sync", func(n *Node) bool {
		p := n.Image().Partition("t", 0)
		return p != nil && p.InSync(to)
	})
	v.await("the report of its index", func(*Node) bool { return has(target, diagnose.KeyIndexIncomplete) })
	assert.Equal(t, "the leader meanwhile", target.Image().Partition("t", 0).Leader, from)

	stalled.Store(false)
	v.await("the end of the reassignment", func(n *Node) bool { return !n.Image().Partition("t", 0).HasReplica(from) })
	assert.Equal(t, "an incomplete index afterwards", has(target, diagnose.KeyIndexIncomplete), false)
}
