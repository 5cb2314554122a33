// SPDX-License-Identifier: Apache-2.0

package voting

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/wire/peer"
)

func isForwarded(tags *kmsg.Tags) bool {
	return extension.Has(tags, extension.TagForwarded)
}

// leaderTimeout is how long a request about the quorum waits for a leader.
const leaderTimeout = 10 * time.Second

// AtLeader runs f where this node leads the quorum. Otherwise it forwards req to
// the leader and returns the answer. While the leader moves it tries again.
func (c *Changes) AtLeader(ctx context.Context, req kmsg.Request, tags *kmsg.Tags, f func(context.Context) error) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	once := isForwarded(tags)
	if !once {
		tags.Set(extension.TagForwarded, nil)
	}
	for {
		moved := c.cfg.Quorum.LeaderChanged()
		resp, err := c.tryLeader(ctx, req, once, f)
		retriable := errors.Is(err, kerr.NotController) || errors.Is(err, peer.ErrUnreachable) || errors.Is(err, peer.ErrLost)
		if once || !retriable {
			return resp, err
		}
		t := time.NewTimer(100 * time.Millisecond)
		select {
		case <-moved:
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			return nil, apierror.New(kerr.RequestTimedOut, "The controllers have no leader: %v", err)
		}
		t.Stop()
	}
}

func (c *Changes) tryLeader(ctx context.Context, req kmsg.Request, once bool, f func(context.Context) error) (kmsg.Response, error) {
	id, ok := c.cfg.Leader()
	switch {
	case ok && id == c.cfg.NodeID:
		return nil, f(ctx)
	case !ok || once:
		return nil, kerr.NotController
	}
	resp, err := c.cfg.Ask(ctx, id, req)
	if err == nil {
		err = responseError(resp)
	}
	return resp, err
}

// responseError returns the error in a response.
func responseError(resp kmsg.Response) error {
	switch r := resp.(type) {
	case *kmsg.AddRaftVoterResponse:
		return apierror.FromAnswer(r.ErrorCode, r.ErrorMessage)
	case *kmsg.RemoveRaftVoterResponse:
		return apierror.FromAnswer(r.ErrorCode, r.ErrorMessage)
	case *kmsg.UpdateRaftVoterResponse:
		return apierror.FromAnswer(r.ErrorCode, nil)
	case *kmsg.ElectLeadersResponse:
		if len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1 {
			p := r.Topics[0].Partitions[0]
			return apierror.FromAnswer(cmp.Or(r.ErrorCode, p.ErrorCode), p.ErrorMessage)
		}
		return apierror.FromAnswer(r.ErrorCode, nil)
	case *kmsg.DescribeQuorumResponse:
		return apierror.FromAnswer(r.ErrorCode, r.ErrorMessage)
	}
	return fmt.Errorf("%T is no answer about the quorum", resp)
}
