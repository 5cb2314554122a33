// SPDX-License-Identifier: Apache-2.0

package admin_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/client"
)

// fixture is a broker with the topic "orders", which has two partitions, and a client of it.
type fixture struct {
	*brokertest.Broker
	t   *testing.T
	ctx context.Context
	cl  *kgo.Client
	adm *kadm.Client
}

func start(t *testing.T, opts ...brokertest.Option) *fixture {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	f := &fixture{Broker: brokertest.Start(t, opts...), t: t, ctx: ctx}
	f.Topic("orders", 2)
	f.cl = f.connect()
	f.adm = kadm.NewClient(f.cl)
	return f
}

func (f *fixture) connect(opts ...kgo.Opt) *kgo.Client {
	f.t.Helper()
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(f.Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	f.check(err)
	f.t.Cleanup(cl.Close)
	return cl
}

func (f *fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) produce(cl *kgo.Client, partition int32, records int) {
	f.t.Helper()
	for range records {
		f.check(cl.ProduceSync(f.ctx, &kgo.Record{Topic: "orders", Partition: partition}).FirstErr())
	}
}

func orders(partition int32) client.TopicPartition {
	return client.TopicPartition{Topic: "orders", Partition: partition}
}

func isError(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: error %v, want %v", what, got, want)
	}
}
