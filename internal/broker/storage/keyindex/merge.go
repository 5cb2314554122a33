// SPDX-License-Identifier: Apache-2.0

package keyindex

import (
	"math"
	"slices"

	"gregor/internal/base/vfs"
)

const (
	// A merge of more entries than this many new runs have belongs to largeMergeLane.
	largeMergeRuns = 32
	// After each mergeStepBytes, a merge checks whether it should go on.
	mergeStepBytes = 4 << 20
)

// merge is the step of smallMergeLane and largeMergeLane.
func (j job) merge(l lane) (more bool, err error) {
	x, b := j.x, j.source.Bounds()
	least, most := int64(0), int64(largeMergeRuns*j.indexer.tuning.RunEntries)
	if l == largeMergeLane {
		least, most = most, math.MaxInt64
	}

	x.mu.Lock()
	x.dropLocked(func(p piece) bool { return p.Next <= b.Start || p.run.extent().isOutdated(b) })
	inputs := planMerge(x.pieces, b.Start, least, most)
	x.markLocked(inputs, func(p *piece) { p.isMerging = true })
	obsolete := x.obsolete
	x.obsolete = nil
	x.mu.Unlock()

	for _, name := range obsolete {
		_ = x.removeFile(j.path(name)) // Otherwise the next load removes it.
	}
	if len(inputs) == 0 {
		return false, nil
	}

	m := merging{job: j, inputs: slices.Clone(inputs)}
	m.inputs[0].First = max(inputs[0].First, b.Start)
	err = m.run()

	x.mu.Lock()
	defer x.mu.Unlock()
	x.markLocked(inputs, func(p *piece) { p.isMerging = false })
	x.mayBeStale.Store(true) // An input may have become stale meanwhile.
	return true, err
}

// merging is one merge. It does not read the log, so a change of other offsets does not end it.
type merging struct {
	job
	inputs []piece
}

func (m *merging) run() error {
	e := extent{Span: Span{m.inputs[0].First, m.inputs[len(m.inputs)-1].Next}, sparseFrom: math.MaxInt64}
	var entries int64
	for _, p := range m.inputs {
		part := p.run.extent().part(p.Span)
		e.logBytes += part.logBytes
		e.sparseFrom = min(e.sparseFrom, part.sparseFrom)
		entries += min(p.run.Entries, p.length())
	}

	base, last := entryRange(m.inputs)
	return m.addRun(m.newRun(e, base, last), entries, m.write, m.hasInputs)
}

// hasInputs tells whether all inputs are still in use, and so were not invalidated.
func (m *merging) hasInputs() bool {
	pieces := m.x.snapshot().pieces
	return !slices.ContainsFunc(m.inputs, func(p piece) bool { return !hasRun(pieces, p.run) })
}

// mergeInput is a cursor that leaves out the entries below an offset.
type mergeInput struct {
	*cursor
	first int64
}

func (m *merging) write(w *runWriter, out vfs.File) error {
	if inBackground := m.x.config.InBackground; inBackground != nil {
		w.file = inBackground(out)
	}

	var inputs []mergeInput
	for _, p := range m.inputs {
		f, err := m.x.config.Files.FS().Open(m.path(p.run.name))
		if err != nil {
			m.dropDamaged(p.run, err)
			return errOvertaken
		}
		defer func() { _ = f.Close() }()
		inputs = append(inputs, mergeInput{p.run.newCursor(f), p.First})
		if inputs, err = m.advance(inputs, len(inputs)-1); err != nil {
			return err
		}
	}

	for checked := int64(0); len(inputs) > 0; {
		lowest, hash := 0, inputs[0].hash // Among equal hashes, the first input has the lowest offsets.
		for i, input := range inputs {
			if input.hash < hash {
				lowest, hash = i, input.hash
			}
		}

		err := w.add(inputs[lowest].entry)
		if err == nil {
			inputs, err = m.advance(inputs, lowest)
		}
		if err == nil && w.run.size-checked >= mergeStepBytes {
			checked, err = w.run.size, m.checkWanted()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// advance moves an input to its next entry, or removes it at its end.
func (m *merging) advance(inputs []mergeInput, i int) ([]mergeInput, error) {
	input := inputs[i]
	for input.next() {
		if input.offset >= input.first {
			return inputs, nil
		}
	}

	if input.err != nil {
		m.dropDamaged(input.run, input.err)
		return nil, errOvertaken
	}
	return slices.Delete(inputs, i, i+1), nil
}

func (m *merging) checkWanted() error {
	if !m.hasInputs() {
		return errOvertaken
	}
	if !m.source.HasRoom(mergeStepBytes) {
		return errNoRoom
	}
	return m.ctx.Err()
}
