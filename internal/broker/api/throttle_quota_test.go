// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/quota"
)

// limitsOf returns quotas for all clients; a limit of 0 is none.
func limitsOf(produce, fetch, request float64) *Quotas {
	of := func(limit float64, longest time.Duration) *quota.Quota {
		q := quota.New(quota.DefaultWindow, longest, time.Now())
		if limit > 0 {
			var l quota.Limits
			l.Set(quota.Entity{DefaultUser: true}, limit)
			q.SetLimits(&l)
		}
		return q
	}
	return &Quotas{Produce: of(produce, 0), Fetch: of(fetch, 0), Request: of(request, time.Second)}
}

// A fetch over the quota gets no records and leaves its session as it was. The records are not counted
// until they are sent.
func TestThrottledFetch(t *testing.T) {
	t.Parallel()
	var parts fakePartitions
	logs := parts.add("t", 1, 1)
	appendTo(t, logs[0], testBatch(1, 600))
	quotas := limitsOf(0, 100, 0) // 1000 bytes in a window
	f := NewFetch(FetchConfig{Partitions: &parts, Quotas: quotas})
	fetch := func(epoch, session int32, replica int32) *kmsg.FetchResponse {
		t.Helper()
		req := fetchFrom(12, "t", 1, 0)
		req.SessionID, req.SessionEpoch, req.ReplicaID, req.MaxWaitMillis = session, epoch, replica, 0
		if epoch > 0 {
			req.Topics = nil
		}
		reply, pending := f.serve(t.Context(), &Call{Version: 12, ClientID: "c"}, req.AppendTo(nil))
		if pending != nil {
			t.Fatal("the request waits")
		}
		var body []byte
		body = append(body, reply.Body...)
		for _, p := range reply.Parts {
			b := p.Bytes
			if p.File != nil {
				b = make([]byte, p.N)
				if _, err := p.File.ReadAt(b, p.Off); err != nil {
					t.Fatal(err)
				}
			}
			body = append(body, b...)
		}
		reply.Owner.Release()
		resp := kmsg.NewPtrFetchResponse()
		resp.Version = 12
		if err := resp.ReadFrom(body); err != nil {
			t.Fatal(err)
		}
		return resp
	}
	records := func(r *kmsg.FetchResponse) int {
		if len(r.Topics) == 0 {
			return 0
		}
		return len(r.Topics[0].Partitions[0].RecordBatches)
	}
	first := fetch(0, 0, -1)
	if records(first) < 600 || first.ThrottleMillis != 0 || first.SessionID == 0 {
		t.Fatalf("the first: %d bytes, %d ms, session %d", records(first), first.ThrottleMillis, first.SessionID)
	}
	for range 2 { // the same each time: nothing was counted
		if r := fetch(0, 0, -1); records(r) != 0 || r.ThrottleMillis < 2000 || r.ThrottleMillis > 6000 ||
			r.SessionID != 0 || r.ErrorCode != 0 {
			t.Errorf("over the quota: %d bytes, %d ms, session %d", records(r), r.ThrottleMillis, r.SessionID)
		}
	}
	r := fetch(1, first.SessionID, -1)
	if records(r) != 0 || r.ThrottleMillis < 2000 || r.SessionID != first.SessionID || r.ErrorCode != 0 {
		t.Errorf("in a session: %d bytes, %d ms, session %d, error %d", records(r), r.ThrottleMillis, r.SessionID, r.ErrorCode)
	}
	quotas.Fetch.SetLimits(nil)
	if r := fetch(2, first.SessionID, -1); records(r) < 600 || r.ThrottleMillis != 0 || r.ErrorCode != 0 {
		t.Errorf("the session afterwards: %d bytes, %d ms, error %d", records(r), r.ThrottleMillis, r.ErrorCode)
	}
	if logs[0].open != 0 {
		t.Errorf("%d reads were not released", logs[0].open)
	}
}

// A batch that is larger than the quota of a window is sent, and the client waits afterwards.
func TestFetchBeyondWindow(t *testing.T) {
	t.Parallel()
	var parts fakePartitions
	appendTo(t, parts.add("t", 1, 1)[0], testBatch(1, 5000))
	f := NewFetch(FetchConfig{Partitions: &parts, Quotas: limitsOf(0, 100, 0)})
	for i := range 2 {
		reply, _ := f.serve(t.Context(), &Call{Version: 12, ClientID: "c"}, fetchFrom(12, "t", 1, 0).AppendTo(nil))
		if sent := len(reply.Parts) > 0; sent != (i == 0) {
			t.Errorf("request %d: records sent: %v", i+1, sent)
		}
		reply.Owner.Release()
	}
}

func TestThrottledProduce(t *testing.T) {
	t.Parallel()
	var parts fakePartitions
	parts.add("t", 1, 1)
	p := NewProduce(ProduceConfig{Partitions: &parts, Quotas: limitsOf(1000, 0, 0)})
	want := []int32{0, 5000, 10000} // ms for 10, 15 and 20 s of the quota
	for i, size := range []int{10_000, 5000, 5000} {
		req := produceTo(9, 1, "t", 0, 0)
		reply, _ := p.serve(t.Context(), &Call{Version: 9, ClientID: "c", Size: size}, req.AppendTo(nil))
		resp := kmsg.NewPtrProduceResponse()
		resp.Version = 9
		if err := resp.ReadFrom(reply.Body); err != nil {
			t.Fatal(err)
		}
		reply.Owner.Release()
		if ms := resp.ThrottleMillis; ms < want[i]-100 || ms > want[i]+1500 {
			t.Errorf("request %d: %d ms, want about %d", i+1, ms, want[i])
		}
	}
}

// Time that a handler waits for the controller is not charged.
func TestWaitsAreFree(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &Call{}
		c.watch.start()
		ctx := context.WithValue(t.Context(), callKey{}, c)
		slow := WithoutWaits(slowController(func() { time.Sleep(300 * time.Millisecond) }))
		if _, err := slow.Do(ctx, kmsg.NewPtrMetadataRequest()); err != nil {
			t.Fatal(err)
		}
		if took := c.watch.read(); took != 0 {
			t.Errorf("charged %v, want nothing", took)
		}
	})
}

type slowController func()

func (f slowController) Do(context.Context, kmsg.Request) (kmsg.Response, error) {
	f()
	return nil, nil
}
