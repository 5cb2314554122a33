// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/client/fetch"
)

type brokenConnection struct{}

func (brokenConnection) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	return &kmsg.FetchResponse{}, io.EOF
}

func TestReader(t *testing.T) {
	ctx, b := t.Context(), brokertest.Start(t)
	b.Topic("orders", 1)
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.DefaultProduceTopic("orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := cl.ProduceSync(ctx, kgo.StringRecord("x")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	reader := &fetch.Reader{Client: cl, Topic: "orders"}
	expect := func(name string, partition int32, want error) {
		t.Helper()
		resp, err := reader.Fetch(ctx, fetch.Request{Partition: partition, MaxBytes: 1})
		if !errors.Is(err, want) {
			t.Fatalf("%s: error %v, want %v", name, err, want)
		}
		if err == nil && resp.End() != 1 {
			t.Errorf("%s: end %d, want 1", name, resp.End())
		}
	}
	expect("the first fetch", 0, nil)
	expect("a partition that does not exist", 1, kerr.UnknownTopicOrPartition)

	reader.Via = func(int32, []kmsg.MetadataResponseBroker) kmsg.Requestor { return brokenConnection{} }
	expect("a broken connection", 0, kerr.NetworkException)
	reader.Via = nil
	expect("after a failure", 0, nil)

	if _, err := kadm.NewClient(cl).DeleteTopic(ctx, "orders"); err != nil {
		t.Fatal(err)
	}
	b.Topic("orders", 1)
	expect("the id of a deleted topic", 0, kerr.UnknownTopicID)
	expect("a new topic of the same name", 0, fetch.ErrRecreated)
}
