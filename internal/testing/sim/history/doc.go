// SPDX-License-Identifier: Apache-2.0

// Package history checks what clients of a cluster saw: which of their records were
// acknowledged, and which records they read, where and in what order. It does not depend
// on the cluster: simulations and tests of real processes use it. The anomalies are those
// of Jepsen's Kafka workload, and some that depend on the order of events in time:
//
//	lost              an acknowledged record is missing, and later ones are there
//	unseen            an acknowledged record was not read: the end of the log is missing
//	duplicate         a record of an idempotent producer is at two offsets
//	inconsistent      two records have the same offset
//	phantom           a record was never sent, or was rejected
//	skipped poll      a consumer skipped a record that is in the log
//	nonmonotonic poll a consumer got an offset below its position
//	nonmonotonic send a later record of a producer has a lower offset
//	overtaken         a record has a lower offset than one that was acknowledged before
//	                  it was sent
//	fallen end        an end offset is below one that this leader, or one before it, returned
//	lost commit       a group's offset is below one whose commit was acknowledged
//
// Transactions have a history of their own (Txns, CheckTxns) and these anomalies:
//
//	aborted read        a read_committed consumer got a record that was not committed
//	early read          it got one before its commit was requested
//	torn                only a part of a transaction's records and offsets was committed
//	lost transaction    the commit was acknowledged, and all records are missing
//	repeated            an input has more outputs than it must have
//	skipped input       it has fewer, and the group's offset is above it
//	unfinished input    the group's offset is not above it
//	vanished            a read_committed consumer got a record that is missing in the end
//	zombie              a fenced instance wrote or committed a record
//	hanging transaction a transaction never ends
//
// Record values are unique within a history and identify the records. Offsets may have
// gaps, because of compaction and transaction markers: a gap is an anomaly only if a record
// in it is known.
//
// Times are those of a logical clock, which advances at the beginning and at the end of each
// operation of a client.
//
// Recorder may be used by any goroutine; its mutex is a leaf. History is plain data, and
// Check a pure function.
package history
