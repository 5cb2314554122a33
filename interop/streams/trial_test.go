//go:build interop

// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/streamsapp"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// settle is the time in which something that must not happen would have happened.
const settle = time.Second

// trial takes one library through the steps of TestStreamsFeaturesEqualJavas.
type trial struct {
	*testing.T
	site          site
	do            library
	app, protocol string
	base          time.Time // The times of records are counted from it.
	observations  []string
}

func (t *trial) observe() []string {
	t.site.createTopics(t.T, map[string]int32{t.app + ".in": 1, t.app + ".left": 1, t.app + ".right": 1, t.app + ".out": 1})
	start := fmt.Sprintf("start bootstrap=%s id=%s protocol=%s dir=%s", t.site.addr, t.app, t.protocol, t.TempDir())
	t.expect(start, "")
	t.observeLatencies()
	t.observeQueries()
	t.observeIdling()
	t.observePause()
	t.expect("stop", "")
	t.note("members after a stop", t.members())
	t.expect(start, "")
	t.send("in", "e", 300)
	t.expect("range e e", "e=2")
	t.note("members after a restart", t.members())
	// At the first start, package streams does not know the stream time yet, and lengthens the compaction lag of a versioned store.
	t.observeTopics()
	t.expect("stop", "")
	return t.observations
}

func (t *trial) note(what, value string) { t.observations = append(t.observations, what+": "+value) }

// expect repeats a query until it has an answer, and gives any other command once.
func (t *trial) expect(command, want string) {
	t.Helper()
	await.Until(t.T, t.app+": "+command, func() (bool, string) {
		got := t.do(command)
		if want == "" && got != "" {
			t.Fatalf("%s: %s: %s", t.app, command, got)
		}
		return got == want, fmt.Sprintf("%q, want %q", got, want)
	})
}

func (t *trial) send(topic, key string, seconds ...int) {
	for _, s := range seconds {
		at := t.base.Add(time.Duration(s) * time.Second)
		r := &kgo.Record{Topic: t.app + "." + topic, Key: []byte(key), Value: []byte(key), Timestamp: at}
		fixture.Check(t.T, t.site.client.ProduceSync(t.Context(), r).FirstErr())
	}
}

// observeLatencies checks that each latency is between its least and its greatest possible value, in milliseconds.
func (t *trial) observeLatencies() {
	const meanTime = 75_000 // of the records
	began := time.Now()
	t.send("in", "b", 60, 0, 5, 120, 180)
	t.send("in", "bb", 60)
	t.send("in", "é", 60)
	t.send("in", "a", 60)
	t.send("in", "c", 130)
	t.expect("range c c", "c=1")
	// Both libraries read the clock once for several records, possibly before those were sent.
	least := float64((began.Sub(t.base) - settle).Milliseconds())
	await.Until(t.T, t.app+": the latencies", func() (bool, string) {
		var mean, greatest, commit, process float64
		answer := t.do("latency")
		_, err := fmt.Sscan(answer, &mean, &greatest, &commit, &process)
		most := float64(time.Since(t.base).Milliseconds())
		within := func(value, low, high float64) bool { return value >= low && value <= high }
		return err == nil && within(mean, least-meanTime, most-meanTime) && within(greatest, least, most) &&
			within(commit, 0, most-least) && within(process, 0, most-least), answer
	})
}

func (t *trial) observeQueries() {
	for _, keys := range []string{"a é", "b c", "b b", "ab bc", "d z", "c a"} {
		t.note("range "+keys, t.do("range "+keys))
	}
	at := func(millis int64) string { return fmt.Sprint(t.base.UnixMilli() + millis) }
	for _, store := range []string{"minutes", "visits"} {
		for _, bounds := range [][2]string{
			{"-", "-"}, {at(60_000), at(120_000)}, {at(60_001), at(179_999)}, {at(5_000), "-"}, {at(5_001), "-"}, {"-", at(0)}, {"-", at(-1)},
		} {
			query := fmt.Sprint(store, " b ", bounds[0], " ", bounds[1])
			t.note(query, t.do(query))
		}
	}
}

func (t *trial) observeTopics() {
	for _, name := range slices.Sorted(maps.Keys(t.site.internalTopics(t.T, t.app))) {
		described, err := kadm.NewClient(t.site.client).DescribeTopicConfigs(t.Context(), t.app+"-"+name)
		fixture.Check(t.T, err)
		var settings []string
		for _, c := range described[0].Configs {
			if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
				settings = append(settings, c.Key+"="+c.MaybeValue())
			}
		}
		slices.Sort(settings)
		t.note(name, strings.Join(settings, " "))
	}
}

// observeIdling sends the older record later, and leaves the newest without a partner.
func (t *trial) observeIdling() {
	t.send("left", "second", 20)
	time.Sleep(settle)
	t.send("right", "first", 10)
	t.send("right", "third", 30)
	var keys []string
	read := func() (bool, string) {
		records, err := fixture.Committed(t.T, t.app+".out")
		keys = nil
		for _, r := range records {
			keys = append(keys, string(r.Key))
		}
		return len(keys) >= 2, fmt.Sprint(keys, err)
	}
	await.Until(t.T, t.app+": the merged records", read)
	time.Sleep(settle)
	read()
	t.note("merged with idling", strings.Join(keys, " "))
}

func (t *trial) observePause() {
	t.expect("pause", "")
	time.Sleep(settle)
	t.send("in", "e", 200)
	time.Sleep(settle)
	t.note("paused", t.do("range c e"))
	t.expect("resume", "")
	t.expect("range c e", "c=1 e=1")
}

// members returns the instance ids in the group, without the number that Java adds for each thread.
func (t *trial) members() string {
	var ids []string
	add := func(id *string) {
		if id == nil {
			id = new("dynamic")
		}
		ids = append(ids, strings.TrimSuffix(*id, "-1"))
	}
	if t.protocol == "classic" {
		groups, err := kadm.NewClient(t.site.client).DescribeGroups(t.Context(), t.app)
		fixture.Check(t.T, err)
		for _, m := range groups[t.app].Members {
			add(m.InstanceID)
		}
		return strings.Join(ids, " ")
	}
	group, err := streamsapp.Describe(t.Context(), t.site.client, t.app, false)
	fixture.Check(t.T, err)
	for _, m := range group.Members {
		add(m.InstanceID)
	}
	return strings.Join(ids, " ")
}
