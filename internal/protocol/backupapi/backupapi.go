// SPDX-License-Identifier: Apache-2.0

// Package backupapi has the requests by which commands and the console take, list, verify and restore
// backup points. They are JSON in a tagged field of Kafka's requests; see docs/formats/backup.md.
package backupapi

import (
	"slices"
	"time"
)

// Op is what a Request asks for. It is also the name of the request in the audit log.
type Op string

// The operations.
const (
	List    Op = "ListBackups"
	Verify  Op = "VerifyBackup"
	Take    Op = "TakeBackup"
	Delete  Op = "DeleteBackup"
	Preview Op = "PreviewRestore"
	Restore Op = "Restore"
	Cancel  Op = "CancelRestore"
	// SkipDamaged lets the running restore go on as with Selection.SkipDamaged.
	SkipDamaged Op = "SkipDamagedInRestore"
	// ReplaceStore gives up a lost store, and takes the empty one that the broker has.
	ReplaceStore Op = "ReplaceLostStore"
	// PreviewReplacement only tells what ReplaceStore would do.
	PreviewReplacement Op = "PreviewStoreReplacement"
)

// Reads tells whether the operation needs only Describe on the cluster. The others need Alter.
func (op Op) Reads() bool { return op == List || op == Verify || op == PreviewReplacement }

// Known tells whether this version has the operation.
func (op Op) Known() bool {
	return slices.Contains([]Op{List, Verify, Take, Delete, Preview, Restore, Cancel, SkipDamaged, ReplaceStore, PreviewReplacement}, op)
}

// Request is a request to a broker.
type Request struct {
	Op Op `json:"op"`
	// Cluster is the cluster whose points are meant; "": this one.
	Cluster string `json:"cluster,omitempty"`
	// Store is the one to read, such as RestoreStore; "": the first that has the cluster.
	Store string `json:"store,omitempty"`
	// Point is a point's number; 0: the newest complete one.
	Point int64 `json:"point,omitempty"`
	// After leaves the points up to this number out of a list.
	After int64 `json:"after,omitempty"`
	// Points are those to delete.
	Points []int64 `json:"points,omitempty"`
	// KeepComplete has the deletion refused if it would leave no complete point.
	KeepComplete bool `json:"keep_complete,omitempty"`
	// Read has every batch verified, and From is where an earlier response has ended.
	Read bool   `json:"read,omitempty"`
	From Cursor `json:"from,omitzero"`
	// ID identifies a restore. The client chooses it, so that it can repeat its request.
	ID        int64     `json:"id,omitempty"`
	Selection Selection `json:"selection,omitzero"`
}

// Selection is what to restore of a point.
type Selection struct {
	All     bool     `json:"all,omitempty"`
	Except  []string `json:"except,omitempty"`  // topics that All leaves out
	Connect bool     `json:"connect,omitempty"` // All includes Connect's topics
	Topic   string   `json:"topic,omitempty"`
	As      string   `json:"as,omitempty"`
	Groups  bool     `json:"groups,omitempty"` // the offsets in Topic
	// Replicas is the replication factor; 0: as in the point, or the number of brokers if that is lower.
	Replicas int `json:"replicas,omitempty"`
	// Configs replace settings of all restored topics.
	Configs map[string]string `json:"configs,omitempty"`
	// SkipDamaged restores what is sound, instead of waiting for a repair.
	SkipDamaged bool `json:"skip_damaged,omitempty"`
	// WithoutPoint recovers all that the topics have uploaded. Topic may then be a topic's id.
	WithoutPoint bool `json:"without_point,omitempty"`
}

// Response is the answer to a Request. It has Error, or the field for the operation.
type Response struct {
	// Driver is the broker that takes points and drives restores, and knows their progress; -1: none.
	Driver int32  `json:"driver"`
	Error  string `json:"error,omitempty"`
	// Denied: the client lacks the right.
	Denied bool `json:"denied,omitempty"`
	// Retry: the request may succeed later, or at Driver.
	Retry    bool      `json:"retry,omitempty"`
	Status   *Status   `json:"status,omitempty"`
	Plan     *Plan     `json:"plan,omitempty"`
	Verified *Verified `json:"verified,omitempty"`
	Replaced *Replaced `json:"replaced,omitempty"`
}

// Replaced is the result of ReplaceStore. The kept points are those in the store of gregor.backup.url.
type Replaced struct {
	Store      string `json:"store"`
	Adopted    bool   `json:"adopted"`
	LostPoints int    `json:"points_lost"`
	KeptPoints int    `json:"points_kept"`
}

