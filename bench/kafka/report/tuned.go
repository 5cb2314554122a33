// SPDX-License-Identifier: Apache-2.0

package report

import (
	"fmt"
	"strings"

	"gregor/bench/internal/stats"
)

// Unit is what the figures of a tuned client count. Lower figures are better.
type Unit string

// The units.
const (
	Milliseconds Unit = "ms"
	Fetches      Unit = "fetches"
	Polls        Unit = "polls"
)

// Pair has the figures of one run of a case on both systems.
type Pair struct{ Gregor, Kafka float64 }

// BreaksRule reports whether Gregor's figure is both three times Kafka's, and higher by 200 ms or by a count of 20.
func (p Pair) BreaksRule(unit Unit) bool {
	margin := 20.0
	if unit == Milliseconds {
		margin = 200
	}
	return p.Gregor >= 3*p.Kafka && p.Gregor-p.Kafka >= margin
}

// Runs are the runs of a case, in their order.
type Runs []Pair

// Judge says whether the runs break the rule, and whether that is settled. A first run that keeps the rule settles it.
// Otherwise three runs must agree, because other work on the machine can delay any single run.
func (runs Runs) Judge(unit Unit) (broken, settled bool) {
	const agreeing = 3
	breaking := 0
	for _, p := range runs {
		if p.BreaksRule(unit) {
			breaking++
		}
	}
	keeping := len(runs) - breaking
	return breaking >= agreeing, breaking >= agreeing || keeping >= agreeing || (keeping > 0 && breaking == 0)
}

// Medians returns the median of each system.
func (runs Runs) Medians() Pair {
	var gregor, kafka []float64
	for _, p := range runs {
		gregor, kafka = append(gregor, p.Gregor), append(kafka, p.Kafka)
	}
	return Pair{Gregor: stats.Median(gregor), Kafka: stats.Median(kafka)}
}

// Verdict is the outcome of a case.
type Verdict string

// The verdicts.
const (
	Kept     Verdict = "ok"
	Flushing Verdict = "flush"  // The case breaks the rule, but keeps it on a Gregor that does not flush.
	Slow     Verdict = "SLOW"   // The case breaks the rule.
	Failed   Verdict = "FAILED" // A client has failed, or has got wrong records.
)

// TunedCase is the result of a tuned client.
type TunedCase struct {
	Name     string
	Unit     Unit
	Runs     Runs
	Unsynced Runs // These are the runs on a Gregor that does not flush, if there were any.
	Failure  error
}

// Verdict returns the outcome of a case whose runs have ended.
func (c TunedCase) Verdict() Verdict {
	broken, _ := c.Runs.Judge(c.Unit)
	brokenUnsynced, settledUnsynced := c.Unsynced.Judge(c.Unit)
	switch {
	case c.Failure != nil:
		return Failed
	case !broken:
		return Kept
	case settledUnsynced && !brokenUnsynced:
		return Flushing
	}
	return Slow
}

// TunedHeading is the head of the table whose rows TunedCase.Line returns.
const TunedHeading = "| Verdict | Gregor | Kafka | Unit | Case | Repeated runs |\n|---|--:|--:|---|---|---|\n"

// Line returns the case as a row of a table.
func (c TunedCase) Line() string {
	if c.Failure != nil {
		return fmt.Sprintf("| %-6s | | | | %s | %s |\n", Failed, c.Name, strings.Join(strings.Fields(c.Failure.Error()), " "))
	}

	var repeated []string
	if len(c.Runs) > 1 {
		for _, p := range c.Runs {
			repeated = append(repeated, fmt.Sprintf("%.0f / %.0f", p.Gregor, p.Kafka))
		}
	}
	for _, p := range c.Unsynced {
		repeated = append(repeated, fmt.Sprintf("without flushes %.0f / %.0f", p.Gregor, p.Kafka))
	}
	medians := c.Runs.Medians()
	return fmt.Sprintf("| %-6s | %5.0f | %5.0f | %s | %s | %s |\n",
		c.Verdict(), medians.Gregor, medians.Kafka, c.Unit, c.Name, strings.Join(repeated, ", "))
}

// TunedSummary counts the verdicts in a sentence. The set has passed unless a case is slow or has failed.
func TunedSummary(cases []TunedCase) (summary string, passed bool) {
	count := map[Verdict]int{}
	for _, c := range cases {
		count[c.Verdict()]++
	}
	summary = fmt.Sprintf("Of %d cases, %d keep the rule, %d wait for flushes, %d are slow, and %d have failed.",
		len(cases), count[Kept], count[Flushing], count[Slow], count[Failed])
	return summary, count[Slow]+count[Failed] == 0
}
