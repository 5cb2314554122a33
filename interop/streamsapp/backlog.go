//go:build interop

// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"time"

	"gregor/streams"
)

// backlog is ../java/Backlog.java. It uses only the API of release 0.5, with which bench/streams builds it too.
// The arguments transactions=false and tables=true exist only in Go.
func backlog(p *program) {
	p.config.ExactlyOnce = p.args["transactions"] != "false"
	p.config.Workers = 2
	out, pause := p.args["out"], time.Duration(p.number("pause"))*time.Millisecond
	source := streams.From[string, string](p.topology, p.args["in"])
	in := source.Repartition("by-key").Peek(func(_, _ string) { time.Sleep(pause) })
	if p.args["tables"] == "true" {
		joinTables(source, in)
	}

	count := func(store string, grace time.Duration) {
		counts := streams.InWindows(in.GroupByKey(), streams.Tumbling(time.Minute).Grace(grace)).Count(store)
		streams.Map(counts.ToStream(), func(w streams.Windowed[string], n int64) (string, string) {
			return fmt.Sprintf("%s %d %s", store, w.Start.UnixMilli(), w.Key), fmt.Sprint(n)
		}).To(out)
	}
	count("all", 24*time.Hour)
	count("timely", 10*time.Second)

	left, right := in.Branch(func(_, v string) bool { return v[0] == 'L' })
	near := streams.Within(time.Second).Grace(10 * time.Second)
	pairs := streams.Join(left, right, "pairs", near, func(l, _ string) string { return l[1:] })
	streams.Map(pairs, func(key, at string) (string, string) { return "pairs " + at + " " + key, "1" }).To(out)
}

// joinTables adds what release 0.6 treats differently: a foreign-key join, beside which that release does not merge,
// and a lookup, for which the stamps of later releases have an entry time.
func joinTables(source, repartitioned *streams.Stream[string, string]) {
	first := func(a, _ string) string { return a }
	right := repartitioned.ToTable("right")
	streams.JoinForeign(source.ToTable("left"), right, "foreign", first, first)
	streams.JoinTable(repartitioned, right, first)
}
