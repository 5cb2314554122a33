// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode"

	"gregor/bench/internal/stats"
	"gregor/bench/proc"
)

// server is what a comparison needs to know of a running system.
type server struct {
	pids  []int
	pprof string // the address of its profiler, if it has one
}

// side is one operation on one server. The operation checks its result.
type side struct {
	name      string
	server    server
	operation func() error
}

// costs has the microseconds of one operation in each round.
type costs struct{ server, client, elapsed []float64 }

// compare lets the sides take turns, and prints a table. Ratios refer to the first side's server in the same round.
func (t *trial) compare(title string, sides ...side) {
	for _, s := range sides {
		t.round(s, &costs{})
	}
	all := make([]costs, len(sides))
	for round := range t.rounds {
		for turn := range sides {
			i := (turn + round) % len(sides)
			t.round(sides[i], &all[i])
		}
	}

	fmt.Printf("\n| %s | Server CPU, µs | Ratio (quartiles) | Client CPU, µs | Elapsed, µs |\n|---|--:|--:|--:|--:|\n", title)
	for i, s := range sides {
		fmt.Println(all[i].row(s.name, all[0]))
		if t.profiles != "" && s.server.pprof != "" {
			t.profile(title, s)
		}
	}
}

func (c costs) row(name string, base costs) string {
	var ratios []float64
	for round, cost := range c.server {
		ratios = append(ratios, cost/base.server[round])
	}
	return fmt.Sprintf("| %s | %.0f | %.2f (%.2f–%.2f) | %.0f | %.0f |", name, stats.Median(c.server),
		stats.Median(ratios), stats.Percentile(ratios, 25), stats.Percentile(ratios, 75), stats.Median(c.client), stats.Median(c.elapsed))
}

func (t *trial) round(s side, c *costs) {
	serverBefore, clientBefore := t.cpu(s.server.pids...), t.cpu(os.Getpid())
	start := time.Now()
	n := 0
	for ; n == 0 || time.Since(start) < t.duration; n++ {
		t.must(s.operation())
	}

	c.elapsed = append(c.elapsed, microsecondsEach(time.Since(start), n))
	c.client = append(c.client, microsecondsEach(t.cpu(os.Getpid())-clientBefore, n))
	c.server = append(c.server, microsecondsEach(t.cpu(s.server.pids...)-serverBefore, n))
}

func microsecondsEach(total time.Duration, n int) float64 { return total.Seconds() * 1e6 / float64(n) }

func (t *trial) cpu(pids ...int) (total time.Duration) {
	for _, pid := range pids {
		used, err := proc.Clock(pid)
		t.must(err)
		total += used
	}
	return total
}

func (t *trial) profile(title string, s side) {
	words := strings.FieldsFunc(title+" "+s.name, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	t.must(os.MkdirAll(t.profiles, 0o750))
	saved := make(chan error, 1)
	go func() {
		saved <- saveProfile(s.server.pprof, filepath.Join(t.profiles, strings.Join(words, "-")+".pprof"))
	}()
	for len(saved) == 0 {
		t.must(s.operation())
	}
	t.must(<-saved)
}

func saveProfile(addr, file string) error {
	response, err := http.Get("http://" + addr + "/debug/pprof/profile?seconds=4")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the profiler answers %s", response.Status)
	}

	profile, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	return os.WriteFile(file, profile, 0o600)
}
