// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/streams/internal/store"
)

func source(topic string) *Node { return &Node{Name: topic, Source: &Topic{Name: topic}} }

// layout returns the names of the nodes, with a bar between two subtopologies.
func layout(p *Plan) string {
	var parts []string
	for _, sub := range p.Subtopologies {
		var names []string
		for _, n := range sub.Nodes {
			names = append(names, n.Name)
		}
		parts = append(parts, strings.Join(names, " "))
	}
	return strings.Join(parts, " | ")
}

func TestWhatConnectsTwoSources(t *testing.T) {
	shared := []*Store{{Name: "shared"}}
	for name, c := range map[string]struct {
		connect func(a, b, x, y *Node)
		want    string
	}{
		"nothing":        {func(_, _, _, _ *Node) {}, "a x | b y"},
		"a second input": {func(_, b, x, _ *Node) { x.Parents = append(x.Parents, b) }, "a b x y"},
		"a lookup":       {func(_, _, x, y *Node) { y.Lookups = []*Node{x} }, "a b x y"},
		"a shared store": {func(_, _, x, y *Node) { x.Stores, y.Stores = shared, shared }, "a b x y"},
	} {
		a, b := source("a"), source("b")
		x, y := &Node{Name: "x", Parents: []*Node{a}}, &Node{Name: "y", Parents: []*Node{b}}
		c.connect(a, b, x, y)
		assert.Equal(t, "subtopologies with "+name, layout(New("app", []*Node{a, b, x, y}, nil)), c.want)
	}
}

// joinPlan writes "in" to the repartition topic "re", and joins that with "other" in a store with the changelog "log".
func joinPlan(chosenPartitions int32) *Plan {
	re := &Topic{Name: "re", Repartition: true, Partitions: chosenPartitions}
	in, other, again := source("in"), source("other"), &Node{Source: re}
	sink := &Node{Parents: []*Node{in}, Sink: re}
	join := &Node{Parents: []*Node{again, other}, Copartitioned: true, Stores: []*Store{{Changelog: "log"}}}
	return New("app", []*Node{in, sink, again, other, join}, nil)
}

func TestPartitionCounts(t *testing.T) {
	type counts = map[string]int32
	for name, c := range map[string]struct {
		chosen   int32
		existing counts
		want     string
	}{
		"the joined topic decides": {0, counts{"in": 3, "other": 6}, "re 6, log 6"},
		"an equal chosen count":    {6, counts{"in": 3, "other": 6}, "re 6, log 6"},
		"internal topics that fit": {0, counts{"in": 3, "other": 6, "re": 6, "log": 6}, "re 6, log 6"},
		"a different chosen count": {4, counts{"in": 3, "other": 6}, "error: pass one of them through Repartition"},
		"a missing source":         {0, counts{"in": 3}, `error: topic "other" does not exist`},
		"an old changelog":         {0, counts{"in": 3, "other": 6, "log": 3}, `error: "log" has 3 partitions and needs 6`},
		"an old repartition topic": {0, counts{"in": 3, "other": 6, "re": 3}, `error: "re" has 3 partitions and needs 6`},
	} {
		got, err := joinPlan(c.chosen).Partitions(c.existing)
		assert.Result(t, name, fmt.Sprintf("re %d, log %d", got["re"], got["log"]), err, c.want)
	}
}

func TestPatternsAreResolved(t *testing.T) {
	for name, c := range map[string]struct{ pattern, want string }{
		"matches are sorted":             {`^e-.*$`, "e-1 e-2"},
		"a changelog never matches":      {`^(e-1|app-log)$`, "e-1"},
		"no topic matches":               {`^x$`, "error: no topic matches"},
		"another source reads the match": {`^named$`, "error: already read"},
	} {
		pattern := &Node{Source: &Topic{Name: c.pattern, Pattern: regexp.MustCompile(c.pattern)}, Stores: []*Store{{Changelog: "app-log"}}}
		resolved, err := New("app", []*Node{pattern, source("named")}, nil).Resolve([]string{"e-2", "named", "app-log", "e-1"})

		var names []string
		if err == nil {
			for _, topic := range resolved.Subtopologies[0].Sources {
				names = append(names, topic.Name)
			}
		}
		assert.Result(t, name, strings.Join(names, " "), err, c.want)
	}
}

func TestSettingsOfChangelogs(t *testing.T) {
	const hour, hourAndDay = 3_600_000, "90000000"
	p := &Plan{Defaults: TopicDefaults{Settings: map[string]string{"segment.ms": "1"}}}
	windows, versions := store.Layout{Kind: store.Window, Retention: hour}, store.Layout{Kind: store.Versioned, Retention: hour}
	for name, c := range map[string]struct {
		store         Store
		setting, want string
	}{
		"a table":                {Store{}, "cleanup.policy", "compact"},
		"the policy of windows":  {Store{Layout: windows}, "cleanup.policy", "compact,delete"},
		"the age of windows":     {Store{Layout: windows}, "retention.ms", hourAndDay},
		"versions":               {Store{Layout: versions}, "min.compaction.lag.ms", hourAndDay},
		"the program's default":  {Store{}, "segment.ms", "1"},
		"the store's own choice": {Store{Settings: map[string]string{"segment.ms": "2"}}, "segment.ms", "2"},
	} {
		assert.Equal(t, name+": "+c.setting, p.ChangelogConfigs(&c.store)[c.setting], c.want)
	}
}
