// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"

	"gregor/streams/internal/format"
	"gregor/streams/internal/plan"
)

// maxMetadata is the default of the broker's offset.metadata.max.bytes.
const maxMetadata = 4096

// Besides the operators' marks, the offset metadata has these if there is room.
const (
	timeOffsetMark = "/o" // the offset of the source's record with the greatest time
	formSuffix     = "/f" // after the name of a store: its shape, and whether its changelog has records
)

// A form has the bit formLogged, the kind of the shape above it, the bit formGaps, and the size from formSizeShift on.
// A committed form may have formGaps, which means nothing.
const (
	formLogged    = 1
	formGaps      = 1 << 7
	formSizeShift = 8
)

func formOf(s plan.Shape) int64 { return s.Size<<formSizeShift | int64(s.Kind)<<1 }

func shapeOf(form int64) plan.Shape {
	return plan.Shape{Kind: plan.ShapeKind(form&^formGaps) >> 1, Size: form >> formSizeShift}
}

// Mark returns a number that is committed with the offsets. It begins at -1.
// If the sources were committed with different values, the greatest counts.
func (t *Task) Mark(name string) *int64 {
	if t.marks[name] == nil {
		value, ok := t.initial[name]
		if !ok {
			value = -1
		}
		t.marks[name] = &value
	}
	return t.marks[name]
}

// TimeMark is Mark for a time, which begins anew if the committed one is implausible.
func (t *Task) TimeMark(name string) *int64 {
	if t.timeReset || t.implausible(t.initial[name]) {
		delete(t.initial, name)
	}
	return t.Mark(name)
}

// form returns the form that is committed for a store.
func (t *Task) form(s *plan.Store) *int64 {
	name, form := s.Name+formSuffix, formOf(s.Shape)
	if s.Unlogged {
		t.marks[name] = &form // It is never left out, because KnowsStore decides about the only copy.
		return &form
	}
	form |= t.initial[name] & formLogged
	t.forms[name] = &form
	return &form
}

func (t *Task) metadata(in *Input) string {
	m := format.OffsetMetadata{Time: in.time, Marks: map[string]int64{}}
	for name, value := range t.marks {
		m.Marks[name] = *value
	}
	if t.terse {
		return m.String()
	}
	if len(t.marks) > 0 {
		m.Marks[timeOffsetMark] = in.timeOffset
	}
	for name, value := range t.forms {
		m.Marks[name] = *value
	}
	return m.String()
}

// fitMetadata is called when all operators have their marks.
func (t *Task) fitMetadata() {
	t.terse = len(t.metadata(new(Input))) > maxMetadata
	if n := len(t.metadata(new(Input))); n > maxMetadata {
		Abort(fmt.Errorf("the operators need %d bytes of offset metadata, and the limit is %d: shorten the names of stores, or divide the subtopology with Repartition", n, maxMetadata))
	}
}

func committedForms(s *plan.Store, committed map[string]Position) (forms []int64) {
	for _, at := range committed {
		if form, ok := format.ParseOffsetMetadata(at.Metadata).Marks[s.Name+formSuffix]; ok {
			forms = append(forms, form)
		}
	}
	return forms
}

// KnowsStore reports whether the positions were committed by a task with the store. After a reset they were not.
func KnowsStore(s *plan.Store, committed map[string]Position) bool {
	return len(committedForms(s, committed)) > 0
}

// CheckStore returns why a store cannot continue at the committed positions, given the end offset of its changelog.
func CheckStore(s *plan.Store, committed map[string]Position, changelogEnd int64) error {
	forms := committedForms(s, committed)
	if changelogEnd == 0 && len(forms) < len(committed) && !s.Unlogged {
		return nil // A reset has deleted the changelog. Kafka's tool commits only the sources that it is given.
	}
	for _, form := range forms {
		if shape := shapeOf(form); shape != s.Shape {
			return fmt.Errorf("%s: store %q had %v, and now has %v: undo the change, or give the store a new name, with which it begins empty while the others keep their state", s.Site, s.Name, shape, s.Shape)
		}
		if form&formLogged != 0 && changelogEnd == 0 && !s.Unlogged {
			return fmt.Errorf("%s: topic %q, the changelog of store %q, was deleted after the last commit, so results would continue from an empty store: to compute the state again from the input, reset the application together with its input topics; to continue without it, give the store a new name, or reset those topics with --shift-by 0", s.Site, s.Changelog, s.Name)
		}
	}
	return nil
}
