// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"maps"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/service/connect/owner"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
)

// Unknown stands for connect.Unversioned in a status, where the empty text means that an earlier release wrote it.
const Unknown = "unknown"

// Label returns a version as a status has it.
func Label(b connect.Behaviour) string {
	if b == connect.Unversioned {
		return Unknown
	}
	return b.String()
}

// The versions that earlier releases report in a status.
const (
	builtFromSource = "dev"   // Only 0.2 has it, if it was built without the release scripts.
	eitherRelease   = "0.2.0" // The archives of 0.2 have it, and every build of 0.3.
)

// LevelOf02 is the highest gregor.version that 0.2 supports.
const LevelOf02 = 2

// levelOf03 is the highest gregor.version that 0.3 supports.
const levelOf03 = 4

// Evidence is what a Connect cluster shows of the releases that have run it.
type Evidence struct {
	Configs  store.Snapshot
	Statuses store.StatusSnapshot

	Level         int16 // It is the finalized gregor.version, or 0 if that says nothing about the workers.
	Supported     int16 // It is the highest one that all servers with these workers supported before the upgrade, or 0.
	CustomProgram bool  // The workers are a program of the user's, whose versions are not those of releases.

	// Disregarded returns what a configuration runs without.
	Disregarded func(connect.Config) Disregarded
}

// Of returns the version of behaviour of a stored connector.
func (e Evidence) Of(name string) connect.Behaviour {
	if b, ok := e.Recorded(name); ok {
		return b
	}

	config := connect.Config(e.Configs.Connectors[name].Config)
	versions := e.versionsOf(name)
	switch {
	case needs03(config), e.RunsInJava(name): // Of the two releases, 0.3 is the one that follows Java.
		return connect.Behaviour03
	case len(e.Disregarded(config.WithBehaviour(connect.Behaviour02)).Unsupported) > 0: // 0.3 would not have stored it.
		return connect.Behaviour02
	case e.CustomProgram:
		return connect.Unversioned
	case slices.Contains(versions, eitherRelease):
		return e.ofCluster()
	case slices.Contains(versions, builtFromSource):
		return connect.Behaviour02
	case slices.Contains(versions, "0.3.0"):
		return connect.Behaviour03
	}
	return connect.Unversioned
}

// Recorded returns the version that the connector's owner or a worker has settled. A worker's status replaces the
// evidence, and therefore carries the verdict on.
func (e Evidence) Recorded(name string) (connect.Behaviour, bool) {
	c := e.Configs.Connectors[name]
	labels := []string{c.Config[connect.BehaviourProperty], c.Behaviour}
	for _, s := range e.statusesOf(name) {
		labels = append(labels, s.Behaviour)
	}

	for _, label := range labels {
		if strings.TrimSpace(label) != "" {
			return connect.Config{connect.BehaviourProperty: label}.Behaviour(), true
		}
	}
	return connect.Unversioned, false
}

// IsUpgraded reports whether only workers that know versions of behaviour run the connector.
func (e Evidence) IsUpgraded(name string) bool {
	statuses := e.statusesOf(name)
	if len(statuses) == 0 {
		return e.Configs.Connectors[name].Behaviour != ""
	}
	return !slices.ContainsFunc(statuses, func(s store.Status) bool { return s.Behaviour == "" })
}

// RunsInJava reports whether a worker of Kafka has last run the connector or one of its tasks.
func (e Evidence) RunsInJava(name string) bool {
	return slices.ContainsFunc(e.versionsOf(name), e.isJava)
}

func (e Evidence) statusesOf(name string) (found []store.Status) {
	for i := -1; i < len(e.Configs.Connectors[name].Tasks); i++ {
		if s, ok := e.Statuses.Jobs[plan.Job{Connector: name, Task: i}]; ok {
			found = append(found, s)
		}
	}
	return found
}

func (e Evidence) versionsOf(name string) (versions []string) {
	for _, s := range e.statusesOf(name) {
		versions = append(versions, s.Version)
	}
	return versions
}

// isJava allows for workers of Kafka that report no version.
func (e Evidence) isJava(version string) bool {
	return version == "" || (!e.CustomProgram && version != builtFromSource && !IsRelease(version))
}

// IsRelease reports whether a worker's version has the form of Gregor's own.
func IsRelease(version string) bool { return strings.HasPrefix(version, "0.") }

// ofCluster tells the two releases that report the same version apart by what only the later one can do.
func (e Evidence) ofCluster() connect.Behaviour {
	for _, c := range e.Configs.Connectors {
		if c.Behaviour == "" && needs03(c.Config) {
			return connect.Behaviour03
		}
	}

	switch {
	case e.Level > LevelOf02, e.Supported == levelOf03, e.Statuses.Versions[builtFromSource]:
		return connect.Behaviour03
	case e.Level > 0:
		return connect.Behaviour02
	}
	return connect.Unversioned
}

// needs03 reports whether a configuration has an owner, or names a connector or a transform that 0.2 lacks.
func needs03(c connect.Config) bool {
	if owner.Has(c) {
		return true
	}

	added := []string{
		"postgres-cdc", "csv-source", "json-source", "schemaless-json-source", "line-delimited-source", "elasticsearch-sink",
		"scribe-source", "mirror-", "Postgres", "SpoolDir", "ElasticsearchSink", "Mirror",
	}
	class := simpleName(c.String("connector.class"))
	if slices.ContainsFunc(added, func(prefix string) bool { return strings.HasPrefix(class, prefix) }) {
		return true
	}

	classes := slices.Collect(maps.Values(c.Prefixed("transforms.")))
	return slices.ContainsFunc(classes, func(class string) bool { return strings.HasPrefix(class, "io.debezium.transforms.") })
}
