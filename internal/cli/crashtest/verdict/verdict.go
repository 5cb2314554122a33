// SPDX-License-Identifier: Apache-2.0

// Package verdict decides what a run of `gregor crash-test` has shown. Outputs and a history go in, and a verdict with its
// explanation comes out. The package is pure.
package verdict

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/plural"
)

// Record is a record of an output topic. A line of --result has only a value.
type Record struct {
	Topic, Key, Value string
}

// IsLine tells whether the record is a line of --result.
func (r Record) IsLine() bool { return r.Topic == "" }

// shownBytes limits a key or a value in a message.
const shownBytes = 120

func (r Record) String() string {
	switch {
	case r.IsLine():
		return "the line " + shown(r.Value)
	case r.Key == "":
		return fmt.Sprintf("topic %s, value %s", r.Topic, shown(r.Value))
	}
	return fmt.Sprintf("topic %s, key %s, value %s", r.Topic, shown(r.Key), shown(r.Value))
}

// shown leaves plain text as it is, so that it can be searched for, and quotes all other bytes.
func shown(s string) (text string) {
	text = strings.ToValidUTF8(s[:min(len(s), shownBytes)], "\x00")
	if s == "" || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		text = fmt.Sprintf("%+q", s[:min(len(s), shownBytes)])
	}
	if len(s) > shownBytes {
		text += "..."
	}
	return text
}

// Kind is the outcome of a scenario.
type Kind string

// The kinds, as --json prints them.
const (
	OK       Kind = "ok"
	Repeated Kind = "repeated"
	Lost     Kind = "lost"
	Changed  Kind = "changed"
	Diverted Kind = "sent to another topic"
	Stuck    Kind = "stuck"
	Unknown  Kind = "unknown"
	LeftOut  Kind = "left out"
)

// Run is what has come of one scenario.
type Run struct {
	// Doubt says why the run proves nothing, for example because its fault did not hit. It is "" otherwise.
	Doubt string
	// Unfinished says what the application had not committed when it stopped making progress. It is "" if it committed all input.
	Unfinished string
	// Skipped names the offsets that the application has passed over when it got its partitions again, or is "".
	Skipped       string
	Input, Output []Record
	// Elsewhere has the records in topics that no run without faults has written.
	Elsewhere []Record
}

// Verdict is the judgement of a Run.
type Verdict struct {
	Kind Kind `json:"verdict"`
	// Detail continues the kind in a sentence, or gives its reason.
	Detail       string `json:"detail,omitempty"`
	Missing      int    `json:"missing"`
	Repeated     int    `json:"repeated"`
	FirstMissing string `json:"first_missing,omitempty"`
	// Expected and Actual show one result that has changed.
	Expected string `json:"expected,omitempty"`
	Actual   string `json:"actual,omitempty"`
	// Skipped is that of the Run if it explains a loss or a change.
	Skipped string `json:"skipped,omitempty"`
}

