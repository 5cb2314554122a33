// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/wire"
)

func TestHistoryKeepsTheBusiestTopics(t *testing.T) {
	m, now := New(), time.Unix(1_700_000_000, 0)
	m.Request(&wire.Timing{Local: time.Second})
	m.Sample(now)
	for i := range maxHistories + 1 {
		m.Produced(fmt.Sprint(i), 10*(i+1), 1)
	}
	m.Request(&wire.Timing{Local: 4 * time.Millisecond})
	m.Sample(now.Add(time.Second))
	m.Sample(now.Add(activity.Step))
	if all := m.History(""); len(all) != 2 || all[1].Written != 201*202/2 || all[1].Latency < 3.5 || all[1].Latency > 4.5 {
		t.Errorf("the node has %v", all)
	}
	if least, next := m.History("0"), m.History("1"); len(least) != 0 || len(next) != 1 || next[0].Written != 2 {
		t.Errorf("the least busy topics have %v and %v", least, next)
	}
}
