// SPDX-License-Identifier: Apache-2.0

package groupmember

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// firstCoordinator is broker 0, and a client that never forgets it.
type firstCoordinator struct {
	*fixture
	hangs       atomic.Bool
	coordinator atomic.Int32
}

func (c *firstCoordinator) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if req.Key() == kmsg.FindCoordinator.Int16() {
		return &kmsg.FindCoordinatorResponse{NodeID: c.coordinator.Load()}, nil
	}
	if c.hangs.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return c.fixture.Request(ctx, req)
}

func TestMemberLeavesACoordinatorThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t}
		first := &firstCoordinator{fixture: f}
		brokers := []kmsg.Requestor{first, f}
		route := &coordinatorRoute{group: "g", client: first, broker: func(id int32) kmsg.Requestor { return brokers[id] }}
		go New(route, Config{Group: "g"}, f).Run(t.Context())
		f.expectAfter(0, "assigned m1 in 1")

		first.hangs.Store(true)
		f.expectAfter(15*time.Second, "lost")
		first.coordinator.Store(1)
		f.expectAfter(2*time.Second, "assigned m1 in 2")
		f.expectAfter(time.Minute, "")
	})
}
