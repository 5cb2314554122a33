// SPDX-License-Identifier: Apache-2.0

package verdict

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Event is something that has happened in a run: an action if Action is set, and otherwise a write or a commit for one partition.
type Event struct {
	// Action is a whole sentence. EndsInstance tells that the application has lost its memory with it.
	Action       string
	EndsInstance bool

	Topic     string
	Partition int32
	// Records is the size of a write, and 0 for a commit.
	Records int
	Offset  int64
	// Error is the name of the broker's error, or "". IsRetriable tells that the client is meant to try again.
	Error       string
	IsRetriable bool
	// IsLost tells that the connection closed in place of the response.
	IsLost bool
}

// maxSteps limits a story. Its beginning has the fault, and the rest of a long one is a loop of restarts.
const maxSteps = 14

// Story tells the events in their order, as sentences. It joins neighbours of one kind, and leaves out a refusal that only repeats.
func Story(events []Event) (steps []string) {
	refusals := map[string]Event{} // the latest write by topic, if it was refused and the same instance still runs
	for len(events) > 0 {
		e, n := events[0], 1
		for n < len(events) && e.Action == "" && isAlike(e, events[n]) {
			n++
		}

		switch routine := routineOf(events); {
		case routine > 0 && (e.Records > 0 || len(refusals) == 0):
			n = routine
			steps = append(steps, tellRoutine(events[:n]))
			for _, done := range events[:n] {
				delete(refusals, done.Topic)
			}
		case e.Action != "":
			steps = append(steps, e.Action)
			if e.EndsInstance {
				clear(refusals)
			}
		case e.Records == 0:
			steps = append(steps, tellCommit(events[:n], refusals))
		case e.Error == "":
			steps = append(steps, tellWrite(events[:n]))
			delete(refusals, e.Topic)
		case refusals[e.Topic].Error != e.Error:
			steps = append(steps, fmt.Sprintf("The broker refused a write of %s to %s with %s.", records(e.Records), e.Topic, e.Error))
			refusals[e.Topic] = e
		}
		events = events[n:]
	}

	if len(steps) > maxSteps {
		return append(steps[:maxSteps-1], fmt.Sprintf("(%d more steps)", len(steps)-maxSteps+1))
	}
	return steps
}

func isAlike(a, b Event) bool {
	areCommits, areWrites := a.Records == 0 && b.Records == 0, a.Records > 0 && b.Records > 0 && a.Topic == b.Topic
	return b.Action == "" && a.Error == b.Error && a.IsLost == b.IsLost && (areCommits || areWrites)
}

// routineOf counts the first events if they are writes and commits that succeed in turns, as when each record is committed alone.
// It returns 0 if they make only a few steps.
func routineOf(events []Event) (n int) {
	const fewSteps = 3
	steps := 0
	for ; n < len(events) && events[n].Action == "" && events[n].Error == "" && !events[n].IsLost; n++ {
		if n == 0 || (events[n].Records == 0) != (events[n-1].Records == 0) {
			steps++
		}
	}
	if steps <= fewSteps {
		return 0
	}
	return n
}

func tellRoutine(events []Event) string {
	commits := slices.DeleteFunc(slices.Clone(events), func(e Event) bool { return e.Records > 0 })
	return fmt.Sprintf("In turns, the application wrote %s and committed up to %s.", records(written(events)), offsetsOf(commits))
}

func written(events []Event) (sum int) {
	for _, e := range events {
		sum += e.Records
	}
	return sum
}

func tellWrite(writes []Event) string {
	sum := written(writes)
	if writes[0].IsLost {
		return fmt.Sprintf("The application sent %s to %s, and the connection closed before the response.", records(sum), writes[0].Topic)
	}
	return fmt.Sprintf("The application wrote %s to %s.", records(sum), writes[0].Topic)
}

func offsetsOf(commits []Event) string {
	latest := map[string]int64{}
	for _, c := range commits {
		latest[fmt.Sprintf("%s/%d", c.Topic, c.Partition)] = c.Offset
	}
	var offsets []string
	for _, partition := range slices.Sorted(maps.Keys(latest)) {
		offsets = append(offsets, fmt.Sprintf("offset %d of %s", latest[partition], partition))
	}
	return strings.Join(offsets, " and ")
}

func tellCommit(commits []Event, refusals map[string]Event) string {
	what := offsetsOf(commits)
	switch topics := slices.Sorted(maps.Keys(refusals)); {
	case commits[0].Error != "":
		return fmt.Sprintf("The broker refused the commit of %s with %s.", what, commits[0].Error)
	case commits[0].IsLost:
		return fmt.Sprintf("The application sent a commit of %s, and the connection closed before the response.", what)
	case len(topics) == 0:
		return fmt.Sprintf("The application committed %s.", what)
	case refusals[topics[0]].IsRetriable:
		return fmt.Sprintf("The application committed %s while its write was still refused.", what)
	}
	return fmt.Sprintf("The application committed %s although its write had been refused.", what)
}
