// SPDX-License-Identifier: Apache-2.0

// Package streamsdsl holds the topologies by which package streams is compared
// with Kafka Streams for Java. interop/java/StreamsScenarios.java has the same
// ones under the same names.
package streamsdsl

import (
	"strings"
	"time"

	"gregor/streams"
)

// Scenario is a topology that both libraries have.
type Scenario struct {
	Name  string
	build func(*builder)
}

// Modes returns the cache settings in which the libraries agree.
func (s Scenario) Modes() []string {
	if strings.HasSuffix(s.Name, "-retention") { // Java's cache shows expired windows until it happens to evict them
		return []string{Uncached}
	}
	if strings.HasSuffix(s.Name, "-default") { // Package streams always finds what Java finds with its cache.
		return []string{Cached}
	}
	return []string{Cached, Uncached}
}

// ignored returns a topic that differs on purpose (docs/reference/streams-operators.md).
func (s Scenario) ignored(mode string) string {
	switch {
	case s.Name == "versioned-join-table": // Java logs versions that it refuses
		return "app-r-changelog"
	case mode == Cached && strings.HasSuffix(s.Name, "-on-close"): // Java has no cache here
		return "app-s-changelog"
	case mode == Uncached && (s.Name == "suppress-windows" || s.Name == "suppress-sessions"): // Java has other old values
		return suppressChangelog
	case mode == Uncached && strings.HasPrefix(s.Name, composedPrefix):
		return suppressChangelog
	}
	return ""
}

const (
	ms    = time.Millisecond
	grace = 5 * ms
	long  = time.Hour

	suppressChangelog = "app-held-store-changelog"
)

var (
	tumbling = streams.Tumbling(10 * ms).Grace(grace)
	hopping  = streams.Hopping(10*ms, 4*ms).Grace(grace)
	sliding  = streams.Sliding(10 * ms).Grace(grace)
	sessions = streams.Sessions(6 * ms).Grace(grace)
	within   = streams.Within(6 * ms).Grace(grace)
	between  = streams.Between(2*ms, 6*ms).Grace(grace)
	kept     = streams.Keep(long)
	stored   = streams.As("s")
	closed   = streams.UntilWindowCloses("held")
	limited  = streams.UntilTimeLimit("held", 10*ms)
)

