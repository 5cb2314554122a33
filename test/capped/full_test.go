// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// TestFullOfProducers adds producer ids until the node refuses one. The node must then roll a segment of each
// partition, stop cleanly, and start with all records.
func TestFullOfProducers(t *testing.T) {
	if testing.Short() {
		t.Skip("it writes more than a million batches")
	}

	for _, partitions := range []int{1, 100} {
		t.Run(fmt.Sprint("partitions-", partitions), func(t *testing.T) {
			t.Parallel()
			r := newTrial(t, row{})
			r.createTopic("ids", partitions, fmt.Sprint("segment.ms=", segmentAge.Milliseconds()))
			written := r.fillWithProducers("ids", partitions)
			r.checkAlive()
			t.Logf("%d producers; peak %d MiB", written, r.peak/mib)

			r.rollSegments("ids", partitions)
			written += partitions
			r.checkAlive()
			t.Logf("peak %d MiB after the rolls", r.peak/mib)

			for _, end := range []func(){r.stop, r.kill} {
				r.restart(end, nil)
				r.expectRecords("ids", partitions, written)
				r.checkAlive()
				t.Logf("peak %d MiB after a restart", r.peak/mib)
			}
		})
	}
}

// segmentAge is longer than the test runs, and shorter than a timestamp may lie in the future.
const segmentAge = 50 * time.Minute

// rollSegments writes a record that is too young for the first segment to each partition. It waits for the producer snapshots.
func (r *trial) rollSegments(topic string, partitions int) {
	late := batchOf(batch.None, now()+segmentAge.Milliseconds()+1, nil, []byte("x"))
	for p := range partitions {
		r.write(topic, p, late)
		folder := filepath.Join(r.data(), fmt.Sprint(topic, "-", p))
		r.until("the producer snapshot in "+folder, func() error {
			if found, _ := filepath.Glob(filepath.Join(folder, "*.snapshot")); len(found) == 0 { // The pattern is valid.
				return errors.New("there is none")
			}
			return nil
		})
	}
}

// fillWithProducers writes one batch for each new producer id until the first refusal, and returns how many were accepted.
func (r *trial) fillWithProducers(topic string, partitions int) (written int) {
	const producersPerRequest = 1000
	for c := r.dial(); ; {
		req := produceRequest(topic, 0)
		for i := range producersPerRequest {
			b := batch.NewBuilder(batch.None)
			b.SetProducer(int64(1<<30+written+i), 0, 0)
			b.Append(now(), nil, []byte("x"))
			p := kmsg.ProduceRequestTopicPartition{Partition: int32(i % partitions), Records: assert.Must(b.Bytes())}
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
		}
		req.Acks = 1 // The refusal of a request that waits for a commit is only a closed connection.

		resp, err := ask[*kmsg.ProduceResponse](c, req)
		r.must(err)
		for _, p := range resp.Topics[0].Partitions {
			err := kerr.ErrorForCode(p.ErrorCode)
			if errors.Is(err, kerr.ThrottlingQuotaExceeded) {
				return written
			}
			r.must(err)
			written++
		}
	}
}
