// SPDX-License-Identifier: Apache-2.0

package groupmember

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fixture is both the coordinator of a group with one member, and the handler of that member.
type fixture struct {
	*testing.T
	member *Member
	stop   context.CancelFunc

	mu         sync.Mutex
	events     []string
	ids        int
	generation int32
	refusals   map[kmsg.Key]*kerr.Error // Each applies once.
	cutOff     bool
}

func withMember(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		f := &fixture{T: t, stop: stop, refusals: map[kmsg.Key]*kerr.Error{}}
		f.member = New(f, Config{Group: "g"}, f)
		go f.member.Run(ctx)
		f.expectAfter(0, "assigned m1 in 1")
		test(f)
	})
}

func (f *fixture) locked(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *fixture) expectAfter(d time.Duration, want string) {
	f.Helper()
	time.Sleep(d)
	synctest.Wait()
	f.locked(func() {
		if got := strings.Join(f.events, ", "); got != want {
			f.Errorf("after %v: events %q, want %q", d, got, want)
		}
		f.events = nil
	})
}

func (f *fixture) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.cutOff {
		return nil, io.EOF
	}
	var code int16
	if refusal := f.refusals[kmsg.Key(req.Key())]; refusal != nil {
		code = refusal.Code
		delete(f.refusals, kmsg.Key(req.Key()))
	}
	switch req := req.(type) {
	case *kmsg.JoinGroupRequest:
		if req.MemberID == "" {
			f.ids++
			return &kmsg.JoinGroupResponse{ErrorCode: kerr.MemberIDRequired.Code, MemberID: fmt.Sprint("m", f.ids)}, nil
		}
		f.generation++
		return &kmsg.JoinGroupResponse{
			ErrorCode: code, Generation: f.generation, MemberID: req.MemberID, LeaderID: req.MemberID, Protocol: new("p"),
			Members: []kmsg.JoinGroupResponseMember{{MemberID: req.MemberID}},
		}, nil
	case *kmsg.SyncGroupRequest:
		return &kmsg.SyncGroupResponse{ErrorCode: code, MemberAssignment: req.GroupAssignment[0].MemberAssignment}, nil
	case *kmsg.LeaveGroupRequest:
		f.events = append(f.events, "left as "+req.MemberID)
		return &kmsg.LeaveGroupResponse{}, nil
	}
	return &kmsg.HeartbeatResponse{ErrorCode: code}, nil
}

func (*fixture) Protocols(context.Context) ([]Protocol, error) { return []Protocol{{Name: "p"}}, nil }

func (*fixture) Assign(_ context.Context, _ Generation, peers []Peer) (map[string][]byte, error) {
	return map[string][]byte{peers[0].ID: []byte(peers[0].ID)}, nil
}

func (f *fixture) Assigned(_ context.Context, g Generation, assignment []byte) error {
	f.locked(func() { f.events = append(f.events, fmt.Sprintf("assigned %s in %d", assignment, g.Number)) })
	return nil
}

func (f *fixture) Lost(error) {
	f.locked(func() { f.events = append(f.events, "lost") })
}

func TestWorkStopsBeforeTheMemberLeaves(t *testing.T) {
	withMember(t, func(f *fixture) {
		f.expectAfter(time.Minute, "")
		f.stop()
		f.expectAfter(0, "lost, left as m1")
	})
}

func TestAnswersToAHeartbeat(t *testing.T) {
	for refusal, want := range map[*kerr.Error]string{
		kerr.RebalanceInProgress: "assigned m1 in 2",
		kerr.IllegalGeneration:   "assigned m1 in 2",
		kerr.UnknownMemberID:     "lost, assigned m2 in 2",
		kerr.NotCoordinator:      "",
	} {
		withMember(t, func(f *fixture) {
			f.locked(func() { f.refusals[kmsg.Heartbeat] = refusal })
			f.expectAfter(time.Minute, want)
		})
	}
}

func TestMemberThatIsCutOffStopsAtTheSessionTimeout(t *testing.T) {
	withMember(t, func(f *fixture) {
		f.locked(func() { f.cutOff = true })
		f.expectAfter(10*time.Second-time.Millisecond, "")
		f.expectAfter(time.Millisecond, "lost")
		if err := f.member.Err(); !errors.Is(err, io.EOF) {
			f.Errorf("Err = %v, want the failure of the join", err)
		}
		f.locked(func() { f.cutOff = false })
		f.expectAfter(time.Second, "assigned m1 in 2")
		if err := f.member.Err(); err != nil {
			f.Errorf("Err = %v after a join, want nil", err)
		}
	})
}

func TestFailedJoinIsRepeatedAfterAPause(t *testing.T) {
	withMember(t, func(f *fixture) {
		f.locked(func() { f.refusals[kmsg.SyncGroup] = kerr.CoordinatorLoadInProgress })
		f.member.Rejoin("the configuration has changed")
		f.expectAfter(49*time.Millisecond, "")
		f.expectAfter(time.Millisecond, "assigned m1 in 3")
	})
}
