// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/storage/keyindex"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/expect"
	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
	"gregor/internal/testing/sim/linearize"
)

// Goal: conditional appends are linearizable on three nodes, and reads by key are prefixes of the final log.
// Method: writers race for a few keys under all faults of the nemesis. They also lose responses and give up, and
// the indexers stall. Hashes collide, runs are tiny, and every third seed has a tiered topic.
func TestSimConditionalAppends(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 2, cost) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 3))
			race := &keyRace{settings: map[string]string{expect.Setting: expect.Conditional, "min.insync.replicas": "2"}}
			cfg := Config{Seed: seed, Nodes: 3, Replicas: 3, BootIDs: random.IntN(2) == 0, DrawsSettings: true}
			cfg.KeyIndex = keyindex.Tuning{HashBits: 2 + random.IntN(7), RunEntries: 4 + random.IntN(60), Stalled: race.stalled.Load}
			if seed%3 == 1 {
				cfg.NewStore, cfg.Overrides = objstore.NewMemory, tierSettings
				maps.Copy(race.settings, tieredTopic)
			}
			synctest.Test(t, func(t *testing.T) { one(t, cfg, race.run) })
		})
	}
}

const racePartitions = 2

// keyRace is one run of the test.
type keyRace struct {
	settings map[string]string
	topic    [16]byte
	history  linearize.History
	stalled  atomic.Bool
}

func (r *keyRace) run(t *testing.T, c *Cluster) []string {
	admin := kadm.NewClient(c.Client())
	defer admin.Close()
	settings := map[string]*string{}
	for name, value := range r.settings {
		settings[name] = &value
	}
	created, err := admin.CreateTopic(t.Context(), racePartitions, 3, settings, "t")
	if err != nil {
		return []string{err.Error()}
	}
	r.topic = created.ID

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for id := range 5 {
		running.Go(func() { r.newWriter(c, id).run(ctx) })
	}
	running.Go(func() { r.stallIndexers(ctx, rand.New(rand.NewPCG(c.cfg.Seed, 4))) })
	time.Sleep(3 * time.Second)
	c.injectFaults(30 * time.Second)
	err = errors.Join(c.AwaitUp(time.Minute), c.AwaitWhole(2*time.Minute), c.checks.repaired(c.machines))
	time.Sleep(3 * time.Second)
	stop()
	running.Wait()
	if err != nil {
		return []string{err.Error()}
	}

	log, err := r.finalLog(t.Context(), c)
	if err != nil {
		return []string{err.Error()}
	}
	counts := r.history.Counts()
	t.Logf("%+v", counts)
	if counts.Written < 20 || counts.Conflicts < 5 || counts.Reads < 20 {
		t.Errorf("too few operations for this test: %+v", counts)
	}
	return append(c.checks.violations(), r.history.Check(log)...)
}

func (r *keyRace) stallIndexers(ctx context.Context, random *rand.Rand) {
	defer r.stalled.Store(false)
	for ctx.Err() == nil {
		time.Sleep(time.Duration(random.IntN(4000)) * time.Millisecond)
		r.stalled.Store(random.IntN(3) == 0)
	}
}

// finalLog ends each partition with a new key, which needs the whole index. It then reads all records with an ordinary consumer.
func (r *keyRace) finalLog(ctx context.Context, c *Cluster) (map[string][]linearize.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	client := c.Client(kgo.ConsumeTopics("t"))
	defer client.Close()
	context.AfterFunc(ctx, client.Close) // Nothing else ends the retries of an idempotent producer.

	ends := map[int32]int64{}
	for i := 0; len(ends) < racePartitions; i++ {
		end := &kgo.Record{Topic: "t", Key: fmt.Append(nil, "end-", i)}
		end.Headers = []kgo.RecordHeader{{Key: expect.Header, Value: []byte("none")}}
		if err := client.ProduceSync(ctx, end).FirstErr(); err != nil {
			return nil, fmt.Errorf("append a new key after the faults: %w", err)
		}
		ends[end.Partition] = end.Offset
	}

	log := map[string][]linearize.Record{}
	for len(ends) > 0 && ctx.Err() == nil {
		for record := range client.PollFetches(ctx).RecordsAll() {
			if record.Value != nil {
				key := string(record.Key)
				log[key] = append(log[key], linearize.Record{Offset: record.Offset, ID: string(record.Value)})
			}
			if record.Offset == ends[record.Partition] {
				delete(ends, record.Partition)
			}
		}
	}
	return log, ctx.Err()
}

// keyWriter has one append in flight. It asks for no metadata, but stays with a broker until that fails,
// so it also reaches deposed leaders.
type keyWriter struct {
	*keyRace
	cluster  *Cluster
	client   *kgo.Client
	random   *rand.Rand
	brokers  [racePartitions]int
	producer int64
	sequence [racePartitions]int32
}

func (r *keyRace) newWriter(c *Cluster, id int) *keyWriter {
	return &keyWriter{
		keyRace: r, cluster: c, client: c.Client(kgo.ProduceRequestTimeout(time.Second)),
		random: rand.New(rand.NewPCG(c.cfg.Seed, uint64(10+id))), producer: int64(id+1) << 20,
	}
}

