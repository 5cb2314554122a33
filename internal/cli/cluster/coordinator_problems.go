// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/client/observe"
	"gregor/internal/protocol/extension"
)

// coordinatorProblemText describes the problem and its effect.
func coordinatorProblemText(t extension.CoordinatorProblem) string {
	whose, effect := "groups", "their consumers may read records again"
	if strings.HasPrefix(t.Topic, "__transaction") {
		whose, effect = "transactions", "their producers must be restarted"
	}
	at := fmt.Sprintf("%s-%d", t.Topic, t.Partition)
	if t.Failing != "" {
		return fmt.Sprintf("cannot load %s, whose %s wait: %s", at, whose, t.Failing)
	}
	var places []string
	for _, l := range t.Lost {
		if l.Next-l.From == 1 {
			places = append(places, fmt.Sprintf("offset %d", l.From))
		} else {
			places = append(places, fmt.Sprintf("offsets %d to %d", l.From, l.Next-1))
		}
	}
	if more := t.Losses - len(t.Lost); more > 0 {
		places = append(places, fmt.Sprintf("%d more places", more))
	}
	why := ""
	if len(t.Lost) > 0 {
		why = ": " + t.Lost[0].Reason
	}
	return fmt.Sprintf("has lost records of %s, at %s; the newest state of some %s is lost, and %s%s", at, strings.Join(places, ", "), whose, effect, why)
}

// coordinatorMessages returns a line for each coordinator problem, for status.
func coordinatorMessages(inspections map[int32]observe.Inspection) (lines []string) {
	for _, id := range slices.Sorted(maps.Keys(inspections)) {
		for _, t := range inspections[id].Coordinators {
			lines = append(lines, fmt.Sprintf("broker %d %s", id, coordinatorProblemText(t)))
		}
	}
	return lines
}
