// SPDX-License-Identifier: Apache-2.0

package logload

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/drawn"
	"gregor/internal/testing/sim/logmodel"
)

// The model only says what compaction and retention may remove. The checks of this file require that
// both do remove it, and that the disks hold little else.

const (
	// dirOverhead has room for the reserve, the journal and the space ahead of busy logs.
	dirOverhead = 48 << 20
	// blockBytes is what a file may take beyond its content.
	blockBytes = 4096
	// copiesOnDisk allows for a log, a moved or downloaded copy, and segments that await their deletion.
	copiesOnDisk = 4
)

// CheckDiskUse returns an error if files take more than limit, not counting one block of each.
func CheckDiskUse(files map[string]int64, limit int64) error {
	var used int64
	var largest string
	for name, size := range files {
		used += max(size-blockBytes, 0)
		if size > files[largest] {
			largest = name
		}
	}
	if used > limit {
		return fmt.Errorf("disk use: %d files take %d bytes, want at most %d; %s takes %d", len(files), used, limit, largest, files[largest])
	}
	return nil
}

// checkDiskUse compares each node's files with all records that were ever written.
func (w *Workload) checkDiskUse() {
	limit := int64(w.world.Dirs) * dirOverhead
	for _, p := range w.partitions() {
		for _, l := range p.histories {
			limit += copiesOnDisk * l.MaxSize()
		}
	}

	for _, node := range w.world.nodes() {
		if err := CheckDiskUse(w.cluster.Files(node), limit); err != nil {
			w.fail(fmt.Errorf("node %d: %w", node, err))
		}
	}
}

// finishUpkeep makes all records due for compaction and then for retention, and waits for each result.
func (w *Workload) finishUpkeep() {
	if w.failed() {
		return
	}

	if simulation, ok := w.cluster.(Simulation); ok {
		simulation.EndPauses() // With a second for each of its small segments, one cleaning can take minutes.
	}

	// A slow move pauses compaction, and a tiny map needs thousands of passes over a long log.
	change := drawn.Change{moveRateSetting: drawn.Unset}
	for _, p := range w.partitions() {
		w.endTransactions(p)
		if p.log().End() > 100 {
			change[loadFactorSetting] = "0.9"
		}
	}
	w.configure(kmsg.ConfigResourceTypeBroker, "", change)

	if w.world.Compaction {
		w.finishCompaction()
	}
	w.finishRetention()
}

func (w *Workload) endTransactions(p *partition) {
	x := w.newWriter(p)
	defer x.client.close()
	for _, txn := range p.log().Open() {
		x.endTxn(txn)
	}
}

func (w *Workload) finishCompaction() {
	change := drawn.Change{
		"cleanup.policy": "compact", "min.compaction.lag.ms": "0", "max.compaction.lag.ms": "500", "file.delete.delay.ms": "0",
	}
	var compacted []*partition
	for _, t := range w.topics {
		if !t.settings().Tiered {
			w.amend(t, logmodel.Policy{Compact: true}, change)
			compacted = append(compacted, t.partitions...)
		}
	}

	for _, p := range compacted {
		for _, node := range w.viewOf(p).replicas {
			w.persist(w.admin, fmt.Sprintf("compact %s on node %d", p, node), func() error {
				start, err := w.listOffset(p, earliest)
				if err != nil {
					return err
				}

				// The first batch may have records below the start offset. Those are deleted already, and need no compaction.
				offsets := slices.DeleteFunc(w.offsetsOf(p, node), func(offset int64) bool { return offset < start })
				err = w.verify(p, func(l *logmodel.Log) error { return l.CheckCompacted(offsets) })
				if err != nil {
					time.Sleep(time.Second) // Each attempt reads the whole replica.
				}
				return err
			})
			w.locked(func() { w.counts.CompactedReplicas++ })
		}
	}
}

func (w *Workload) finishRetention() {
	for _, t := range w.topics {
		change := drawn.Change{"cleanup.policy": "delete", "local.retention.bytes": "-2", "file.delete.delay.ms": "0"}
		maps.Copy(change, pick(w.dice, drawn.Change{"retention.ms": "1"}, drawn.Change{"retention.bytes": "0"}))
		w.amend(t, logmodel.Policy{Delete: true, Tiered: t.settings().Tiered}, change)
	}

	for _, p := range w.partitions() {
		w.persist(w.admin, "expire "+p.String(), func() error {
			start, err := w.listOffset(p, earliest)
			if err == nil && start != p.log().End() {
				return fmt.Errorf("the log starts at offset %d, want %d", start, p.log().End())
			}
			return err
		})
	}
	for _, node := range w.world.nodes() {
		w.persist(w.admin, fmt.Sprintf("free the disks of node %d", node), func() error { return w.checkEmptied(node) })
	}
}

// checkEmptied returns an error while a node has a segment with records, also in the folder of a deleted or moved log.
func (w *Workload) checkEmptied(node int32) error {
	for name, size := range w.cluster.Files(node) {
		folder, file := filepath.Dir(name), filepath.Base(name)
		isInLog := slices.Contains(w.cluster.Dirs(node), filepath.Dir(folder)) &&
			slices.ContainsFunc(w.topics, func(t *topic) bool { return strings.HasPrefix(filepath.Base(folder), t.name+"-") })
		// Recovery keeps what it has cut off for the operator.
		isSegment := strings.Contains(file, ".log") && !strings.HasSuffix(file, ".cut")
		if isInLog && isSegment && size > 0 {
			return fmt.Errorf("%s still takes %d bytes", name, size)
		}
	}
	return nil
}
