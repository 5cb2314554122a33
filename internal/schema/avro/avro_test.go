// SPDX-License-Identifier: Apache-2.0

package avro

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// outline writes a type with its full names. A named type is written out only where it first occurs.
func outline(t *Type, seen map[*Type]bool) string {
	if seen[t] {
		return t.Name
	}
	seen[t] = true
	parts := slices.Concat(t.Aliases, t.Symbols)
	for _, f := range t.Fields {
		parts = append(parts, strings.Join(append([]string{f.Name}, f.Aliases...), "|")+":"+outline(f.Type, seen))
	}
	for _, branch := range t.Branches {
		parts = append(parts, outline(branch, seen))
	}
	if t.Element != nil {
		parts = append(parts, outline(t.Element, seen))
	}
	if t.Kind == Fixed {
		parts = append(parts, fmt.Sprint("size ", t.Size))
	}
	if t.IsDecimal {
		parts = append(parts, fmt.Sprint("scale ", t.Scale))
	}
	if parts == nil {
		return t.Name
	}
	return t.Name + "(" + strings.Join(parts, ", ") + ")"
}

// The rules are those of "Names" and "Aliases" in Avro's specification.
func TestParse(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"a primitive as an object", `{"type":"string","unknown":1}`, "string"},
		{"a type inside a type", `{"type":{"type":"map","values":"long"}}`, "map(long)"},
		{"a recursive record", `{"type":"record","name":"L","fields":[{"name":"next","aliases":["n"],"type":["null","L"]}]}`, "L(next|n:union(null, L))"},
		{"an error is a record", `{"type":"error","name":"E","fields":[{"name":"m","type":"string"}]}`, "E(m:string)"},
		{"a dot overrides the namespace", `{"type":"enum","name":"a.E","namespace":"b","symbols":["X","Y"]}`, "a.E(X, Y)"},
		{"aliases are relative to the name", `{"type":"enum","name":"a.E","aliases":["F","x.G"],"symbols":[]}`, "a.E(a.F, x.G)"},
		{
			"the enclosing namespace is inherited",
			`{"type":"record","name":"a.R","fields":[{"name":"f","type":{"type":"fixed","name":"F","size":16}},{"name":"g","type":"F"}]}`,
			"a.R(f:a.F(size 16), g:a.F)",
		},
		{
			"the empty namespace is the null namespace",
			`{"type":"record","name":"a.R","fields":[{"name":"f","type":{"type":"fixed","name":"F","namespace":"","size":1}},{"name":"g","type":"F"}]}`,
			"a.R(f:F(size 1), g:F)",
		},
		{"a decimal", `{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}`, "bytes(scale 2)"},
		{"a decimal needs bytes or a fixed", `{"type":"string","logicalType":"decimal","scale":2}`, "string"},
		{"a size in quotes", `{"type":"fixed","name":"F","size":"016"}`, "F(size 16)"},
		{"an unknown name", `{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"record","name":"S","fields":[{"name":"b","type":["T"]}]}}]}`, `at "a.b": type "T" is not defined`},
		{"no items", `{"type":"array"}`, "a type is missing: expected a name, an object or an array"},
		{"no JSON", `[`, "unexpected EOF"},
	} {
		root, err := Parse(c.text)
		got := fmt.Sprint(err)
		if err == nil {
			got = outline(root, map[*Type]bool{})
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestOnlyBranch(t *testing.T) {
	for text, want := range map[string]string{
		`["int"]`: "int", `["null","int"]`: "int", `["int","null"]`: "int", `["int","long"]`: "", `["null","int","long"]`: "", `"int"`: "",
	} {
		union, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := cmp.Or(union.OnlyBranch(), &Type{}).Name; got != want {
			t.Errorf("the only branch of %s is %q, want %q", text, got, want)
		}
	}
}

// The valid encodings are those of "Binary Encoding" in Avro's specification.
func TestReader(t *testing.T) {
	long := func(r *Reader) string { return fmt.Sprint(r.Long()) }
	text := func(r *Reader) string { return string(r.Bytes()) }
	float := func(r *Reader) string { return fmt.Sprint(r.Float()) }
	double := func(r *Reader) string { return fmt.Sprint(r.Double()) }
	boolean := func(r *Reader) string { return fmt.Sprint(r.Byte()) }
	block := func(r *Reader) string { return fmt.Sprint(r.Block()) }
	symbol := func(r *Reader) string { return fmt.Sprint(r.Index(&Type{Kind: Enum, Symbols: []string{"A", "B"}})) }
	const minLong = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"
	for _, c := range []struct {
		name       string
		read       func(*Reader) string
		data, want string
	}{
		{"-1", long, "\x01", "-1"},
		{"-64", long, "\x7f", "-64"},
		{"64", long, "\x80\x01", "64"},
		{"the least long", long, minLong, "-9223372036854775808"},
		{"65 bits", long, minLong[:9] + "\x02", "a number has more than 64 bits"},
		{"half a number", long, "\x80", ErrTruncated.Error()},
		{"a string", text, "\x06foo", "foo"},
		{"a short string", text, "\x06fo", ErrTruncated.Error()},
		{"a negative length", text, "\x01", "a length is negative"},
		{"a float", float, "\x00\x00\xc0\x3f", "1.5"},
		{"a short float", float, "\x00", ErrTruncated.Error()},
		{"a double", double, "\x00\x00\x00\x00\x00\x00\x04\xc0", "-2.5"},
		{"a short double", double, "\x00\x00\x00\x00", ErrTruncated.Error()},
		{"true", boolean, "\x01", "1"},
		{"no boolean", boolean, "", ErrTruncated.Error()},
		{"a block", block, "\x04", "2 0 false"},
		{"a block with its size", block, "\x03\x0a", "2 5 true"},
		{"a count that cannot be negated", block, minLong + "\x00", "a block has too many items"},
		{"the last symbol", symbol, "\x02", "1 true"},
		{"beyond the symbols", symbol, "\x04", "the enum has no index 2"},
	} {
		r := Reader{Rest: []byte(c.data)}
		got := c.read(&r)
		if r.Err != nil {
			r.Long() // A later failure must not replace the first.
			got = r.Err.Error()
		}
		if got != c.want || len(r.Rest) > 0 {
			t.Errorf("%s: got %s with %d bytes left, want %s", c.name, got, len(r.Rest), c.want)
		}
	}
}
