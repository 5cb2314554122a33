// SPDX-License-Identifier: Apache-2.0

package raw

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Run is one comparison of two brokers.
type Run struct {
	Kafka, Gregor *Broker
	// Differ is told of differences that are not in the table.
	Differ func(Difference)
	// Found counts how often each entry of the table applied.
	Found [numEntries]int

	ids      *comparison
	random   *rand.Rand
	requests int
	unlisted map[kmsg.Key]bool // APIs that one broker does not have
	sent     map[string]bool   // requests that were sent already, by their bytes
}

// Unused returns the entries of the table that did not apply.
func (r *Run) Unused() (unused []Entry) {
	for i, n := range r.Found {
		if n == 0 {
			unused = append(unused, differences[i])
		}
	}
	return unused
}

// Requests is how many requests both brokers got.
func (r *Run) Requests() int { return r.requests }

// Compare sends everything; each is the number of requests for a version of an API.
func (r *Run) Compare(seed uint64, each int) error {
	r.ids = newComparison()
	r.random = rand.New(rand.NewPCG(seed, 0))
	r.sent = map[string]bool{}
	if err := r.prepare(); err != nil {
		return err
	}
	ranges, err := r.ranges()
	if err != nil {
		return err
	}
	r.unlisted = map[kmsg.Key]bool{}
	for _, a := range ranges {
		r.unlisted[a.key] = !a.both
	}
	if err := r.batches(); err != nil {
		return err
	}
	for _, a := range ranges {
		if !a.both {
			if err := r.unserved(a); err != nil {
				return err
			}
			continue
		}
		for version := a.from; version <= a.to; version++ {
			r.generated(a, version, each)
		}
		r.frames(a)
	}
	r.streamsGroups()
	r.shareState()
	r.severalErrors() // last, because the logs of internal topics differ afterwards
	return nil
}

// served is the range of versions that either broker lists.
type served struct {
	key      kmsg.Key
	from, to int16
	both     bool
	missing  *Broker // the broker that does not list it
}

// ranges lists all APIs; those that only one broker has come last, for they
// leave the brokers in different states.
func (r *Run) ranges() ([]served, error) {
	found := map[kmsg.Key]*served{}
	for _, b := range []*Broker{r.Kafka, r.Gregor} {
		a := b.ask(frameOf(kmsg.NewPtrApiVersionsRequest()))
		resp, ok := a.resp.(*kmsg.ApiVersionsResponse)
		if !ok {
			return nil, fmt.Errorf("%s: ApiVersions: %s", b.Name, a.outcome())
		}
		for _, k := range resp.ApiKeys {
			s := found[kmsg.Key(k.ApiKey)]
			if s == nil {
				missing := r.Gregor
				if b == r.Gregor {
					missing = r.Kafka
				}
				found[kmsg.Key(k.ApiKey)] = &served{
					key:     kmsg.Key(k.ApiKey),
					from:    k.MinVersion,
					to:      k.MaxVersion,
					missing: missing,
				}
				continue
			}
			s.from = min(s.from, k.MinVersion)
			s.to = max(s.to, k.MaxVersion)
			s.both = true
		}
	}
	var out []served
	for _, s := range found {
		out = append(out, *s)
	}
	slices.SortFunc(out, func(a, b served) int {
		if a.both != b.both {
			if a.both {
				return -1
			}
			return 1
		}
		return int(a.key - b.key)
	})
	return out, nil
}

// both sends each broker the request made for it, and compares the answers.
func (r *Run) both(request func(b *Broker) frame) {
	r.requests++
	f, g := request(r.Kafka), request(r.Gregor)
	for pause := 20 * time.Millisecond; ; pause *= 2 {
		var x, y answer
		var wg sync.WaitGroup
		wg.Go(func() { x = r.Kafka.sendWithRetries(f) })
		y = r.Gregor.sendWithRetries(g)
		wg.Wait()
		var unknown []Difference
		for _, d := range r.ids.answers(f, r.Kafka, r.Gregor, x, y) {
			if i := entryOf(d); i >= 0 {
				r.Found[i]++
			} else if !mustDiffer(d) && !r.listsAPI(d) {
				unknown = append(unknown, d)
			}
		}
		// What a broker was told before may not be everywhere in it yet.
		if len(unknown) == 0 || !readOnly[kmsg.Key(f.key)] || pause > time.Second/2 {
			for _, d := range unknown {
				r.Differ(d)
			}
			return
		}
		time.Sleep(pause)
	}
}

// listsAPI tells whether a difference is only that ApiVersions lists an API that the other broker
// does not have. docs/reference/apis.md has the reasons.
func (r *Run) listsAPI(d Difference) bool {
	var key int16
	n, err := fmt.Sscanf(d.full, "ApiKeys[%d]", &key)
	return d.API == kmsg.ApiVersions && d.Path == "ApiKeys" && n == 1 && err == nil && r.unlisted[kmsg.Key(key)]
}

