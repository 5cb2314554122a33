// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/admin"
	"gregor/internal/diagnose/activity"
	"gregor/internal/testing/assert"
)

// tierOutage is what happens to the leader, broker 1, after it has verified the first of three objects.
type tierOutage struct {
	err       error // nil: it hangs
	temporary bool
	lasts     time.Duration
	// The metadata names this leader, or has this error.
	leader    int32
	lookupErr error
}

func (o tierOutage) verify(t *testing.T) (string, error) {
	began := time.Now()
	var served []string
	asker := &tierAsker{notices: io.Discard, patience: defaultTierWait}
	asker.send = func(ctx context.Context, broker int32, req activity.TierRequest) (activity.TierResponse, error) {
		switch {
		case req.From == 0 || broker != 1 || time.Since(began) >= o.lasts:
			served = append(served, fmt.Sprint(req.From, "@", broker))
			return activity.TierResponse{Verified: activity.TierVerified{Next: req.From + 1, More: req.From < 2}}, nil
		case o.err == nil:
			<-ctx.Done()
			return activity.TierResponse{}, ctx.Err()
		}
		return activity.TierResponse{Temporary: o.temporary}, o.err
	}

	leader := func(context.Context, int32) (int32, error) { return o.leader, o.lookupErr }
	err := new(tierVerified).check(t.Context(), asker, leader, tierPartition{Leader: 1}, false, func() {})
	return strings.Join(served, " "), err
}

func TestTierVerifyContinuesWhereItWas(t *testing.T) {
	const stays, moves = "0@1 1@1 2@1", "0@1 1@2 2@2"
	refusal := &admin.TierRefusal{Reason: "the reason"}
	for name, c := range map[string]struct {
		outage tierOutage
		want   string
	}{
		"a leader moves":       {tierOutage{err: refusal, lasts: time.Hour, leader: 2}, moves},
		"a leader hangs":       {tierOutage{lasts: time.Hour, leader: 2}, moves},
		"a broker restarts":    {tierOutage{err: io.EOF, lasts: time.Minute, leader: 1}, stays},
		"all brokers restart":  {tierOutage{err: io.EOF, lasts: time.Minute, lookupErr: io.EOF}, stays},
		"the store is away":    {tierOutage{err: refusal, temporary: true, lasts: time.Minute, leader: 1}, stays},
		"no leader comes":      {tierOutage{err: io.EOF, lasts: time.Hour, lookupErr: errTierNoLeader}, "error: has no leader"},
		"a lasting refusal":    {tierOutage{err: refusal, lasts: time.Millisecond, leader: 1}, "error: the reason"},
		"the topic is deleted": {tierOutage{err: refusal, lasts: time.Second, lookupErr: kerr.UnknownTopicOrPartition}, "error: UNKNOWN_TOPIC"},
	} {
		synctest.Test(t, func(t *testing.T) {
			got, err := c.outage.verify(t)
			assert.Result(t, name, got, err, c.want)
		})
	}
}

func TestTierReportNoticesLeadersThatMovedMeanwhile(t *testing.T) {
	m := &kmsg.MetadataResponse{}
	led := []kmsg.MetadataResponseTopicPartition{{Leader: 1}}
	for _, name := range []string{"twice", "never", "plain"} {
		m.Topics = append(m.Topics, kmsg.MetadataResponseTopic{Topic: &name, Partitions: led})
	}
	r := &tierReport{}
	for broker := range int32(2) {
		r.add(broker, activity.TierResponse{Partitions: []activity.TierPartition{{Topic: "twice"}}})
	}

	r.match(m, []string{"never"})
	assert.Equal(t, "partitions", len(r.Partitions), 1)
	assert.Equal(t, "partitions that are left out", r.Leaderless, 1)
}

func TestTierGapAdvice(t *testing.T) {
	p := tierPartition{TierPartition: activity.TierPartition{Topic: "t", UploadedEnd: 40, LocalStart: 80}}
	for want, starts := range map[string][]replicaStart{
		"broker 1 starts at offset 40, so delete nothing": {{1, 40}, {2, 80}, {3, -1}},
		"put it first among the replicas":                 {{2, 80}, {1, 40}},
		"broker 3 does not answer":                        {{1, 60}, {2, 80}, {3, -1}},
		"delete the records below offset 60":              {{1, 60}, {2, 80}},
	} {
		if got := gapAdvice(p, starts); !strings.Contains(got, want) {
			t.Errorf("%v: got %q, want %q", starts, got, want)
		}
	}
}

func TestTierMetadataDoesNotWaitForBrokersThatHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int64
		got, err := hedged(t.Context(), func(ctx context.Context) (string, error) {
			if asked.Add(1) == 3 {
				return "third", nil
			}
			<-ctx.Done()
			return "", ctx.Err()
		})
		assert.Result(t, "answer", got, err, "third")
	})
}
