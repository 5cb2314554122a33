// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// TestFullOfProducers adds producer ids until the node refuses one. The node must then stop cleanly, and start with all records.
func TestFullOfProducers(t *testing.T) {
	if testing.Short() {
		t.Skip("it writes more than a million batches")
	}

	for _, partitions := range []int{1, 100} {
		t.Run(fmt.Sprint("partitions-", partitions), func(t *testing.T) {
			t.Parallel()
			r := newTrial(t, row{})
			r.createTopic("ids", partitions)
			written := r.fillWithProducers("ids", partitions)
			r.checkAlive()
			t.Logf("%d producers; peak %d MiB", written, r.peak/mib)

			for _, end := range []func(){r.stop, r.kill} {
				r.restart(end, nil)
				r.expectRecords("ids", partitions, written)
				r.checkAlive()
				t.Logf("peak %d MiB after a restart", r.peak/mib)
			}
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
