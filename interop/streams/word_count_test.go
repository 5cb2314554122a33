//go:build interop

// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// streamInput has the records of two topics and the expected output.
type streamInput struct {
	left, right []*kgo.Record
	flush       []*kgo.Record
	words       map[string]int
	pairs       []string // "i|j", or "i|-" for a record without a partner
}

const (
	joinWindow = 3 * time.Second
	joinGrace  = time.Hour
)

// newStreamInput returns n records for each side, with their own timestamps, so that the output
// does not depend on the time of the run. The flush records come after all windows have closed.
func newStreamInput(left, right string, n int) streamInput {
	in := streamInput{words: map[string]int{}}
	base := time.Now().Add(-2 * joinGrace)
	record := func(topic string, i, key, ms int) *kgo.Record {
		return &kgo.Record{Topic: topic, Partition: int32(key % fixture.Partitions), Key: fmt.Appendf(nil, "key-%d", key),
			Value: fmt.Appendf(nil, "%d|word-%d", i, i%7), Timestamp: base.Add(time.Duration(ms) * time.Millisecond)}
	}
	for i := range n {
		l := record(left, i, i%17, i*100)
		r := record(right, i, i*i%19, i*100+i*i%3000)
		in.left, in.right = append(in.left, l), append(in.right, r)
		in.words[fmt.Sprintf("word-%d", i%7)]++
	}
	for i, l := range in.left {
		alone := true
		for j, r := range in.right {
			if string(l.Key) == string(r.Key) && l.Timestamp.Sub(r.Timestamp).Abs() <= joinWindow {
				in.pairs = append(in.pairs, fmt.Sprintf("%d|%d", i, j))
				alone = false
			}
		}
		if alone {
			in.pairs = append(in.pairs, fmt.Sprintf("%d|-", i))
		}
	}
	slices.Sort(in.pairs)
	for p := range fixture.Partitions {
		for _, topic := range []string{left, right} {
			in.flush = append(in.flush, &kgo.Record{Topic: topic, Partition: int32(p), Key: []byte("flush"), Value: []byte("0|flush"),
				Timestamp: base.Add(2 * joinGrace)})
		}
	}
	return in
}

// TestStreams: a Kafka Streams application counts words and joins two topics in a window, exactly
// once, while brokers and the application are killed. The counts of each word increase by one from
// one to the expected number, and the join has each pair once, and each record of the left side
// without a partner once.
func TestStreams(t *testing.T) {
	t.Parallel()
	short := []deployment{{"classic", fixture.Nodes(t)}, {"streams", 3}}
	testStreams(t, startWordCount, fixture.Cases(short, deployment{"streams", 1}))
}

// deployment is a group protocol with a number of nodes.
type deployment struct {
	protocol string
	nodes    int
}

// quickStreamsGroups are settings of brokers with which tasks move soon.
var quickStreamsGroups = []string{
	"group.streams.min.heartbeat.interval.ms=300", "group.streams.heartbeat.interval.ms=300",
	"group.streams.initial.rebalance.delay.ms=0", "group.streams.assignment.interval.ms=0",
}

// startWordCount runs java/WordCount.java with the topics left, right, counts and joined.
func startWordCount(t *testing.T, protocol, dir string, topics ...string) *fixture.Program {
	t.Helper()
	return launchWordCount(t, fixture.JavaCommand(), protocol, dir, topics)
}

func launchWordCount(t *testing.T, program []string, protocol, dir string, topics []string) *fixture.Program {
	t.Helper()
	return fixture.Launch(t, "streams", append(program, "WordCount", "bootstrap="+fixture.Bootstrap(t), "protocol="+protocol,
		"left="+topics[0], "right="+topics[1], "counts="+topics[2], "joined="+topics[3], "id="+fixture.Name(t, "app"), "dir="+dir,
		fmt.Sprintf("window=%d", joinWindow.Milliseconds()), fmt.Sprintf("grace=%d", joinGrace.Milliseconds())))
}

// shortStreamsSessions are quickStreamsGroups with which the tasks of a killed instance move soon, too.
var shortStreamsSessions = append([]string{"group.streams.min.session.timeout.ms=6000", "group.streams.session.timeout.ms=6000"}, quickStreamsGroups...)

type wordCountStarter func(t *testing.T, protocol, dir string, topics ...string) *fixture.Program

