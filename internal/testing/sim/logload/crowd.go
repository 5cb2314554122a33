// SPDX-License-Identifier: Apache-2.0

package logload

import (
	"cmp"
	"slices"
	"sync"

	"gregor/internal/testing/drawn"
	"gregor/internal/testing/sim/logmodel"
)

// crowdSize is the number of producers in a crowd.
const crowdSize = 40

// crowd lets many producers write one batch each at the same moment, while the broker compresses.
// Their offsets tell the model in which order the batches were appended.
func (w *Workload) crowd() {
	t := pick(w.dice, w.topics...)
	change := drawn.Change{"compression.type": w.examples.Value("compression.type")}
	before := drawn.Change{"compression.type": t.settings().values["compression.type"]}
	w.amend(t, t.settings().Policy, change)
	w.settle()

	type write struct {
		by      *writer
		records []logmodel.Record
		offset  int64
	}
	writes := make([]write, crowdSize)
	var writing sync.WaitGroup
	for i := range writes {
		x := w.newWriter(pick(w.dice, t.partitions...))
		writes[i] = write{by: x, records: x.drawRecords(nil)}
		writing.Go(func() {
			defer x.client.close()
			writes[i].offset, _ = x.produce(w.newProducer(), writes[i].records, -1)
		})
	}
	writing.Wait()

	slices.SortFunc(writes, func(a, b write) int { return cmp.Compare(a.offset, b.offset) })
	for _, done := range writes {
		w.locked(func() { done.by.p.log().Append(done.records...) })
		done.by.expectEnd(done.offset + int64(len(done.records)))
	}
	w.amend(t, t.settings().Policy, before)
}
