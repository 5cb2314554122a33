// SPDX-License-Identifier: Apache-2.0

package api

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
)

// backlogReader fetches partitions whose backlog outlasts the test. A response has room for two small batches.
type backlogReader struct {
	client   *client
	logs     []*fakeLog
	offsets  []int64
	served   []int32 // by the last response
	replica  int32
	sessions bool
	session  int32
	epoch    int32
}

const (
	smallBody = 39 // A batch then has 100 bytes.
	largeBody = 900
)

func newBacklogReader(t *testing.T, replica int32, sessions bool, bodies ...int) *backlogReader {
	partitions := &fakePartitions{}
	logs := partitions.add("t", 1, len(bodies))
	for i, l := range logs {
		for range 200 {
			appendTo(t, l, testBatch(1, bodies[i]))
		}
	}

	_, dial := serve(t, NewFetch(FetchConfig{Partitions: partitions}).Routes())
	return &backlogReader{client: dial(), logs: logs, offsets: make([]int64, len(logs)), replica: replica, sessions: sessions}
}

// fetch returns the partitions that got records. It names partitions in a fixed order, and in a session only those that have changed.
func (r *backlogReader) fetch() []int32 {
	req := fetchFrom(13, "t", 1, r.offsets...)
	req.ReplicaID, req.MaxBytes = r.replica, 200
	req.SessionID, req.SessionEpoch = r.session, r.epoch
	if !r.sessions {
		req.SessionEpoch = finalEpoch
	}
	for i := range req.Topics[0].Partitions {
		req.Topics[0].Partitions[i].PartitionMaxBytes = 100
	}
	if req.SessionEpoch > 0 {
		req.Topics[0].Partitions = slices.DeleteFunc(req.Topics[0].Partitions, func(p kmsg.FetchRequestTopicPartition) bool {
			return !slices.Contains(r.served, p.Partition)
		})
	}

	resp := r.client.ask(req).(*kmsg.FetchResponse)
	assert.Equal(r.client.t, "error code", resp.ErrorCode, 0)
	assert.Equal(r.client.t, "entries of the topic", len(resp.Topics), 1)
	r.session, r.epoch = resp.SessionID, r.epoch+1
	r.served = nil
	for _, p := range resp.Topics[0].Partitions {
		if len(p.RecordBatches) > 0 {
			assert.Equal(r.client.t, "base offset", int64(binary.BigEndian.Uint64(p.RecordBatches)), r.offsets[p.Partition])
			r.offsets[p.Partition]++
			r.served = append(r.served, p.Partition)
		}
	}
	return r.served
}

// longestWaits returns for each partition the most responses in a row without its records.
func (r *backlogReader) longestWaits(fetches int) []int {
	longest, waited := make([]int, len(r.logs)), make([]int, len(r.logs))
	for range fetches {
		served := r.fetch()
		for i := range waited {
			waited[i]++
			if slices.Contains(served, int32(i)) {
				waited[i] = 0
			}
			longest[i] = max(longest[i], waited[i])
		}
	}
	return longest
}

func TestEveryPartitionWithABacklogIsServed(t *testing.T) {
	t.Parallel()
	bodies := []int{smallBody, smallBody, largeBody, smallBody, smallBody, largeBody, smallBody}
	for _, c := range []struct {
		name     string
		replica  int32
		sessions bool
	}{
		{"a follower", 2, true},
		{"a consumer with a session", -1, true},
		{"a consumer without a session", -1, false},
	} {
		most := len(bodies) + maxPassedOver
		for i, waited := range newBacklogReader(t, c.replica, c.sessions, bodies...).longestWaits(60) {
			if waited > most {
				t.Errorf("%s: partition %d gets nothing in %d fetches in a row, want at most %d", c.name, i, waited, most)
			}
		}
	}
}

func TestInSyncPartitionsGoBeforeThoseBeingCopied(t *testing.T) {
	t.Parallel()
	const inSync = 9
	r := newBacklogReader(t, 2, true, slices.Repeat([]int{smallBody}, inSync+1)...)
	for _, l := range r.logs[:inSync] {
		l.copying.Store(true)
	}

	waits := r.longestWaits(60)
	assert.Equal(t, "fetches that the in-sync partition waits", waits[inSync], 0)
	assert.Equal(t, "fetches that the others wait for the remaining room", slices.Max(waits[:inSync]), inSync-1)
}

func TestACopyAdvancesWhileInSyncPartitionsFillEveryResponse(t *testing.T) {
	t.Parallel()
	r := newBacklogReader(t, 2, true, largeBody, smallBody, smallBody)
	r.logs[0].copying.Store(true)
	assert.Equal(t, "fetches that each partition waits", r.longestWaits(60), []int{maxPassedOver, 1, 1})
}

func TestTheOrderOfARequestHoldsUntilAPartitionHasWaited(t *testing.T) {
	t.Parallel()
	r := newBacklogReader(t, -1, false, smallBody, smallBody, smallBody, smallBody)
	for range maxPassedOver {
		assert.Equal(t, "partitions served at first", r.fetch(), []int32{0, 1})
	}
	assert.Equal(t, "partitions served then", r.fetch(), []int32{2, 3})
}
