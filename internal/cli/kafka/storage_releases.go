// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/node"
	"gregor/internal/cli/kafka/java"
)

// release is one metadata.version that Kafka 4.4 knows, with the levels that
// its other features take by default.
type release struct {
	name                            string // such as 4.0-IV3
	level                           int
	txn, group, elr, share, streams int
}

// releases in order of level; the level of the first, 3.3-IV3, is 7.
var releases = []release{
	{"3.3-IV3", 7, 0, 0, 0, 0, 0}, {"3.4-IV0", 8, 0, 0, 0, 0, 0}, {"3.5-IV0", 9, 0, 0, 0, 0, 0},
	{"3.5-IV1", 10, 0, 0, 0, 0, 0}, {"3.5-IV2", 11, 0, 0, 0, 0, 0}, {"3.6-IV0", 12, 0, 0, 0, 0, 0},
	{"3.6-IV1", 13, 0, 0, 0, 0, 0}, {"3.6-IV2", 14, 0, 0, 0, 0, 0}, {"3.7-IV0", 15, 0, 0, 0, 0, 0},
	{"3.7-IV1", 16, 0, 0, 0, 0, 0}, {"3.7-IV2", 17, 0, 0, 0, 0, 0}, {"3.7-IV3", 18, 0, 0, 0, 0, 0},
	{"3.7-IV4", 19, 0, 0, 0, 0, 0}, {"3.8-IV0", 20, 0, 0, 0, 0, 0}, {"3.9-IV0", 21, 0, 0, 0, 0, 0},
	{"4.0-IV0", 22, 0, 1, 0, 0, 0}, {"4.0-IV1", 23, 0, 1, 0, 0, 0}, {"4.0-IV2", 24, 2, 1, 0, 0, 0},
	{"4.0-IV3", 25, 2, 1, 0, 0, 0}, {"4.1-IV0", 26, 2, 1, 1, 0, 0}, {"4.1-IV1", 27, 2, 1, 1, 0, 0},
	{"4.2-IV0", 28, 2, 1, 1, 1, 0}, {"4.2-IV1", 29, 2, 1, 1, 1, 1}, {"4.3-IV0", 30, 2, 1, 1, 1, 1},
	{"4.4-IV0", 31, 2, 1, 1, 2, 1}, {"4.4-IV1", 32, 2, 1, 1, 2, 1}, {"4.4-IV2", 33, 2, 1, 1, 2, 1},
	{"4.5-IV0", 34, 2, 1, 1, 2, 1},
}

// latestRelease is the newest that 4.4 calls stable.
const latestRelease = "4.4-IV2"

// newestFormat is the release at which a cluster begins when none is named: the
// newest whose metadata this program knows.
func newestFormat() string {
	known := node.SupportedFeatures()
	i := slices.IndexFunc(known, func(f meta.FeatureRange) bool { return f.Name == meta.MetadataVersion })
	return levelText(meta.MetadataVersion, known[i].Max)
}

func findRelease(s string) (release, error) {
	// 4.1-IV0 is exact; 4.1 and 4.1.2 mean the last stable level of 4.1.
	exact, major := strings.Contains(s, "-"), s
	if parts := strings.Split(s, "."); !exact && len(parts) > 2 {
		major = parts[0] + "." + parts[1]
	}
	var names []string
	found, stable := -1, true
	for i, r := range releases {
		names = append(names, r.name)
		if (exact && r.name == s) || (!exact && stable && strings.Contains(major, ".") && strings.HasPrefix(r.name, major+"-")) {
			found = i
		}
		stable = stable && r.name != latestRelease
	}
	if found < 0 {
		return release{}, fmt.Errorf("Unknown metadata.version '%s'. Supported metadata.version are: %s", s, strings.Join(names, ", "))
	}
	return releases[found], nil
}

// features lists the other features of a release, in Kafka's order.
func (r release) features() []featureLevel {
	kraft := 0
	if r.level >= 21 {
		kraft = 1
	}
	return []featureLevel{
		{"kraft.version", kraft}, {"transaction.version", r.txn}, {"group.version", r.group},
		{"eligible.leader.replicas.version", r.elr}, {"share.version", r.share}, {"streams.version", r.streams},
	}
}

type featureLevel struct {
	name  string
	level int
}

// featureDependencies says which levels exist and on which metadata.version each
// rests; level 0 rests on nothing.
var featureDependencies = map[string]map[int][]featureLevel{
	"kraft.version":                    {0: nil, 1: nil},
	"transaction.version":              {0: nil, 1: nil, 2: nil},
	"group.version":                    {0: nil, 1: nil},
	"eligible.leader.replicas.version": {0: nil, 1: {{"metadata.version", 23}}},
	"share.version":                    {0: nil, 1: nil, 2: nil},
	"streams.version":                  {0: nil, 1: nil},
}

func printFeatureDependencies(e *Env, list []string) error {
	for _, arg := range list {
		name, num, ok := strings.Cut(arg, "=")
		if !ok {
			return java.Failf("Invalid feature format: %s. Expected format: 'feature=version' (e.g. 'group.version=1')", arg)
		}
		name = strings.TrimSpace(name)
		num = strings.TrimSpace(num)
		level, err := strconv.ParseInt(num, 10, 16)
		if err != nil {
			return java.Failf("Invalid version format: %s for feature %s", num, name)
		}
		if name == "metadata.version" {
			i := slices.IndexFunc(releases, func(r release) bool { return r.level == int(level) })
			if i < 0 {
				return java.Failf("Unknown metadata.version %d", level)
			}
			e.printf("%s=%d (%s) has no dependencies.\n", name, level, releases[i].name)
			continue
		}
		levels, known := featureDependencies[name]
		if !known {
			return java.Failf("Unknown feature: %s", name)
		}
		needs, known := levels[int(level)]
		if !known {
			return java.Failf("Feature level %d is not supported for feature %s", level, name)
		}
		if len(needs) == 0 {
			e.printf("%s=%d has no dependencies.\n", name, level)
			continue
		}
		e.printf("%s=%d requires:\n", name, level)
		for _, n := range needs {
			i := slices.IndexFunc(releases, func(r release) bool { return r.level == n.level })
			e.printf("    %s=%d (%s)\n", n.name, n.level, releases[i].name)
		}
	}
	return nil
}

// printRelease prints the levels of the release that was asked for.
func printRelease(e *Env, ns *java.Namespace) error {
	name := latestRelease
	if ns.Has("release_version") {
		name = ns.Get("release_version")
	}
	r, err := findRelease(name)
	if err != nil {
		return java.Failf("%s", err)
	}
	e.printf("metadata.version=%d (%s)\n", r.level, name)
	for _, f := range r.features() {
		e.printf("%s=%d\n", f.name, f.level)
	}
	return nil
}
