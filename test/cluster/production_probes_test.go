// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Each topic has three partitions, so that each node leads one.
const (
	ordersTopic   = "app-orders"
	paymentsTopic = "app-payments"
	archiveTopic  = "app-archive"
)

// slowProbeLimit is for probes of many steps. It is below steadyTime, so that one that hangs cannot count as served.
const slowProbeLimit = 4 * time.Second

// probes are the applications of a production cluster. They are light, so that they notice a fault and cause none.
type probes struct {
	p                 *production
	clients, services []*probe
	serial            atomic.Int64 // makes values and names unique

	mu           sync.Mutex
	acknowledged map[recordPosition]string
}

type recordPosition struct {
	topic     string
	partition int32
	offset    int64
}

// probe is one use of the cluster, which is repeated and must succeed within a limit.
type probe struct {
	name  string
	limit time.Duration

	mu        sync.Mutex
	running   time.Time // when the current attempt began; zero between attempts
	goodSince time.Time // when the successes since the last failure began; zero if there are none
	failure   error     // the last one
}

func startProbes(p *production) *probes {
	s := &probes{p: p, acknowledged: map[recordPosition]string{}}
	producer := s.lastingClient()
	order := func(ctx context.Context) error { return s.produce(ctx, producer, ordersTopic) }
	const pause = 2 * time.Second
	s.clients = []*probe{
		s.start("a running producer", p.produceLimit, 200*time.Millisecond, order),
		s.start("a running group", slowProbeLimit, 500*time.Millisecond, s.groupMember()),
		s.start("a new producer with a transaction", slowProbeLimit, pause, s.transact),
		s.start("a new group", slowProbeLimit, pause, s.joinAndRead),
		s.start("a reader of tiered records", slowProbeLimit, pause, s.archivist()),
	}

	const offsets = "/topics/" + ordersTopic + "/partitions/0/offsets"
	s.services = []*probe{
		s.start("the registry", slowProbeLimit, pause, s.service(registryPort, http.MethodPut, "/config/app", `{"compatibility":"FULL"}`)),
		s.start("the gateway", slowProbeLimit, pause, s.service(gatewayPort, http.MethodGet, offsets, "")),
		s.start("Connect", slowProbeLimit, pause, s.service(connectPort, http.MethodGet, "/connectors/copy/status", "")),
	}
	return s
}

func (s *probes) start(name string, limit, pause time.Duration, attempt func(context.Context) error) *probe {
	b := &probe{name: name, limit: limit, failure: errors.New("it has only just begun")}
	repeat(s.p.t, pause, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, slowProbeLimit)
		defer cancel()
		b.begin()
		if err := b.end(attempt(ctx)); err != nil && s.p.t.Context().Err() == nil {
			s.p.t.Logf("%s fails %v", name, err)
		}
	})
	return b
}

func (b *probe) begin() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running = time.Now()
}

// end returns the failure of the attempt if it follows a success.
func (b *probe) end(err error) (first error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if took := time.Since(b.running); err == nil && took > b.limit {
		err = fmt.Errorf("it took %v", took)
	}

	if err != nil {
		b.failure = fmt.Errorf("at %s: %w", time.Now().Format(time.TimeOnly), err)
		if !b.goodSince.IsZero() {
			first = b.failure
		}
		b.goodSince = time.Time{}
	} else if b.goodSince.IsZero() {
		b.goodSince = b.running
	}
	b.running = time.Time{}
	return first
}

func (b *probe) servedSince() (time.Time, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.running.IsZero() && time.Since(b.running) > b.limit {
		return time.Time{}, fmt.Errorf("%s has been waiting for %v", b.name, time.Since(b.running))
	}
	if b.goodSince.IsZero() || time.Since(b.goodSince) < steadyTime {
		return time.Time{}, fmt.Errorf("%s is not served: %w", b.name, b.failure)
	}
	return b.goodSince, nil
}

// servedAfter returns how long after began the last failure ended, or an error unless steadyTime has passed since.
func servedAfter(all []*probe, began time.Time) (after time.Duration, err error) {
	for _, b := range all {
		since, failure := b.servedSince()
		after = max(after, since.Sub(began))
		err = errors.Join(err, failure)
	}
	return after, err
}

