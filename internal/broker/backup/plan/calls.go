// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"gregor/internal/broker/meta"
	tierplan "gregor/internal/broker/tier/plan"
)

// Step is what the driver asks of the leaders of some partitions.
type Step string

// The steps of a point.
const (
	// Starts reads the log starts, and has DeleteRecords wait until Upload or Drop.
	Starts Step = "starts"
	// Hold and Release go to the transaction coordinators.
	Hold    Step = "hold"
	Release Step = "release"
	// Groups reads the positions of groups at their coordinators.
	Groups Step = "groups"
	// These three read the high watermarks of the topics with one role each.
	ConnectEnds Step = "connect-ends"
	Ends        Step = "ends"
	SchemaEnds  Step = "schema-ends"
	// Upload puts the records below the high watermarks into the store.
	Upload Step = "upload"
	// Drop gives an attempt up.
	Drop Step = "drop"
)

// The steps that look after the objects of points.
const (
	// Supply puts a sound copy of an object into the backup store.
	Supply Step = "supply"
	// CopyAnew has a log uploaded again, because one of its objects cannot be supplied.
	CopyAnew Step = "copy-anew"
	// Prune deletes files that no point needs.
	Prune Step = "prune"
)

// The steps of a restore.
const (
	// Import fills a partition from the store.
	Import Step = "import"
	// Offsets stores the positions of groups at their coordinators.
	Offsets Step = "offsets"
)

// WhileHeld are the steps of a point between Starts and Release, in their order. Positions are read before
// the records that were produced for them, and schemas after the records that use them.
var WhileHeld = []Step{Hold, Groups, ConnectEnds, Ends, SchemaEnds}

// Key names a partition.
type Key struct {
	Topic meta.UUID `json:"topic"`
	Index int32     `json:"index"`
}

// Call is a request of the driver to one broker.
type Call struct {
	Step Step `json:"step"`
	// ID is that of the attempt to take a point, or of the restore.
	ID int64 `json:"id"`
	// Cluster has taken the point that is restored.
	Cluster string `json:"cluster,omitempty"`
	Tasks   []Task `json:"tasks"`
}

// Task is the part of a Call for one partition, which the broker must lead in Epoch.
type Task struct {
	Key
	Epoch int32 `json:"epoch"`
	// Object is for Supply and CopyAnew, Point is the unfinished one for CopyAnew, and Unneeded is for Prune.
	Object   tierplan.Object   `json:"object,omitzero"`
	Point    int64             `json:"point,omitempty"`
	Unneeded tierplan.Unneeded `json:"unneeded,omitzero"`
	// OwnStore tells for Supply that the driver has gregor.backup.url.
	OwnStore bool `json:"own_store,omitempty"`
	// Partition is what the point has so far for Upload, and what it has for Import.
	Partition Partition `json:"partition,omitzero"`
	// Source is the id of the topic in the point, for Import.
	Source meta.UUID `json:"source,omitzero"`
	// Groups are for Offsets, as AppendGroups writes them.
	Groups []byte `json:"groups,omitempty"`
}

// Result is the answer to a Task.
type Result struct {
	// Err is why the task has failed. With Again it is not finished, and is to be sent again.
	Err   string `json:"error,omitempty"`
	Again bool   `json:"again,omitempty"`
	// Stuck: an Import cannot go on without the operator.
	Stuck bool `json:"stuck,omitempty"`
	// Partition has what the step has found. For Import, End is how far it has come.
	Partition Partition `json:"partition,omitzero"`
	// Groups are those that the step Groups has read.
	Groups []byte `json:"groups,omitempty"`
}

// Done tells whether the task has succeeded.
func (r Result) Done() bool { return r.Err == "" && !r.Again }

// Calls has a call for each broker, by its id.
type Calls map[int32]*Call

// add adds a task to the call for a broker. like has the other fields of the call.
func (cs Calls) add(broker int32, like Call, t Task) {
	if cs[broker] == nil {
		cs[broker] = &like
	}
	cs[broker].Tasks = append(cs[broker].Tasks, t)
}