func testStreams(t *testing.T, startApp wordCountStarter, deployments []deployment) {
	for _, d := range deployments {
		t.Run(fmt.Sprintf("%s-%d", d.protocol, d.nodes), func(t *testing.T) {
			t.Parallel()
			judgeWordCount(t, startApp, d.protocol, fixture.OwnCluster(t, d.nodes, shortStreamsSessions...))
		})
	}
}

// judgeWordCount kills brokers and the application in turns. Without brokers to kill, the application
// loses its state directory in their turn.
func judgeWordCount(t *testing.T, startApp wordCountStarter, protocol string, brokers *fixture.Cluster) {
	n, shares := 1000*fixture.Rounds(t), 4*fixture.Rounds(t)
	left, right := newReadyTopic(t, "left"), newReadyTopic(t, "right")
	counts, joined := newReadyTopic(t, "counts"), newReadyTopic(t, "joined")
	in := newStreamInput(left, right, n)
	cl := fixture.Connect(t, fixture.Bootstrap(t), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	produce := func(rs ...*kgo.Record) {
		t.Helper()
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		defer cancel()
		for _, r := range rs {
			r.Context = ctx // of a record sent again, too
		}
		if err := cl.ProduceSync(ctx, rs...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	var p *fixture.Program
	start := func() {
		p = startApp(t, protocol, dir, left, right, counts, joined)
		p.Ready()
	}
	read := func(what, topic string, n int) (rs []*kgo.Record) {
		t.Helper()
		await.Until(t, what, func() (bool, string) {
			var err error
			rs, err = fixture.Committed(t, topic)
			return err == nil && len(rs) >= n, fmt.Sprintf("%d of %d, %v; %.500s", len(rs), n, err, p.Stderr.String())
		})
		return rs
	}
	start()
	for i := range shares {
		from, to := i*n/shares, (i+1)*n/shares
		if brokers == nil && i%2 == 0 {
			read("state to restore", counts, from)
		}
		produce(append(slices.Clone(in.left[from:to]), in.right[from:to]...)...)
		switch {
		case i == shares-1: // the rest is processed without faults
		case i%2 == 0 && brokers != nil:
			if c := kadm.NewClient(cl).FindGroupCoordinators(t.Context(),
				fixture.Name(t, "app"))[fixture.Name(t, "app")]; protocol == "streams" && c.NodeID > 0 {
				brokers.Turn = int(c.NodeID) - 1
			}
			brokers.Kill()
		default:
			p.Kill()
			if i%2 == 0 {
				dir = t.TempDir()
			}
			start()
		}
	}
	alone := 0
	for _, pair := range in.pairs {
		if strings.HasSuffix(pair, "|-") {
			alone++
		}
	}
	if alone == 0 || alone > len(in.pairs)/2 {
		t.Fatalf("%d of %d pairs are alone: that shows little", alone, len(in.pairs))
	}
	read("every pair", joined, len(in.pairs)-alone)
	next := map[string]int{}
	for _, r := range read("every count", counts, n) {
		word := string(r.Key)
		next[word]++
		if string(r.Value) != fmt.Sprintf("%d|", next[word]) {
			t.Fatalf("count %s of %s comes where %d is due", r.Value, word, next[word])
		}
	}
	for word, times := range in.words {
		if next[word] != times {
			t.Errorf("%s is counted %d times, want %d", word, next[word], times)
		}
	}
	var got []string
	await.Until(t, "windows close", func() (bool, string) {
		// The application emits records without a partner at most once a second, and only when new
		// input arrives.
		produce(in.flush...)
		rs, err := fixture.Committed(t, joined)
		got = nil
		for _, r := range rs {
			got = append(got, string(r.Value))
		}
		return err == nil && len(rs) >= len(in.pairs), fmt.Sprintf("%d of %d, %v", len(rs), len(in.pairs), err)
	})
	slices.Sort(got)
	if !slices.Equal(got, in.pairs) {
		t.Errorf("the join has %d records, want %d: %s", len(got), len(in.pairs),
			fixture.FirstDifference(strings.Join(got, "\n"), strings.Join(in.pairs, "\n")))
	}
	if extra := len(read("the counts at the end", counts, n)); extra != n {
		t.Errorf("%d counts, want %d", extra, n)
	}
	t.Logf("%d records a side, %d pairs, %d alone, %d kills", n, len(in.pairs)-alone, alone, shares-1)
}
