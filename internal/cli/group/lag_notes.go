// SPDX-License-Identifier: Apache-2.0

package group

import (
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/base/plural"
	"gregor/internal/client/admin"
)

// lagNotes say where the lag of a group is not the number of records that it is going to read.
type lagNotes struct {
	Incomplete bool     `json:"lag_incomplete,omitempty"`
	Unplaced   int      `json:"uncommitted_partitions,omitempty"`
	Deleted    int64    `json:"deleted_unread,omitempty"`
	BeyondEnd  int      `json:"beyond_end_partitions,omitempty"`
	Left       []string `json:"unsubscribed_topics,omitempty"`
	LeftLag    int64    `json:"unsubscribed_lag,omitempty"`
}

func notesOf(g *admin.Group) lagNotes {
	return lagNotes{
		Incomplete: g.LagIncomplete(), Deleted: g.Deleted(), BeyondEnd: g.BeyondEnd(), Left: g.Left, LeftLag: g.LagOfLeftTopics(),
		Unplaced: g.Unplaced(),
	}
}

// isPartial tells whether the lag may be larger than the sum that is known.
func (n lagNotes) isPartial() bool { return n.Incomplete || n.Unplaced > 0 }

// cell returns a lag for a table. A sum that lacks partitions is never shown as 0.
func (n lagNotes) cell(lag int64) string {
	if n.isPartial() && lag == 0 {
		return "-"
	}
	return strconv.FormatInt(lag, 10)
}

// phrase returns a lag as the end of a sentence about a group.
func (n lagNotes) phrase(lag int64) string {
	switch {
	case !n.isPartial():
		return "lags by " + plural.Count(lag, "record")
	case lag == 0:
		return "its lag is unknown"
	}
	return "lags by at least " + plural.Count(lag, "record")
}

func (n lagNotes) sentences() (all []string) {
	if n.Incomplete {
		all = append(all, "the whole lag is unknown, because the offsets of some partitions are not available")
	}
	if n.Unplaced > 0 {
		all = append(all, fmt.Sprintf("the lag leaves out %s with records, in which the group has not committed an offset yet",
			plural.Count(n.Unplaced, "partition")))
	}
	if n.Deleted > 0 {
		all = append(all, fmt.Sprintf("the lag includes %s that retention or an operator deleted before the group had read them",
			plural.Count(n.Deleted, "record")))
	}
	if n.BeyondEnd > 0 {
		all = append(all, beyondEndNote(n.BeyondEnd))
	}
	if n.LeftLag > 0 {
		all = append(all, fmt.Sprintf("the lag includes %s of %s, to which no member subscribes any more",
			plural.Count(n.LeftLag, "record"), strings.Join(n.Left, ", ")))
	}
	return all
}

func beyondEndNote(partitions int) string {
	return fmt.Sprintf("the lag leaves out %s whose committed offset is beyond the end of the log (see gregor group seek)",
		plural.Count(partitions, "partition"))
}
