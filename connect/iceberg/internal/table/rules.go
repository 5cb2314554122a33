// SPDX-License-Identifier: Apache-2.0

package table

// rule is one of the safety rules of docs/architecture/iceberg.md that a Writer enforces. The simulation leaves each out
// in turn, to show that it finds the need for it.
type rule int

const (
	ruleSameTable rule = iota + 1
	ruleSameOffsets
	ruleAlwaysSnapshot
	ruleLookForCommit
	ruleKeepFiles
	ruleRenewIndex
	ruleSameInputs
	ruleNoRollback
	ruleNoEqualityDeletes
	ruleLogStart
	ruleSameTopic
	ruleTombstones
	ruleOnePartition
	ruleStoreDeletedKeys
	ruleDeleteOwn
	ruleDeleteOld
	ruleDeleteUnused
	ruleReadAllManifests
	ruleGiveUp
	ruleCommitBeforeDeleting
	ruleKeepRefs
	// rules follows the last one.
	rules
)

// obeys is true except in the simulation.
func (w *Writer) obeys(r rule) bool { return w.omitted != r }
