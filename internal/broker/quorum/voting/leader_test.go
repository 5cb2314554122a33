// SPDX-License-Identifier: Apache-2.0

package voting

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/protocol/extension"
)

// noQuorum has no voters, and its leader does not change.
type noQuorum struct{ changed []quorum.VoterChange }

func (*noQuorum) LeaderChanged() <-chan struct{} { return nil }

func (*noQuorum) Membership() *quorum.Membership { return &quorum.Membership{} }

func (q *noQuorum) ChangeVoters(_ context.Context, c quorum.VoterChange) error {
	q.changed = append(q.changed, c)
	return fmt.Errorf("quorum: %w", quorum.ErrVoterNotFound)
}

func (*noQuorum) Observer(int32, meta.UUID) (quorum.Observer, bool) { return quorum.Observer{}, false }

// TestForwardedToTheLeader: a request finds the leader, waits while there is none,
// and is forwarded once only.
func TestForwardedToTheLeader(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name      string
		leader    int32 // -1: none
		later     int32 // leads after 300 ms
		forwarded bool
		asked     int
		took      time.Duration
		want      error
		text      string
	}{
		{"here", 1, 1, false, 0, 0, kerr.VoterNotFound, "no such voter"},
		{"at another", 2, 2, false, 1, 0, kerr.InvalidRequest, "too few"},
		{"found later", -1, 2, false, 1, 300 * time.Millisecond, kerr.InvalidRequest, "too few"},
		{"never found", -1, -1, false, 0, leaderTimeout, kerr.RequestTimedOut, "no leader"},
		{"forwarded to the wrong one", 2, 2, true, 0, 0, kerr.NotController, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				began, asked, q := time.Now(), 0, &noQuorum{}
				changes := New(Config{
					NodeID: 1, Cluster: "c", Quorum: q,
					Leader: func() (int32, bool) {
						id := c.leader
						if time.Since(began) >= 300*time.Millisecond {
							id = c.later
						}
						return id, id >= 0
					},
					Ask: func(_ context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
						asked++
						if id != 2 || !isForwarded(&req.(*kmsg.RemoveRaftVoterRequest).UnknownTags) {
							t.Errorf("asked %d without the mark of a forwarded request", id)
						}
						text := "too few voters"
						return &kmsg.RemoveRaftVoterResponse{ErrorCode: kerr.InvalidRequest.Code, ErrorMessage: &text}, nil
					},
				})
				req := kmsg.NewPtrRemoveRaftVoterRequest()
				req.VoterID = 3
				if c.forwarded {
					req.UnknownTags.Set(extension.TagForwarded, nil)
				}
				err := changes.ChangeVoters(t.Context(), req)
				if !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.text) {
					t.Errorf("%v", err)
				}
				if took := time.Since(began); took != c.took || asked != c.asked || (len(q.changed) == 1) != (c.leader == 1) {
					t.Errorf("after %v another node was asked %d times, and this one changed %v", took, asked, q.changed)
				}
			})
		})
	}
	other := "another"
	req := kmsg.NewPtrRemoveRaftVoterRequest()
	req.ClusterID = &other
	if err := New(Config{Cluster: "c"}).ChangeVoters(t.Context(), req); !errors.Is(err, kerr.InconsistentClusterID) {
		t.Errorf("of another cluster: %v", err)
	}
}
