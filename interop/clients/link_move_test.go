//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/fetch"
	"gregor/internal/testing/await"
	"gregor/internal/testing/everynode"
	"gregor/interop/fixture"
)

// move is the state of TestMoveFromKafka.
type move struct {
	*testing.T
	kafka  *fixture.KafkaCluster
	gregor *fixture.Cluster
	acked  map[int]fixture.Line // the records of orders, by number
	words  int                  // records for the Streams application so far
}

var movingClients = []fixture.Client{fixture.Java, fixture.Confluent, fixture.Franz}

// TestMoveFromKafka follows docs/guide/migrating.md with three libraries and an exactly-once Streams application, while
// nodes of both clusters are killed.
func TestMoveFromKafka(t *testing.T) {
	if testing.Short() {
		t.Skip("it runs three nodes of Kafka for minutes")
	}
	t.Parallel()
	sources := t.TempDir()
	m := &move{T: t, acked: map[int]fixture.Line{}}
	m.kafka = fixture.StartKafkaCluster(t, "log.cleaner.backoff.ms=500")
	m.gregor = fixture.StartCluster(t, 3, "gregor.link.sources.dir="+sources)
	old, fresh := m.kafka.Seeds, m.gregor.Seeds()
	m.prepareSource()
	m.takeLowProducerIDs()
	var members []*reading
	for _, c := range movingClients {
		members = append(members, m.read(c, old))
	}
	app := m.startApp(old)
	m.produce(old, nil)
	m.compact()

	writeSource(t, sources, "old", m.kafka.SASLSeeds, "secret", "security.protocol=SASL_PLAINTEXT")
	link := func(args ...string) string {
		t.Helper()
		t.Log("gregor link", args)
		return runGregor(t, fresh, append([]string{"link"}, args...)...).Good(t).Out
	}
	link("create", "old")
	link("copy-access", "old")
	m.kafka.Kill(t, func() { m.produce(old, m.gregor.Kill) })
	link("sync", "old")

	// The groups move while records are still arriving, so their offsets are in the middle of the logs.
	var before []map[int]int
	m.produce(old, func() {
		for _, member := range members {
			before = append(before, member.stop())
		}
	})
	m.produce(old, nil)
	for i, c := range movingClients {
		link("sync", "old", c.Name)
		members[i] = m.read(c, fresh)
	}

	app.Kill()
	m.kafka.Kill(t, func() {})
	written := []string{"counts", "joined"}
	for topic := range m.topics(fresh) {
		if strings.HasPrefix(topic, "app-") {
			written = append(written, topic)
		}
	}
	m.denyWrites(written...)
	link(append([]string{"promote", "old", "--timeout", "2m"}, written...)...)
	m.awaitNoMembers("app")
	link("sync", "old", "app")
	m.startApp(fresh)
	m.produce(old, nil)

	// New producers start while the promotion runs, and a node of the target is killed.
	m.denyWrites("*")
	promotion := fixture.Launch(t, "promote", []string{fixture.Cache("gregor"), "link", "promote", "old", "--brokers", fresh})
	awaitStatus(t, fresh, "old", "orders", "promot")
	m.gregor.Kill()
	awaitStatus(t, fresh, "old", "left", "promoted")
	awaitStatus(t, fresh, "old", "orders", "promoted")
	promotion.Kill()
	m.compare("orders", false)
	m.compare("state", true)
	m.produce(fresh, nil)

	m.checkOrders()
	m.checkCounts()
	for i, member := range members {
		m.checkGroup(movingClients[i].Name, before[i], member)
	}
	link("sync", "old")
	if status := link("status", "old"); strings.Contains(status, "never copied") {
		t.Errorf("the source has records that were not copied:\n%s", status)
	}
	link("delete", "old")
}

func (m *move) topics(addrs string) kadm.TopicDetails {
	topics, err := kadm.NewClient(fixture.Connect(m.T, addrs)).ListTopics(m.Context())
	fixture.Check(m.T, err)
	return topics
}

// awaitNoMembers waits until the sessions of a killed group have ended in the source.
func (m *move) awaitNoMembers(group string) {
	admin := kadm.NewClient(fixture.Connect(m.T, m.kafka.Seeds))
	fixture.Check(m.T, await.Success(2*time.Minute, func() error {
		described, err := admin.DescribeGroups(m.Context(), group)
		if err == nil && described[group].State != "Empty" {
			return fmt.Errorf("group %s is %s", group, described[group].State)
		}
		return err
	}))
}

