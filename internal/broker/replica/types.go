// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/extension"
)

// Isolation bounds what a reader sees.
type Isolation int8

const (
	ReadUncommitted Isolation = 0 // up to the high watermark
	ReadCommitted   Isolation = 1 // up to the last stable offset
	ReadAll         Isolation = 2 // up to the log end: replicas, debugging
)

// NoEpoch, as a request's current leader epoch, asks for no check.
const NoEpoch int32 = -1

// TopicConfig is what a topic's properties (with the broker's defaults) say
// about its partitions. The log takes from Log what concerns the log:
// durability, clean-up and sizes are there.
type TopicConfig struct {
	Log             storage.LogConfig
	MaxMessageBytes int // of one batch: max.message.bytes
	MinISR          int // min.insync.replicas
	// Rules are how a client's records are checked. Now is filled in.
	Rules batch.Rules
	// CheckSchemas, if not nil, also checks a client's batch, and may block for a second. Its errors are
	// those of batch.Validate, or wrap NOT_ENOUGH_REPLICAS to have the batch sent again.
	CheckSchemas func(batch.View) error
	// ReadOnly refuses records, but not markers.
	ReadOnly bool
	// Protected refuses DeleteRecords.
	Protected bool
	// Keys is the value of gregor.keys.
	Keys config.KeyMode
	// AcceptedLosses has the offsets of gregor.accepted.losses, by partition.
	AcceptedLosses map[int32]missing.Set
	// CanAcceptLosses is set if the controller lets the operator change that setting.
	CanAcceptLosses bool
	// SkippedByRestore has the offsets that the cluster's latest restore has left out, by partition.
	SkippedByRestore map[int32]missing.Set
	// Partitions is the number of partitions of a conditional topic, which never changes. It is 0 for other topics.
	Partitions int32
	// Import is the state of a topic whose batches come from elsewhere, or nil; see import.go.
	Import *meta.Import
	// Remote says what goes to the store; see tiered.go. Log has the local retention of a tiered topic, and these the total one.
	Remote                      config.RemoteTopic
	RetentionMs, RetentionBytes int64
	// GroupRetention names the groups for which RetentionMs waits. Log then has no retention by age; see finished.go.
	GroupRetention config.GroupRetention
}

// Origin is who appends.
type Origin int8

const (
	// FromClient: everything is checked as untrusted.
	FromClient Origin = iota
	// FromCoordinator: batches that this node built, control batches among
	// them.
	FromCoordinator
)

// AppendOptions go with an append.
type AppendOptions struct {
	Origin Origin
	// ExpectedEpoch refuses the append unless this node leads in exactly that
	// leader epoch; NoEpoch does not ask. (0 is a real epoch.)
	ExpectedEpoch int32
	// NoZstd refuses zstd, for produce requests before version 7.
	NoZstd bool
	// Guard is what BeginTxn gave, for the first batch of a transaction.
	// Unguarded does without.
	Guard     uint64
	Unguarded bool
	// TxnVersion is the transaction version of a marker.
	TxnVersion int16
	// CallerCommits promises to start Result.Uncommitted before the caller waits for anything.
	CallerCommits bool
	// Pacer lets the append wait while the disk is behind. With nil it never does.
	Pacer Pacer
	// Turn is shared by the appends of a request. It may be nil.
	Turn *Turn
	// Rights is asked if the batch has conditions, whose outcome tells which keys exist. With nil they are refused.
	Rights ReadRights
}

// Result of an append.
type Result struct {
	BaseOffset    int64 // of the first batch; of the original for a duplicate
	LastOffset    int64 // of the last batch, inclusive
	LogAppendTime int64 // -1 unless the topic stamps
	LogStart      int64
	LeaderEpoch   int32
	Duplicate     bool

	// Uncommitted is what the caller must start after an append with CallerCommits.
	Uncommitted Commit
}

// Commit runs the commit of this append alone.
func (r Result) Commit() { r.Uncommitted.Run() }

// ReadRequest asks for records.
type ReadRequest struct {
	From               int64
	MaxBytes           int
	MinOne             bool // return one whole batch even over MaxBytes
	Isolation          Isolation
	CurrentLeaderEpoch int32 // NoEpoch: no check
	// LastFetchedEpoch is the leader epoch of the record before From, NoEpoch:
	// unknown. It finds logs that have diverged.
	LastFetchedEpoch int32
	// Follower is who reads, when it is a replica: it has everything below
	// From. nil: a client, or a replica whose position was taken already.
	Follower *FollowerPosition
	// Copies: the records go to Replica, which may be throttled.
	Copies  bool
	Replica int32
	// Recheck also checks the bytes that were appended or checked a moment ago.
	Recheck bool
	// AnyReplica lets a follower answer (KIP-392).
	AnyReplica bool
	Rack       string // of a consumer that may be sent elsewhere; "": it may not
	// Key asks for the records of one key. A topic without gregor.keys ignores it.
	Key *KeyRead
	// Scattered tells the store not to read ahead, because the next read will be elsewhere.
	Scattered bool
	// Plain makes ReadPastEmptyBatches omit empty batches; see plain_read.go.
	Plain bool
}

// Read is what a partition has for a reader. Slice.Release must be called once
// when it is not nil.
type Read struct {
	Slice         storage.Slice
	HighWatermark int64
	LastStable    int64
	LogStart      int64
	LogEnd        int64
	// Bound is the end that the isolation level may read, see AwaitReadable.
	Bound     int64
	Aborted   []storage.AbortedTxn
	Diverging *EpochEnd // when set there are no records
	// Nearer, when set, is a replica that the reader should ask instead; there
	// are no records then.
	Nearer *int32
	// Rest, when set, is how long a throttle holds back the records that there
	// are.
	Rest time.Duration
	// Cold tells that From is below the local start. Pending is set if there are no records only because they are being
	// downloaded: then the empty Slice is no gap.
	Cold    bool
	Pending Pending
	// Restart comes with OFFSET_MOVED_TO_TIERED_STORAGE.
	Restart *Restart
	// Compaction is set for a follower of a partition that is compacted, or that copies records from when it was.
	Compaction Compaction
	// History comes with the records for a follower.
	History storage.History
	// TimesRight tells a follower that the timestamps in these batch headers are right, so that it need not decompress them.
	TimesRight bool
	// Page is set if Slice has only the records of ReadRequest.Key. Pending may then come with records.
	Page *extension.KeyPage
	// Joined is set if Slice is a copy of several reads; see ReadPastEmptyBatches.
	Joined bool
	// Shortened is set if a plain read has omitted a part of what it has read. Waiting may not make such a read larger.
	Shortened bool
}

// EpochEnd is where a leader epoch ends in this log.
type EpochEnd struct {
	Epoch int32
	End   int64 // exclusive; -1 with Epoch -1: not known
}

// RecordErrors refuses a batch for the sake of some of its records. Err is
// INVALID_RECORD or INVALID_TIMESTAMP, and errors.As finds it.
type RecordErrors struct {
	Err     *kerr.Error
	Message string
	Records []RecordError
}

// RecordError is about the record with the given place in its batch.
type RecordError struct {
	Index   int32
	Message string
}

func (e *RecordErrors) Error() string { return fmt.Sprintf("%s: %s", e.Err.Message, e.Message) }
func (e *RecordErrors) Unwrap() error { return e.Err }
