//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/topics"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// TestMirrorMaker runs Java's MirrorMaker and Gregor's between Apache Kafka and Gregor.
func TestMirrorMaker(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	fixture.UseBrokers(t)
	k := fixture.NewKafka(t, "group.initial.rebalance.delay.ms=0", "transaction.state.log.num.partitions=1",
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1")
	k.Start(t)
	// Each subtest has aliases of its own, since they name MirrorMaker's group and topics.
	run := func(name string, test func(t *testing.T, kafka, gregor site)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, site{fixture.Name(t, "kafka"), k.Addr}, site{fixture.Name(t, "gregor"), fixture.Bootstrap(t)})
		})
	}
	run("move", func(t *testing.T, kafka, gregor site) { moveThereAndBack(t, kafka, gregor, javaMaker, gregorMaker) })
	run("turns", func(t *testing.T, kafka, gregor site) {
		takeTurns(t, gregor, kafka, gregorMaker, javaMaker, gregorMaker)
	})
	run("move-swapped", func(t *testing.T, kafka, gregor site) { moveThereAndBack(t, kafka, gregor, gregorMaker, javaMaker) })
	run("turns-swapped", func(t *testing.T, kafka, gregor site) { takeTurns(t, kafka, gregor, javaMaker, gregorMaker, javaMaker) })
	run("java-leads", func(t *testing.T, kafka, gregor site) { shareFlow(t, gregor, kafka, javaMaker, gregorMaker) })
	run("gregor-leads", func(t *testing.T, kafka, gregor site) { shareFlow(t, gregor, kafka, gregorMaker, javaMaker) })
}

// maker is the command of a MirrorMaker.
type maker []string

var (
	gregorMaker = maker{fixture.Cache("gregor"), "connect-mirror-maker"}
	javaMaker   = maker(append(fixture.JavaWith(fixture.Cache("java-mirror", "libs", "*")),
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "org.apache.kafka.connect.mirror.MirrorMaker"))
)

func (m maker) start(t *testing.T, settings string, to site) *fixture.Program {
	t.Helper()
	file := filepath.Join(t.TempDir(), "mirror.properties")
	fixture.Check(t, os.WriteFile(file, []byte(settings), 0o600))
	return fixture.Launch(t, "mirror", slices.Concat(m, []string{file, "--clusters", to.name}))
}

// moveThereAndBack moves a topic and its consumer group from Apache Kafka to Gregor and back, as
// docs/guide/mirrormaker.md says: the producer and the consumer go on meanwhile, and every record is consumed.
func moveThereAndBack(t *testing.T, kafka, gregor site, there, back maker) {
	m := &migration{topic: fixture.Name(t, ""), group: fixture.Name(t, "g")}
	cleanup, retention := "compact,delete", "172800000"
	if _, err := kafka.admin(t).CreateTopic(t.Context(), 3, 1,
		map[string]*string{"cleanup.policy": &cleanup, "retention.ms": &retention}, m.topic); err != nil {
		t.Fatal(err)
	}
	m.producer = startNumbers(t, kafka.addr, m.topic, 0)
	m.members = []*groupMember{startGroupMember(t, kafka.addr, m.topic, m.group)}

	m.move(t, there, kafka, gregor)
	checkTopic(t, gregor, m.topic, map[string]string{"cleanup.policy": cleanup, "retention.ms": retention})

	if _, err := kafka.admin(t).DeleteTopics(t.Context(), m.topic); err != nil {
		t.Fatal(err)
	}
	await.Until(t, "the topic is gone", func() (bool, string) {
		listed, err := kafka.admin(t).ListTopics(t.Context())
		return err == nil && !listed.Has(m.topic), fmt.Sprint(err)
	})
	m.move(t, back, gregor, kafka)
	checkTopic(t, kafka, m.topic, map[string]string{"cleanup.policy": cleanup, "retention.ms": retention})

	n := m.producer.stop()
	twice := 0
	await.Until(t, "every record is consumed", func() (bool, string) {
		once := 0
		twice = 0
		for i := range n {
			switch m.consumed(i) {
			case 0:
			case 1:
				once++
			default:
				twice++
			}
		}
		return once+twice == n, fmt.Sprintf("%d of %d", once+twice, n)
	})
	t.Logf("%d records, %d consumed by more than one member", n, twice)
	if most := 2 * 3 * 2 * mostRepeated; twice > most { // moves, partitions, and as much again until the consumer stops
		t.Errorf("%d records were consumed by more than one member, want %d at most", twice, most)
	}
}