// prepareSource creates the topics, and gives the link's user the rights that the guide names.
func (m *move) prepareSource() {
	admin := kadm.NewClient(fixture.Connect(m.T, m.kafka.Seeds))
	for _, topic := range []string{"orders", "left", "right", "counts", "joined"} {
		_, err := admin.CreateTopic(m.Context(), 3, 3, nil, topic)
		fixture.Check(m.T, err)
	}
	compacted := map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("100"), "min.cleanable.dirty.ratio": new("0.01")}
	_, err := admin.CreateTopic(m.Context(), 1, 3, compacted, "state")
	fixture.Check(m.T, err)
	grantLink(m.T, m.kafka.Seeds, kadm.OpRead, kadm.OpDescribeConfigs)
}

// denyWrites adds the ACL that shows a promotion that the producers have stopped, and lets the link see it.
func (m *move) denyWrites(topics ...string) {
	for _, acls := range []*kadm.ACLBuilder{
		kadm.NewACLs().Allow("User:link").Clusters().Operations(kadm.OpDescribe),
		kadm.NewACLs().Deny("User:*").DenyHosts("*").Topics(topics...).Operations(kadm.OpWrite),
	} {
		everynode.CreateACLs(m.T, fixture.Connect(m.T, m.kafka.Seeds), acls.ResourcePatternType(kadm.ACLPatternLiteral))
	}
}

// takeLowProducerIDs makes each broker of the target hold a block of the ids that the source gives out too.
func (m *move) takeLowProducerIDs() {
	for _, node := range m.gregor.Nodes {
		_, _, err := fixture.Connect(m.T, node.Addr).ProducerID(m.Context())
		fixture.Check(m.T, err)
	}
}

func (m *move) startApp(addrs string) *fixture.Program {
	app := fixture.Launch(m.T, "streams", fixture.JavaCommand("WordCount", "bootstrap="+addrs, "protocol=classic", "id=app",
		"left=left", "right=right", "counts=counts", "joined=joined", "dir="+m.TempDir(), "window=1000", "grace=1000"))
	app.Ready()
	return app
}

// produce writes orders with each library, input for the application, and the compacted topic. It calls meanwhile, unless that is nil.
func (m *move) produce(addrs string, meanwhile func()) {
	const each = 200
	var producers []*fixture.Program
	for i, c := range movingClients {
		producers = append(producers, c.Start(m.T, "produce", "bootstrap="+addrs, "topic=orders", "idempotent=1", "keyed=1",
			fmt.Sprint("codec=", []string{"zstd", "lz4", "none"}[i]), fmt.Sprint("start=", len(m.acked)+i*each), fmt.Sprint("n=", each)))
	}
	var records []*kgo.Record
	for range 200 {
		key := fmt.Appendf(nil, "key-%d", m.words%17)
		records = append(records, &kgo.Record{Topic: "left", Key: key, Value: fmt.Appendf(nil, "%d|word-%d", m.words, m.words%7)})
		if addrs == m.kafka.Seeds {
			records = append(records, &kgo.Record{Topic: "state", Key: key, Value: fmt.Append(nil, m.words)})
		}
		m.words++
	}
	cl := fixture.Connect(m.T, addrs)
	fixture.Check(m.T, cl.ProduceSync(m.Context(), records...).FirstErr())
	if meanwhile != nil {
		meanwhile()
	}
	for _, p := range producers {
		for _, line := range p.Finish() {
			m.acked[line.I] = line
		}
	}
}

// compact waits until the source has made a gap in the compacted topic, and deletes a key.
func (m *move) compact() {
	cl := fixture.Connect(m.T, m.kafka.Seeds)
	await.Until(m.T, "Kafka compacts", func() (bool, string) {
		fixture.Check(m.T, cl.ProduceSync(m.Context(), &kgo.Record{Topic: "state", Key: []byte("key-1")}).FirstErr())
		records := readTopic(m.T, m.kafka.Seeds, "state")
		return records[0].Offset > 0, fmt.Sprint(len(records), " records")
	})
}

// readTopic returns the committed records of a topic, by partition and offset.
func readTopic(t *testing.T, addrs, topic string) (all []*kgo.Record) {
	t.Helper()
	cl := fixture.Connect(t, addrs)
	defer cl.Close()
	fixture.Check(t, await.Success(await.Limit, func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		all = nil
		metadata, err := fetch.Describe(ctx, cl, topic)
		if err != nil {
			return err
		}
		for p := range int32(len(metadata.Topics[0].Partitions)) {
			leader, err := fetch.LeaderOf(metadata, p)
			for offset, end := int64(0), int64(1); err == nil && offset < end; {
				var resp fetch.Response
				request := fetch.Request{Partition: p, Offset: offset, MaxBytes: 1 << 20, Committed: true}
				if resp, err = request.Send(ctx, leader, cl.Broker(int(leader.ID))); err != nil {
					return err
				}
				var records []*kgo.Record
				records, offset, err = resp.Records(nil)
				all, end = append(all, records...), resp.End()
			}
			if err != nil {
				return err
			}
		}
		return nil
	}))
	return all
}

