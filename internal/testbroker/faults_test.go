// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
)

func TestOnlyALostResponseWithoutIdempotenceWritesTwice(t *testing.T) {
	plain := []kgo.Opt{kgo.DisableIdempotentWrite()}
	for name, c := range map[string]struct {
		members int
		effect  Effect
		opts    []kgo.Opt
		want    string
	}{
		"a lost response":              {0, LoseResponse, plain, "a a"},
		"a lost response of a cluster": {3, LoseResponse, plain, "a a"},
		"a lost response with acks=1":  {0, LoseResponse, append(plain, kgo.RequiredAcks(kgo.LeaderAck())), "a a"},
		"an idempotent producer":       {0, LoseResponse, nil, "a"},
		"a lost request":               {0, LoseRequest, plain, "a"},
	} {
		t.Run(name, func(t *testing.T) {
			r := start(t, Config{Members: c.members})
			r.Faults().Add(Fault{Effect: c.effect, Request: kmsg.Produce, Times: 1})
			r.timesOut("hit 0 of 1 request", r.WaitForFaults)

			r.ok(r.write(r.application(c.opts...), "a"))
			r.ok(r.WaitForFaults(r.ctx))
			r.send("end") // Its acknowledgement commits the records before it.
			assert.Equal(t, "the records", r.values(), c.want+" end")
		})
	}
}

func TestFaultsTakeTurns(t *testing.T) {
	r := start(t, Config{})
	r.Faults().Add(Fault{Effect: Fail, Request: kmsg.ListGroups, Err: kerr.PolicyViolation, Times: 2})
	r.Faults().Add(Fault{Effect: Fail, Request: kmsg.ListGroups, Err: kerr.InvalidRequest, Times: Always, Node: 2})
	r.Faults().Add(Fault{Effect: Fail, Request: kmsg.ListGroups, Err: kerr.UnknownServerError, Times: 1})

	broker := r.application().SeedBrokers()[0]
	var codes []int16
	for range 4 {
		codes = append(codes, assert.Must(kmsg.NewPtrListGroupsRequest().RequestWith(r.ctx, broker)).ErrorCode)
	}
	assert.Equal(t, "the error codes", codes, []int16{44, 44, -1, 0})
}

func TestFaultsHitOnlyTheApplication(t *testing.T) {
	r := start(t, Config{Members: 3})
	for key := range kmsg.Key(kmsg.MaxKey + 1) {
		if key != kmsg.ApiVersions {
			r.Faults().Add(Fault{Effect: Fail, Request: key, Err: kerr.PolicyViolation, Times: Always})
		}
	}

	r.send("a") // The followers must fetch it.
	_, err := r.MoveLeader(r.ctx, "orders", 0, 0)
	r.ok(err)
	r.send("b")
	assert.Equal(t, "the records", r.values(), "a b")
	for _, f := range r.faults.active {
		assert.Equal(t, "the hits of "+f.Fault.String(), f.Hits().Count, 0)
	}

	for _, id := range []string{"billing", "node-1", "broker-2-fetcher-0", "gregor-registry", ""} {
		resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(r.ctx, r.application(kgo.ClientID(id)).SeedBrokers()[0])
		r.ok(err)
		assert.Equal(t, "the error code of the application "+id, resp.ErrorCode, kerr.PolicyViolation.Code)
	}
}

func TestClearReleasesADelayedRequestUnharmed(t *testing.T) {
	r := start(t, Config{})
	r.Faults().Add(Fault{Effect: Delay, Request: kmsg.Produce, Delay: time.Hour, Times: Always})
	written := make(chan error, 1)
	cl := r.application(kgo.ProduceRequestTimeout(time.Hour))
	go func() { written <- r.write(cl, "a") }()
	r.ok(r.WaitForFaults(r.ctx))
	assert.Equal(t, "the records during the delay", r.values(), "")

	r.Faults().Add(Fault{Effect: Fail, Request: kmsg.Produce, Err: kerr.InvalidRecord, Times: Always})
	r.Faults().Clear()
	r.ok(errors.Join(<-written, r.write(cl, "b")))
	assert.Equal(t, "the records", r.values(), "a b")
}

func TestAFailedFetchReachesAConsumerWithASession(t *testing.T) {
	r := start(t, Config{})
	r.send("a")
	consumer := r.application(kgo.ConsumeTopics("orders"))
	r.ok(consumer.PollFetches(r.ctx).Err())
	r.Faults().Add(Fault{Effect: Delay, Request: kmsg.Fetch, Delay: time.Millisecond, Times: 2})
	r.ok(r.WaitForFaults(r.ctx)) // The requests of the session now name no partition.

	r.Faults().Add(Fault{Effect: Fail, Request: kmsg.Fetch, Err: kerr.TopicAuthorizationFailed, Times: 1})
	r.ok(r.WaitForFaults(r.ctx))
	r.send("b")
	if err := consumer.PollFetches(r.ctx).Err(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Fatalf("the poll has the error %v, want the injected one", err)
	}
	r.ok(consumer.PollFetches(r.ctx).Err())
}
