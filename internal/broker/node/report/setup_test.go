// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/testing/assert"
)

func TestAStartingBrokerReportsNoSetup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var samples atomic.Int32
		go sampleAfterStart(ctx, func() { samples.Add(1) })

		for want, pause := range []time.Duration{startingTime - time.Second, time.Second, setupSampleInterval} {
			time.Sleep(pause)
			synctest.Wait()
			assert.Equal(t, "samples", int(samples.Load()), want)
		}
	})
}

func TestWhichAbsentTopicsAreReported(t *testing.T) {
	var b config.Broker
	b.Offsets.TopicReplication, b.Txn.TopicReplication = 2, 3
	b.ShareState.TopicReplication = 4
	factors := func(voters []int32, failed string) map[string]int {
		got := map[string]int{}
		for _, absent := range absentTopics(new(meta.Image), &b, voters, func(topic string) bool { return topic == failed }) {
			got[absent.Topic] = absent.Factor
		}
		return got
	}

	want := map[string]int{internaltopic.Offsets: 2, internaltopic.Transactions: 3}
	assert.Equal(t, "without share groups", factors(nil, ""), want)
	want[internaltopic.ShareState] = 4
	assert.Equal(t, "after a share group has waited", factors(nil, internaltopic.ShareState), want)
	assert.Equal(t, "while a voter has yet to start", factors([]int32{3}, internaltopic.ShareState), map[string]int{})
}
