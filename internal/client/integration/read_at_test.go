// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/client"
)

func TestReadAt(t *testing.T) {
	t.Parallel()
	ctx, b := t.Context(), brokertest.Start(t)
	b.Topic("orders", 1)
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.DefaultProduceTopic("orders"), kgo.TransactionalID("till"))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for range 2 { // records at the offsets 0 and 2, markers at 1 and 3
		if err := errors.Join(cl.BeginTransaction(), cl.ProduceSync(ctx, kgo.StringRecord("x")).FirstErr(),
			cl.EndTransaction(ctx, kgo.TryCommit)); err != nil {
			t.Fatal(err)
		}
	}
	topics, err := kadm.NewClient(cl).ListTopics(ctx, "orders")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := client.ReadAt(ctx, cl, topics["orders"], 0, 1, 1); err != nil || len(got) != 1 || got[0].Offset != 2 {
		t.Errorf("at a marker: %v, %v", got, err)
	}
	if got, err := client.ReadAt(ctx, cl, topics["orders"], 0, 3, 1); err != nil || len(got) != 0 {
		t.Errorf("after the last record: %v, %v", got, err)
	}
	if _, err := client.ReadAt(ctx, cl, topics["orders"], 0, 9, 1); !errors.Is(err, kerr.OffsetOutOfRange) {
		t.Errorf("beyond the end: %v", err)
	}
	if err := client.NewPositions(client.AtStart(), 0).Skip(ctx, cl, "orders", 0, 3); err != nil {
		t.Errorf("skip: %v", err)
	}
}
