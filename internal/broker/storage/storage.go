// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"hash/crc32"
	"strconv"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/index"
	"gregor/internal/broker/storage/producer"
)

// Name is a log's name: on disk the directory "topic-partition".
type Name struct {
	Topic     string
	Partition int32
}

// String returns the name of the log's directory.
func (n Name) String() string { return n.Topic + "-" + strconv.Itoa(int(n.Partition)) }

// LogConfig is the part of a topic's configuration that its log needs. For durations and
// sizes a negative value means "no limit", and zero means zero, unless the field says
// otherwise. The comments name the values of WithDefaults.
// Values beyond a Duration's range must be given as negative.
type LogConfig struct {
	// Create makes the log when it is not on disk (used by Dir.Open only).
	Create bool

	SegmentBytes  int64         // segment.bytes, 1 GiB
	SegmentAge    time.Duration // segment.ms, 7 days
	SegmentJitter time.Duration // segment.jitter.ms, 0
	IndexBytes    int           // segment.index.bytes, 10 MiB
	IndexInterval int           // index.interval.bytes, 4096

	// CompactionAge is a second limit like SegmentAge, which rolls at most one segment in each
	// CompactionRollPause. It is max.compaction.lag.ms for a log that is being compacted, and otherwise 0.
	CompactionAge time.Duration

	// Delete and Compact are cleanup.policy; both false keeps everything.
	Delete, Compact bool
	Retention       time.Duration // retention.ms, 7 days
	RetentionBytes  int64         // retention.bytes; 0: keep nothing; negative: no limit
	FileDeleteDelay time.Duration // file.delete.delay.ms, 1 minute; 0 and negative: at once
	// RollsAtStart makes retention roll the active segment once the log start offset lies inside it.
	RollsAtStart bool
	// Tiered makes Retention and RetentionBytes the local ones; see tiered.go.
	Tiered bool

	// Durable logs are flushed after every append by the directory's group
	// commit. Others follow FlushMessages and FlushEvery only.
	Durable       bool
	FlushMessages int64         // flush.messages; 0 and negative: never
	FlushEvery    time.Duration // flush.ms; negative: never
	// AllButOne is gregor.flush.replicas=all-but-one: records may be committed before this log has flushed them (all_but_one.go).
	AllButOne bool
	// EverAllButOne is set with AllButOne, and stays set for the life of the topic. After the end of AllButOne, committed records may
	// still be unflushed, and a leader with old metadata may commit more.
	EverAllButOne bool

	ProducerExpiry time.Duration // producer.id.expiration.ms, 1 day
	// Reserve marks the metadata log. It may use the directory's reserved space when the disk is
	// full, and has a committer of its own. The value must not change while the log is open.
	Reserve bool

	// These are read by compaction only.
	DeleteRetention  time.Duration // delete.retention.ms, 1 day
	MinCompactionLag time.Duration // min.compaction.lag.ms, 0
	MaxCompactionLag time.Duration // max.compaction.lag.ms; 0 and negative: never
	MinDirtyRatio    float64       // min.cleanable.dirty.ratio, 0.5
	MaxBatchBytes    int           // max.message.bytes
}

// Origin says who appends, which decides how much is checked.
type Origin = producer.Origin

const (
	// Client appends are checked by all rules for producers.
	Client = producer.Client
	// Coordinator appends have producer ids but no sequences.
	Coordinator = producer.Coordinator
	// Replication appends carry their offsets and epochs and were checked by
	// the leader.
	Replication = producer.Replication
)

// Append holds the options of an append.
type Append struct {
	LeaderEpoch int32
	Origin      Origin
	// TxnVersion is the transaction version of a marker (0, 1 or 2), used
	// when Origin is Coordinator and the batch is a control batch.
	TxnVersion int16
	// Guarded requires that the first batch of a transaction comes with the verification
	// guard that BeginTxn returned.
	Guarded bool
	Guard   uint64
	// CallerCommits leaves it to the caller to start the commit, by Dir.Commit.
	CallerCommits bool
	// Verified promises that the checksums of the batches are right, so that the journal need not read them again.
	Verified bool
	// AwaitsCommit says that a durable log's records are not acknowledged before they are flushed, with LogConfig.AllButOne
	// by enough replicas. Until this log has flushed them, a kill may lose them. Without it they are in the file when the append
	// returns, and so is everything before them.
	AwaitsCommit bool
	// TimesRight is set if the log from which the batches are replicated vouches for them; see Log.TimesRight.
	TimesRight bool
	// History is that of the log from which the batches are replicated.
	History History
	// Refusal, if not nil, is returned instead of writing, unless the batch is a duplicate or has a wrong sequence or epoch.
	// A conditional append that is sent again would otherwise conflict with its own record.
	Refusal error
}

// Appended is the result of an append. For a duplicate, First and Last are those of the
// original, and the request must wait until Last is committed.
type Appended struct {
	First, Last int64 // Last is the last offset, inclusive
	LogStart    int64
	// Timestamp is the original's maximum timestamp when Duplicate.
	Timestamp int64
	Duplicate bool
}

