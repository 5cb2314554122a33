//go:build interop

// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"time"

	"gregor/streams"
)

// backlog is ../java/Backlog.java. It uses only the API of release 0.5, with which it is built too.
func backlog(p *program) {
	p.config.ExactlyOnce = true
	p.config.Workers = 2
	out, pause := p.args["out"], time.Duration(p.number("pause"))*time.Millisecond
	in := streams.From[string, string](p.topology, p.args["in"]).Repartition("by-key").Peek(func(_, _ string) { time.Sleep(pause) })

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
