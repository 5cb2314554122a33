// SPDX-License-Identifier: Apache-2.0

package api

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/wire"
	"gregor/internal/testing/assert"
)

func TestFetchOfAFollowerIsMarkedForTheMetrics(t *testing.T) {
	t.Parallel()
	a := assert.Must(New(Config{}, NewFetch(FetchConfig{Partitions: &fakePartitions{}}).Routes()))
	for _, version := range []int16{12, 17} {
		for _, id := range []int32{0, ConsumerReplica, 2, debuggingReplica} {
			req := kmsg.NewPtrFetchRequest()
			req.Version, req.ReplicaID, req.ReplicaState.ID = version, id, id
			q := &wire.Request{Key: req.Key(), Version: version, Body: req.AppendTo(nil)}
			a.Serve(t.Context(), q)
			assert.Equal(t, fmt.Sprintf("replica id %d in version %d is a follower's", id, version), q.FromFollower, id >= 0)
		}
	}
}