// Scenarios are all scenarios.
var Scenarios = []Scenario{
	{"stateless", stateless},
	{"branch-merge", func(b *builder) {
		yes, rest := b.stream("l").Branch(even)
		yes.Merge(b.stream("r")).To("out")
		rest.ToEach(func(r streams.Record[text, text]) string { return "out-" + str(r.Key) })
	}},
	{"repartition", func(b *builder) { b.rekeyed("l").Repartition("p").To("out") }},
	{"repartition-left-join", func(b *builder) {
		streams.LeftJoinTable(b.rekeyed("l").Repartition("p"), b.table("r"), leftPair).To("out")
	}},
	{"count", func(b *builder) { out(b.group("l").Count("s")) }},
	{"group-by", func(b *builder) { out(streams.GroupBy(b.stream("l"), byInitial).Count("s")) }},
	{"reduce", func(b *builder) { out(b.group("l").Reduce("s", reduce)) }},
	{"aggregate", func(b *builder) {
		out(streams.Aggregate(b.group("l"), "s", func(a *string, v text) error {
			if initial(v) == nil {
				return streams.Delete
			}
			return add(a, v)
		}))
	}},
	{"cogroup", func(b *builder) {
		out(streams.Cogroup(streams.Feed(b.group("l"), add), streams.Feed(b.rekeyed("r").GroupByKey(), minus)).Aggregate("s"))
	}},
	{"cogroup-windows", func(b *builder) {
		out(streams.Cogroup(streams.Feed(b.windows(tumbling), add),
			streams.Feed(streams.InWindows(b.group("r"), tumbling), minus)).Aggregate("s", kept))
	}},
	{"table", func(b *builder) { out(b.table("l")) }},
	{"to-table", func(b *builder) { out(b.rekeyed("l").ToTable("s")) }},
	{"table-filter", func(b *builder) { out(b.table("l").Filter(even)) }},
	{"table-filter-stored", func(b *builder) { out(b.table("l").Filter(even, stored)) }},
	{"table-map", func(b *builder) { out(streams.MapTable(b.table("l"), initial)) }},
	{"table-map-stored", func(b *builder) { out(streams.MapTable(b.table("l"), initial, stored)) }},
	{"table-count", func(b *builder) { out(regroup(b.table("l")).Count("s")) }},
	{"table-aggregate", func(b *builder) {
		out(streams.AggregateTable(regroup(b.table("l")), "s", add, func(a *string, v text) error {
			if even(nil, v) {
				return streams.Delete
			}
			return minus(a, v)
		}))
	}},
	{"tumbling", func(b *builder) { out(b.windows(tumbling).Count("s")) }},
	{"tumbling-on-close", func(b *builder) { out(b.windows(tumbling.OnClose()).Count("s", kept)) }},
	{"hopping", func(b *builder) { out(streams.Aggregate(b.windows(hopping), "s", add)) }},
	{"hopping-on-close", func(b *builder) { out(b.windows(hopping.OnClose()).Count("s", kept)) }},
	{"sliding", func(b *builder) { out(b.windows(sliding).Reduce("s", reduce, kept)) }},
	{"sliding-retention", func(b *builder) { out(b.windows(sliding).Count("s", streams.Keep(25*ms))) }},
	{"sliding-on-close", func(b *builder) { out(b.windows(sliding.OnClose()).Count("s", kept)) }},
	{"sessions", func(b *builder) {
		out(streams.Aggregate(b.windows(sessions), "s", add, streams.MergeSessions(concat), kept))
	}},
	{"sessions-retention", func(b *builder) { out(b.windows(sessions).Count("s", streams.Keep(11*ms))) }},
	{"sessions-on-close", func(b *builder) { out(b.windows(sessions.OnClose()).Count("s", kept)) }},
	{"suppress-windows", func(b *builder) { out(b.windows(tumbling).Count("s").Suppress(closed)) }},
	{"suppress-sessions", func(b *builder) { out(b.windows(sessions).Count("s", kept).Suppress(closed)) }},
	{"suppress-limit", func(b *builder) { out(b.table("l").Suppress(limited)) }},
	{"suppress-full", func(b *builder) {
		out(b.table("l").Suppress(streams.UntilTimeLimit("held", 20*ms).AtMost(2, 70, streams.EmitEarly)))
	}},
	{"suppress-lookup", func(b *builder) {
		streams.LeftJoinTable(b.stream("l"), b.table("r").Suppress(limited), leftPair).To("out")
	}},
	{"join", func(b *builder) { streams.Join(b.stream("l"), b.stream("r"), "j", within, pair).To("out") }},
	{"join-rekeyed", func(b *builder) { streams.Join(b.rekeyed("l"), b.rekeyed("r"), "j", between, pair).To("out") }},
	{"join-self", func(b *builder) {
		s := b.stream("l")
		streams.Join(s, s, "j", within, pair).To("out")
	}},
	{"left-join", func(b *builder) { streams.LeftJoin(b.stream("l"), b.stream("r"), "j", within, leftPair).To("out") }},
	{"left-join-rekeyed", func(b *builder) { streams.LeftJoin(b.rekeyed("l"), b.rekeyed("r"), "j", between, leftPair).To("out") }},
	{"outer-join", func(b *builder) { streams.OuterJoin(b.stream("l"), b.stream("r"), "j", between, outerPair).To("out") }},
	{"join-table", func(b *builder) { streams.JoinTable(b.stream("l"), b.table("r"), pair).To("out") }},
	{"left-join-table", func(b *builder) { streams.LeftJoinTable(b.stream("l"), b.table("r").Filter(even), leftPair).To("out") }},
	{"join-global", func(b *builder) { streams.JoinGlobal(b.stream("l"), b.global(), byInitial, pair).To("out") }},
	{"left-join-global", func(b *builder) { streams.LeftJoinGlobal(b.stream("l"), b.global(), byInitial, leftPair).To("out") }},
	{"join-tables", func(b *builder) { out(streams.JoinTables(b.table("l"), b.table("r"), pair)) }},
	{"left-join-tables", func(b *builder) { out(streams.LeftJoinTables(b.table("l"), b.table("r"), leftPair)) }},
	{"outer-join-tables", func(b *builder) { out(streams.OuterJoinTables(b.table("l"), b.table("r"), outerPair, stored)) }},
	{"join-tables-chain", func(b *builder) {
		first := streams.LeftJoinTables(b.table("l"), b.table("r"), leftPair)
		out(regroup(streams.OuterJoinTables(first.Filter(even), b.table("m"), outerPair, streams.As("all"))).Count("s"))
	}},
	{"join-foreign", func(b *builder) {
		out(streams.JoinForeign(b.group("l").Reduce("l", reduce), b.table("r"), "j", byInitial, pair))
	}},
	{"join-foreign-stored", func(b *builder) { out(streams.JoinForeign(b.table("l"), b.table("r"), "j", byInitial, pair, stored)) }},
	{"left-join-foreign", func(b *builder) { out(streams.LeftJoinForeign(b.table("l"), b.table("r"), "j", byInitial, leftPair)) }},
	{"versioned", func(b *builder) { out(b.versioned("l", long).Filter(even)) }},
	{"versioned-count", func(b *builder) { out(regroup(b.versioned("l", long)).Count("s")) }},
	{"versioned-join-tables", func(b *builder) {
		out(streams.OuterJoinTables(b.versioned("l", long), b.versioned("r", long), outerPair))
	}},
	{"versioned-join-table", func(b *builder) { streams.LeftJoinTable(b.stream("l"), b.versioned("r", 10*ms), leftPair).To("out") }},
	{"versioned-join-grace", func(b *builder) {
		streams.JoinTable(b.stream("l"), b.versioned("r", long), pair, streams.JoinGrace("j", grace)).To("out")
	}},
	{"processor", batcher},
	{"sessions-default", func(b *builder) { out(b.windows(sessions).Count("s")) }},
	{"sliding-default", func(b *builder) { out(b.windows(sliding).Count("s")) }},
	{"days", func(b *builder) { out(b.days().Count("s")) }},
	{"merge-self", func(b *builder) {
		s := b.stream("l")
		s.Merge(s).To("out")
	}},
	{"topics", func(b *builder) {
		out(streams.FromTopics[text, text](b.topology, []string{b.input("l"), b.input("r")}).GroupByKey().Count("s"))
	}},
	{"pattern", func(b *builder) {
		b.inputs = []string{"l", "r"}
		out(streams.FromPattern[text, text](b.topology, "[l-r]").GroupByKey().Count("s"))
	}},
	{"no-changelog", func(b *builder) {
		b.volatile = true
		out(b.group("l").Count("s", streams.NoChangelog()))
	}},
	{"join-with-key", func(b *builder) {
		s := streams.OuterJoinWithKey(b.stream("l"), b.stream("m"), "j", within, keyedOuterPair)
		s = streams.LeftJoinTableWithKey(s, b.table("n"), keyedLeftPair)
		streams.LeftJoinGlobalWithKey(s, b.global(), byInitial, keyedLeftPair).To("out")
	}},
}