// client logs in as a user with only the ACLs of an application. Clients take turns at the first node that they ask.
func (s *probes) client(ctx context.Context, options ...kgo.Opt) *kgo.Client {
	seeds := s.p.addrs()
	first := int(s.serial.Add(1)) % len(seeds)
	own := []kgo.Opt{
		kgo.WithContext(ctx), kgo.SeedBrokers(slices.Concat(seeds[first:], seeds[:first])...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.FetchMaxWait(500 * time.Millisecond), kgo.DisableClientMetrics(),
	}
	client, err := kgo.NewClient(slices.Concat(s.p.options(), s.p.loginAs("app"), own, options)...)
	if err != nil {
		panic(err) // An option of this test is invalid.
	}
	return client
}

func (s *probes) lastingClient(options ...kgo.Opt) *kgo.Client {
	client := s.client(s.p.t.Context(), options...)
	s.p.t.Cleanup(client.Close)
	return client
}

func (s *probes) uniqueName() string { return "app-" + strconv.FormatInt(s.serial.Add(1), 10) }

// produce writes one record to each partition, with acks=all.
func (s *probes) produce(ctx context.Context, client *kgo.Client, topic string) error {
	results := make(chan error, len(allNodes))
	for partition := range int32(cap(results)) {
		client.Produce(ctx, &kgo.Record{Topic: topic, Partition: partition, Value: []byte(s.uniqueName())}, func(r *kgo.Record, err error) {
			if err == nil {
				s.mu.Lock()
				s.acknowledged[recordPosition{r.Topic, r.Partition, r.Offset}] = string(r.Value)
				s.mu.Unlock()
			}
			results <- err
		})
	}

	for range cap(results) {
		select {
		case err := <-results:
			if err != nil {
				return fmt.Errorf("produce: %w", err)
			}
		case <-ctx.Done(): // A record that was sent cannot be cancelled.
			return fmt.Errorf("produce: %w", ctx.Err())
		}
	}
	return nil
}

// readEachPartition polls until each partition has given a record.
func readEachPartition(ctx context.Context, client *kgo.Client) error {
	seen := map[int32]bool{}
	for len(seen) < len(allNodes) {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("only the partitions %v were read: %w", slices.Sorted(maps.Keys(seen)), err)
		}
		fetches.EachRecord(func(r *kgo.Record) { seen[r.Partition] = true })
	}
	return nil
}

func (s *probes) groupMember() func(context.Context) error {
	client := s.lastingClient(kgo.ConsumerGroup("app-billing"), kgo.ConsumeTopics(ordersTopic), kgo.DisableAutoCommit())
	return func(ctx context.Context) error {
		if err := readEachPartition(ctx, client); err != nil {
			return err
		}
		return client.CommitUncommittedOffsets(ctx)
	}
}

func (s *probes) transact(ctx context.Context) error {
	client := s.client(ctx, kgo.TransactionalID(s.uniqueName()), kgo.TransactionTimeout(5*time.Second))
	defer client.Close()
	if err := client.BeginTransaction(); err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	if err := s.produce(ctx, client, paymentsTopic); err != nil {
		return err
	}
	return client.EndTransaction(ctx, kgo.TryCommit)
}

func (s *probes) joinAndRead(ctx context.Context) error {
	client := s.client(ctx, kgo.ConsumerGroup(s.uniqueName()), kgo.ConsumeTopics(paymentsTopic), kgo.DisableAutoCommit(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.SessionTimeout(6*time.Second))
	defer client.Close()
	return readEachPartition(ctx, client)
}

// archivist writes records, and reads those of four attempts earlier, which only the store has by then.
func (s *probes) archivist() func(context.Context) error {
	producer := s.lastingClient()
	return func(ctx context.Context) error {
		if err := s.produce(ctx, producer, archiveTopic); err != nil {
			return err
		}
		reader := s.client(ctx, kgo.ConsumeTopics(archiveTopic), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd().Relative(-5)))
		defer reader.Close()
		return readEachPartition(ctx, reader)
	}
}

// service goes on to the next node after a failure, as a client with several addresses does.
func (s *probes) service(port, method, path, body string) func(context.Context) error {
	next := len(s.p.nodes) - 1
	return func(ctx context.Context) error {
		_, err := s.p.call(ctx, method, s.p.nodes[next].url(port)+path, body)
		if err != nil {
			next = (next + 1) % len(s.p.nodes)
		}
		return err
	}
}

// checkAcknowledged finds each record that was acknowledged so far at its offset.
func (s *probes) checkAcknowledged() {
	s.mu.Lock()
	missing := maps.Clone(s.acknowledged)
	s.mu.Unlock()

	ctx, cancel := context.WithTimeout(s.p.t.Context(), time.Minute)
	defer cancel()
	client := s.client(ctx, kgo.ConsumeTopics(ordersTopic, paymentsTopic, archiveTopic))
	defer client.Close()
	for len(missing) > 0 && ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if at := (recordPosition{r.Topic, r.Partition, r.Offset}); missing[at] == string(r.Value) {
				delete(missing, at)
			}
		})
	}
	if len(missing) > 0 {
		s.p.t.Errorf("%d acknowledged records are missing: %.500s", len(missing), fmt.Sprint(missing))
	}
}
