//go:build interop

// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"bufio"
	"fmt"
	"iter"
	"log/slog"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/interop/fixture"
	"gregor/streams"
)

// library carries out a command of java/StreamsFeatures.java, and returns its answer.
type library func(command string) string

// One application has the same internal topics, answers to queries, order of inputs, pauses, membership and
// latencies in both libraries.
func TestStreamsFeaturesEqualJavas(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	fixture.OwnCluster(t, 1, append([]string{"group.initial.rebalance.delay.ms=0"}, quickStreamsGroups...)...)
	s, java := newSite(t, fixture.Bootstrap(t)), javaFeatures(t)
	base := time.Now().Add(-10 * time.Minute).Truncate(time.Minute)
	for _, protocol := range []string{"classic", "streams"} {
		want := (&trial{T: t, site: s, do: java, app: "java_" + protocol, protocol: protocol, base: base}).observe()
		got := (&trial{T: t, site: s, do: (&goFeatures{T: t}).answer, app: "go_" + protocol, protocol: protocol, base: base}).observe()
		for i := range want {
			// Sessions are kept a millisecond longer on purpose: see aggregateLayout in package streams.
			want[i] = strings.Replace(want[i], "retention.ms=90010000", "retention.ms=90010001", 1)
			// The library applies the retention of windows itself: see plan/retention.go in package streams.
			got[i] = regexp.MustCompile(` retention.ms=1000000+`).ReplaceAllString(got[i], " retention.ms=")
		}
		t.Logf("Java with the protocol %s:\n%s", protocol, strings.Join(want, "\n"))
		if !slices.Equal(got, want) {
			t.Errorf("with the protocol %s, Go differs:\n%s", protocol, strings.Join(got, "\n"))
		}
	}
}

func javaFeatures(t *testing.T) library {
	argv := fixture.JavaCommand("StreamsFeatures")
	java := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	java.Stderr = t.Output()
	in, err := java.StdinPipe()
	fixture.Check(t, err)
	out, err := java.StdoutPipe()
	fixture.Check(t, err)
	fixture.Check(t, java.Start())
	t.Cleanup(func() { _ = java.Wait() }) // The end of the context has killed it.
	answers := bufio.NewReader(out)
	return func(command string) string {
		defer time.AfterFunc(time.Minute, func() { _ = java.Process.Kill() }).Stop()
		_, err := fmt.Fprintln(in, command)
		fixture.Check(t, err)
		answer, err := answers.ReadString('\n')
		if err != nil {
			t.Fatalf("Java does not answer %q: %v", command, err)
		}
		return strings.TrimSpace(answer)
	}
}

// goFeatures is java/StreamsFeatures.java with package streams.
type goFeatures struct {
	*testing.T
	app             *streams.App
	all             *streams.Table[string, int64]
	minutes, visits *streams.Table[streams.Windowed[string], int64]
}

func (g *goFeatures) answer(command string) string {
	switch w := strings.Fields(command); w[0] {
	case "start":
		g.start(w[1:])
	case "stop":
		fixture.Check(g.T, g.app.Close(g.Context()))
	case "pause":
		g.app.Pause()
	case "resume":
		g.app.Resume()
	case "range":
		return listCounts(streams.Query(g.app, g.all).Range(g.Context(), w[1], w[2]), func(k string) string { return k })
	case "minutes":
		return g.windows(g.minutes, w[1], w[2], w[3])
	case "visits":
		return g.windows(g.visits, w[1], w[2], w[3])
	case "latency":
		return g.latency()
	}
	return ""
}

func (g *goFeatures) start(words []string) {
	args := map[string]string{}
	for _, word := range words {
		name, value, _ := strings.Cut(word, "=")
		args[name] = value
	}
	id := args["id"]
	t := streams.New(id)
	in := streams.From[string, string](t, id+".in")
	keys := in.GroupByKey()
	g.all = keys.Count("all", streams.Changelog(map[string]string{"segment.ms": "900000"}))
	keys.Count("local", streams.NoChangelog())
	g.minutes = streams.InWindows(keys, streams.Tumbling(time.Minute).Grace(time.Hour)).Count("minutes")
	g.visits = streams.InWindows(keys, streams.Sessions(10*time.Second).Grace(time.Hour)).Count("visits")
	in.Repartition("p").ToTable("versions", streams.History(time.Hour))
	streams.From[string, string](t, id+".left").Merge(streams.From[string, string](t, id+".right")).To(id + ".out")
	var err error
	g.app, err = streams.Start(g.Context(), t, streams.Config{
		Brokers: []string{args["bootstrap"]}, Dir: args["dir"], Classic: args["protocol"] == "classic", Workers: 1,
		MaxTaskIdle: 10 * time.Minute, InstanceID: "one", ReplicationFactor: 1, CommitEvery: 100 * time.Millisecond,
		TopicSettings: map[string]string{"segment.ms": "700000", "delete.retention.ms": "800000"},
		Kafka:         []kgo.Opt{kgo.HeartbeatInterval(300 * time.Millisecond)},
		Log:           slog.New(slog.NewTextHandler(g.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	fixture.Check(g.T, err)
	fixture.Check(g.T, g.app.Ready(g.Context()))
}

func (g *goFeatures) windows(table *streams.Table[streams.Windowed[string], int64], key, from, to string) string {
	bound := func(word string) time.Time {
		if millis, err := strconv.ParseInt(word, 10, 64); err == nil {
			return time.UnixMilli(millis)
		}
		return time.Time{}
	}
	found := streams.WindowsOf(g.Context(), streams.Query(g.app, table), key, bound(from), bound(to))
	return listCounts(found, func(k streams.Windowed[string]) string { return fmt.Sprint(k.Key, "@", k.Start.UnixMilli()) })
}

// latency returns Java's record-e2e-latency-avg, record-e2e-latency-max, commit-latency-avg and process-latency-avg.
func (g *goFeatures) latency() string {
	const millis = 1000
	status := g.app.Status()
	i := slices.IndexFunc(status.Tasks, func(t streams.TaskStatus) bool { return t.ID == "0_0" })
	mean := func(seconds float64, count int64) float64 { return millis * seconds / float64(count) }
	task := status.Tasks[i]
	return fmt.Sprint(mean(task.RecordLatency.Seconds, task.RecordLatency.Count), millis*task.RecordLatency.MaxSeconds,
		mean(status.CommitLatency.Seconds, status.CommitLatency.Count), mean(task.ProcessSeconds, task.Processed))
}

func listCounts[K any](entries iter.Seq2[streams.Record[K, int64], error], show func(K) string) string {
	var words []string
	for r, err := range entries {
		if err != nil {
			return "error: " + err.Error()
		}
		words = append(words, fmt.Sprint(show(r.Key), "=", r.Value))
	}
	return strings.Join(words, " ")
}
