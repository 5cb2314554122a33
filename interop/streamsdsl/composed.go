// SPDX-License-Identifier: Apache-2.0

package streamsdsl

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"gregor/streams"
)

// The name of a composed scenario lists its operators after this prefix. Both libraries build the topology from it.
const composedPrefix = "composed:"

// chain is a topology under construction. It ends in a stream or in a table.
type chain struct {
	*builder
	stream *streams.Stream[text, text]
	table  *streams.Table[text, text]
	name   string // for what the current operator stores
	topic  string // for the current operator's other input
}

// link is an operator of a chain.
type link struct {
	name               string
	fromTable, toTable bool
	add                func(*chain)
}

var links = []link{
	{name: "filter", add: func(c *chain) { c.stream = c.stream.Filter(even) }},
	{name: "mapValues", add: func(c *chain) { c.stream = streams.MapValues(c.stream, initial) }},
	{name: "flatMapValues", add: func(c *chain) {
		c.stream = streams.FlatMapValues(c.stream, func(v text) []text { return []text{v, new("x2")} })
	}},
	{name: "rekey", add: func(c *chain) { c.stream = streams.SelectKey(c.stream, byInitial).Repartition(c.name) }},
	{name: "merge", add: func(c *chain) { c.stream = c.stream.Merge(c.other()) }},
	{name: "fork", add: func(c *chain) { c.stream = c.stream.Filter(even).Merge(c.stream) }},
	{name: "count", add: func(c *chain) { c.stream = countText(c.stream.GroupByKey().Count(c.name)) }},
	{name: "tumbling", add: func(c *chain) { c.aggregateIn(tumbling) }},
	{name: "hopping", add: func(c *chain) { c.aggregateIn(hopping) }},
	{name: "sliding", add: func(c *chain) { c.aggregateIn(sliding) }},
	{name: "sessions", add: func(c *chain) { c.aggregateIn(sessions, streams.MergeSessions(appendText)) }},
	{name: "join", add: func(c *chain) { c.stream = streams.JoinWithKey(c.stream, c.other(), c.name, within, keyedPair) }},
	{name: "leftJoin", add: func(c *chain) {
		c.stream = streams.LeftJoinWithKey(c.stream, c.other(), c.name, between, keyedLeftPair)
	}},
	{name: "outerJoin", add: func(c *chain) { c.stream = streams.OuterJoin(c.stream, c.other(), c.name, within, outerPair) }},
	{name: "joinTable", add: func(c *chain) { c.stream = streams.JoinTableWithKey(c.stream, c.otherTable(), keyedPair) }},
	{name: "leftJoinTable", add: func(c *chain) { c.stream = streams.LeftJoinTable(c.stream, c.otherTable(), leftPair) }},
	{name: "joinGlobal", add: func(c *chain) {
		global := streams.GlobalFrom[text, text](c.topology, c.input(c.topic), c.topic)
		c.stream = streams.JoinGlobalWithKey(c.stream, global, byInitial, keyedPair)
	}},
	{"toTable", false, true, func(c *chain) { c.table = c.stream.ToTable(c.name) }},
	{"reduce", false, true, func(c *chain) { c.table = c.stream.GroupByKey().Reduce(c.name, reduce) }},

	{"tableFilter", true, true, func(c *chain) { c.table = c.table.Filter(even) }},
	{"storedFilter", true, true, func(c *chain) { c.table = c.table.Filter(even, streams.As(c.name)) }},
	{"tableMap", true, true, func(c *chain) { c.table = streams.MapTable(c.table, initial) }},
	{"joinTables", true, true, func(c *chain) { c.table = streams.JoinTables(c.table, c.otherTable(), pair, streams.As(c.name)) }},
	{"leftJoinTables", true, true, func(c *chain) {
		c.table = streams.LeftJoinTables(c.table, c.otherTable(), leftPair, streams.As(c.name))
	}},
	{"outerJoinTables", true, true, func(c *chain) {
		c.table = streams.OuterJoinTables(c.table, c.otherTable(), outerPair, streams.As(c.name))
	}},
	{"joinForeign", true, true, func(c *chain) {
		c.table = streams.JoinForeign(c.table, c.otherTable(), c.name, byInitial, pair, streams.As(c.name))
	}},
	{"leftJoinForeign", true, true, func(c *chain) {
		c.table = streams.LeftJoinForeign(c.table, c.otherTable(), c.name, byInitial, leftPair, streams.As(c.name))
	}},
	{"toStream", true, false, func(c *chain) { c.stream = c.table.ToStream() }},
	{"regroup", true, false, func(c *chain) { c.stream = countText(regroup(c.table).Count(c.name)) }},
	{"suppress", true, false, func(c *chain) { c.stream = c.table.Suppress(streams.UntilTimeLimit("held", 10*ms)).ToStream() }},
}

func (c *chain) other() *streams.Stream[text, text]     { return c.builder.stream(c.topic) }
func (c *chain) otherTable() *streams.Table[text, text] { return c.builder.table(c.topic) }

// aggregateIn continues with the results of windows, under their plain keys.
func (c *chain) aggregateIn(w streams.Window, o ...streams.Option) {
	results := streams.Aggregate(streams.InWindows(c.stream.GroupByKey(), w), c.name, appendText, append(o, streams.Keep(time.Hour))...)
	c.stream = streams.SelectKey(results.ToStream(), func(w streams.Windowed[text], _ text) text { return w.Key }).Repartition(c.name)
}

func appendText(a *text, v text) error {
	if *a == nil {
		*a = new("")
	}
	*a = new(tail(**a + str(v)))
	return nil
}

func countText(t *streams.Table[text, int64]) *streams.Stream[text, text] {
	return streams.MapValues(t.ToStream(), func(n int64) text { return new(fmt.Sprint("n", n)) })
}

// multiplying are the operators that may emit several records for one. A foreign-key join after them would get
// outdated responses. Which those are depends on the order in which a test driver takes the records of internal topics:
// Java's takes the oldest first, so a response may pass a later update of the left table, and ours takes them as they were written.
var multiplying = []string{
	"flatMapValues", "fork", "hopping", "sliding", "sessions", "join", "leftJoin", "outerJoin", "joinForeign", "leftJoinForeign",
	"regroup", "suppress",
}

// Composed returns a scenario of two to six random operators, which is suppressed at most once.
func Composed(seed uint64) Scenario {
	random := rand.New(rand.NewPCG(seed, 2))
	var names []string
	isTable, multiplied := false, false
	for length := 2 + random.IntN(5); len(names) < length; {
		l := links[random.IntN(len(links))]
		if !isTable && random.IntN(len(links)) < 2 {
			l = linkNamed("toTable") // Otherwise the operators of tables would be rare.
		}
		isForeign := strings.HasSuffix(l.name, "Foreign")
		if l.fromTable != isTable || (l.name == "suppress" && slices.Contains(names, l.name)) || (isForeign && multiplied) {
			continue
		}
		names = append(names, l.name)
		isTable = l.toTable
		multiplied = multiplied || slices.Contains(multiplying, l.name)
	}
	if isTable {
		names = append(names, "toStream")
	}
	return composed(names)
}

func linkNamed(name string) link {
	for _, l := range links {
		if l.name == name {
			return l
		}
	}
	panic("no operator " + name)
}

func composed(names []string) Scenario {
	return Scenario{composedPrefix + strings.Join(names, ","), func(b *builder) {
		c := &chain{builder: b, stream: b.stream("l")}
		for i, name := range names {
			c.name = fmt.Sprint("s", i)
			c.topic = string(rune('m' + i))
			linkNamed(name).add(c)
		}
		c.stream.To("out")
	}}
}
