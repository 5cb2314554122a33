// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"cmp"
	"slices"
	"strings"
)

// avroComparison follows "Schema Resolution" in Avro's specification.
type avroComparison struct{ *comparison }

func (c avroComparison) types(reader, writer *avroType) problems {
	return c.once([2]*avroType{reader, writer}, func() (found problems) {
		switch {
		case writer.kind == "union":
			for _, branch := range writer.branches {
				found.add("", c.types(reader, branch))
			}
		case reader.kind == "union":
			return c.union(reader, writer)
		case reader.kind == writer.kind:
			return c.sameKind(reader, writer)
		case !promotes(writer.kind, reader.kind):
			found.addf("TYPE_MISMATCH", "the reader's %s cannot read the writer's %s", reader.name, writer.name)
		}
		return found
	})
}

func promotes(from, to string) bool {
	numbers := []string{"int", "long", "float", "double"}
	if i := slices.Index(numbers, from); i >= 0 {
		return slices.Contains(numbers[i:], to)
	}
	return from == "string" && to == "bytes" || from == "bytes" && to == "string"
}

func namesMatch(reader, writer *avroType) bool {
	short := func(name string) string { return name[strings.LastIndex(name, ".")+1:] }
	return short(reader.name) == short(writer.name) || slices.Contains(reader.aliases, writer.name)
}

func (c avroComparison) union(reader, writer *avroType) problems {
	found := problemf("MISSING_UNION_BRANCH", "the reader's union has no branch for the writer's %s", writer.name)
	for _, branch := range reader.branches {
		if !c.spend(1) || promotes(writer.kind, branch.kind) {
			return nil
		}
		if namesMatch(branch, writer) {
			found = c.types(branch, writer)
			if found == nil {
				break
			}
		}
	}
	return found
}

func (c avroComparison) sameKind(reader, writer *avroType) problems {
	switch {
	case !namesMatch(reader, writer):
		return problemf("NAME_MISMATCH", "the reader's %s has no alias for the writer's %s", reader.name, writer.name)
	case reader.kind == "fixed" && reader.size != writer.size:
		return problemf("FIXED_SIZE_MISMATCH", "the reader expects %d bytes, the writer has %d", reader.size, writer.size)
	case reader.decimal && writer.decimal && reader.scale != writer.scale:
		// Differs from Avro's Java library, which accepts this and then reads wrong numbers.
		return problemf("TYPE_MISMATCH", "the reader's decimal has scale %d, the writer's %d", reader.scale, writer.scale)
	case reader.element != nil:
		return c.types(reader.element, writer.element)
	case reader.kind == "enum" && !reader.hasDefault:
		known := slices.Sorted(slices.Values(reader.symbols))
		for _, symbol := range writer.symbols {
			if _, ok := slices.BinarySearch(known, symbol); !ok {
				return problemf("MISSING_ENUM_SYMBOLS", "the reader's enum %s has neither the symbol %s nor a default", reader.name, symbol)
			}
		}
	}
	return c.fields(reader.fields, writer.fields)
}

func (c avroComparison) fields(reader, writer []avroField) (found problems) {
	c.spend(len(reader) + len(writer))
	written := map[string]*avroType{}
	for _, f := range writer {
		written[f.name] = f.typ
	}
	for _, f := range reader {
		source := written[f.name]
		for _, alias := range f.aliases {
			source = cmp.Or(source, written[alias])
		}
		if source != nil {
			found.add("/"+f.name, c.types(f.typ, source))
		} else if !f.hasDefault {
			found.add("/"+f.name, problemf("READER_FIELD_MISSING_DEFAULT_VALUE", "the field needs a default, because the writer does not have it"))
		}
	}
	return found
}