// Judge compares a run with the reference. It says "lost" only if no other record can stand for the missing ones.
func (ref Reference) Judge(run Run) Verdict {
	if run.Doubt != "" {
		return Verdict{Kind: Unknown, Detail: run.Doubt}
	}

	missing, extra := ref.Missing(run.Output), ref.without(ref.compared(run.Output), ref.Records)
	known := ref.count(ref.Records)
	changed := slices.DeleteFunc(slices.Clone(extra), func(r Record) bool { return known[ref.identity(r)] > 0 })
	v := Verdict{Missing: len(missing), Repeated: len(extra) - len(changed)}
	if len(missing) > 0 {
		v.FirstMissing = ref.describeMissing(missing[0], run.Output)
	}
	wrong := ref.wrongResults(run.Output)

	elsewhere := fmt.Sprintf("%s in %s", records(len(run.Elsewhere)), strings.Join(topicsOf(run.Elsewhere), ", "))
	switch unexplained := len(missing) - len(run.Elsewhere); {
	case len(missing) > 0 && run.Unfinished != "":
		v.Kind, v.Detail = Stuck, run.Unfinished
	case unexplained > 0 && len(run.Elsewhere) > 0 && len(ref.Records) != len(run.Input):
		v.Kind = Unknown
		v.Detail = fmt.Sprintf("the output lacks %s, but one dead letter can stand for several", records(len(missing)))
	case unexplained > len(changed):
		v.Kind, v.Detail = Lost, fmt.Sprintf("%d of %s", unexplained-len(changed), records(len(ref.Records)))
	case len(wrong) > 0 && (len(run.Elsewhere) == 0 || len(missing) == 0): // A dead letter is rightly absent from a total.
		v.Kind, v.Detail = Changed, plural.Count(len(wrong), "result")
		v.Expected, v.Actual = ref.expectedFor(wrong[0], missing), wrong[0].String()
		v.FirstMissing = ""
	case unexplained > 0:
		v.Kind = Unknown
		v.Detail = fmt.Sprintf("the output has other records than without faults, but no final result is known to be wrong; one is: %s", changed[0])
	case len(missing) > 0:
		v.Kind, v.Detail = Diverted, elsewhere
		if others := unrelated(run.Elsewhere, slices.Concat(missing, run.Input)); len(run.Elsewhere)-len(others) < len(missing) {
			v.Kind, v.Detail = Unknown, fmt.Sprintf("the output lacks %s, and this record may not be a dead letter: %s", records(len(missing)), others[0])
		}
	case ref.blurred() != "":
		v.Kind, v.Detail = Unknown, ref.blurred()
	case len(extra) > 0: // Processing a record twice can also give new intermediate results.
		v.Kind, v.Detail = Repeated, records(len(extra))
		v.Repeated = len(extra)
	default:
		v.Kind = OK
	}

	if run.Skipped != "" && len(missing) > 0 && (v.Kind == Lost || v.Kind == Changed) {
		v.Skipped = run.Skipped
		v.Detail += "; the application skipped " + run.Skipped
	}
	if len(run.Elsewhere) > 0 && v.Kind != Diverted {
		v.Detail = strings.TrimPrefix(v.Detail+"; also "+elsewhere, "; ")
	}
	return v
}

// unrelated returns the records that have neither the key nor the value of an original. A report of an error does not save a record.
func unrelated(records, originals []Record) []Record {
	return slices.DeleteFunc(slices.Clone(records), func(r Record) bool {
		return slices.ContainsFunc(originals, func(o Record) bool {
			return (o.Key != "" && r.Key == o.Key) || (o.Value != "" && strings.Contains(r.Value, o.Value))
		})
	})
}

func records(n int) string { return plural.Count(n, "record") }

// Fails tells whether the verdict is a fault of the application.
func (v Verdict) Fails(exactlyOnce bool) bool {
	return v.Kind == Lost || v.Kind == Changed || v.Kind == Stuck || (exactlyOnce && v.Repeated > 0)
}

// Status returns the exit status: 1 if a verdict fails, and otherwise 2 if one is unknown or nothing was tried.
func Status(verdicts []Verdict, exactlyOnce bool) int {
	has := func(is func(Verdict) bool) bool { return slices.ContainsFunc(verdicts, is) }
	switch {
	case has(func(v Verdict) bool { return v.Fails(exactlyOnce) }):
		return 1
	case has(func(v Verdict) bool { return v.Kind == Unknown }), !has(func(v Verdict) bool { return v.Kind != LeftOut }):
		return 2
	}
	return 0
}

// Summary says what was tried. It makes no claim about any other fault.
func Summary(verdicts []Verdict, inputRecords int) string {
	counts := map[Kind]int{}
	for _, v := range verdicts {
		counts[v.Kind]++
	}
	var outcomes []string
	for _, kind := range []Kind{Lost, Changed, Stuck, Diverted, Repeated, OK, Unknown} {
		if counts[kind] > 0 {
			outcomes = append(outcomes, fmt.Sprintf("%d %s", counts[kind], kind))
		}
	}

	tried := len(verdicts) - counts[LeftOut]
	switch tried {
	case 0:
		return "Tried nothing, because no chosen scenario applies to the application."
	case 1:
		return fmt.Sprintf("Tried 1 scenario with %s: %s. Other faults and timings were not tried.", records(inputRecords), outcomes[0])
	}
	const text = "Tried %d scenarios with %s: %s. Other faults and timings were not tried."
	return fmt.Sprintf(text, tried, records(inputRecords), strings.Join(outcomes, ", "))
}
