// SPDX-License-Identifier: Apache-2.0

package event

import (
	"cmp"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/column"
	"gregor/internal/base/lazyregexp"
)

// editKind is ordered by precedence: a column gets only the first edit that names it.
//
// Differs from Debezium, where truncating a column or propagating its type turns its hashing off.
type editKind int

const (
	editMask editKind = iota
	editHash
	editTruncate
	editOrigin
	editOriginByType
)

// Edit is a property that changes the values or the schema of some columns.
type Edit struct {
	property string
	kind     editKind
	columns  Patterns
	length   int
	digest   func(text string) string
}

var (
	lengthProperty = lazyregexp.New(`^column\.(mask\.with|truncate\.to)\.(\d{1,7})\.chars$`)
	hashProperty   = lazyregexp.New(`^column\.mask\.hash\.(v2\.)?([^.]+)\.with\.salt\.(.+)$`)

	algorithms = map[string]func() hash.Hash{
		"MD5": md5.New, "SHA-1": sha1.New, "SHA-224": sha256.New224, "SHA-256": sha256.New, "SHA-384": sha512.New384, "SHA-512": sha512.New,
	}
)

func readEdits(c connect.Config) (edits []Edit, _ error) {
	for _, name := range slices.Sorted(maps.Keys(c)) {
		e, ok, err := parseEdit(name)
		if err != nil {
			return nil, err
		}
		if !ok {
			continue
		}
		if e.columns, err = ReadPatterns(c, name); err != nil {
			return nil, err
		}
		edits = append(edits, e)
	}
	slices.SortStableFunc(edits, func(a, b Edit) int { return cmp.Compare(a.kind, b.kind) })
	return edits, nil
}

func parseEdit(name string) (e Edit, ok bool, _ error) {
	e.property = name
	withLength, withHash := lengthProperty().FindStringSubmatch(name), hashProperty().FindStringSubmatch(name)
	switch {
	case name == "column.propagate.source.type":
		e.kind = editOrigin
	case name == "datatype.propagate.source.type":
		e.kind = editOriginByType
	case withLength != nil:
		e.kind = map[string]editKind{"mask.with": editMask, "truncate.to": editTruncate}[withLength[1]]
		e.length, _ = strconv.Atoi(withLength[2]) // The pattern allows only a few digits.
	case withHash != nil:
		newHash := algorithms[strings.ToUpper(withHash[2])]
		if newHash == nil {
			return e, false, connect.InvalidSetting(name, "use one of the algorithms %s",
				strings.Join(slices.Sorted(maps.Keys(algorithms)), ", "))
		}
		e.kind, e.digest = editHash, digester(newHash, withHash[3], withHash[1] == "")
	case strings.HasPrefix(name, "column.mask."), strings.HasPrefix(name, "column.truncate."):
		return e, false, connect.InvalidSetting(name,
			"name it column.mask.with.N.chars, column.mask.hash.v2.ALGORITHM.with.salt.SALT or column.truncate.to.N.chars")
	default:
		return e, false, nil
	}
	return e, true, nil
}

func digester(newHash func() hash.Hash, salt string, serialized bool) func(string) string {
	return func(text string) string {
		h := newHash()
		h.Write([]byte(salt))
		if serialized {
			h.Write(serializeAsJava(text))
		} else {
			h.Write([]byte(text))
		}
		return hex.EncodeToString(h.Sum(nil))
	}
}

// serializeAsJava returns a stream of Java's object serialization that holds one string.
func serializeAsJava(text string) []byte {
	var body []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		if utf16.IsSurrogate(rune(unit)) {
			body = append(body, 0xe0|byte(unit>>12), 0x80|byte(unit>>6)&0x3f, 0x80|byte(unit)&0x3f)
		} else {
			body = append(body, string(rune(unit))...)
		}
	}
	if len(body) <= 0xffff {
		return append(binary.BigEndian.AppendUint16([]byte{0xac, 0xed, 0, 5, 0x74}, uint16(len(body))), body...)
	}
	return append(binary.BigEndian.AppendUint64([]byte{0xac, 0xed, 0, 5, 0x7c}, uint64(len(body))), body...)
}

// edited returns the codec of a column in values. Keys are never edited.
func (o *Options) edited(table string, c column.Column, codec column.Codec) (column.Codec, error) {
	for _, e := range o.Edits {
		name := table + "." + c.Name
		if e.kind == editOriginByType {
			name = table + "." + c.TypeName()
		}
		i, err := e.columns.Index(name)
		if err != nil {
			return codec, err
		}
		if i < 0 {
			continue
		}
		// Differs from Debezium, which publishes such a column unchanged and calls it masked.
		if e.kind <= editHash && !c.Type.IsText() {
			return codec, connect.InvalidSetting(e.property,
				"%s has the type %s, and only text can be masked; leave it out with column.exclude.list", name, c.Type.Declared)
		}
		return e.apply(c, codec), nil
	}
	return codec, nil
}

func (e Edit) apply(c column.Column, codec column.Codec) column.Codec {
	length, _ := c.Type.Size()
	switch e.kind {
	case editMask:
		mask := strings.Repeat("*", e.length)
		codec = mapValues(withParams(codec, map[string]string{"masked": "true"}), func(any) any { return mask })
		codec.Null, codec.Absent, codec.Unchanged = mask, mask, mask
		return codec
	case editHash:
		return mapValues(withParams(codec, map[string]string{"masked": "true"}), func(v any) any {
			return truncate(e.digest(fmt.Sprint(v)), length)
		})
	case editTruncate:
		if length <= e.length {
			return codec
		}
		codec = withParams(codec, map[string]string{"truncateLength": strconv.Itoa(e.length)})
		return mapValues(codec, func(v any) any { return truncate(v, e.length) })
	}
	return withParams(codec, c.Origin())
}

func withParams(codec column.Codec, params map[string]string) column.Codec {
	schema := *codec.Schema
	maps.Copy(params, schema.Params)
	schema.Params = params
	codec.Schema = &schema
	return codec
}

// mapValues leaves the placeholder for unchanged values as it is, so that consumers recognize it.
func mapValues(codec column.Codec, change func(any) any) column.Codec {
	decode := codec.Decode
	codec.Decode = func(text string) (any, error) {
		v, err := decode(text)
		if err != nil {
			return nil, err
		}
		return change(v), nil
	}
	if codec.Absent != nil {
		codec.Absent = change(codec.Absent)
	}
	return codec
}

// truncate counts characters as Java does, but does not split one.
func truncate(v any, length int) any {
	switch x := v.(type) {
	case []byte:
		return x[:min(len(x), length)]
	case string:
		for i, r := range x {
			length -= utf16.RuneLen(r)
			if length < 0 {
				return x[:i]
			}
		}
	}
	return v
}
