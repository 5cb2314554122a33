// SPDX-License-Identifier: Apache-2.0

package coord

import "gregor/internal/protocol/batch"

// build makes a batch of records with the timestamp now (ms). The log sets base offset and
// leader epoch. The bytes are valid until the next use of the builder.
func build(b *batch.Builder, records []Record, in *InTxn, now int64) (batch.View, error) {
	b.Reset()
	if in != nil {
		b.SetProducer(in.Producer.ID, in.Producer.Epoch, batch.NoSequence)
		b.SetTransactional(true)
	}
	for _, r := range records {
		b.Append(now, r.Key, r.Value)
	}
	return b.Bytes()
}

// marker makes the control batch of a marker.
func marker(m *Marker, now int64) batch.View {
	kind := batch.Abort
	if m.Commit {
		kind = batch.Commit
	}
	return batch.EndTxnMarker(kind, now, m.Producer.ID, m.Producer.Epoch, m.CoordinatorEpoch)
}
