// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
)

func TestMain(m *testing.M) {
	await.RaiseParallel()
	m.Run()
}

// rig is what `gregor test-broker` starts, with the topic "orders" of one partition.
type rig struct {
	*Cluster
	t   *testing.T
	ctx context.Context
}

func start(t *testing.T, cfg Config) *rig {
	t.Parallel()
	cfg.Fast, cfg.ApplicationOnly = true, true
	cfg.Seed = seeds.Fresh(t)
	cfg.Log = func(int32, []byte) {}
	ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
	r := &rig{assert.Must(New(cfg)), t, ctx}
	t.Cleanup(func() {
		cancel()
		if t.Failed() {
			t.Log(r.Report(context.Background()))
		}
		r.Close()
	})

	r.ok(r.Start(ctx))
	r.ok(r.CreateTopic(ctx, r.ReplicatedTopic("orders", 1, nil)))
	r.ok(r.AwaitTopic(ctx, "orders"))
	return r
}

func (r *rig) ok(err error) {
	r.t.Helper()
	assert.NoError(r.t, err)
}

// application returns a client of the code under test.
func (r *rig) application(opts ...kgo.Opt) *kgo.Client {
	cl := assert.Must(kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(r.Addrs()...), kgo.DefaultProduceTopic("orders"), kgo.MetadataMinAge(10 * time.Millisecond),
		kgo.RetryBackoffFn(retryBackoff.Delay), kgo.FetchMaxWait(50 * time.Millisecond), kgo.HeartbeatInterval(50 * time.Millisecond),
	}, opts...)...))
	r.t.Cleanup(cl.Close)
	return cl
}

func (r *rig) write(cl *kgo.Client, value string) error {
	return cl.ProduceSync(r.ctx, kgo.StringRecord(value)).FirstErr()
}

func (r *rig) send(values ...string) {
	r.t.Helper()
	var records []*kgo.Record
	for _, v := range values {
		records = append(records, kgo.StringRecord(v))
	}
	r.ok(r.Produce(r.ctx, "orders", records))
}

// values returns those of the committed records.
func (r *rig) values() string {
	r.t.Helper()
	records, err := r.Records(r.ctx, "orders")
	r.ok(err)
	var values []string
	for _, record := range records {
		values = append(values, string(record.Value))
	}
	return strings.Join(values, " ")
}

// timesOut checks that a wait does not succeed, and says what it saw. On a busy machine a short wait may see nothing, and is repeated.
func (r *rig) timesOut(want string, wait func(context.Context) error) {
	r.t.Helper()
	await.Until(r.t, "a timeout that says "+want, func() (bool, string) {
		ctx, cancel := context.WithTimeout(r.ctx, 30*time.Millisecond)
		defer cancel()
		err := wait(ctx)
		if _, ok := errors.AsType[*TimeoutError](err); !ok {
			r.t.Fatalf("the wait has ended with %v, want a timeout that says %q", err, want)
		}
		return strings.Contains(err.Error(), want), err.Error()
	})
}
