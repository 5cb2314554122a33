//go:build interop

// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
	"gregor/interop/fixture"
)

// roundTrip is a cluster that changes between Kafka and Gregor, while the clients of its shop keep running.
type roundTrip struct {
	*sample
	shop *shop
	// lags makes one broker stop early before each change, so that its replicas and its metadata are behind.
	lags bool
	// changes is the number of changes so far.
	changes int
}

func TestRoundTrip(t *testing.T) {
	fixture.LongFormOnly(t)
	three, dedicated := []string{combined, combined, combined}, []string{controller, controller, controller, broker, broker, broker}
	for _, from := range seeds.Shard(t, []struct {
		name string
		source
		lags bool
	}{
		{"lagging", source{release: "4.4", roles: three, secured: true}, true},
		{"dedicated", source{release: "4.4", roles: dedicated, secured: true, dynamicQuorum: true}, false},
		{"zookeeper", source{release: "3.9", roles: three, secured: true, withZooKeeper: true}, false},
	}) {
		t.Run(from.name, func(t *testing.T) {
			c := newCluster(t, from.source)
			c.startKafka()
			r := &roundTrip{sample: fill(c), shop: openShop(c), lags: from.lags}
			r.shop.mayRebalance = true
			r.shop.awaitProgress("with Kafka")
			r.stableFacts()

			r.change("after the takeover", toGregor)
			c.finishTakeover()
			c.runOnEach("handover", "check")
			r.token = scram.Auth{} // Delegation tokens end with the handover.
			r.change("after the handover", toKafka)
			r.change("after the second takeover", toGregor)

			r.shop.wantEverything()
			r.wantEachRecordOnce()
		})
	}
}

// A direction says which program replaces the other.
type direction bool

const toGregor, toKafka direction = true, false

// change stops the cluster and replaces it. The till's open transaction is committed after a takeover, during which the shop's
// transactions go on too. A handover refuses open transactions, so they end before it.
func (r *roundTrip) change(when string, to direction) {
	if r.lags {
		_ = r.nodes[r.changes].server.Stop(patience) // A JVM's status tells of the signal.
		r.shop.awaitProgress("without one broker")
	}
	r.produce(r.producer(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(100_000)), "orders", 2, 1500, 1000)

	// The sample has 10 committed payments, and each open transaction has 7.
	committed := 10 + 7*r.changes
	var facts string
	if to == toGregor {
		facts = r.factsWithPayments(committed)
		r.stop()
		r.startGregor()
	} else {
		facts = r.commitPayments(committed + 7)
		resume := r.shop.pause()
		r.awaitNoTransaction()
		r.stop()
		r.handOver()
		resume()
	}
	r.changes++
	r.wantFacts(when, facts)
	r.shop.awaitProgress(when)
	r.t.Log(strings.Count(facts, "\n")+1, "facts are the same", when)

	if to == toGregor {
		r.commitPayments(committed + 7)
	}
	fixture.Check(r.t, r.till.BeginTransaction())
	r.produce(r.till, "payments", 0, 7, 10)
}

func (r *roundTrip) commitPayments(total int) (facts string) {
	fixture.Check(r.t, r.till.EndTransaction(r.ctx, kgo.TryCommit))
	return r.factsWithPayments(total)
}

// awaitNoTransaction waits for the markers, which are written after a commit or an abort has returned.
func (r *roundTrip) awaitNoTransaction() {
	client := fixture.Connect(r.t, r.seeds())
	defer client.Close()
	await.Until(r.t, "all transactions have ended", func() (bool, string) {
		unfinished, err := kadm.NewClient(client).ListTransactions(r.ctx, nil, []string{"Ongoing", "PrepareCommit", "PrepareAbort"})
		return err == nil && len(unfinished) == 0, fmt.Sprint(unfinished, err)
	})
}

// factsWithPayments waits, because the markers of a transaction are written after its commit.
func (r *roundTrip) factsWithPayments(committed int) (facts string) {
	r.t.Helper()
	await.Match(r.t, func() string {
		facts = r.facts()
		return facts
	}, fmt.Sprintf(`committed payments 0 to \d+ has %d records`, committed))
	return facts
}

func (c *cluster) runOnEach(command ...string) {
	c.t.Helper()
	for _, n := range c.nodes {
		c.run(n, command...).Good(c.t)
	}
}

// finishTakeover also removes the settings for ZooKeeper, as the guide says.
func (c *cluster) finishTakeover() {
	c.runOnEach("takeover", "finish", "--yes")
	c.release, c.withZooKeeper = "4.4", false
	for _, n := range c.nodes {
		fixture.Check(c.t, os.WriteFile(n.file(), []byte(strings.Join(c.settings(n), "\n")+"\n"), 0o600))
	}
}

// handOver starts Kafka in the place of a stopped cluster of Gregor, and frees Gregor's files. The steps are those of the guide.
func (c *cluster) handOver() {
	plan := filepath.Join(c.t.TempDir(), "plan")
	c.run(c.nodes[0], "handover", "plan", plan).Good(c.t)
	for _, n := range c.nodes {
		if r := c.run(n, "handover", "check", plan); strings.Contains(r.Out+r.Errs, "outdated") {
			c.run(n, "handover", "plan", plan).Good(c.t)
		}
	}
	c.runOnEach("handover", "write", plan)

	var finish [][]string
	for _, n := range c.nodes {
		finish = append(finish, c.gregor(n, "handover", "finish", "--yes"))
		n.isHandedOver = true
	}
	c.startKafka()
	tool := func(name string, args ...string) fixture.Result {
		return fixture.Tool(c.t, "", fixture.Cache("gregor"), append([]string{name, "--bootstrap-server", c.seeds()}, args...)...)
	}
	await.Until(c.t, "the preferred leaders are elected", func() (bool, string) {
		r := tool("kafka-leader-election", "--election-type", "preferred", "--all-topic-partitions")
		return r.Status == 0, r.Out + r.Errs
	})

	for _, args := range finish {
		fixture.Tool(c.t, "", fixture.Cache("gregor"), args...).Good(c.t)
	}
}

// wantEachRecordOnce reads the shop's topics from their beginning with franz-go, and compares them with what Java has acknowledged.
func (r *roundTrip) wantEachRecordOnce() {
	const keys = 7
	want := map[string][]string{}
	for _, i := range r.shop.steps["written"] {
		want["events"] = append(want["events"], fmt.Sprintf("key %d=%d", i%keys, i))
		want["counts"] = append(want["counts"], fmt.Sprintf("key %d=%d", i%keys, i/keys+1))
	}
	for _, i := range r.shop.steps["committed"] {
		want["ledger"] = append(want["ledger"], fmt.Sprint("=", i))
	}
	want["copies"] = want["events"]

	fixture.SetBootstrap(r.t, r.seeds())
	sorted := func(lines []string) string { return strings.Join(slices.Sorted(slices.Values(lines)), "\n") }
	for topic, lines := range want {
		var got []string
		await.Until(r.t, topic+" is complete", func() (bool, string) {
			got = nil
			for _, record := range assert.Must(fixture.Committed(r.t, topic)) {
				got = append(got, fmt.Sprintf("%s=%s", record.Key, record.Value))
			}
			return len(got) >= len(lines), fmt.Sprint(len(got), " of ", len(lines), " records")
		})
		wantText(r.t, "the records of "+topic, sorted(got), sorted(lines))
		r.t.Log(topic, "has", len(got), "records")
	}
}
