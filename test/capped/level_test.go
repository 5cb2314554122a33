// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/localgregor"
)

// shortExpiry lets everything that the churn leaves behind expire within about a minute.
var shortExpiry = []string{
	"log.roll.ms=10000", "log.retention.check.interval.ms=5000", "log.segment.delete.delay.ms=1000", "log.cleaner.backoff.ms=5000",
	"log.cleaner.delete.retention.ms=10000", "log.cleaner.min.cleanable.ratio=0.1",
	"producer.id.expiration.ms=20000", "transactional.id.expiration.ms=20000",
	"transaction.remove.expired.transaction.cleanup.interval.ms=5000",
	"offsets.retention.minutes=1", "offsets.retention.check.interval.ms=5000",
	"metadata.log.max.record.bytes.between.snapshots=65536", "gregor.journal.bytes=4194304",
	"offsets.topic.num.partitions=6", "transaction.state.log.num.partitions=6",
}

// A gauge is a figure of a node that must level off.
type gauge struct {
	name  string
	slack int64
	read  func(*node) (int64, error)
}

var gauges = []gauge{
	{"heap and stacks", mib, func(n *node) (int64, error) { return n.liveMemory("last") }},
	{"goroutines", 20, func(n *node) (int64, error) {
		profile, err := call(n.t.Context(), http.MethodGet, n.admin+"/debug/pprof/goroutine?debug=1", "")
		return numberAfter(profile, "goroutine profile: total "), err
	}},
	{"descriptors", 20, func(n *node) (int64, error) {
		open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", n.process.Pid()))
		return int64(len(open)), err
	}},
	{"bytes on disk", 4 * mib, (*node).diskBytes},
}

func (n *node) diskBytes() (sum int64, _ error) {
	err := filepath.WalkDir(n.data(), func(_ string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		if err == nil {
			sum += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		if errors.Is(err, fs.ErrNotExist) { // The node deletes files meanwhile.
			return nil
		}
		return err
	})
	return sum, err
}

// TestLevelsOff runs three nodes in 256 MiB each for DURATION, under a light load, churn and faults. None may be killed, nothing may be
// lost, and every gauge must level off. Node 1 is only ever paused, because a restart would hide a leak.
func TestLevelsOff(t *testing.T) {
	if os.Getenv("DURATION") == "" {
		t.Skip("set DURATION, such as 1h")
	}
	duration, err := time.ParseDuration(os.Getenv("DURATION"))
	if err != nil || duration < time.Minute {
		t.Fatalf("DURATION is %q, want at least 1m", os.Getenv("DURATION"))
	}

	c := startCluster(t)
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	load := &load{unread: map[int]bool{}}
	consumer := c.client(kgo.ConsumerGroup("load"), kgo.ConsumeTopics("load"))
	defer consumer.Close()
	go load.consume(t.Context(), consumer)
	clients.Go(func() { load.produce(ctx, c) })
	clients.Go(func() { c.churn(ctx) })

	c.observe(duration)
	stop()
	clients.Wait()
	c.nodes[0].until("reading all that was acknowledged", load.complete)
	t.Logf("%d records were acknowledged and read", load.acknowledged)
}

type cluster struct {
	t     *testing.T
	nodes []*node
	admin *kadm.Client
}

// newCluster prepares three nodes.
func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t}
	quorum := localgregor.Quorum{}
	for id := 1; id <= 3; id++ {
		n := newNode(t, id, 256*mib)
		c.nodes = append(c.nodes, n)
		quorum[id] = n.controller
	}
	for _, n := range c.nodes {
		n.set(shortExpiry...)
		n.set(quorum.Voters(), "default.replication.factor=3", "min.insync.replicas=2")
	}
	return c
}

func (c *cluster) start() {
	for _, n := range c.nodes {
		n.launch()
	}
	for _, n := range c.nodes {
		n.awaitServices()
	}

	c.admin = kadm.NewClient(c.client())
	c.t.Cleanup(c.admin.Close)
}

func startCluster(t *testing.T) *cluster {
	c := newCluster(t)
	c.start()
	for name, settings := range map[string]map[string]*string{
		"load": {"retention.ms": new("180000")}, "churn": {"retention.ms": new("10000")}, "pageviews": {"retention.ms": new("10000")},
		"table": {"cleanup.policy": new("compact")},
	} {
		_, err := c.admin.CreateTopic(t.Context(), 3, 3, settings, name)
		assert.NoError(t, err)
	}
	return c
}

func (c *cluster) client(opts ...kgo.Opt) *kgo.Client {
	seeds := kgo.SeedBrokers(c.nodes[0].broker, c.nodes[1].broker, c.nodes[2].broker)
	return assert.Must(kgo.NewClient(append(opts, seeds, kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(500*time.Millisecond))...))
}

