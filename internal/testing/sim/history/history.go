// SPDX-License-Identifier: Apache-2.0

package history

import "fmt"

// Partition identifies a partition.
type Partition struct {
	Topic string
	Index int32
}

func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// Outcome is the result of a request, as its client knows it.
type Outcome int8

const (
	Unknown  Outcome = iota // no response, or an error that leaves it open
	Done                    // acknowledged
	Rejected                // it did not happen and will not
)

func (o Outcome) String() string { return [...]string{"unknown", "done", "rejected"}[o] }

// Send is one record that a producer sent.
type Send struct {
	Process      int
	Partition    Partition
	Value        string
	Once         bool  // the producer is idempotent
	Began, Ended int64 // Ended is 0 without a response
	Outcome      Outcome
	Offset       int64 // if Done; -1: unknown
}

// Record is a record that a consumer read.
type Record struct {
	Offset int64
	Value  string
	Epoch  int32 // the leader epoch in which it was written
}

// Poll has the records of one partition that one poll of a consumer returned.
type Poll struct {
	Process   int
	Partition Partition
	At        int64
	Records   []Record
}

// Assign is the assignment of a partition to a consumer. It starts at the committed offset of
// its group, or anywhere if Group is "".
type Assign struct {
	Process   int
	Group     string
	Partition Partition
	At        int64
}

// Commit is an offset that a member of a group committed.
type Commit struct {
	Group        string
	Partition    Partition
	Offset       int64
	Began, Ended int64
	Outcome      Outcome
}

// Look is an offset that a client requested: the end offset of a partition or, if Group is
// set, the committed offset of that group.
type Look struct {
	Group        string
	Partition    Partition
	Offset       int64
	Epoch        int32 // of the leader that returned an end offset
	Began, Ended int64
}

// History has all operations of the clients of one run.
type History struct {
	Sends   []Send
	Polls   []Poll
	Assigns []Assign
	Commits []Commit
	Looks   []Look
}

// Kind is a kind of anomaly.
type Kind string

// The anomalies; the package's doc describes them.
const (
	Lost             Kind = "lost"
	Unseen           Kind = "unseen"
	Duplicate        Kind = "duplicate"
	Inconsistent     Kind = "inconsistent offset"
	Phantom          Kind = "phantom"
	SkippedPoll      Kind = "skipped poll"
	NonmonotonicPoll Kind = "nonmonotonic poll"
	NonmonotonicSend Kind = "nonmonotonic send"
	Overtaken        Kind = "overtaken"
	FallenEnd        Kind = "fallen end"
	LostCommit       Kind = "lost commit"
)

// Anomaly is one violation.
type Anomaly struct {
	Kind      Kind
	Partition Partition
	Text      string
}

func (a Anomaly) String() string { return fmt.Sprintf("%s: %s: %s", a.Partition, a.Kind, a.Text) }
