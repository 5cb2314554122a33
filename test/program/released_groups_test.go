// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/testing/assert"
)

// consumerGroups are named after their types, and have the options of their members.
var consumerGroups = map[string][]kgo.Opt{
	"classic":  nil,
	"consumer": {kgo.ServerSideBalancer(), kgo.Balancers(kgo.RangeBalancer())},
}

func joinReleased(t *testing.T, addr, group string) *kgo.Client {
	options := []kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics("jobs"), kgo.DisableAutoCommit()}
	return client(t, addr, append(options, consumerGroups[group]...)...)
}

func joinReleasedShare(t *testing.T, addr string) *kgo.Client {
	return client(t, addr, kgo.ShareGroup("share"), kgo.ConsumeTopics("jobs"), kgo.FetchMaxWait(100*time.Millisecond))
}

// pollUpTo returns the records that a client gets until the one with the last offset.
func pollUpTo(t *testing.T, cl *kgo.Client, last int64) []*kgo.Record {
	t.Helper()
	ctx := within(t, time.Minute)
	var records []*kgo.Record
	for len(records) == 0 || records[len(records)-1].Offset < last {
		fetches := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("got the offsets %v, want those up to %d", offsetsOf(records), last)
		}
		records = append(records, fetches.Records()...)
	}
	return records
}

func offsetsOf(records []*kgo.Record) []int64 {
	var offsets []int64
	for _, r := range records {
		offsets = append(offsets, r.Offset)
	}
	return offsets
}

// fillGroups writes six jobs. Consumer groups finish the first four, and a share group all but 1 and 5.
func (n *releasedNode) fillGroups(t *testing.T) {
	ctx := within(t, time.Minute)
	cl := client(t, n.addr, kgo.ManualFlushing())
	for i := range 6 { // They form one batch, so that one poll gets them all.
		cl.Produce(ctx, &kgo.Record{Topic: "jobs", Key: []byte("key"), Value: fmt.Append(nil, i)}, nil)
	}
	assert.NoError(t, cl.Flush(ctx))
	for group := range consumerGroups {
		member := joinReleased(t, n.addr, group)
		assert.NoError(t, member.CommitRecords(ctx, pollUpTo(t, member, 5)[3]))
		member.Close()
	}
	configureReleasedGroup(t, cl, "share", "share.auto.offset.reset", "earliest")
	configureReleasedGroup(t, cl, orderedGroup, "share.auto.offset.reset", "earliest")
	configureReleasedGroup(t, cl, orderedGroup, "gregor.share.order", "key")
	assert.NoError(t, os.WriteFile(filepath.Join(n.work, orderedGroup), nil, 0o600))

	member := joinReleasedShare(t, n.addr)
	for _, r := range pollUpTo(t, member, 5) {
		status := kgo.AckAccept
		if r.Offset == 1 || r.Offset == 5 {
			status = kgo.AckRelease
		}
		r.Ack(status)
	}
	assert.NoError(t, member.FlushAcks(ctx))
	member.Close()
}

// orderedGroup exists from version 13 on. A file with its name in the work folder says so.
const orderedGroup = "ordered"

func configureReleasedGroup(t *testing.T, cl *kgo.Client, group, name, value string) {
	req := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}}
	resp, err := req.RequestWith(within(t, time.Minute), cl.SeedBrokers()[0])
	assert.NoError(t, err)
	assert.NoError(t, kerr.ErrorForCode(resp.Resources[0].ErrorCode))
}

// checkOrderedGroup expects a single job, because all jobs have the same key.
func (n *releasedNode) checkOrderedGroup(t *testing.T) {
	if _, err := os.Stat(filepath.Join(n.work, orderedGroup)); err != nil {
		return
	}

	member := client(t, n.addr, kgo.ShareGroup(orderedGroup), kgo.ConsumeTopics("jobs"), kgo.FetchMaxWait(100*time.Millisecond))
	assert.Equal(t, "jobs in a poll of the ordered group", len(pollUpTo(t, member, 0)), 1)
	member.Close()
}

// checkGroups has a new member of each group get what the group has not finished. It finishes nothing.
func (n *releasedNode) checkGroups(t *testing.T) {
	n.checkOrderedGroup(t)
	for group := range consumerGroups {
		member := joinReleased(t, n.addr, group)
		if got := offsetsOf(pollUpTo(t, member, 5)); !slices.Equal(got, []int64{4, 5}) {
			t.Errorf("the %s group gets the offsets %v, want 4 and 5", group, got)
		}
		member.Close()
	}
	member := joinReleasedShare(t, n.addr)
	records := pollUpTo(t, member, 5)
	if got := offsetsOf(records); !slices.Equal(got, []int64{1, 5}) || records[0].DeliveryCount() < 2 {
		t.Errorf("the share group gets the offsets %v in delivery %d, want 1 and 5 in a later one than 1", got, records[0].DeliveryCount())
	}
	for _, r := range records {
		r.Ack(kgo.AckRelease)
	}
	assert.NoError(t, member.FlushAcks(within(t, time.Minute)))
	member.Close()
}

// checkGroupTypes must be called before members join, because they would create missing groups.
func (n *releasedNode) checkGroupTypes(t *testing.T) {
	ctx := within(t, time.Minute)
	cl := client(t, n.addr)
	types := map[string]string{}
	awaitReleased(t, "all groups are loaded", func() bool {
		resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, cl)
		if err != nil || resp.ErrorCode != 0 {
			return false
		}
		for _, g := range resp.Groups {
			types[g.Group] = strings.ToLower(g.GroupType)
		}
		return true
	})
	for group, want := range map[string]string{"classic": "classic", "consumer": "consumer", "share": "share", "word-count": "streams"} {
		if types[group] != want {
			t.Errorf("group %s has the type %q, want %q", group, types[group], want)
		}
	}
}

var alice = scram.Auth{User: "alice", Pass: "secret"}

// fillToken creates a delegation token of alice, and keeps its id and HMAC as a job would.
func (n *releasedNode) fillToken(t *testing.T) {
	adm := kadm.NewClient(client(t, n.saslAddr, kgo.SASL(alice.AsSha256Mechanism())))
	token, err := adm.CreateDelegationToken(within(t, time.Minute), kadm.CreateDelegationToken{MaxLifetime: -time.Millisecond})
	assert.NoError(t, err)
	login := token.TokenID + " " + base64.StdEncoding.EncodeToString(token.HMAC)
	assert.NoError(t, os.WriteFile(filepath.Join(n.work, "token"), []byte(login), 0o600))
}

// checkLogins logs in with alice's password and with her token. Her ACL allows only the topic orders.
func (n *releasedNode) checkLogins(t *testing.T) {
	login, err := os.ReadFile(filepath.Join(n.work, "token"))
	assert.NoError(t, err)
	id, hmac, _ := strings.Cut(string(login), " ")
	for name, auth := range map[string]scram.Auth{"password": alice, "token": {User: id, Pass: hmac, IsToken: true}} {
		adm := kadm.NewClient(client(t, n.saslAddr, kgo.SASL(auth.AsSha256Mechanism())))
		topics, err := adm.ListTopics(within(t, time.Minute))
		if err != nil || !slices.Equal(topics.Names(), []string{"orders"}) {
			t.Errorf("with her %s alice sees the topics %v and error %v, want only orders", name, topics.Names(), err)
		}
	}
}