// observe takes samples and causes faults until the time is over, and then judges the samples.
func (c *cluster) observe(duration time.Duration) {
	samplePause, faultPause := max(duration/120, 5*time.Second), max(duration/40, 25*time.Second)
	samples := make([][][]int64, len(c.nodes))
	for i := range samples {
		samples[i] = make([][]int64, len(gauges))
	}

	began, lastFault, faults := time.Now(), time.Now(), 0
	for time.Since(began) < duration {
		time.Sleep(samplePause)
		for i, n := range c.nodes {
			n.checkAlive()
			for j, g := range gauges {
				value, err := g.read(n)
				assert.NoError(c.t, err)
				samples[i][j] = append(samples[i][j], value)
			}
		}
		if time.Since(lastFault) >= faultPause {
			c.fault(faults)
			lastFault, faults = time.Now(), faults+1
		}
	}

	for i, n := range c.nodes {
		c.t.Logf("node %d: peak %d MiB, %.1f %% of a core", n.id, n.peak/mib, 100*(n.spent+n.cpu()).Seconds()/time.Since(began).Seconds())
		for j, g := range gauges {
			middle, last, ok := levelsOff(samples[i][j], g.slack)
			c.t.Logf("node %d, %s: %d in the middle third, %d in the last", n.id, g.name, middle, last)
			if !ok {
				c.t.Errorf("node %d, %s: %v, want them to level off", n.id, g.name, samples[i][j])
			}
		}
	}
}

// fault returns when all nodes are in sync again.
func (c *cluster) fault(number int) {
	n := c.nodes[1+number%2]
	switch number % 3 {
	case 0:
		c.t.Logf("%s kill -9 of node %d", time.Now().Format(time.TimeOnly), n.id)
		n.kill()
		time.Sleep(3 * time.Second)
		n.start()
	case 1:
		c.t.Logf("%s restart of node %d", time.Now().Format(time.TimeOnly), n.id)
		n.stop()
		n.start()
	default:
		n = c.nodes[number/3%3]
		c.t.Logf("%s pause of node %d", time.Now().Format(time.TimeOnly), n.id)
		assert.NoError(c.t, n.process.Signal(syscall.SIGSTOP))
		time.Sleep(5 * time.Second)
		assert.NoError(c.t, n.process.Signal(syscall.SIGCONT))
	}

	n.until("catching up", func() error {
		_, err := call(c.t.Context(), http.MethodGet, n.admin+"/health/in-sync", "")
		return err
	})
	_, _ = c.admin.ElectLeaders(c.t.Context(), kadm.ElectPreferredReplica, nil) // It only evens out the samples.
}

// A load is a producer of five records a second, and a group that must read each one that was acknowledged.
type load struct {
	mu           sync.Mutex
	acknowledged int
	// unread has true for a record that was only acknowledged, and false for one that was only read.
	unread map[int]bool
}

func (l *load) produce(ctx context.Context, c *cluster) {
	producer := c.client()
	defer producer.Close()
	for number := 0; pause(ctx, 200*time.Millisecond); number++ {
		r := &kgo.Record{Topic: "load", Key: []byte(strconv.Itoa(number)), Value: make([]byte, 4000)}
		if producer.ProduceSync(ctx, r).FirstErr() != nil {
			continue
		}

		l.mu.Lock()
		l.acknowledged++
		if _, isRead := l.unread[number]; !isRead {
			l.unread[number] = true
		}
		l.mu.Unlock()
	}
}

func (l *load) consume(ctx context.Context, consumer *kgo.Client) {
	for ctx.Err() == nil {
		fetches := consumer.PollFetches(ctx)
		if fetches.IsClientClosed() {
			return
		}

		l.mu.Lock()
		fetches.EachRecord(func(r *kgo.Record) { l.unread[assert.Must(strconv.Atoi(string(r.Key)))] = false })
		l.mu.Unlock()
	}
}

func (l *load) complete() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for number, unread := range l.unread {
		if unread {
			return fmt.Errorf("record %d was acknowledged, and is not read", number)
		}
	}
	if l.acknowledged == 0 {
		return errors.New("nothing was acknowledged")
	}
	return nil
}