// mostRepeated is how far a group's offset in the new cluster may be below that in the old one, in each
// partition, when the consumers move: MirrorMaker notes one offset in 100 (offset.lag.max), once a second.
const mostRepeated = 300

// site is a cluster by the name that MirrorMaker's settings give it.
type site struct{ name, addr string }

func (s site) admin(t *testing.T) *kadm.Client { return kadm.NewClient(fixture.Connect(t, s.addr)) }

// migration is a topic with its producer and its consumer group, wherever they are.
type migration struct {
	topic, group string
	producer     *numbers
	members      []*groupMember // the last one is at work
}

// consumed counts the members that got record i.
func (m *migration) consumed(i int) int {
	n := 0
	for _, member := range m.members {
		if member.has(i) {
			n++
		}
	}
	return n
}

// move takes the topic with the group and the producer from one cluster to the other.
func (m *migration) move(t *testing.T, by maker, from, to site) {
	t.Helper()
	mirror := by.start(t, guideSettings(t, from, to, m.topic, m.group), to)
	waitFor := func(what string, ok func() (bool, string)) {
		t.Helper()
		await.Until(t, what, func() (bool, string) {
			good, why := ok()
			return good, why + "\n" + mirror.Stderr.String()
		})
	}

	old := m.members[len(m.members)-1]
	waitFor("the member in "+from.name+" consumes", func() (bool, string) { return old.count() > 0, "" })

	// The consumers move first, once the group's offsets in the new cluster are little below those in the
	// old one in every partition.
	source, target := from.admin(t), to.admin(t)
	waitFor("the group's offsets are copied", func() (bool, string) {
		now, err := source.FetchOffsets(t.Context(), m.group)
		if err != nil {
			return false, err.Error()
		}
		copied, err := target.FetchOffsets(t.Context(), m.group)
		if err != nil {
			return false, err.Error()
		}
		var behind []int64
		for _, o := range now[m.topic] {
			c, ok := copied.Lookup(m.topic, o.Partition)
			if !ok || o.At-c.At > mostRepeated {
				behind = append(behind, o.At-c.At)
			}
		}
		return len(now[m.topic]) == 3 && len(behind) == 0, fmt.Sprint(behind)
	})
	old.stop()
	m.members = append(m.members, startGroupMember(t, to.addr, m.topic, m.group))

	// Then the producer, once all that it wrote is there.
	n := m.producer.stop()
	reader, next := fixture.Connect(t, to.addr), map[int32]int64{}
	arrived := map[string]bool{} // End offsets would count a repeated record twice.
	waitFor("all records are copied", func() (bool, string) {
		err := topics.ScanStable(t.Context(), reader, m.topic, next, func(records []*kgo.Record) error {
			for _, r := range records {
				arrived[string(r.Value)] = true
			}
			return nil
		})
		return len(arrived) == n, fmt.Sprintf("%d of %d, %v", len(arrived), n, err)
	})
	mirror.Kill()
	m.producer = startNumbers(t, to.addr, m.topic, n)
	await.Until(t, "the producer goes on", func() (bool, string) { return m.producer.sent.Load() > int64(n)+100, "" })
}

