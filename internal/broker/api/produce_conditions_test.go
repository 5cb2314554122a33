// SPDX-License-Identifier: Apache-2.0

package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/replica"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestAConflictIsAnsweredOnceTheWinnerIsCommitted(t *testing.T) {
	t.Parallel()
	var parts fakePartitions
	logs := parts.add("orders", 1, 2)
	for _, log := range logs {
		log.end = 8
		log.fail = &replica.Conflict{
			Refusal: &replica.RecordErrors{Err: kerr.InvalidUpdateVersion, Message: "too late", Records: []replica.RecordError{{Index: 2}}},
			Seen:    replica.Result{BaseOffset: -1, LastOffset: 7},
		}
	}
	logs[1].hw, logs[1].after = 8, kerr.NotLeaderForPartition
	_, dial := serve(t, NewProduce(ProduceConfig{Partitions: &parts}).Routes())
	c := dial()

	if got := codes(c.ask(produceTo(9, -1, "orders", 1, 1))); got[0] != kerr.NotLeaderForPartition.Code {
		t.Fatalf("a leader that was deposed before the commit answers %v, want NOT_LEADER_OR_FOLLOWER", kerr.ErrorForCode(got[0]))
	}

	c.send(produceTo(9, -1, "orders", 1, 0))
	await.True(t, "the conflict waits for the commit", func() bool { return logs[0].waiting() == 1 })
	logs[0].commit()
	resp := &kmsg.ProduceResponse{Version: 9}
	c.receive(resp)
	p := resp.Topics[0].Partitions[0]
	assert.Equal(t, "code", p.ErrorCode, kerr.InvalidUpdateVersion.Code)
	assert.Equal(t, "base offset", p.BaseOffset, -1)
	assert.Equal(t, "message", *p.ErrorMessage, "too late")
	assert.Equal(t, "refused record", p.ErrorRecords[0].RelativeOffset, 2)
}
