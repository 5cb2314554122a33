// SPDX-License-Identifier: Apache-2.0

// Package servicetopic is the one list of the topics in which the services keep their own state. Backups, restores,
// links, the export and the console all ask it.
//
// A service may run in another process, whose settings nobody here can read. So topics are also known by their names.
package servicetopic

import (
	"slices"
	"strings"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/config"
)

// Kind is what a service keeps in a topic.
type Kind int

const (
	// None is a topic of users.
	None Kind = iota
	// Workers is a topic of Connect's workers. Workers that find a copy of these topics start their connectors.
	Workers
	// Positions has the offsets of a source that no worker starts by itself.
	Positions
	// State is other state of a connector or of MirrorMaker. It starts nothing, and may be ahead of the offsets.
	State
	// Schemas is the topic of a schema registry.
	Schemas
	// Audit is the audit log.
	Audit
)

// HasSourceOffsets tells whether a copy of such a topic must not be ahead of the copies of other topics.
func (k Kind) HasSourceOffsets() bool { return k == Workers || k == Positions }

// These are the names that the services use unless they are told others.
const (
	DefaultSchemas = "_schemas"
	IcebergControl = "control-iceberg"
	replayOffsets  = "connect-replay-offsets"

	// JavaSuffix turns the name of a group of workers into that of its Java workers, with which their topics begin.
	JavaSuffix = "-java"
	// HistoryInfix stands between the group of the Java workers and the connector in the name of a schema history.
	HistoryInfix = "-history-"
)

const (
	connectPrefix = `(?:.*[-_.])?connect[-_.](?:.*[-_.])?`
	lastWord      = `(?:configs?|offsets?|status(?:es)?)`
)

var (
	// usualName matches what users and images call the topics of workers. It captures all before the last word.
	usualName = lazyregexp.New(`^(` + connectPrefix + `|.+` + JavaSuffix + `-)` + lastWord + `$`)
	// tellingName leaves out names such as build-java-status, which users give their own topics.
	tellingName = lazyregexp.New(`^(?:` + connectPrefix + lastWord + `|.+` + JavaSuffix + `-configs)$`)

	mirrorMakerName = lazyregexp.New(`^mm2-(configs|offsets|status)\..+\.internal$`)
)

// List has the names that settings give. The zero value knows the default and the usual names.
type List struct {
	Workers []string
	Schemas string
	Audit   []string
}

// Of returns the list of a node. auditTopic may be "".
func Of(b *config.Broker, auditTopic string) List {
	return List{Workers: b.Backup.ConnectTopics, Schemas: b.Backup.SchemasTopic, Audit: []string{auditTopic}}
}

// Kind returns what a topic is used for. exists tells which other topics its cluster has, because one name alone, such
// as connect-device-status, may be a user's.
func (l List) Kind(name string, exists func(topic string) bool) Kind {
	switch {
	case name == "":
		return None
	case name == l.Schemas:
		return Schemas
	case slices.Contains(l.Workers, name):
		return Workers
	case slices.Contains(l.Audit, name):
		return Audit
	}
	return kindByName(name, exists)
}

func kindByName(name string, exists func(string) bool) Kind {
	switch name {
	case DefaultSchemas:
		return Schemas
	case "connect-configs", "connect-offsets", "connect-status":
		return Workers
	case replayOffsets:
		return Positions
	case IcebergControl:
		return State
	}

	if match := usualName().FindStringSubmatch(name); match != nil && hasWorkers(match[1], exists) {
		return Workers
	}
	if group, _, found := strings.Cut(name, JavaSuffix+HistoryInfix); found && hasWorkers(group+JavaSuffix+"-", exists) {
		return State
	}

	switch match := mirrorMakerName().FindStringSubmatch(name); {
	case match == nil:
		return None
	case match[1] == "offsets":
		return Positions
	}
	return State
}

// hasWorkers does not ask for the status topic, since workers start their connectors without its records.
func hasWorkers(prefix string, exists func(string) bool) bool {
	hasConfigs := exists(prefix+"configs") || exists(prefix+"config")
	hasOffsets := exists(prefix+"offsets") || exists(prefix+"offset")
	return hasConfigs && hasOffsets
}

// LooksLikeWorkers tells by its name alone whether a topic may be one of Connect's workers. It is for callers that
// decide about each topic when it appears, and so cannot wait for the others.
func LooksLikeWorkers(name string) bool { return tellingName().MatchString(name) }
