// SPDX-License-Identifier: Apache-2.0

package tablesink

import (
	"encoding/json"
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	"gregor/connect"
)

// This file has the terms in which a source and a sink say whether a copy of a table is complete.
//
// A header of the records cannot say that their source has failed, or that it has found a problem
// after its last record. So a source also puts a SourceReport into its status, and the worker gives
// each sink the verdict about its topic.

// Completeness says whether a copy has the rows of its source. The zero value makes no statement.
type Completeness string

// The values of Completeness.
const (
	// CopyComplete needs positive evidence.
	CopyComplete Completeness = "complete"
	// CopyFilling means that a snapshot has more rows to send.
	CopyFilling Completeness = "filling"
	// CopyUnknown means that neither the presence nor the absence of a difference can be proved.
	CopyUnknown Completeness = "unknown"
	// CopyIncomplete means that the copy lacks rows or changes, and that waiting does not help.
	CopyIncomplete Completeness = "incomplete"
)

// severity ranks an unknown value like no statement.
func (c Completeness) severity() int {
	if c == CopyComplete {
		return -1
	}
	return slices.Index([]Completeness{CopyFilling, CopyUnknown, CopyIncomplete}, c) + 1
}

// Verdict is the completeness of a copy. Reason is a clause that can follow "because".
type Verdict struct {
	State  Completeness `json:"state,omitempty"`
	Reason string       `json:"reason,omitempty"`
}

const inactiveSource = "the source connector "

// InactiveSource is the verdict about a topic whose source, which may be of any class, does not follow its input.
func InactiveSource(connector, problem string) Verdict {
	return Verdict{State: CopyUnknown, Reason: inactiveSource + connector + " " + problem}
}

// IsOfCopy reports whether the verdict comes from a SourceReport, so that its topic is an exact copy.
func (v Verdict) IsOfCopy() bool {
	return v.State != "" && !strings.HasPrefix(v.Reason, inactiveSource)
}

// Worse returns the verdict that promises less, or v if both promise the same.
func (v Verdict) Worse(other Verdict) Verdict {
	if other.State.severity() > v.State.severity() {
		return other
	}
	return v
}

// SourceRuntime is the connect.Task that a worker gives to a source of copies.
type SourceRuntime interface {
	// SetSourceReport replaces the report in the task's status. It is safe for concurrent use.
	SetSourceReport(SourceReport)
}

// SourceReport has a source's verdicts about its topics. It is JSON text, so that statuses can be
// compared. The empty report makes no statement.
type SourceReport string

// These limits keep a report well below the size limit of a record in the status topic.
const maxReportedVerdicts, maxReportedTopics = 100, 10_000

type reportContent struct {
	Groups []topicGroup `json:"groups,omitempty"`
	Others Verdict      `json:"others"`
	// GivenUp has the first of the GivenUpCount tables that wait for a person.
	GivenUp      []GivenUpTable `json:"given_up,omitempty"`
	GivenUpCount int            `json:"given_up_count,omitempty"`
	// Missing has the first of the topics that were deleted, and that the source cannot create.
	Missing []string `json:"missing,omitempty"`
}

// topicGroup has the hashes of the names of the topics that share a verdict.
type topicGroup struct {
	Verdict
	Topics []uint64 `json:"topics"`
}

func hashOf(topic string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(topic))
	return h.Sum64()
}

// NewSourceReport takes verdicts by topic, and the verdict about all other topics. The topics beyond
// the limits get that verdict too, so it must not be complete unless all verdicts are.
func NewSourceReport(topics map[string]Verdict, others Verdict) SourceReport {
	content := reportContent{Others: others}
	names := slices.Sorted(maps.Keys(topics))
	for _, name := range names[:min(len(names), maxReportedTopics)] {
		i := slices.IndexFunc(content.Groups, func(g topicGroup) bool { return g.Verdict == topics[name] })
		if i >= 0 {
			content.Groups[i].Topics = append(content.Groups[i].Topics, hashOf(name))
		} else if len(content.Groups) < maxReportedVerdicts {
			content.Groups = append(content.Groups, topicGroup{topics[name], []uint64{hashOf(name)}})
		}
	}
	text, _ := json.Marshal(content) // Strings and numbers can always be encoded.
	return SourceReport(text)
}

// About returns the verdict about a topic that the source has written.
func (r SourceReport) About(topic string) Verdict {
	var content reportContent
	if json.Unmarshal([]byte(r), &content) != nil {
		return Verdict{}
	}
	for _, g := range content.Groups {
		if slices.Contains(g.Topics, hashOf(topic)) {
			return g.Verdict
		}
	}
	return content.Others
}

// The properties of a source in which a user repeats the tokens from its status.
const (
	AgainProperty   = "gregor.exact.copy.again"
	ConfirmProperty = "gregor.exact.copy.confirm"
)

// maxTokens keeps a list of tokens far below the size limit of a configuration.
const maxTokens = 5000

// KeepTokens returns the changes of a configuration, with the stored tokens in front of the new ones.
// A status shows one command for each token, and a later command must not undo an earlier one that the
// task has yet to see. A token works only once, so an old token does no harm.
func KeepTokens(stored, changed map[string]string) map[string]string {
	merged := maps.Clone(changed)
	for _, property := range []string{AgainProperty, ConfirmProperty} {
		added := connect.Config(changed).List(property)
		if len(added) == 0 {
			continue
		}
		kept := slices.DeleteFunc(connect.Config(stored).List(property), func(token string) bool { return slices.Contains(added, token) })
		merged[property] = strings.Join(append(kept[max(0, len(kept)-maxTokens):], added...), ",")
	}
	return merged
}

// GivenUpTable is a table that a running source does not copy until a person acts.
type GivenUpTable struct {
	Table  string `json:"table"`
	Reason string `json:"reason"`
	Remedy string `json:"remedy"`
}

// WithGivenUp returns the report with the tables that the source has given up.
func (r SourceReport) WithGivenUp(tables []GivenUpTable) SourceReport {
	var content reportContent
	if len(tables) == 0 || json.Unmarshal([]byte(r), &content) != nil {
		return r
	}
	content.GivenUp, content.GivenUpCount = tables[:min(len(tables), maxReportedVerdicts)], len(tables)
	text, _ := json.Marshal(content) // Strings and numbers can always be encoded.
	return SourceReport(text)
}

// GivenUp returns the first tables that the source has given up, and the number of all of them.
func (r SourceReport) GivenUp() (first []GivenUpTable, count int) {
	var content reportContent
	if json.Unmarshal([]byte(r), &content) != nil {
		return nil, 0
	}
	return content.GivenUp, content.GivenUpCount
}

// WithMissing returns the report with the topics that were deleted, and that the source cannot create.
// A sink is not assigned such a topic, so it would never ask for the verdict.
func (r SourceReport) WithMissing(topics []string) SourceReport {
	var content reportContent
	if len(topics) == 0 || json.Unmarshal([]byte(r), &content) != nil {
		return r
	}
	content.Missing = topics[:min(len(topics), maxReportedVerdicts)]
	text, _ := json.Marshal(content) // Strings and numbers can always be encoded.
	return SourceReport(text)
}

// Missing returns the first topics that were deleted.
func (r SourceReport) Missing() []string {
	var content struct{ Missing []string }
	_ = json.Unmarshal([]byte(r), &content) // The empty report names no topic.
	return content.Missing
}