func stateless(b *builder) {
	s := streams.MapValues(b.stream("l").Filter(func(k, _ text) bool { return str(k) != "b" }), initial)
	s = streams.FlatMapValues(s, func(v text) []text { return []text{v, new("x")} })
	s = streams.Map(s, func(k, v text) (text, text) { return v, k })
	s = streams.FlatMap(s, func(k, v text, emit func(text, text)) error {
		emit(k, v)
		emit(v, k)
		return nil
	})
	streams.MapValuesWithKey(s, pair).Peek(func(_, _ text) {}).To("out")
}

func batcher(b *builder) {
	last := streams.KeyValue[string, text]("s")
	b.wallClock = true
	streams.Process(b.stream("l"), "batcher", func(c *streams.Context[string, text]) func(streams.Record[text, text]) error {
		c.Every(10*ms, streams.StreamTime, func(time.Time) error {
			for k, v := range last.Range(c, "a", "b") {
				c.Emit(streams.Record[string, text]{Key: k, Value: v})
			}
			return nil
		})
		c.Every(10*ms, streams.WallClock, func(now time.Time) error {
			for k, v := range last.All(c) {
				last.Delete(c, k)
				c.Emit(streams.Record[string, text]{Key: k, Value: v, Time: now})
			}
			return nil
		})
		return func(r streams.Record[text, text]) error {
			if r.Key != nil {
				last.Set(c, *r.Key, r.Value)
			}
			return nil
		}
	}, last).To("out")
}