// Status has the points of a cluster, and what goes on.
type Status struct {
	Cluster     string  `json:"cluster"`
	Enabled     bool    `json:"enabled"`
	IntervalMs  int64   `json:"interval_ms"`
	RetentionMs int64   `json:"retention_ms"`
	Points      []Point `json:"points"` // oldest first
	// Requested: a point was asked for and has not begun.
	Requested bool      `json:"requested,omitempty"`
	Taking    *Progress `json:"taking,omitempty"`
	// Failures counts the points that the driver could not take. Failure is the reason if the last one failed.
	Failures int64          `json:"failures,omitempty"`
	Failure  string         `json:"failure,omitempty"`
	Restore  *RestoreStatus `json:"restore,omitempty"` // the latest
	// Begun is the number of the newest point that has begun.
	Begun int64 `json:"begun"`
	// Upkeep is known to the driver only.
	Upkeep Upkeep `json:"upkeep,omitzero"`
}

// Upkeep is what the driver's checks in the background have found since it began to drive.
type Upkeep struct {
	// Checked is when all objects were last looked for, and Read when all were last read.
	Checked time.Time `json:"checked,omitzero"`
	Read    time.Time `json:"read,omitzero"`
	// StoredBytes is the size of the objects of all points at Checked. HeldBytes of these are kept for the points alone.
	StoredBytes int64 `json:"stored_bytes"`
	HeldBytes   int64 `json:"held_bytes"`
	// Repaired counts the objects that were written again.
	Repaired int64 `json:"repaired"`
	// Failure is why the last check has not come to its end.
	Failure string `json:"failure,omitempty"`
}

// The states of a Point.
const (
	Complete   = "complete"
	Partial    = "partial"
	Unreadable = "unreadable"
	// Damaged is a consistent point that needs an object that is missing or damaged.
	Damaged = "damaged"
)

// Point describes a finished backup point.
type Point struct {
	Cluster    string    `json:"cluster"`
	Number     int64     `json:"number"`
	State      string    `json:"state"`
	Time       time.Time `json:"time"`
	Topics     int32     `json:"topics"`
	Partitions int32     `json:"partitions"`
	Bytes      int64     `json:"bytes"`
	Problem    string    `json:"problem,omitempty"` // why it is not complete
}

// Progress is that of a point or a restore.
type Progress struct {
	Partitions int `json:"partitions"`
	Done       int `json:"partitions_done"`
	// Offsets is the sum of the lengths of the partitions of a restore, of which Copied are in place.
	Offsets int64 `json:"offsets,omitempty"`
	Copied  int64 `json:"offsets_copied,omitempty"`
}

// The states of a restore.
const (
	Running   = "running"
	Done      = "done"
	Cancelled = "cancelled"
)

// RestoreStatus describes a restore.
type RestoreStatus struct {
	ID       int64     `json:"id,string"`
	State    string    `json:"state"`
	Cluster  string    `json:"cluster"`
	Point    int64     `json:"point"`
	Began    time.Time `json:"began"`
	Progress Progress  `json:"progress"`
	// Obstacle is what the restore waits for. With Stuck it will not go on without the operator.
	Obstacle string `json:"obstacle,omitempty"`
	Stuck    bool   `json:"stuck,omitempty"`
	// Missing is sent once the restore is done, to a request with its ID.
	Missing []Missing `json:"missing,omitempty"`
}

// Plan is what a restore does.
type Plan struct {
	Point   Point          `json:"point"`
	Topics  []PlannedTopic `json:"topics"`
	Skipped []SkippedTopic `json:"skipped,omitempty"`
	Groups  int            `json:"groups"`
	ACLs    int            `json:"acls"`
	Users   int            `json:"users"`
	Quotas  int            `json:"quotas"`
	// KeptUsers exist in this cluster, and keep the passwords that they have here.
	KeptUsers []string `json:"kept_users,omitempty"`
	// Store is the one that is read.
	Store string `json:"store,omitempty"`
	// Notes are sentences about what the restore chooses and leaves out.
	Notes []string `json:"notes,omitempty"`
	// Missing is added by the command when the restore is done.
	Missing []Missing `json:"missing,omitempty"`
}

// PlannedTopic is a topic that a restore creates.
type PlannedTopic struct {
	Name       string `json:"name"`
	As         string `json:"as"`
	Partitions int    `json:"partitions"`
	Replicas   int    `json:"replicas"`
	Offsets    int64  `json:"offsets"`
	Bytes      int64  `json:"bytes"`
	// ReducedFrom is the replication factor in the point, if too few brokers are in service for it.
	ReducedFrom int `json:"replicas_reduced_from,omitempty"`
	// Expires: retention would delete some of its records at once.
	Expires bool `json:"expires,omitempty"`
}

// SkippedTopic is a topic of the point that a restore of all leaves out.
type SkippedTopic struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// Cursor is a place in a point: a partition, counted through all topics, and an offset in it.
type Cursor struct {
	Partition int   `json:"partition"`
	Offset    int64 `json:"offset"`
}

// Verified is the result for a part of a point. The point is verified when Next is behind its last partition.
type Verified struct {
	Point    Point    `json:"point"`
	Next     Cursor   `json:"next"`
	Objects  int64    `json:"objects"`
	Bytes    int64    `json:"bytes"`
	Problems []string `json:"problems"`
}
