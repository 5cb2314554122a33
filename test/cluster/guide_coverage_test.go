// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"gregor/internal/testing/assert"
)

const (
	notSteps        = "its list has rules, not steps"
	needsDocker     = "the suite containers runs it under an engine"
	needsKubernetes = "it needs Kubernetes"
	isEverydayJob   = "the suite everyday runs it"
)

// notRun has the reason for each procedure that is neither among the procedures nor among the trials.
var notRun = map[string]string{
	"access-control.md#Rules":                           notSteps,
	"configuration.md#Configuration":                    notSteps,
	"planning.md#When a volume is too slow":             notSteps,
	"access-control.md#Which quota applies":             notSteps,
	"container.md#Build and load the image":             needsDocker,
	"container.md#Volumes and users":                    needsDocker,
	"container.md#Other users and read-only containers": needsDocker,
	"container.md#Compose":                              needsDocker,
	"container.md#Health, metrics and the console":      needsDocker,
	"kubernetes.md#Install":                             needsKubernetes,
	"kubernetes.md#Volumes":                             needsKubernetes,
	"kubernetes.md#Kubernetes without Helm":             needsKubernetes,
	"../reference/upgrade.md#Files of the object sinks": "the suite of the connectors runs its script",
	"scaling.md#Balance only the leaders":               isEverydayJob,
	"watching-topics.md#See whether compaction runs":    isEverydayJob,
	"authentication.md#Kerberos":                        "its commands are those of a Kerberos server",

	"migrating.md#Copy the schemas of a hosted registry": "it needs a hosted registry; the tests of internal/cli/schemas run its command",

	"../reference/upgrade.md#Connectors of behaviour 0.2":         "it needs a connector that 0.2 has stored",
	"../reference/upgrade.md#Records that are not on your volume": "it needs the image of 0.5",
}

// TestProceduresAreCovered fails for a procedure, or a command in one, that nothing runs. It needs no cluster.
func TestProceduresAreCovered(t *testing.T) {
	t.Parallel()
	for _, gap := range coverageGaps(readGuide(t), procedures(), slices.Concat(trialSections(), slices.Collect(maps.Keys(notRun)))) {
		t.Error(gap)
	}
}

// coverageGaps gets the sections that need no case as others.
func coverageGaps(g guide, cases []procedure, others []string) (gaps []string) {
	named := slices.Clone(others)
	ran := map[string][]string{} // The keys are sections.
	for _, c := range cases {
		named = append(named, c.sections...)
		if !slices.ContainsFunc(c.steps, step.interrupts) {
			gaps = append(gaps, fmt.Sprintf("the case %s has no interruption", c.name))
		}

		for _, s := range c.steps {
			if s.command == "" {
				continue
			}
			command, err := findCommand(g.commandsOf(c.sections), s.command)
			if err != nil {
				gaps = append(gaps, fmt.Sprintf("the case %s: %v", c.name, err))
			}
			for _, name := range c.sections {
				ran[name] = append(ran[name], command)
			}
		}
	}

	for _, name := range named {
		if g[name] == nil {
			gaps = append(gaps, fmt.Sprintf("the guide has no section %s", name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(g)) {
		if g[name].isProcedure() && !slices.Contains(named, name) {
			gaps = append(gaps, fmt.Sprintf("no case runs %s", name))
			continue
		}
		for _, command := range g[name].commands {
			if !slices.Contains(others, name) && !slices.Contains(ran[name], command) {
				gaps = append(gaps, fmt.Sprintf("no step runs %q of %s", command, name))
			}
		}
	}
	return gaps
}

func TestProceduresLeftOutAreFound(t *testing.T) {
	t.Parallel()
	const page = "# Page\n\n`gregor in prose`\n\n## Old\n\n```sh\n# a comment\ngregor one \\\n  --two   # why\n```\n"
	covered := []step{typed("one --two"), halfway(func(*rehearsal) {})}
	for _, c := range []struct {
		name, added string
		steps       []step
		want        []string
	}{
		{"nothing is new", "", covered, nil},
		{"a block in a new section", "## New\n```console\n$ gregor x\n```\n", covered, []string{"no case runs p.md#New"}},
		{"a list in a new section", "## New\n1. Do it.\n", covered, []string{"no case runs p.md#New"}},
		{"a new command in a list", "1. Run\n   `gregor\n   three`.\n", covered, []string{`no step runs "gregor three" of p.md#Old`}},
		{"output in a block", "```console\n$ gregor one --two\ndone\n```\n", covered, nil},
		{"no interruption", "", covered[:1], []string{"the case Old has no interruption"}},
		{"a removed command", "", append(covered[:2:2], typed("gone")), []string{`the case Old: "gone" is in the commands [], want one`}},
	} {
		g := guide{}
		for _, s := range parsePage("p.md", page+c.added) {
			g[s.name] = s
		}
		cases := []procedure{{name: "Old", sections: []string{"p.md#Old"}, steps: c.steps}}
		assert.Equal(t, "the gaps with "+c.name, coverageGaps(g, cases, nil), c.want)
	}
}