func pause(ctx context.Context, d time.Duration) (goOn bool) {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// churn makes and abandons things with new names. A step may fail during a fault, but each kind must mostly succeed.
func (c *cluster) churn(ctx context.Context) {
	kinds := []struct {
		name          string
		step          func(ctx context.Context, n *node, name string) error
		steps, failed int
		last          error
	}{
		{name: "topics", step: c.churnTopic}, {name: "groups", step: c.churnGroup}, {name: "transactions", step: c.churnTransaction},
		{name: "producers", step: c.churnProducer}, {name: "gateway", step: churnGateway}, {name: "connectors", step: churnConnector},
		{name: "console, metrics and registry", step: churnPages},
	}
	for number := 0; pause(ctx, time.Second); number++ {
		k := &kinds[number%len(kinds)]
		limited, cancel := context.WithTimeout(c.t.Context(), 20*time.Second)
		err := k.step(limited, c.nodes[number%len(c.nodes)], fmt.Sprint("churn-", number))
		cancel()

		k.steps++
		if err != nil {
			k.failed, k.last = k.failed+1, err
		}
	}

	for _, k := range kinds {
		c.t.Logf("churn of %s: %d steps, of which %d have failed (last: %v)", k.name, k.steps, k.failed, k.last)
		if 2*k.failed >= k.steps {
			c.t.Errorf("churn of %s: want most steps to succeed", k.name)
		}
	}
}

func (c *cluster) churnTopic(ctx context.Context, _ *node, name string) error {
	listed, err := c.admin.ListTopics(ctx)
	if err != nil {
		return err
	}
	for _, old := range listed.Names() {
		if strings.HasPrefix(old, "churn-") {
			_, _ = c.admin.DeleteTopic(ctx, old) // The next step tries again.
		}
	}

	if _, err := c.admin.CreateTopic(ctx, 2, 3, nil, name); err != nil {
		return err
	}
	producer := c.client()
	defer producer.Close()
	return producer.ProduceSync(ctx, &kgo.Record{Topic: name, Value: []byte(name)}).FirstErr()
}

func (c *cluster) churnGroup(ctx context.Context, _ *node, name string) error {
	member := c.client(kgo.ConsumerGroup(name), kgo.ConsumeTopics("load"), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	defer member.Close()
	fetches := member.PollRecords(ctx, 1)
	return cmp.Or(fetches.Err(), member.CommitRecords(ctx, fetches.Records()...))
}

func (c *cluster) churnTransaction(ctx context.Context, n *node, name string) error {
	producer := c.client(kgo.TransactionalID(name), kgo.TransactionTimeout(10*time.Second))
	defer producer.Close()
	if err := producer.BeginTransaction(); err != nil {
		return err
	}
	if err := producer.ProduceSync(ctx, &kgo.Record{Topic: "churn", Value: []byte(name)}).FirstErr(); err != nil {
		return err
	}
	if n.id == 3 {
		return nil // The transaction is left to time out.
	}
	return producer.EndTransaction(ctx, n.id == 1)
}

// churnProducer writes a key and its tombstone.
func (c *cluster) churnProducer(ctx context.Context, _ *node, name string) error {
	producer := c.client()
	defer producer.Close()
	key := []byte(name)
	return producer.ProduceSync(ctx, &kgo.Record{Topic: "table", Key: key, Value: key}, &kgo.Record{Topic: "table", Key: key}).FirstErr()
}

// churnGateway has a consumer instance that reads once.
func churnGateway(ctx context.Context, n *node, name string) error {
	group := n.gateway + "/consumers/" + name
	if _, err := call(ctx, http.MethodPost, group, `{"name":"one","auto.offset.reset":"earliest"}`); err != nil {
		return err
	}
	_, subscribing := call(ctx, http.MethodPost, group+"/instances/one/subscription", `{"topics":["load"]}`)
	_, reading := call(ctx, http.MethodGet, group+"/instances/one/records", "")
	_, deleting := call(context.WithoutCancel(ctx), http.MethodDelete, group+"/instances/one", "")
	return errors.Join(subscribing, reading, deleting)
}

// churnConnector replaces the connector. Its name stays, since Connect keeps the offsets of every name for good.
func churnConnector(ctx context.Context, n *node, name string) error {
	_, _ = call(ctx, http.MethodDelete, n.connect+"/connectors/churn", "") // It does not exist at first.
	config := fmt.Sprintf(`{"connector.class":"file-sink","topics":"churn","file":%q,"consumer.override.group.id":%q,
		"key.converter":"org.apache.kafka.connect.storage.StringConverter",
		"value.converter":"org.apache.kafka.connect.storage.StringConverter"}`, filepath.Join(n.folder, "sink"), name)
	_, err := call(ctx, http.MethodPut, n.connect+"/connectors/churn/config", config)
	return err
}

func churnPages(ctx context.Context, n *node, _ string) error {
	_, searching := call(ctx, http.MethodPost, n.admin+"/console/api/records/search", `{"topic":"churn"}`)
	_, scraping := call(ctx, http.MethodGet, n.admin+"/metrics", "")
	_, listing := call(ctx, http.MethodGet, n.registry+"/subjects", "")
	return errors.Join(searching, scraping, listing)
}
