//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/wait"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

func tierSettings(more ...string) []string {
	return append([]string{
		"remote.log.storage.system.enable=true", "remote.log.manager.task.interval.ms=200", "log.retention.check.interval.ms=200",
	}, more...)
}

// topicSettings reads name=value pairs with spaces between them.
func topicSettings(pairs string) map[string]*string {
	settings := map[string]*string{}
	for pair := range strings.FieldsSeq(pairs) {
		name, value, _ := strings.Cut(pair, "=")
		settings[name] = &value
	}
	return settings
}

// alterTopic sets settings, and removes those without a value.
func alterTopic(t *testing.T, admin *kadm.Client, topic, pairs string) error {
	var changes []kadm.AlterConfig
	for name, value := range topicSettings(pairs) {
		change := kadm.AlterConfig{Name: name, Value: value}
		if *value == "" {
			change.Op = kadm.DeleteConfig
		}
		changes = append(changes, change)
	}
	altered, err := admin.AlterTopicConfigs(t.Context(), changes, topic)
	if err != nil {
		return err
	}
	return altered[0].Err
}

// awaitLocalStarts waits until each partition that has records has deleted a local segment.
func awaitLocalStarts(t *testing.T, admin *kadm.Client, topic string) {
	t.Helper()
	await.Until(t, "local segments are deleted", func() (bool, string) {
		ends, endErr := admin.ListEndOffsets(t.Context(), topic)
		starts, err := admin.ListLocalLogStartOffsets(t.Context(), topic)
		err = errors.Join(endErr, ends.Error(), err, starts.Error())
		holds := err == nil
		ends.Each(func(end kadm.ListedOffset) {
			holds = holds && (end.Offset == 0 || starts[topic][end.Partition].Offset > 0)
		})
		return holds, fmt.Sprint(starts, err)
	})
}

// TestTierWithKills kills brokers and the store while transactions are written. Each library then reads both tiers.
func TestTierWithKills(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	store := fixture.StartMinIO(t)
	c := fixture.OwnCluster(t, 3, tierSettings(store.Settings()...)...)
	admin, topic := kadm.NewClient(fixture.Connect(t, c.Seeds())), fixture.Name(t, "")
	settings := topicSettings("remote.storage.enable=true local.retention.bytes=1 internal.segment.bytes=200000")
	_, err := admin.CreateTopic(t.Context(), 2, 3, settings, topic)
	fixture.Check(t, err)
	w := startTransactions(t, c.Seeds(), topic)
	for range 2 * fixture.Rounds(t) {
		for _, fault := range []func(){c.Kill, store.Kill, c.Kill, store.Start} {
			w.awaitMore(t)
			fault()
		}
	}
	w.awaitMore(t)
	w.stop()
	awaitLocalStarts(t, admin, topic)
	fixture.Tool(t, "", fixture.Cache("gregor"), "tier", "verify", "--read", "-b", c.Seeds()).Good(t)
	t.Log(fixture.Tool(t, "", fixture.Cache("gregor"), "tier", "status", topic, "-b", c.Seeds()))
	for _, client := range []fixture.Client{fixture.Java, fixture.Confluent, fixture.Franz} {
		for isolation, want := range map[string][]int{"read_committed": w.committed, "read_uncommitted": w.acknowledged} {
			var got []int
			for _, line := range client.Run(t, "consume", "topic="+topic, "isolation="+isolation, fmt.Sprint("n=", len(want))) {
				got = append(got, line.I)
			}
			slices.Sort(got)
			if !slices.Equal(got, want) {
				t.Errorf("%s, %s: the %d records are not the %d that were acknowledged", client.Name, isolation, len(got), len(want))
			}
		}
	}
}

// transactions writes numbered records, and aborts every third transaction.
type transactions struct {
	ended atomic.Int64
	stop  func()
	// These may be read after stop.
	acknowledged, committed []int
}

func startTransactions(t *testing.T, seeds, topic string) *transactions {
	w := &transactions{}
	cl := fixture.Connect(t, seeds, kgo.DefaultProduceTopic(topic), kgo.TransactionalID(topic), kgo.TransactionTimeout(5*time.Minute),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.AlwaysRetryEOF(),
		kgo.RequestRetries(math.MaxInt32), kgo.RetryTimeout(await.Limit))
	ctx, cancel := context.WithCancel(context.Background())
	var writing sync.WaitGroup
	writing.Go(func() {
		for wait.Sleep(ctx, 100*time.Millisecond) == nil {
			if err := w.write(cl, w.ended.Load()%3 != 1); err != nil {
				t.Errorf("transaction %d: %v", w.ended.Load(), err)
				return
			}
			w.ended.Add(1)
		}
	})
	w.stop = func() {
		cancel()
		writing.Wait()
	}
	t.Cleanup(w.stop)
	return w
}

func (w *transactions) write(cl *kgo.Client, commit bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), await.Limit)
	defer cancel()
	if err := cl.BeginTransaction(); err != nil {
		return err
	}
	first := len(w.acknowledged)
	var records []*kgo.Record
	for i := range 20 {
		records = append(records, &kgo.Record{Value: fmt.Appendf(nil, "%d|%5000s", first+i, "")})
		w.acknowledged = append(w.acknowledged, first+i)
	}
	if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	if commit {
		w.committed = append(w.committed, w.acknowledged[first:]...)
	}
	return cl.EndTransaction(ctx, kgo.TransactionEndTry(commit))
}

func (w *transactions) awaitMore(t *testing.T) {
	t.Helper()
	before := w.ended.Load()
	await.Until(t, "the producer goes on", func() (bool, string) { return w.ended.Load() >= before+8 || t.Failed(), "" })
}

// TestTierWithWrongSettings starts brokers that cannot use their store.
func TestTierWithWrongSettings(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	store := fixture.StartMinIO(t)
	for setting, advice := range map[string]string{
		"gregor.tier.url=s3://none":                           "Create the bucket",
		"gregor.tier.aws.secret.access.key=wrong":             "Check the access key",
		"gregor.tier.store.url=http://" + fixture.FreeAddr(t): "Check that the store runs",
	} {
		s := fixture.StartGregor(t, append(tierSettings(store.Settings()...), setting)...)
		cl := fixture.Connect(t, s.Addr)
		_, err := kadm.NewClient(cl).CreateTopic(t.Context(), 1, 1, topicSettings("remote.storage.enable=true"), "t")
		fixture.Check(t, err)
		fixture.Check(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
		await.Until(t, "the status has the next step", func() (bool, string) {
			status := fmt.Sprint(fixture.Tool(t, "", fixture.Cache("gregor"), "tier", "status", "-b", s.Addr))
			return strings.Contains(status, advice), status
		})
		s.Stop()
	}
}
