// SPDX-License-Identifier: Apache-2.0

package node

import (
	"cmp"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/node/report"
	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
	"gregor/internal/testing/await"
)

func reportedTopic(n *Node, rights *acl.Rights, background bool) (topic activity.Topic) {
	page, mirror := new(activity.Report), activity.NewMirror()
	n.health.reporter.AddTopics(page, rights, background, &report.Pacer{})
	mirror.Set(page)
	mirror.Topics.Read("t", &topic)
	return topic
}

func TestBackgroundReportsShowEveryChange(t *testing.T) {
	t.Parallel()
	n := start(t, vfs.NewMem(), "/data")
	defer stop(t, n)
	ctx, producer := t.Context(), client(t, n, kgo.DefaultProduceTopic("t"))
	admin, transactional := kadm.NewClient(producer), client(t, n, kgo.DefaultProduceTopic("t"), kgo.TransactionalID("x"))
	if _, err := admin.CreateTopics(ctx, 1, 1, nil, "t", "idle"); err != nil {
		t.Fatal(err)
	}
	produce := func(c *kgo.Client) error { return c.ProduceSync(ctx, kgo.StringRecord("v")).FirstErr() }
	// These steps change the metadata, after which every topic is read.
	if err := cmp.Or(produce(producer), transactional.BeginTransaction(), produce(transactional)); err != nil {
		t.Fatal(err)
	}
	p := n.replicas.table.Named("t", 0)
	// EndTxn is answered before the marker is written. A marker that arrives between two reports makes them differ.
	endTransaction := func(outcome kgo.TransactionEndTry) error {
		marker := p.LogEnd()
		if err := transactional.EndTransaction(ctx, outcome); err != nil {
			return err
		}
		await.True(t, "the marker is committed", func() bool { return p.LastStable() > marker })
		return nil
	}
	if err := endTransaction(kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		name string
		do   func() error
	}{
		{"produce", func() error { return produce(producer) }},
		{"begin a transaction", func() error { return cmp.Or(transactional.BeginTransaction(), produce(transactional)) }},
		{"end it", func() error { return endTransaction(kgo.TryCommit) }},
		{"consume", func() error {
			consumer := client(t, n, kgo.ConsumeTopics("t"))
			defer consumer.Close()
			if err := consumer.PollFetches(ctx).Err(); err != nil {
				return err
			}
			await.True(t, "the fetched bytes are counted", func() bool { return n.metrics.BytesRead("t") > 0 })
			return nil
		}},
		{"delete records", func() error { _, err := p.DeleteRecords(1); return err }},
		{"retention", func() error { _, err := p.Log().Retain(steady.At(time.Now().AddDate(1, 0, 0))); return err }},
	} {
		before := reportedTopic(n, nil, false)
		idle := n.health.reporter.CachedBucket("idle")
		if err := step.do(); err != nil {
			t.Fatal(step.name, err)
		}
		got := reportedTopic(n, nil, true)
		if idle == nil || n.health.reporter.CachedBucket("idle") != idle {
			t.Errorf("%s: the idle topic was read again", step.name)
		}
		if want := reportedTopic(n, nil, false); !reflect.DeepEqual(got, want) || reflect.DeepEqual(want, before) {
			t.Errorf("%s: %+v became %+v, in the background %+v", step.name, before, want, got)
		}
	}

	stranger := acl.NewRules(slices.Values([]acl.Entry{}), acl.Options{}).Of("User:ann", "127.0.0.1")
	if got := reportedTopic(n, stranger, true); len(got.Replicas) > 0 {
		t.Errorf("a client without rights gets %+v", got)
	}
	if got := reportedTopic(n, nil, true); len(got.Replicas) != 1 {
		t.Errorf("after a client without rights the report has %+v", got)
	}
}

func TestEachNodeHasItsOwnRelease(t *testing.T) {
	t.Parallel()
	settings, err := config.Load(config.Options{SingleNode: true})
	if err != nil {
		t.Fatal(err)
	}
	released := New(Config{Settings: settings})
	embedded := New(Config{Settings: settings})
	released.Services().SetRelease("1.2.3")
	if got := released.services.Release(); got != "1.2.3" {
		t.Errorf("release after SetRelease = %q, want 1.2.3", got)
	}
	if got := embedded.services.Release(); got != "embedded" {
		t.Errorf("release of another node in the process = %q, want embedded", got)
	}
}
