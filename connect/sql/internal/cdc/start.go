// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"fmt"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/offset"
)

// start says how a task begins.
type start struct {
	from     offset.Offset // Its Snapshot is nil if no snapshot is to be taken.
	newSlot  bool          // Then from has no position yet.
	dropSlot bool
	gap      string // If it is not empty, it says why changes are lost, which the snapshot makes up for.

	beginsCopy  bool             // It is set if the topics of an exact copy were checked for earlier records.
	definitions []connect.Record // They are stored with the first offset.
}

// decideStart compares the stored offset and the slot, each of which may be nil.
func (o *options) decideStart(stored *offset.Offset, slot *slotState, logEnd offset.LSN) (start, error) {
	s := start{newSlot: slot == nil || slot.isLost(), dropSlot: slot != nil && slot.isLost()}
	var remedy string
	s.gap, remedy = o.findGap(stored, slot, logEnd)
	if s.gap != "" && o.ExactCopy {
		return s, connect.Permanent(fmt.Errorf("%s, so a copy may lack deletes. To copy the tables anew, stop the connector, "+
			"reset its offsets, and delete its slot, its topics and the copies", s.gap))
	}
	if s.gap != "" && o.snapshot != snapshotWhenNeeded && o.snapshot != snapshotAlways {
		return s, connect.Permanent(fmt.Errorf("%s, so changes may be lost. To read the tables again, set snapshot.mode=when_needed; "+
			"rows that were deleted meanwhile then stay in the topics. %s", s.gap, remedy))
	}
	if stored != nil && s.gap == "" {
		s.from = *stored
	}
	if !s.newSlot {
		s.from.Commit = max(s.from.Commit, slot.Confirmed)
	}
	switch {
	case o.snapshot == snapshotNever:
		s.from.Snapshot = nil
	case s.from.Snapshot == nil && (stored == nil || s.gap != "" || o.snapshot == snapshotAlways):
		s.from.Snapshot = &offset.Progress{}
	}
	return s, nil
}

func (o *options) findGap(stored *offset.Offset, slot *slotState, logEnd offset.LSN) (gap, remedy string) {
	const accept = "set offset.mismatch.strategy=trust_slot"
	create := fmt.Sprintf("SELECT pg_create_logical_replication_slot('%s', 'pgoutput');", o.slot)
	switch {
	case slot != nil && slot.isLost():
		return fmt.Sprintf("the server has invalidated the slot %s, as it does beyond max_slot_wal_keep_size", o.slot),
			fmt.Sprintf("To continue without them, %s and run: SELECT pg_drop_replication_slot('%s'); %s", accept, o.slot, create)
	case stored == nil:
		return "", ""
	case slot == nil:
		return fmt.Sprintf("the connector has an offset, but the slot %s does not exist, as after a failover without slot.failover", o.slot),
			fmt.Sprintf("To continue without them, %s and run: %s", accept, create)
	case stored.Reach() > logEnd:
		return fmt.Sprintf("the offset %v lies beyond the end of the server's log at %v, as after a restore or a failover", stored.Reach(), logEnd),
			"To continue without them, reset the connector's offsets and set snapshot.mode=no_data."
	case slot.Confirmed > stored.Reach() && !o.trustSlot:
		return fmt.Sprintf("the slot %s is at %v, ahead of the offset %v", o.slot, slot.Confirmed, stored.Reach()),
			"If nothing is missing, as when Debezium's driver has advanced an idle slot, " + accept + "."
	}
	return "", ""
}
