// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"

	"gregor/internal/broker/meta"
)

// RestoreSkip lets the running restore skip damage, and records gaps before a leader leaves them out.
type RestoreSkip struct {
	ID   int64
	Gaps []meta.Gap
}

// skipInRestore always writes a record, whose commit proves to the leader that it knows all gaps.
func skipInRestore(img *meta.Image, s *RestoreSkip) ([]meta.Record, error) {
	restore := img.Restore()
	if restore.ID != s.ID || restore.State != meta.RestoreRunning {
		return nil, errRestoreEnded
	}

	restore.SkipDamaged = true
	records := []meta.Record{meta.RestoreRecord{Restore: restore}}
	for _, g := range s.Gaps {
		records = append(records, meta.RestoreGapRecord{Gap: g})
	}
	return records, nil
}

// recoveredPartBytes keeps each record well below the size of an entry of the metadata log.
const recoveredPartBytes = 32 << 10

func recoveredRecords(point []byte) (records []meta.Record) {
	for part := range slices.Chunk(point, recoveredPartBytes) {
		records = append(records, meta.RecoveredRecord{Part: string(part)})
	}
	return records
}