// compare wants the same records in both clusters. They compact at different times, so then only the last of each key count.
func (m *move) compare(topic string, compacted bool) {
	describe := func(addrs string) string {
		lines := map[string]string{}
		for _, r := range readTopic(m.T, addrs, topic) {
			line := fmt.Sprintf("%d/%06d %s=%s at %d by %d", r.Partition, r.Offset, r.Key, r.Value, r.Timestamp.UnixMilli(), r.ProducerID)
			if compacted {
				lines[string(r.Key)] = line
			} else {
				lines[line] = line
			}
		}
		return strings.Join(slices.Sorted(maps.Values(lines)), "\n")
	}
	if source, copied := describe(m.kafka.Seeds), describe(m.gregor.Seeds()); source != copied || source == "" {
		m.Errorf("%s differs: %s", topic, fixture.FirstDifference(copied, source))
	}
}

func (m *move) checkOrders() {
	records := readTopic(m.T, m.gregor.Seeds(), "orders")
	for _, r := range records {
		var i int
		_, err := fmt.Sscanf(string(r.Value), "%d|", &i)
		if want := m.acked[i]; err != nil || want.P != int(r.Partition) || want.O != int(r.Offset) {
			m.Fatalf("record %d is at %d/%d, and was acknowledged at %d/%d", i, r.Partition, r.Offset, want.P, want.O)
		}
	}
	if len(records) != len(m.acked) {
		m.Errorf("%d orders, want %d", len(records), len(m.acked))
	}
}

// checkCounts wants each word's count to rise by one from 1 on, across the move.
func (m *move) checkCounts() {
	var records []*kgo.Record
	await.Until(m.T, "every count", func() (bool, string) {
		records = readTopic(m.T, m.gregor.Seeds(), "counts")
		return len(records) >= m.words, fmt.Sprintf("%d of %d", len(records), m.words)
	})
	next := map[string]int{}
	for _, r := range records {
		next[string(r.Key)]++
		if want := fmt.Sprintf("%d|", next[string(r.Key)]); string(r.Value) != want {
			m.Fatalf("count %s of %s comes where %s is due", r.Value, r.Key, want)
		}
	}
	if inSource := len(readTopic(m.T, m.kafka.Seeds, "counts")); len(records) != m.words || inSource == 0 || inSource == m.words {
		m.Errorf("%d counts, %d of them from the source, want %d from both", len(records), inSource, m.words)
	}
}

// reading is a group with one member.
type reading struct {
	program *fixture.Program
	ended   chan struct{}
	mu      sync.Mutex
	seen    map[int]int
}

func (m *move) read(c fixture.Client, addrs string) *reading {
	r := &reading{ended: make(chan struct{}), seen: map[int]int{}}
	r.program = c.Start(m.T, "group", "bootstrap="+addrs, "topic=orders", "group="+c.Name, "session=45000", "strategy=eager")
	go func() {
		defer close(r.ended)
		for line := range r.program.Lines {
			if line.Len > 0 {
				r.mu.Lock()
				r.seen[line.I]++
				r.mu.Unlock()
			}
		}
	}()
	return r
}

func (r *reading) stop() map[int]int {
	_ = r.program.Stdin.Close() // The end of the program shows that it has arrived.
	<-r.ended
	return r.seen
}

// checkGroup wants each order read in exactly one of the clusters.
func (m *move) checkGroup(name string, before map[int]int, after *reading) {
	await.Until(m.T, name+" reads the rest", func() (bool, string) {
		after.mu.Lock()
		defer after.mu.Unlock()
		return len(before)+len(after.seen) >= len(m.acked), fmt.Sprintf("%d and %d of %d", len(before), len(after.seen), len(m.acked))
	})
	seen := after.stop()
	for i := range m.acked {
		if before[i] > 0 == (seen[i] > 0) {
			m.Fatalf("%s has read record %d %d times in the source and %d times in the target, want it in one", name, i, before[i], seen[i])
		}
	}
	if len(before) == 0 {
		m.Errorf("%s has read nothing in the source", name)
	}
	m.Logf("%s has read %d records in the source and %d in the target", name, len(before), len(seen))
}