// Slice is a range of whole batches in a file. Release must be called once; until then the
// file stays open and is not deleted. A zero Slice is empty.
type Slice struct {
	File vfs.File
	Off  int64
	N    int
	// Bytes, when not nil, holds the data instead of File.
	Bytes []byte
	// Path is the path of the file, for messages.
	Path string
	// First is the base offset of the first batch and Next the offset after
	// the last one; the next read goes on at Next.
	First, Next int64
	// NoEmptyBatches is set if every batch is known to have a record.
	NoEmptyBatches bool
	// Reader is nil unless the batches come from a local log.
	Reader  Rewinder
	Release func()
}

// Rewinder is told that the result of a read was dropped, and that the offsets [from, next) will be read again.
// The log would otherwise see two readers, and keep its new records in the page cache for the first of them.
type Rewinder interface {
	Rewind(from, next int64)
}

// AbortedTxn is an aborted transaction as the transaction index keeps it.
type AbortedTxn = index.AbortedTxn

// ProducerState is one producer as DescribeProducers shows it.
type ProducerState = producer.State

// TimestampOffset is the result of a search by time.
type TimestampOffset struct {
	Offset      int64
	Timestamp   int64
	LeaderEpoch int32
}

// Events are called on storage's goroutines (some with the log's lock held) and
// must not block nor call back into storage, but for Truncated. Any may be nil.
type Events struct {
	// Flushed: everything below end is durable. Called only when end rose.
	Flushed func(l *Log, end int64)
	// Committed: a group commit, or a commit of the metadata log, has succeeded. The two may overlap.
	Committed func(took time.Duration)
	// StartMoved: retention raised the log start offset.
	StartMoved func(l *Log, start int64)
	// Deleted: retention deleted segments. It is called without Log.mu.
	Deleted func(l *Log, d Deletion)
	// Follows tells whether another replica decides where the log starts; see Log.Retain. It is
	// called without a lock.
	Follows func(l *Log) bool
	// HasCopies tells whether other replicas can repair the log. It is called while the log is being opened.
	HasCopies func(l *Log) bool
	// Uploaded returns the offset up to which a tiered log may delete segments. It is called without a lock.
	Uploaded func(l *Log) int64
	// Truncated: the log now ends at end, lower than before. It is called on the goroutine
	// that truncated, without a lock, and may write files.
	Truncated func(l *Log, end int64)
	// Rolled: a new segment begins at base.
	Rolled func(l *Log, base int64)
	// Recovered: a log was opened after an unclean stop.
	Recovered func(l *Log, r Recovery)
	// Corrupt: damage was found. It is reported once for each place.
	Corrupt func(n Name, c *CorruptError)
	// Rebuilt: a damaged or missing derived file (index, snapshot,
	// checkpoint) was rebuilt.
	Rebuilt func(path, reason string)
	// JournalDamaged: a start could not replay all of the journal. What the logs lack below their
	// durable points is reported by Corrupt when they are opened.
	JournalDamaged func(path, reason string)
	// DirFailed: the directory went offline.
	DirFailed func(dir string, err error)
	// NoSpace: the directory's disk became full, or has free space again.
	NoSpace func(dir string, full bool)
	// Shortage: calls wait for descriptors or memory. It is repeated every 30 s while they do.
	Shortage func(dir string, err error)
}

// Deletion is what one round of retention has deleted of a log.
type Deletion struct {
	Segments int
	Bytes    int64
	// From and Start are the log start offset before and after. They are equal if all deleted records were below the start already.
	From, Start int64
	// ByAge tells that the newest of the segments was too old. Otherwise the log was too large, if its start has moved.
	ByAge bool
}

// Recovery is what opening a log after an unclean stop has found. LostEnd, DamagedEnd, LostAll and LostCommits also
// have the findings of earlier starts that have ended before NoteBoot.
type Recovery struct {
	// From is the base offset of the first segment that was recovered. ScannedBytes were read and checked
	// from there on, without the bytes that a recovery checkpoint covers.
	From         int64
	ScannedBytes int64
	// CutBytes is the number of bytes that were removed above the durable point, because
	// they were no whole batches. End is the log end now.
	CutBytes int64
	End      int64
	// LostEnd: the log may end below its former end, so the leader epoch must be raised
	// before this replica leads again. Below the durable point nothing is lost except for
	// Damage.
	LostEnd bool
	// DamagedEnd: no valid batch follows some damage, which therefore hides what the producers wrote last.
	DamagedEnd bool
	// LostAll: the log had durable records, and none of them is left.
	LostAll bool
	// OlderCopy: records are missing, and the leader epochs are not those that the durable point knows. The files are from an
	// earlier time, so the records before the first Damage may include some that were never committed.
	OlderCopy bool
	// LostCommits: the journal was damaged while it may have had the only copy of flushed records and of their durable point.
	LostCommits bool
	// Damage is the damage below the durable point.
	Damage []*CorruptError
}

// SegmentInfo describes a segment for the cleaner and for tools.
type SegmentInfo struct {
	// Base is the first offset it may hold, Next that of the next segment.
	Base, Next      int64
	Bytes           int64
	MaxTimestamp    int64
	OffsetOfMaxTime int64
	LastModified    time.Time // set only if no record has a timestamp, because it costs a system call
	Active          bool      // written to, or not sealed yet
	Path            string
	HasDamage       bool
}

// castagnoli is the table for the CRC-32C checksums in the small files of a directory.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)
