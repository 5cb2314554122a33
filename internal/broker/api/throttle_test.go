// SPDX-License-Identifier: Apache-2.0

package api

import (
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Every answer that has a throttle time tells that of its Call, in the newest
// version that is served.
func TestThrottle(t *testing.T) {
	t.Parallel()
	a, err := New(Config{})
	if err != nil {
		t.Fatal(err)
	}
	told := 0
	for key := range layouts {
		if layouts[key].fields == "" || kmsg.RequestForKey(int16(key)) == nil {
			continue
		}
		resp := kmsg.ResponseForKey(int16(key))
		if !reflect.ValueOf(resp).Elem().FieldByName("ThrottleMillis").IsValid() {
			continue
		}
		told++
		version := min(layouts[key].max, resp.MaxVersion())
		reply := a.encode(&Call{Key: int16(key), Version: version, Throttle: 1500 * time.Millisecond}, resp)
		got := kmsg.ResponseForKey(int16(key))
		got.SetVersion(version)
		if err := got.ReadFrom(reply.Body); err != nil {
			t.Fatalf("%T: %v", got, err)
		}
		if ms, _ := got.(kmsg.ThrottleResponse).Throttle(); ms != 1500 {
			t.Errorf("%T: %d ms, want 1500", got, ms)
		}
	}
	if told < 60 {
		t.Errorf("%d answers have a throttle time", told)
	}

	// The controller's time stands where it is longer.
	resp := kmsg.NewPtrCreateTopicsResponse()
	resp.ThrottleMillis = 2000
	setThrottle(&Call{Throttle: time.Second}, resp)
	if resp.ThrottleMillis != 2000 {
		t.Errorf("%d ms, want the controller's 2000", resp.ThrottleMillis)
	}
	if got := (&Call{Throttle: 1000 * time.Hour}).throttleMillis(); got != 1<<31-1 {
		t.Errorf("1000 hours are told as %d ms", got)
	}
}

// Produce and Fetch encode their answers themselves.
func TestThrottleOfRecords(t *testing.T) {
	t.Parallel()
	var parts fakePartitions
	parts.add("orders", 1, 1)
	parts.add("empty", 2, 1)
	for version := int16(3); version <= 12; version++ {
		req := produceTo(version, 1, "orders", 0, 0)
		call := &Call{Version: version, Throttle: time.Second}
		reply, _ := NewProduce(ProduceConfig{Partitions: &parts}).serve(t.Context(), call, req.AppendTo(nil))
		resp := kmsg.NewPtrProduceResponse()
		resp.Version = version
		if err := resp.ReadFrom(reply.Body); err != nil || resp.ThrottleMillis != 1000 {
			t.Errorf("Produce v%d: %d ms, want 1000 (%v)", version, resp.ThrottleMillis, err)
		}
		reply.Owner.Release()
	}
	f := NewFetch(FetchConfig{Partitions: &parts})
	for version := int16(4); version <= 12; version++ {
		body := fetchFrom(version, "empty", 0, 0).AppendTo(nil) // without records the answer is in one piece
		reply, pending := f.serve(t.Context(), &Call{Version: version, Throttle: time.Second}, body)
		if pending != nil {
			t.Fatal("the request waits")
		}
		resp := kmsg.NewPtrFetchResponse()
		resp.Version = version
		if err := resp.ReadFrom(reply.Body); err != nil || resp.ThrottleMillis != 1000 {
			t.Errorf("Fetch v%d: %d ms, want 1000 (%v)", version, resp.ThrottleMillis, err)
		}
		reply.Owner.Release()
	}
}