// guideSettings returns those for a move in docs/guide/mirrormaker.md.
func guideSettings(t *testing.T, from, to site, topic, group string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "guide", "mirrormaker.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, settings, _ := strings.Cut(string(page), "\n## Move a topic")
	_, settings, _ = strings.Cut(settings, "```properties\n")
	settings, _, _ = strings.Cut(settings, "```")
	for _, x := range [][2]string{
		{"clusters=old,new", "clusters=" + from.name + "," + to.name},
		{"old.bootstrap.servers=old:9092", from.name + ".bootstrap.servers=" + from.addr},
		{"new.bootstrap.servers=new:9092", to.name + ".bootstrap.servers=" + to.addr},
		{"old->new.", from.name + "->" + to.name + "."},
		{"orders.*", topic}, {"billing.*", group},
		{"replication.factor=3", "replication.factor=1"},
		{"interval.seconds=5", "interval.seconds=1"},
		{"new.offset.flush.interval.ms=1000", to.name + ".offset.flush.interval.ms=200"},
	} {
		if !strings.Contains(settings, x[0]) {
			t.Fatalf("%q is not in the settings:\n%s", x[0], settings)
		}
		settings = strings.ReplaceAll(settings, x[0], x[1])
	}
	return settings
}

// checkTopic compares what MirrorMaker made with the original.
func checkTopic(t *testing.T, at site, topic string, want map[string]string) {
	t.Helper()
	listed, err := at.admin(t).ListTopics(t.Context(), topic)
	if err != nil || len(listed[topic].Partitions) != 3 {
		t.Errorf("%d partitions in %s, want 3: %v", len(listed[topic].Partitions), at.name, err)
	}
	await.Until(t, "the topic's settings are copied", func() (bool, string) {
		configs, err := at.admin(t).DescribeTopicConfigs(t.Context(), topic)
		if err != nil {
			return false, err.Error()
		}
		got := map[string]string{}
		for _, r := range configs {
			for _, c := range r.Configs {
				if want[c.Key] != "" {
					got[c.Key] = c.MaybeValue()
				}
			}
		}
		return maps.Equal(got, want), fmt.Sprint(got)
	})
}

// numbers is a producer of the records first, first+1, …, one after the other.
type numbers struct {
	sent atomic.Int64 // the next number
	end  func()
}

func startNumbers(t *testing.T, addr, topic string, first int) *numbers {
	t.Helper()
	p := &numbers{}
	p.sent.Store(int64(first))
	cl := fixture.Connect(t, addr, kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1))
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		for ctx.Err() == nil {
			i := strconv.FormatInt(p.sent.Load(), 10)
			if err := cl.ProduceSync(context.Background(), &kgo.Record{Key: []byte("key-" + i), Value: []byte(i)}).FirstErr(); err != nil {
				t.Errorf("record %s: %v", i, err)
				return
			}
			p.sent.Add(1)
			time.Sleep(2 * time.Millisecond)
		}
	})
	p.end = sync.OnceFunc(func() { cancel(); wg.Wait(); cl.Close() })
	t.Cleanup(p.end)
	return p
}

// stop ends the producer and returns how many numbers are written.
func (p *numbers) stop() int {
	p.end()
	return int(p.sent.Load())
}

// groupMember consumes numbers and commits what it has consumed.
type groupMember struct {
	mu   sync.Mutex
	seen map[int]bool
	stop func()
}

func startGroupMember(t *testing.T, addr, topic, group string) *groupMember {
	t.Helper()
	m := &groupMember{seen: map[int]bool{}}
	cl := fixture.Connect(t, addr, kgo.ConsumeTopics(topic), kgo.ConsumerGroup(group), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		for ctx.Err() == nil {
			f := cl.PollFetches(ctx)
			m.mu.Lock()
			f.EachRecord(func(r *kgo.Record) {
				i, err := strconv.Atoi(string(r.Value))
				if err != nil {
					t.Error(err)
				}
				m.seen[i] = true
			})
			m.mu.Unlock()
			if err := cl.CommitUncommittedOffsets(context.Background()); err != nil {
				t.Logf("commit: %v", err)
			}
		}
	})
	m.stop = sync.OnceFunc(func() { cancel(); wg.Wait(); cl.Close() })
	t.Cleanup(m.stop)
	return m
}

func (m *groupMember) has(i int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.seen[i]
}

func (m *groupMember) count() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.seen)
}
