// SPDX-License-Identifier: Apache-2.0

package config

// txnRows are those of transactions and idempotent producers, in the order of their names.
var txnRows = []Property{
	{
		Name: "add.partitions.to.txn.retry.backoff.max.ms", Type: Int, Default: "100", Importance: High,
		Valid: atLeast(0),
		Doc:   "How long the first write of a transaction waits until the one before has its markers. After that the client has to ask again. A client's own AddPartitionsToTxn or AddOffsetsToTxn waits for up to a second, or for this time if it is longer. 0 turns both waits off.",
	},
	{
		Name: "add.partitions.to.txn.retry.backoff.ms", Type: Int, Default: "20", Importance: High, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "First pause between attempts to add a partition to a transaction. There are no attempts here: the request waits, see add.partitions.to.txn.retry.backoff.max.ms.",
	},
	{
		Name: "producer.id.expiration.check.interval.ms", Type: Int, Default: "600000", Importance: Low, Listing: Undocumented, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "How often producers that fell silent are looked for.",
	},
	{
		Name: "producer.id.expiration.ms", Type: Int, Default: "86400000", Importance: Low, Mode: ClusterWide,
		Valid: atLeast(1),
		Doc:   "How long the sequence numbers of a silent producer are remembered.",
	},
	{
		Name: "transaction.abort.timed.out.transaction.cleanup.interval.ms", Type: Int, Default: "10000", Importance: Low, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "How often transactions that took too long are looked for. Here each has a timer of its own.",
	},
	{
		Name: "transaction.max.timeout.ms", Type: Int, Default: "900000", Importance: High,
		Valid: atLeast(1),
		Doc:   "Longest transaction timeout a producer may ask for.",
	},
	{
		Name: "transaction.partition.verification.enable", Type: Boolean, Default: "true", Importance: Low, Mode: ClusterWide,
		Doc: "Check that a partition belongs to the transaction before the first write to it.",
	},
	{
		Name: "transaction.remove.expired.transaction.cleanup.interval.ms", Type: Int, Default: "3600000", Importance: Low,
		Valid: atLeast(1),
		Doc:   "How often expired transactional ids are looked for.",
	},
	{
		Name: "transaction.state.log.load.buffer.size", Type: Int, Default: "5242880", Importance: High,
		Valid: atLeast(1),
		Doc:   "Bytes read at a time when transactions are loaded.",
	},
	{
		Name: "transaction.state.log.min.isr", Type: Int, Default: "2", Importance: High,
		Valid: atLeast(1),
		Doc:   "`min.insync.replicas` of `__transaction_state`.",
	},
	{
		Name: "transaction.state.log.num.partitions", Type: Int, Default: "50", Importance: High,
		Valid: atLeast(1),
		Doc:   "Partitions of `__transaction_state`.",
	},
	{
		Name: "transaction.state.log.replication.factor", Type: Short, Default: "3", Importance: High,
		Valid: atLeast(1),
		Doc:   "Replicas of `__transaction_state`.",
	},
	{
		Name: "transaction.state.log.segment.bytes", Type: Int, Default: "104857600", Importance: High,
		Valid: atLeast(1),
		Doc:   "Segment size of `__transaction_state`.",
	},
	{
		Name: "transaction.two.phase.commit.enable", Type: Boolean, Default: "false", Importance: Low, Standing: NotBuilt,
		Doc: "Permit transactions that an outside coordinator commits.",
	},
	{
		Name: "transactional.id.expiration.ms", Type: Int, Default: "604800000", Importance: High,
		Valid: atLeast(1),
		Doc:   "How long a silent transactional id is remembered.",
	},
}
