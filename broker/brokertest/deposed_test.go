// SPDX-License-Identifier: Apache-2.0

package brokertest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// offsetAt asks the broker that cl has for its seed, and no other, for what group g
// has committed in the first partition of its first topic.
func offsetAt(ctx context.Context, cl *kgo.Client) (int64, error) {
	req := kmsg.NewPtrOffsetFetchRequest()
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group = "g"
	req.Groups = append(req.Groups, g)
	resp, err := cl.SeedBrokers()[0].Request(ctx, req)
	if err != nil {
		return -1, err
	}
	rg := resp.(*kmsg.OffsetFetchResponse).Groups[0]
	if rg.ErrorCode != 0 || len(rg.Topics) == 0 {
		return -1, kerr.ErrorForCode(rg.ErrorCode)
	}
	return rg.Topics[0].Partitions[0].Offset, nil
}

// A coordinator that was away answers nothing from the time before: what its
// successor committed meanwhile is not hidden by what it remembers.
func TestDeposedCoordinatorDoesNotAnswer(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	c := StartCluster(t, 3, Override("offsets.topic.num.partitions=1"))
	c.Topic("t", 1)
	commit := func(addrs []string, at int64) {
		t.Helper()
		// Whoever is asked while it is away does not answer.
		cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.RequestTimeoutOverhead(500*time.Millisecond), kgo.RetryTimeout(time.Second))
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		o := kadm.Offsets{}
		o.Add(kadm.Offset{Topic: "t", At: at, LeaderEpoch: -1})
		for err = errors.New("not tried"); err != nil; {
			err = kadm.NewClient(cl).CommitAllOffsets(ctx, "g", o)
			if ctx.Err() != nil {
				t.Fatal(err)
			}
		}
	}
	commit(c.Addrs(), 1)
	old := c.Leader("__consumer_offsets", 0)
	direct, err := kgo.NewClient(kgo.SeedBrokers(old.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer direct.Close()
	fetch := func() (int64, error) { return offsetAt(ctx, direct) }
	if at, err := fetch(); at != 1 || err != nil {
		t.Fatalf("offset %d, %v", at, err)
	}
	old.Pause()
	var others []string
	for _, b := range c.Brokers() {
		if b != old {
			others = append(others, b.Addr())
		}
	}
	commit(others, 2)
	old.Resume()
	if at, err := fetch(); (err == nil && at != 2) || (err != nil && !errors.Is(err, kerr.NotCoordinator)) {
		t.Errorf("the old coordinator answers with offset %d, %v", at, err)
	}
}
