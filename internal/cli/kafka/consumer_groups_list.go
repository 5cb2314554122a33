// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
)

type listedGroup = kmsg.ListGroupsResponseGroup

// consumerGroups lists groups of consumers, in the order Java's map has.
func (t *groupsTool) consumerGroups(ctx context.Context, states, kinds []string) ([]listedGroup, error) {
	if len(kinds) == 0 {
		kinds = []string{"Classic", "Consumer"}
	}
	groups, err := listGroups(ctx, t.cl, states, kinds, func(g listedGroup) bool {
		return g.ProtocolType == "" || g.ProtocolType == "consumer"
	})
	return groups, java.Exception(err)
}

var groupStates = map[string]string{
	"preparingrebalance": "PreparingRebalance", "completingrebalance": "CompletingRebalance", "stable": "Stable",
	"dead": "Dead", "empty": "Empty", "assigning": "Assigning", "reconciling": "Reconciling",
}

// listed returns the known names in the comma-separated value of an option.
func (t *groupsTool) listed(o *java.Option, known map[string]string, what string) (out []string, err error) {
	if o.Value() == "" {
		return nil, nil
	}
	for _, w := range strings.Split(o.Value(), ",") {
		v, ok := known[strings.ToLower(strings.TrimSpace(w))]
		if !ok {
			return nil, t.o.Usage("Invalid %s list '%s'. Valid %ss are: %s", what, o.Value(), what, strings.Join(slices.Sorted(maps.Values(known)), ", "))
		}
		out = append(out, v)
	}
	return out, nil
}

func (t *groupsTool) doList(ctx context.Context) error {
	states, err := t.listed(t.state, groupStates, "state")
	if err != nil {
		return err
	}
	kinds, err := t.listed(t.kind, map[string]string{"classic": "Classic", "consumer": "Consumer"}, "type")
	if err != nil {
		return err
	}
	groups, err := t.consumerGroups(ctx, states, kinds)
	if err != nil {
		return err
	}
	if !t.state.Given && !t.kind.Given {
		for _, g := range groups {
			t.env.println(g.Group)
		}
		return nil
	}
	width := 15
	for _, g := range groups {
		width = max(width, len(g.Group))
	}
	row := func(id, kind, state string) {
		t.env.printf("%-*s", width+10, id)
		if t.kind.Given {
			t.env.printf(" %-20s", kind)
		}
		if t.state.Given {
			t.env.printf(" %-20s", state)
		}
		t.env.printf("\n")
	}
	row("GROUP", "TYPE", "STATE")
	for _, g := range groups {
		row(g.Group, cmp.Or(groupTypes[strings.ToLower(g.GroupType)], "Unknown"), g.GroupState)
	}
	return nil
}
