// SPDX-License-Identifier: Apache-2.0

package streams

import "time"

// TimeToLive makes a table delete an entry when stream time reaches the entry's time plus d, so
// that state does not grow indefinitely. An entry has the time of its last record, and an aggregate
// has the greatest time among its records. The deletion is a tombstone, which reaches the changelog
// and everything that is derived from the table. A record whose entry would already have expired is
// dropped.
//
// The wall clock has no effect, so a replay gives the same result. A record with a time in the
// future makes entries expire early: see [Config.MaxTimeAhead].
//
// [TableFrom], [Stream.ToTable] and the aggregations of streams without windows accept this option,
// but not together with [History].
func TimeToLive(d time.Duration) Option { return option("TimeToLive", d) }

// LoadFirst makes a task read a table up to its end before the task processes any other record. So
// a stream's records also find table entries that were written later than the records. The table is
// loaded whenever the task starts, including after a restart or a rebalance. Afterwards the task
// processes all records in time order.
//
// If the table follows a repartition topic, the task waits until the upstream tasks have passed on
// all their input.
//
// Every operator that gives a table a store accepts this option, except [GlobalFrom] and the
// foreign-key joins. The option cannot be combined with [History].
func LoadFirst() Option { return option("LoadFirst", true) }
