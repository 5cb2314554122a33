// SPDX-License-Identifier: Apache-2.0

// Package unavailable recognizes the placeholder that change data capture sends for a value that it does not know.
//
// PostgreSQL's log lacks a large value that an update has left unchanged. Debezium and postgres-cdc send a placeholder instead, in
// a form that fits the column's type. A sink that replaced the stored value by the placeholder would destroy that value.
package unavailable

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	"gregor/connect"
	"gregor/internal/base/jsontext"
	"gregor/internal/service/connect/convert/values"
)

// ErrValue is the error of a sink that cannot keep the stored value.
var ErrValue = errors.New("the value is the placeholder for a large value that an update has not changed, and that PostgreSQL's log " +
	"therefore lacks; run ALTER TABLE ... REPLICA IDENTITY FULL at the source, then skip this record (errors.tolerance=all) and " +
	"update the row again")

const settingName = "unavailable.value.placeholder"

// Setting defines the property of a sink that [Configured] reads.
func Setting() connect.Setting {
	return connect.Setting{
		Name: settingName, Default: "__debezium_unavailable_value",
		Doc: "The source's setting of this name. This value never replaces a stored one. Empty: no value is a placeholder.",
		Check: func(setting string) error {
			_, err := parse(setting)
			return err
		},
	}
}

// Configured returns the bytes of a sink's placeholder.
func Configured(c connect.Config) string {
	text, _ := parse(c.String(settingName)) // The setting has been checked.
	return text
}

func parse(setting string) (string, error) {
	digits, isHex := strings.CutPrefix(setting, "hex:")
	if !isHex {
		return setting, nil
	}
	decoded, err := hex.DecodeString(digits)
	if err != nil {
		return "", errors.New("pairs of hexadecimal digits must follow hex")
	}
	return string(decoded), nil
}

// Placeholder has the forms of one placeholder. The zero value matches nothing.
type Placeholder struct {
	text string
	// encoded is what JSON without schemas makes of the bytes, and id the element of an array of UUIDs.
	encoded, id string
	// hstore is the JSON of an hstore, which has the text as its only key and value.
	hstore string
	// bits is the exact form of a string of bits, without the zeros at its start.
	bits string
	// inJSON has texts of which JSON without spaces contains one, if it has the placeholder for text, bytes, bits, UUIDs or numbers.
	inJSON []string
}

// New returns the forms of a placeholder, which may be empty.
func New(text string) Placeholder {
	if text == "" {
		return Placeholder{}
	}

	id := uuid.UUID(md5.Sum([]byte(text))) // It is the UUID of version 3 for a name without a namespace.
	id[6] = id[6]&0x0f | 0x30
	id[8] = id[8]&0x3f | 0x80
	quoted := string(jsontext.AppendQuoted(nil, text))
	p := Placeholder{
		text: text, encoded: base64.StdEncoding.EncodeToString([]byte(text)), id: id.String(), hstore: "{" + quoted + ":" + quoted + "}",
	}
	p.bits = values.FormatBits(&connect.Schema{}, []byte(text))
	p.inJSON = []string{strings.Trim(quoted, `"`), p.encoded, p.id, p.bits, "[" + strconv.Itoa(int(int8(text[0])))}
	return p
}

// MayBeIn is a quick test of a text of JSON, which spares parsing most of them.
func (p *Placeholder) MayBeIn(text string) bool {
	return slices.ContainsFunc(p.inJSON, func(form string) bool { return strings.Contains(text, form) })
}

// Is reports whether a value as a whole is the placeholder.
func (p *Placeholder) Is(v any) bool {
	if p.text == "" {
		return false
	}

	switch v := v.(type) {
	case string:
		return v == p.text || v == p.encoded || v == p.hstore || p.isBits(v)
	case []byte:
		return string(v) == p.text
	case connect.Decimal:
		return v.Unscaled != nil && v.Unscaled.BitLen()/8+1 == len(p.text) && string(v.Bytes()) == p.text
	case connect.Struct:
		return p.isStruct(v)
	case []any:
		return p.isList(v)
	case map[string]any:
		return len(v) == 1 && v[p.text] == p.text
	}
	return false
}

func (p *Placeholder) isBits(text string) bool {
	return p.bits != "" && strings.HasSuffix(text, p.bits) && strings.TrimLeft(text, "0") == p.bits
}

func (p *Placeholder) isStruct(v connect.Struct) bool {
	switch name := v.Schema.Name; {
	case name == values.VariableScaleName:
		return p.Is(v.Get("value"))
	case strings.HasPrefix(name, "io.debezium.data.geometry."):
		return p.Is(v.Get("wkb"))
	case name == "io.debezium.data.SparseDoubleVector":
		dimensions, isSet := values.Int(v.Get("dimensions"))
		return isSet && dimensions == 0 // A real vector has at least one.
	}
	return false
}

// isList knows two forms. An array of numbers, dates or booleans has an element for each byte, and any other has one element.
func (p *Placeholder) isList(list []any) bool {
	if len(list) == 1 && (list[0] == p.id || p.Is(list[0])) {
		return true
	}
	if len(list) != len(p.text) {
		return false
	}

	for i, v := range list {
		if !standsFor(v, int64(int8(p.text[i]))) {
			return false
		}
	}
	return true
}

func standsFor(v any, code int64) bool {
	switch v := v.(type) {
	case bool:
		return v == (code%2 != 0)
	case time.Time:
		return v.UnixMilli() == code || v.Equal(values.TimeAt(code, values.Day))
	case string:
		return isExactCount(v, code)
	}
	f, isNumber := values.Float(v)
	return isNumber && f == float64(code)
}

// isExactCount reports whether a text is the exact form of a date, a time or a duration with that count of its unit.
func isExactCount(text string, count int64) bool {
	isForm := func(unit time.Duration) bool {
		at := values.TimeAt(count, unit)
		return strings.TrimSuffix(text, "Z") == values.FormatTime(at, values.LocalTimestamp) ||
			text == values.FormatClock(count, unit) || text == values.FormatDuration(count, unit)
	}
	return text == values.FormatTime(values.TimeAt(count, values.Day), values.Date) ||
		isForm(time.Millisecond) || isForm(time.Microsecond) || isForm(time.Nanosecond)
}

// IsWithin reports whether a value or any part of it is the placeholder.
func (p *Placeholder) IsWithin(v any) bool {
	if p.text == "" {
		return false
	}
	if p.Is(v) {
		return true
	}

	switch v := v.(type) {
	case []any:
		return slices.ContainsFunc(v, p.IsWithin)
	case connect.Struct:
		return slices.ContainsFunc(v.Values, p.IsWithin)
	case map[string]any:
		for name, member := range v {
			if name == p.text || p.IsWithin(member) {
				return true
			}
		}
	}
	return false
}
