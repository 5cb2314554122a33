// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"testing"
	"time"

	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/testing/assert"
)

func TestMemoryFinding(t *testing.T) {
	t.Parallel()
	m := &activity.Memory{Limit: 256 << 20, Source: "cgroup", Threshold: 160 << 20, InUse: 100 << 20, Uses: []activity.MemoryUse{
		{Name: "tails", Held: 1 << 10}, {Name: "groups", Held: 20 << 20}, {Name: "partitions", Held: 70 << 20},
	}}
	const want = "100 MiB of 256 MiB (cgroup) in use: partitions 70 MiB, groups 20 MiB"
	facts := diagnose.Facts{Brokers: []diagnose.Broker{{ID: 1, Node: activity.Node{Now: time.Unix(1, 0), Memory: m}}, {ID: 2}}}
	findings := func() []Finding { return memoryFindings(&observe.Snapshot{Facts: facts}, diagnose.MemoryCauses(1, m)) }
	assert.Equal(t, "findings", findings(), []Finding{{Check: "memory of broker 1", State: stateOK, Found: want}})

	for inUse, state := range map[int64]string{143: stateOK, 144: stateWarning, 160: stateProblem} {
		m.InUse = inUse << 20
		f := findings()[0]
		assert.Equal(t, "state at "+f.Found, f.State, state)
		assert.Equal(t, "advice at "+f.Found, f.Do != "", state != stateOK)
	}

	m.InUse, m.ClosedLogs = 100<<20, 7
	f := findings()[0]
	assert.Equal(t, "state with closed logs", f.State, stateProblem)
	assert.Equal(t, "finding with closed logs", f.Found, want+"; logs left closed for lack of memory: 7")
}