func (w *keyWriter) run(ctx context.Context) {
	defer w.client.Close()
	known := map[string]int64{}
	for n := 0; ctx.Err() == nil; n++ {
		newest := 2 + int(time.Since(w.cluster.began)/time.Second)
		key := strconv.Itoa(newest - w.random.IntN(3))
		if w.random.IntN(5) == 0 {
			key = strconv.Itoa(w.random.IntN(newest))
		}

		if _, ok := known[key]; !ok {
			known[key] = expect.None
		}
		if w.random.IntN(3) > 0 {
			known[key] = max(known[key], w.read(ctx, key))
		}
		time.Sleep(time.Duration(w.random.IntN(150)) * time.Millisecond)

		a := linearize.Append{Key: key, ID: fmt.Sprint(w.producer, "-", n), Count: 1 + w.random.IntN(3), Expected: known[key]}
		a.Unconditional = w.random.IntN(20) == 0
		finish := w.history.Begin(a)
		outcome := w.append(ctx, a)
		finish(outcome)
		if outcome.Kind != linearize.Unknown {
			known[key] = max(known[key], outcome.Last)
		}
	}
}

func (w *keyWriter) append(ctx context.Context, a linearize.Append) linearize.Outcome {
	partition := expect.Partition([]byte(a.Key), racePartitions)
	var headers []batch.Header
	if !a.Unconditional {
		group := expect.Group{ID: a.ID, Count: a.Count}.Format()
		headers = []batch.Header{{Key: expect.Header, Value: expect.Format(a.Expected)}, {Key: expect.TogetherHeader, Value: group}}
	}
	b := batch.NewBuilder(batch.None)
	b.SetProducer(w.producer, 0, w.sequence[partition])
	for range a.Count {
		b.Append(time.Now().UnixMilli(), []byte(a.Key), []byte(a.ID), headers...)
	}
	partitions := []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: assert.Must(b.Bytes())}}

	for range 1 + w.random.IntN(20) {
		req := &kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{{TopicID: w.topic, Partitions: partitions}}}
		resp, err := req.RequestWith(ctx, w.broker(partition))
		if isLost := w.random.IntN(10) == 0; err != nil || isLost {
			w.changeBroker(partition)
			continue
		}

		p := resp.Topics[0].Partitions[0]
		switch err := apierror.FromAnswer(p.ErrorCode, p.ErrorMessage); {
		case err == nil:
			w.sequence[partition] += int32(a.Count)
			return linearize.Outcome{Kind: linearize.Written, Last: p.BaseOffset + int64(a.Count) - 1}
		case errors.Is(err, kerr.InvalidUpdateVersion):
			conflict, _ := expect.ParseConflict(err.Error())
			return linearize.Outcome{Kind: linearize.Conflict, Last: conflict.Last}
		case !kerr.IsRetriable(err): // A leader that has just been deposed does not know the newest offsets and sequences.
			w.cluster.Note("append %s: %v", a.ID, err)
		}
		w.changeBroker(partition)
	}

	w.producer++ // The batch may still arrive, so its sequence cannot be used again.
	clear(w.sequence[:])
	return linearize.Outcome{Kind: linearize.Unknown}
}

// read records as much of a key's history as one broker serves, and returns the last offset in it.
func (w *keyWriter) read(ctx context.Context, key string) (last int64) {
	asked := kmsg.NewFetchRequestTopicPartition()
	asked.Partition, asked.PartitionMaxBytes = expect.Partition([]byte(key), racePartitions), 1<<20
	extension.KeyQuery{Key: []byte(key), Before: extension.ToEnd}.Set(&asked.UnknownTags)
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis = 200
	req.Topics = []kmsg.FetchRequestTopic{{TopicID: w.topic, Partitions: []kmsg.FetchRequestTopicPartition{asked}}}
	resp, err := req.RequestWith(ctx, w.broker(asked.Partition))
	if err != nil || len(resp.Topics) == 0 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		return expect.None
	}

	p := &resp.Topics[0].Partitions[0]
	page, isFiltered, _ := extension.FindKeyPage(&p.UnknownTags)
	if !isFiltered {
		return expect.None
	}
	last = expect.None
	read := linearize.Read{Key: key, Reached: page.Reached}
	fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, p, kgo.DefaultDecompressor(), nil)
	for _, r := range fetched.Records {
		read.Records = append(read.Records, linearize.Record{Offset: r.Offset, ID: string(r.Value)})
		last = r.Offset
	}
	w.history.AddRead(read)
	return last
}

func (w *keyWriter) broker(partition int32) *kgo.Broker {
	return w.client.SeedBrokers()[w.brokers[partition]]
}

func (w *keyWriter) changeBroker(partition int32) {
	w.brokers[partition] = w.random.IntN(w.cluster.cfg.Nodes)
	time.Sleep(30 * time.Millisecond)
}
