// SPDX-License-Identifier: Apache-2.0

// Package takeover starts a node on the log directories of a stopped Kafka node, in a way that can be undone.
//
// Each directory gets a folder, its home, which is a log directory of Gregor with hard links to Kafka's
// segments. None of Kafka's files changes, so removing the homes gives the node back to Kafka.
//
//	Kafka's  --stage-->  gregor.new  --rename-->  gregor.data  --finish-->  Kafka's files are deleted
//	   ^                                               |
//	   +--------------  gregor.undone  <----undo-------+
//
// Invariants:
//
//   - Nothing is written before all checks have passed.
//   - All folders of a node are staged and synced before the first becomes a home. A start that finds one
//     home completes the renames, and never stages again.
//   - All homes of a node are renamed before the first is deleted, and no start accepts such a node.
//   - Kafka's metadata founds a cluster only while the file gregor-takeover-pending exists. The node removes
//     that file before it serves a client.
//
// docs/architecture/takeover.md describes how the nodes of a cluster agree on the metadata and the leaders.
package takeover
