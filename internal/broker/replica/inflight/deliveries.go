// SPDX-License-Identifier: Apache-2.0

package inflight

// Deliveries count the unfinished records of a window.
type Deliveries struct {
	Held, Released, Redelivered, Archiving int64
	// Most is the highest delivery count, and MostAt the first offset that has it.
	Most   int16
	MostAt int64
}

// Deliveries visits all runs.
func (w *Window) Deliveries() Deliveries {
	d := Deliveries{Held: w.locked, Archiving: w.archiving}
	for i := range w.runs {
		r := &w.runs[i]
		if r.state.done() {
			continue
		}
		if r.state == Available && r.count > 0 {
			d.Released += r.size()
		}
		if r.count > 1 {
			d.Redelivered += r.size()
		}
		if r.count > d.Most {
			d.Most, d.MostAt = r.count, r.first
		}
	}
	return d
}
