// SPDX-License-Identifier: Apache-2.0

package persister

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord/share"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/internaltopic"
)

var testKey = share.Key{Group: "g", Topic: [16]byte{9}}

// newClient makes the client of node 1. Its own coordinator returns the start offset 1, and the others
// call remote. The returned function sets the coordinator, which is broker 2 once the topic exists.
func newClient(t *testing.T, remote func(ctx context.Context, ops []share.Op) error) (*Client, func(int32)) {
	var image atomic.Pointer[meta.Image]
	image.Store(meta.Empty())
	elect := func(leader int32) {
		p := meta.Partition{Replicas: []int32{1, 2}, Dirs: make([]meta.UUID, 2), ISR: []int32{1, 2}, Leader: leader}
		img, _, err := meta.Empty().With([]meta.Record{
			meta.TopicRecord{Name: internaltopic.ShareState, ID: meta.UUID{1}}, meta.PartitionRecord{Topic: meta.UUID{1}, Partition: p},
		})
		if err != nil {
			t.Error(err)
		}
		image.Store(img)
	}
	c := New(Config{
		NodeID: 1, Image: image.Load, CreateTopic: func() { elect(2) },
		Local: func(context.Context, int32, share.Op) share.Outcome {
			return share.Outcome{State: share.State{Start: 1}}
		},
		Send: func(ctx context.Context, _ int32, _ int, req kmsg.Request) (kmsg.Response, error) {
			return share.Serve(req, func(ops []share.Op) (all []share.Outcome) {
				err := remote(ctx, ops)
				for _, op := range ops {
					all = append(all, share.Outcome{
						State: share.State{Start: int64(op.Key.Partition), StateEpoch: int32(len(op.Key.Group))}, Err: err,
					})
				}
				return all
			}), ctx.Err()
		},
	})
	t.Cleanup(c.Close)
	return c, elect
}

func TestBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		c, _ := newClient(t, func(context.Context, []share.Op) error {
			requests.Add(1)
			time.Sleep(time.Second)
			return nil
		})
		ops := make([]share.Op, 200)
		for i := range ops {
			ops[i] = share.Op{Kind: share.Read, Key: share.Key{Group: "gg"[i%2:], Partition: int32(i)}}
		}
		for i, o := range c.Do(t.Context(), ops) {
			if o.Err != nil || o.Start != int64(i) || int(o.StateEpoch) != len(ops[i].Key.Group) {
				t.Errorf("%d: %+v", i, o)
			}
		}
		if n := requests.Load(); n > Connections+2 {
			t.Errorf("%d requests", n)
		}
	})
}

func TestRetries(t *testing.T) {
	for answer, want := range map[error]error{
		kerr.NotCoordinator: kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress: kerr.CoordinatorNotAvailable,
		kerr.FencedLeaderEpoch: kerr.FencedLeaderEpoch, kerr.UnknownTopicOrPartition: kerr.UnknownTopicOrPartition,
	} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := newClient(t, func(context.Context, []share.Op) error { return answer })
			began := time.Now()
			err := c.Write(t.Context(), testKey, share.State{})
			if took := time.Since(began); !errors.Is(err, want) || (took == RetryTimeout) != errors.Is(want, kerr.CoordinatorNotAvailable) {
				t.Errorf("%v: %v after %v", answer, err, took)
			}
		})
	}
}

func TestSilentCoordinatorIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, elect := newClient(t, func(ctx context.Context, _ []share.Op) error {
			<-ctx.Done()
			return ctx.Err()
		})
		time.AfterFunc(3*time.Second, func() { elect(1) })
		if state, err := c.Read(t.Context(), testKey, 0); err != nil || state.Start != 1 {
			t.Error(state, err)
		}
	})
}