// readOnly are requests that can be repeated.
var readOnly = map[kmsg.Key]bool{
	kmsg.Fetch: true, kmsg.ListOffsets: true, kmsg.Metadata: true, kmsg.OffsetFetch: true, kmsg.FindCoordinator: true,
	kmsg.DescribeGroups: true, kmsg.ListGroups: true, kmsg.OffsetForLeaderEpoch: true, kmsg.DescribeConfigs: true,
	kmsg.DescribeLogDirs: true, kmsg.ListPartitionReassignments: true, kmsg.DescribeQuorum: true, kmsg.DescribeCluster: true,
	kmsg.DescribeProducers: true, kmsg.DescribeTransactions: true, kmsg.ListTransactions: true, kmsg.ListConfigResources: true,
	kmsg.DescribeTopicPartitions: true, kmsg.DescribeACLs: true, kmsg.DescribeClientQuotas: true, kmsg.DescribeUserSCRAMCredentials: true,
}

// generated sends requests of one version: the ordinary one, then others with one or two
// unusual values.
func (r *Run) generated(a served, version int16, each int) {
	ordinary := filler{b: r.Kafka, key: a.key}
	ordinary.request(version)
	fields := ordinary.at
	for i, tries := 0, 0; i < each && tries < 20*each; tries++ {
		odd := map[int]int{}
		if i > 0 {
			odd[r.random.IntN(fields)] = r.random.IntN(1000)
			if r.random.IntN(4) == 0 {
				odd[r.random.IntN(fields)] = r.random.IntN(1000)
			}
		}
		probe := filler{b: r.Kafka, key: a.key, odd: odd}
		bytes := fmt.Sprint(a.key, version, string(probe.request(version).AppendTo(nil)))
		if r.sent[bytes] {
			continue
		}
		r.sent[bytes] = true
		i++
		n := r.requests
		r.both(func(b *Broker) frame {
			f := filler{b: b, key: a.key, odd: odd, n: n}
			return frameOf(f.request(version))
		})
	}
}

// unserved sends an API that only one of the brokers has to the other, which must close the
// connection.
func (r *Run) unserved(a served) error {
	if a.missing == r.Kafka {
		return nil // it serves client metrics, but lists them only with a plugin
	}
	for version := a.from; version <= a.to; version++ {
		r.requests++
		f := filler{b: a.missing, key: a.key}
		if got := a.missing.ask(frameOf(f.request(version))); !got.closed {
			return fmt.Errorf("%s does not list %s, but %s", a.missing.Name, a.key.Name(), got.outcome())
		}
	}
	return nil
}

// frames sends what is wrong in its form: versions outside the range, cut bodies and
// bodies with bytes behind them.
func (r *Run) frames(a served) {
	f := filler{b: r.Kafka, key: a.key}
	newest := frameOf(f.request(a.to))
	send := func(change func(f *frame)) {
		r.both(func(b *Broker) frame {
			f := filler{b: b, key: a.key, n: r.requests}
			out := frameOf(f.request(a.to))
			change(&out)
			return out
		})
	}
	for _, version := range []int16{a.from - 1, a.to + 1} {
		send(func(f *frame) { f.version = version })
	}
	if n := len(newest.body); n > 0 {
		cut := r.random.IntN(n)
		send(func(f *frame) { f.body, f.text = f.body[:cut], fmt.Sprint("the first ", cut, " bytes of ", f.text) })
	}
	send(func(f *frame) { f.body = append(f.body, 1, 2, 3); f.text += " and three bytes" })
}

// prepare makes the same topics, records, groups and a producer on both brokers.
func (r *Run) prepare() error {
	topic := func(name string, partitions int32, configs ...string) kmsg.CreateTopicsRequestTopic {
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = name, partitions, 1
		for i := 0; i < len(configs); i += 2 {
			t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: configs[i], Value: &configs[i+1]})
		}
		return t
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version, create.TimeoutMillis = 5, 30_000
	create.Topics = []kmsg.CreateTopicsRequestTopic{
		topic(orders, 2),
		topic(inbox, 1),
		topic(compacted, 1, "cleanup.policy", "compact"),
		topic(configured, 1),
	}
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKey = group
	findTxn := kmsg.NewPtrFindCoordinatorRequest()
	findTxn.Version, findTxn.CoordinatorKey, findTxn.CoordinatorType = 1, txnID, 1
	upgrade := kmsg.NewPtrUpdateFeaturesRequest()
	upgrade.Version, upgrade.TimeoutMillis = 1, 30_000
	upgrade.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
		{Feature: "metadata.version", MaxVersionLevel: metadataVersion, UpgradeType: 1},
	}
	for _, b := range []*Broker{r.Kafka, r.Gregor} {
		for _, req := range []kmsg.Request{upgrade, create, find, findTxn} {
			if err := b.until(req); err != nil {
				return err
			}
		}
		if err := b.awaitCreated(create); err != nil {
			return err
		}
		if err := errors.Join(b.begin(), b.startShareCoordinator()); err != nil {
			return err
		}
	}
	return errors.Join(r.Kafka.learnTopics(), r.Gregor.learnTopics())
}
