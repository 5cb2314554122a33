// SPDX-License-Identifier: Apache-2.0

package activity

import (
	"time"
)

// Tier is what a broker reports of its store.
type Tier struct {
	URL string `json:"url"`
	// Error says why the broker cannot use the store, and what to do. WrongStore: it answers, but is not the cluster's.
	Error      string    `json:"error,omitempty"`
	WrongStore bool      `json:"wrong_store,omitempty"`
	Since      time.Time `json:"since,omitzero"`
	// LagBytes are those of rolled segments that wait for their upload, in the partitions that the broker leads.
	LagBytes int64 `json:"lag_bytes"`
	// FullInSeconds estimates when the first disk of the broker will be full; 0: none is filling.
	FullInSeconds int64         `json:"full_in_seconds,omitempty"`
	Problems      []TierProblem `json:"problems,omitempty"`

	// Delay is how long the store takes to return a small object. It is set only while the store counts as slow.
	Delay time.Duration `json:"delay_ns,omitempty"`
	// Checking reports that the broker cannot tell yet whether the store is slow.
	Checking bool `json:"checking,omitempty"`
}

// TierProblemKind says what is wrong with a partition.
type TierProblemKind string

// The kinds of problems.
const (
	TierBehind    TierProblemKind = "upload"    // uploads or deletions fail, or do not keep up
	TierRetention TierProblemKind = "retention" // the controller refuses to raise the start
	TierMismatch  TierProblemKind = "mismatch"  // the metadata is older than the store
	TierDamaged   TierProblemKind = "damaged"   // an object is missing or damaged

	// TierUnreadable means that the store works, but does not return an object that it may well have.
	TierUnreadable TierProblemKind = "unreadable"
)

// TierProblem is that of one partition.
type TierProblem struct {
	Topic     string          `json:"topic"`
	Partition int32           `json:"partition"`
	Kind      TierProblemKind `json:"kind"`
	Message   string          `json:"message"`
	Since     time.Time       `json:"since"`
}

// TierOperation is what a TierRequest asks for.
type TierOperation string

// The operations. Those that adopt need Alter on the cluster, the others Describe.
const (
	// TierStatus describes the store and the partitions that the broker leads, of Topic or of all topics.
	TierStatus TierOperation = "status"
	// TierVerify checks some objects of a partition, from the offset From on.
	TierVerify TierOperation = "verify"
	// TierStrays lists the directories in the store that the metadata does not know.
	TierStrays TierOperation = "strays"
	// TierAdopt makes the newest manifest of a partition in the store its current one.
	TierAdopt TierOperation = "adopt"
	// TierAdoptStore makes the broker's store that of the cluster, if the cluster has no objects.
	TierAdoptStore TierOperation = "adopt-store"
)

// Changes tells whether the operation changes the cluster, unless it is a dry run. That is assumed of all
// that are not listed here, so that a new operation needs Alter on the cluster until it is.
func (o TierOperation) Changes() bool { return o != TierStatus && o != TierVerify && o != TierStrays }

// TierRequest is a request of gregor tier, or of the console.
type TierRequest struct {
	Operation TierOperation `json:"operation"`
	Topic     string        `json:"topic,omitempty"`
	Partition int32         `json:"partition,omitempty"`
	From      int64         `json:"from,omitempty"`
	Read      bool          `json:"read,omitempty"` // verify every batch
	DryRun    bool          `json:"dry_run,omitempty"`
}

// TierResponse has Error, or the fields of its operation.
type TierResponse struct {
	Error      string          `json:"error,omitempty"`
	Tier       *Tier           `json:"tier,omitempty"` // nil: the broker has no store
	Partitions []TierPartition `json:"partitions,omitempty"`
	Deleting   []string        `json:"deleting,omitempty"` // deleted topics whose objects are still there
	Strays     []string        `json:"strays,omitempty"`
	Verified   TierVerified    `json:"verified,omitzero"`
	Adopted    *TierAdopted    `json:"adopted,omitempty"` // nil: there is nothing to adopt

	// Topics are the tiered or backed-up topics of which the broker has a replica. They show that no leader has reported a partition.
	Topics []string `json:"topics,omitempty"`
	// Temporary tells that the cause of Error may go away by itself.
	Temporary bool `json:"temporary,omitempty"`
}

// TierPartition is a partition that is tiered or backed up, as its leader sees it.
type TierPartition struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	Tiered      bool   `json:"tiered"`
	Start       int64  `json:"start"`
	LocalStart  int64  `json:"local_start"`
	UploadedEnd int64  `json:"uploaded_end"`
	End         int64  `json:"end"`
	LocalBytes  int64  `json:"local_bytes"`
	RemoteBytes int64  `json:"remote_bytes"`
	Objects     int64  `json:"objects"`
	LagBytes    int64  `json:"lag_bytes"`
}

// TierVerified is the result of one TierVerify.
type TierVerified struct {
	Objects int64    `json:"objects"`
	Bytes   int64    `json:"bytes"`
	Faults  []string `json:"faults,omitempty"`
	// More tells that the next request goes on at the offset Next.
	More bool  `json:"more,omitempty"`
	Next int64 `json:"next,omitempty"`
}

// TierAdopted describes the manifest that a partition takes.
type TierAdopted struct {
	Manifest string `json:"manifest"`
	Start    int64  `json:"start"`
	End      int64  `json:"end"`
	// ReplacesLog tells that the local logs lack or contradict its last records, so that they are emptied.
	ReplacesLog bool `json:"replaces_log,omitempty"`
}
