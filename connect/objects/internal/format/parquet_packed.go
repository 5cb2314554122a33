// SPDX-License-Identifier: Apache-2.0

package format

// This file moves packed values into Parquet columns without making Connect's values of them.

import (
	"slices"

	"github.com/parquet-go/parquet-go"
)

// route leads the packed values of a field to its columns in one file.
type route struct {
	// known is the shape that has packed the values. typed is the field's shape in the file, or nil if the field has no column.
	known, typed *shape
	// position is that of the field among the columns of its object.
	position int
	// omits is set if a value can have a part that no column holds.
	omits bool

	elem    *route
	members []*route // in the order of known.members
	// unfed has the positions of the columns that no member leads to.
	unfed []int
}

func newRoute(known, typed *shape) *route {
	r := &route{known: known, typed: typed}
	switch {
	case typed == nil:
		r.omits = known.kinds != 0
	case known.kinds == sawArray && typed.kinds == sawArray:
		r.elem = newRoute(known.elem, typed.elem)
		r.omits = r.elem.omits
	case known.kinds == sawObject && typed.kinds == sawObject:
		for _, field := range known.members {
			member := newRoute(field, typed.fields[field.key])
			member.position, _ = slices.BinarySearch(typed.keys, field.key)
			r.members, r.omits = append(r.members, member), r.omits || member.omits
		}
		for position, key := range typed.keys {
			if known.fields[key] == nil {
				r.unfed = append(r.unfed, position)
			}
		}
	}
	return r
}

// packedRow is a row that a shredder takes in its packed form. One packedRow serves all rows of a file.
type packedRow struct {
	unpacker
	root *route
	// overflow is the position of OverflowColumn, or -1. No route leads to that column.
	overflow int
	// rest has what the columns do not hold of the last row.
	rest map[string]any
}

func newPackedRow(known, typed *shape, overflowKey string) *packedRow {
	row := &packedRow{root: newRoute(known, typed), overflow: -1, rest: map[string]any{}}
	if overflowKey == "" {
		return row
	}

	row.overflow = slices.Index(typed.keys, overflowKey)
	row.root.unfed = slices.DeleteFunc(row.root.unfed, func(position int) bool { return position == row.overflow })
	if namesake := known.fields[overflowKey]; namesake != nil {
		row.root.members[namesake.number-1] = newRoute(namesake, nil)
	}
	return row
}

func (row *packedRow) shred(sh *shredder) error {
	clear(row.rest)
	row.tag()
	if err := row.addMembers(sh, sh.root, row.root, 0, 0); err != nil || row.overflow < 0 {
		return err
	}
	return sh.add(sh.root.children[row.overflow], overflowValue(row.rest), 0, 0)
}

// add does what shredder.add does with the converted value. All inferred columns are optional.
func (row *packedRow) add(sh *shredder, c *column, r *route, repetition, definition int) error {
	var leaf parquet.Value
	switch tag, kind := row.tag(), r.typed.kinds; {
	case tag == tagNull:
		sh.addLeaf(c, leaf, repetition, definition)
		return nil
	case tag == tagText: // Text makes any column a string.
		leaf = parquet.ByteArrayValue(row.text())
	case kind == sawText:
		row.at--
		return sh.add(c, r.typed.convert(row.value(r.known)), repetition, definition)
	case tag == tagInt && kind&sawFloat != 0:
		leaf = parquet.DoubleValue(float64(row.integer()))
	case tag == tagInt:
		leaf = parquet.Int64Value(row.integer())
	case tag == tagFloat:
		leaf = parquet.DoubleValue(row.float())
	case tag == tagList:
		return row.addElements(sh, c, r, repetition, definition+1)
	case tag == tagObject:
		return row.addMembers(sh, c, r, repetition, definition+1)
	default:
		leaf = parquet.BooleanValue(tag == tagTrue)
	}
	sh.addLeaf(c, leaf, repetition, definition+1)
	return nil
}

func (row *packedRow) addElements(sh *shredder, c *column, r *route, repetition, definition int) error {
	count := row.count()
	if count == 0 {
		sh.addLeaf(c, parquet.Value{}, repetition, definition)
	}
	for range count {
		if err := row.add(sh, c.children[0], r.elem, repetition, definition+1); err != nil {
			return err
		}
		repetition = c.children[0].repetition
	}
	return nil
}

func (row *packedRow) addMembers(sh *shredder, c *column, r *route, repetition, definition int) error {
	present := row.count()
	for i, member := range r.members {
		if i+1 != present {
			if member.typed != nil {
				sh.addLeaf(c.children[member.position], parquet.Value{}, repetition, definition)
			}
			continue
		}

		if member.omits && r == row.root {
			row.keepOmitted(member)
		}
		if member.typed == nil {
			row.value(member.known)
		} else if err := row.add(sh, c.children[member.position], member, repetition, definition); err != nil {
			return err
		}
		present = row.count()
	}

	for _, position := range r.unfed {
		sh.addLeaf(c.children[position], parquet.Value{}, repetition, definition)
	}
	return nil
}

// keepOmitted looks ahead at the value of a top-level field.
func (row *packedRow) keepOmitted(field *route) {
	ahead := row.unpacker
	if omitted := field.typed.omitted(ahead.value(field.known)); omitted != nil {
		row.rest[field.known.key] = omitted
	}
}
