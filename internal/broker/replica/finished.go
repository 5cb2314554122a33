// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// This file has what package finished needs of a leader, to apply retention that waits for groups.

// markerBytes bounds the read of SkipMarkers, which finds about 200 markers in it.
const markerBytes = 16 << 10

// SkipMarkers returns the offset after the transaction markers that begin at from, but no higher one than upTo. A consumer
// commits the offset after its last record, so a marker would otherwise be reported as unfinished for as long as the partition
// is idle. An error ends the search, like a record.
func (p *Partition) SkipMarkers(from, upTo int64) int64 {
	log := p.log.Load()
	if log == nil || from >= upTo {
		return from
	}
	slice, err := log.ReadRechecked(from, upTo, markerBytes, false)
	if err != nil || slice.N == 0 {
		return from
	}
	defer slice.Release()

	var batches BatchReader
	for batches.Reset(slice); batches.More(); {
		v, err := batches.Next()
		// Another replica may have the records of a gap before the marker.
		if err != nil || !v.Attributes().Control() || v.BaseOffset() != from {
			break
		}
		from = v.NextOffset()
	}
	return from
}

var errSettingsChanged = errors.New("the settings of the topic have changed")

// RaiseStart raises the log start offset, if this node still leads in the epoch and with the settings by which the caller has decided.
func (p *Partition) RaiseStart(offset int64, epoch int32, settings *TopicConfig) error {
	p.roleMu.RLock()
	defer p.roleMu.RUnlock()
	if p.role.Load().epoch != epoch {
		return kerr.NotLeaderForPartition
	}
	if p.config.Load() != settings {
		return errSettingsChanged
	}
	_, err := p.raiseStartAsLeader(offset)
	return err
}
