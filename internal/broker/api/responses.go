// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Responses bounds the memory of responses whose size is not known before they are built:
//
//   - Every response that is not small counts from when it is encoded until it is written, even if that exceeds the limit.
//   - A request that describes stored state waits until the count is below the limit, and only a few of each API key are built at
//     a time. So the limit is exceeded by those few at most.
//   - A handler that has not returned after buildLease is probably waiting for a disk or a node. It no longer holds up the next.
//
// Concurrency: no other lock is taken while mu is held.
type Responses struct {
	limit int64
	// builders has a semaphore for each API key.
	builders [maxKey + 1]chan struct{}

	mu      sync.Mutex // It guards what follows.
	used    int64
	hasRoom chan struct{} // It is closed when used falls below the limit, and is nil while nobody waits for that.
}

const (
	buildLease = 2 * time.Second
	// bytesPerBuilder is the room for one response that is being built, which takes several times its encoded size.
	bytesPerBuilder = 16 << 20
)

// NewResponses returns a limit of so many bytes for a process with that many cores.
func NewResponses(bytes int64, cores int) *Responses {
	r := &Responses{limit: bytes}
	for key := range r.builders {
		r.builders[key] = make(chan struct{}, max(1, min(int64(cores), bytes/bytesPerBuilder)))
	}
	return r
}

// begin waits for the turn to build a response. The caller calls end after it has counted the response.
func (r *Responses) begin(ctx context.Context, key kmsg.Key) (end func(), err error) {
	builders := r.builders[key]
	select {
	case builders <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	leave := func() { <-builders }
	if err := r.awaitRoom(ctx); err != nil {
		leave()
		return nil, err
	}

	lease := time.AfterFunc(buildLease, leave)
	return func() {
		if lease.Stop() {
			leave()
		}
	}, nil
}

// awaitRoom does not check again after it was woken. Otherwise the requests of one key could starve those of another.
func (r *Responses) awaitRoom(ctx context.Context) error {
	r.mu.Lock()
	if r.used < r.limit {
		r.mu.Unlock()
		return nil
	}
	if r.hasRoom == nil {
		r.hasRoom = make(chan struct{})
	}
	hasRoom := r.hasRoom
	r.mu.Unlock()

	select {
	case <-hasRoom:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// count adds a response of n bytes, and returns n.
func (r *Responses) count(n int64) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.used += n
	return n
}

func (r *Responses) release(n int64) {
	if n == 0 {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.used -= n
	if r.used < r.limit && r.hasRoom != nil {
		close(r.hasRoom)
		r.hasRoom = nil
	}
}

// short tells whether the limit is reached, and a request has waited since then.
func (r *Responses) short() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hasRoom != nil
}

func (r *Responses) bytes() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.used
}

// describesState tells whether the response to a request may be much larger than the request. That is assumed of every request
// that is not listed here, so a new one is bounded without an entry.
func (r *Route) describesState(req kmsg.Request) bool {
	if r.isSmall != nil {
		return !r.isSmall(req)
	}

	switch req := req.(type) {
	case *kmsg.OffsetFetchRequest:
		return asksForAllOffsets(req)
	case *kmsg.DescribeLogDirsRequest:
		return req.Topics == nil
	}

	switch r.Key {
	case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.DescribeCluster, kmsg.DescribeQuorum, kmsg.FindCoordinator,
		kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.GetTelemetrySubscriptions:
		return false // They are answered with a few values for each that they name.
	case kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat,
		kmsg.StreamsGroupHeartbeat, kmsg.StreamsGroupTopologyDescriptionUpdate, kmsg.OffsetCommit, kmsg.TxnOffsetCommit,
		kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn:
		return false // They wait for each other or for a commit, and sessions end if they are late.
	default:
		return !isOfNodes(r.Key) && !changesCluster(r.Key)
	}
}

func asksForAllOffsets(req *kmsg.OffsetFetchRequest) bool {
	if req.Version < 8 {
		return req.Topics == nil
	}
	for i := range req.Groups {
		if req.Groups[i].Topics == nil {
			return true
		}
	}
	return false
}
