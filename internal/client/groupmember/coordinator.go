// SPDX-License-Identifier: Apache-2.0

package groupmember

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
)

const (
	lookupInterval = time.Second
	lookupTimeout  = 3 * time.Second
)

var errCoordinatorMoved = errors.New("the group has another coordinator")

// coordinatorRoute sends requests to the coordinator of a group.
//
// franz-go remembers a coordinator until that refuses a request or a connection. One that hangs or is cut off does
// neither, so a join would wait there for the rebalance timeout, long after another broker has taken over. From the
// first timeout on, the route therefore looks the coordinator up by itself, before each request and while it waits.
type coordinatorRoute struct {
	group  string
	client kmsg.Requestor
	broker func(id int32) kmsg.Requestor

	timedOut atomic.Bool
	known    atomic.Pointer[int32] // the result of the last lookup that had one
}

// Request implements kmsg.Requestor.
func (r *coordinatorRoute) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if !r.timedOut.Load() {
		resp, err := r.client.Request(ctx, req)
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			r.timedOut.Store(true)
		}
		return resp, err
	}

	err := r.lookUp(ctx)
	id := r.known.Load()
	if id == nil {
		return nil, err
	}

	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watching.Go(func() {
		for wait.Sleep(ctx, lookupInterval) == nil {
			if r.lookUp(ctx) == nil && *r.known.Load() != *id {
				cancel(errCoordinatorMoved)
			}
		}
	})

	resp, err := r.broker(*id).Request(ctx, req)
	if err != nil && ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return resp, err
}

// lookUp has a short timeout, because the client may ask the broker that does not respond.
func (r *coordinatorRoute) lookUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKey = r.group
	resp, err := req.RequestWith(ctx, r.client)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}

	r.known.Store(&resp.NodeID)
	return nil
}
