// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"strings"

	"gregor/connect/sql/internal/cdc/event"
	"gregor/internal/service/connect/tablesink"
)

// This file decides whether the topic of an exact copy has the rows of its table. It is pure.

// copyFacts is all that the task knows about the copy of one table.
type copyFacts struct {
	definition
	// id has the form SCHEMA.TABLE.
	id string
	// givenUpReason is set if the task does not send the table. givenUpRemedy is set too if a person must act.
	givenUpReason, givenUpRemedy string
	// hasSkipped is set if a record of the table was skipped as an error.
	hasSkipped bool
	// wasInterrupted is set if the topic has records for which the exact copy cannot vouch.
	wasInterrupted bool
	// isHidden is set until the connector has been allowed to look for such records.
	isHidden bool
	// routingToken is set until a user has confirmed the topics that transforms choose, and connector
	// is the name for the command that does so.
	routingToken, connector string
	// hasPassingDoubt is set for an hour after a partition has got the verdict lossIfDetached.
	hasPassingDoubt bool
	// omitsReplicated is set if slot.stream.params leaves out changes that replication has written.
	omitsReplicated bool
	// isInSnapshot is set while the initial snapshot may have more rows of the table.
	isInSnapshot bool
	// awaitsReview is set until this run has compared the table and its new partitions with the catalog.
	awaitsReview bool
}

// judgement is a verdict with the step that ends it. The remedy is empty if nobody needs to act.
type judgement struct {
	tablesink.Verdict
	remedy string
}

// completeness judges a copy. The first matching row decides:
//
//	facts                                                result      needs a person
//	the table was given up                               incomplete  yes
//	a record was skipped                                 incomplete  yes
//	the table has child tables (INHERITS)                incomplete  yes
//	a partition is unlogged                              unknown     yes
//	the topic has records from before an interruption    unknown     yes
//	the topic that a transform chooses may have them     unknown     yes
//	a new partition may have lost rows unseen            unknown     yes
//	an attached partition may have been detached unseen  unknown     yes
//	records may have been skipped without a mark         unknown     yes
//	the stream omits replicated changes                  unknown     no
//	the connector could not look at the topic            unknown     no
//	a snapshot is due or under way                       filling     no
//	no snapshot has been known to cover the whole table  unknown     no
//	the table or a new partition awaits its review       unknown     no
//	anything else                                        complete    no
//
// The last row is reached only with positive evidence: a snapshot has sent all rows to this topic,
// and a review of this run has found nothing since. A new case that cannot be proved gets a row
// with the result unknown.
func (f copyFacts) completeness() judgement {
	const incomplete, unknown = tablesink.CopyIncomplete, tablesink.CopyUnknown
	judge := func(state tablesink.Completeness, reason, remedy string) judgement {
		return judgement{tablesink.Verdict{State: state, Reason: reason}, remedy}
	}

	switch {
	case f.givenUpReason != "":
		return judge(incomplete, f.givenUpReason, f.givenUpRemedy)
	case f.hasSkipped:
		return judge(incomplete, "the source has skipped a row or a change of "+f.id, "remove the cause, and "+event.CopyAnew)
	case f.Child != "":
		return judge(incomplete, lacksChildRows(f.id, f.Child), childRemedy)
	case len(f.Unlogged) > 0:
		return judge(unknown, "the log lacks the changes of unlogged partitions, so the copy of "+f.id+" may differ from the table",
			"run: ALTER TABLE "+strings.Join(f.Unlogged, " SET LOGGED; ALTER TABLE ")+" SET LOGGED; unless "+event.TruncateProperty+
				"=follow is set, the task then fails until you copy the table anew")
	case f.wasInterrupted:
		return judge(unknown, "the topic of "+f.id+" has records of an earlier copy, and may lack deletes",
			"if "+surplusRemedy)
	case f.routingToken != "":
		return judge(unknown, "the topics that the source's transforms choose may have records of an earlier copy, and may lack deletes",
			"if those topics were new or the copies equal their tables, run: gregor connect set "+f.connector+" "+confirmProperty+"="+f.routingToken)
	case f.MayHaveSurplus:
		return judge(unknown, surplusReason(f.id, "a new partition may have been truncated or removed"),
			"if "+surplusRemedy+". If the copy is written by iceberg-sink from a topic with one partition, set "+
				event.TruncateProperty+"=follow instead")
	case f.hasPassingDoubt:
		return judge(unknown, surplusReason(f.id, "an attached partition was written"),
			"that does no harm unless the partition was detached in between. If it was, and "+surplusRemedy)
	case f.MayHaveSkipped:
		return judge(unknown, "the source may have skipped a row or a change of "+f.id+" without recording it",
			"if the copy differs from the table, or the log or the dead letter queue shows such a record, "+event.CopyAnew)
	case f.omitsReplicated:
		return judge(unknown, "slot.stream.params leaves out the changes that replication has written", "")
	case f.isHidden:
		return judge(unknown, "the source has not been allowed to look for earlier records in the topic of "+f.id, "")
	case f.Unread:
		return judge(tablesink.CopyFilling, "the source is reading "+f.id+" again", "")
	case f.isInSnapshot:
		return judge(tablesink.CopyFilling, "the source has not finished its snapshot", "")
	case !f.IsWhole:
		return judge(unknown, notWholeReason, "")
	case f.awaitsReview:
		return judge(unknown, unreviewedReason, "")
	}
	return judge(tablesink.CopyComplete, "", "")
}

const (
	notWholeReason   = "the source has no record of a snapshot of the whole table"
	unreviewedReason = "the source has yet to check its tables"

	childRemedy   = "capture the child tables instead of their parent"
	surplusRemedy = "the copy has more rows than the table, " + event.CopyAnew
)

func lacksChildRows(id, child string) string {
	return "the topic of " + id + " lacks the rows of its child tables (INHERITS), such as " + child
}

func surplusReason(id, cause string) string {
	return "it is unknown whether the copy of " + id + " has surplus rows, as " + cause + " before the task could check it"
}
