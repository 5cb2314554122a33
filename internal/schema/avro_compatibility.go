// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"cmp"
	"slices"
	"strings"

	"gregor/internal/schema/avro"
)

// avroComparison follows "Schema Resolution" in Avro's specification.
type avroComparison struct{ *comparison }

func (c avroComparison) types(reader, writer *avro.Type) problems {
	return c.once([2]*avro.Type{reader, writer}, func() (found problems) {
		switch {
		case writer.Kind == avro.Union:
			for _, branch := range writer.Branches {
				found.add("", c.types(reader, branch))
			}
		case reader.Kind == avro.Union:
			return c.union(reader, writer)
		case reader.Kind == writer.Kind:
			return c.sameKind(reader, writer)
		case !promotes(writer.Kind, reader.Kind):
			found.addf("TYPE_MISMATCH", "the reader's %s cannot read the writer's %s", reader.Name, writer.Name)
		}
		return found
	})
}

func promotes(from, to avro.Kind) bool {
	if avro.Int <= from && from <= avro.Double {
		return from <= to && to <= avro.Double
	}
	return (from == avro.String && to == avro.Bytes) || (from == avro.Bytes && to == avro.String)
}

func namesMatch(reader, writer *avro.Type) bool {
	short := func(name string) string { return name[strings.LastIndex(name, ".")+1:] }
	return short(reader.Name) == short(writer.Name) || slices.Contains(reader.Aliases, writer.Name)
}

func (c avroComparison) union(reader, writer *avro.Type) problems {
	found := problemf("MISSING_UNION_BRANCH", "the reader's union has no branch for the writer's %s", writer.Name)
	for _, branch := range reader.Branches {
		if !c.spend(1) || promotes(writer.Kind, branch.Kind) {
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

func (c avroComparison) sameKind(reader, writer *avro.Type) problems {
	switch {
	case !namesMatch(reader, writer):
		return problemf("NAME_MISMATCH", "the reader's %s has no alias for the writer's %s", reader.Name, writer.Name)
	case reader.Kind == avro.Fixed && reader.Size != writer.Size:
		return problemf("FIXED_SIZE_MISMATCH", "the reader expects %d bytes, the writer has %d", reader.Size, writer.Size)
	case reader.IsDecimal && writer.IsDecimal && reader.Scale != writer.Scale:
		// Differs from Avro's Java library, which accepts this and then reads wrong numbers.
		return problemf("TYPE_MISMATCH", "the reader's decimal has scale %d, the writer's %d", reader.Scale, writer.Scale)
	case reader.Element != nil:
		return c.types(reader.Element, writer.Element)
	case reader.Kind == avro.Enum && reader.Attributes["default"] == nil:
		known := slices.Sorted(slices.Values(reader.Symbols))
		for _, symbol := range writer.Symbols {
			if _, ok := slices.BinarySearch(known, symbol); !ok {
				return problemf("MISSING_ENUM_SYMBOLS", "the reader's enum %s has neither the symbol %s nor a default", reader.Name, symbol)
			}
		}
	}
	return c.fields(reader.Fields, writer.Fields)
}

func (c avroComparison) fields(reader, writer []avro.Field) (found problems) {
	c.spend(len(reader) + len(writer))
	written := map[string]*avro.Type{}
	for _, f := range writer {
		written[f.Name] = f.Type
	}
	for _, f := range reader {
		source := written[f.Name]
		for _, alias := range f.Aliases {
			source = cmp.Or(source, written[alias])
		}
		if source != nil {
			found.add("/"+f.Name, c.types(f.Type, source))
		} else if !f.Attributes.Has("default") {
			found.add("/"+f.Name, problemf("READER_FIELD_MISSING_DEFAULT_VALUE", "the field needs a default, because the writer does not have it"))
		}
	}
	return found
}
