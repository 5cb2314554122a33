// SPDX-License-Identifier: Apache-2.0

package task

// SkippedRecords returns how many bad records the task has skipped. Acked does not tell them from records that a transform has
// filtered out, so the sources that delete their input ask for this.
func (a *attempt) SkippedRecords() int64 { return a.stats.get(recordsSkipped) }
