// SPDX-License-Identifier: Apache-2.0

package format

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"gregor/connect"
)

func TestAvroDecimalsWithoutAPrecision(t *testing.T) {
	number, declared := connect.DecimalSchema(2), connect.DecimalSchema(2)
	declared.Params[connect.PrecisionParam] = "50"
	s := &connect.Schema{Kind: connect.KindStruct, Fields: []connect.Field{
		{Name: "plain", Schema: number}, {Name: "list", Schema: &connect.Schema{Kind: connect.KindArray, Elem: number}},
		{Name: "map", Schema: &connect.Schema{Kind: connect.KindMap, Key: number, Elem: number}}, {Name: "declared", Schema: declared},
	}}
	row := func(plain, element, key, entry any) connect.Struct {
		return connect.Struct{Schema: s, Values: []any{plain, []any{element}, connect.Map{{Key: key, Value: entry}}, plain}}
	}
	most, over := decimal("-"+strings.Repeat("9", 36)+".99"), decimal("-1"+strings.Repeat("0", 36)+".00")
	written := file(t, Avro(AvroOptions{Codec: "null", Precision: 38}), s, row(most, most, most, most))
	if bytes.Count(written, []byte(`"precision":38`)) != 4 || bytes.Count(written, []byte(`"precision":50`)) != 1 {
		t.Errorf("the file is %q, want the precision 38 four times, and 50 once", written)
	}
	if number.Params[connect.PrecisionParam] != "" {
		t.Error("the records' schema was changed")
	}
	for name, value := range map[string]connect.Struct{
		"a field": row(over, most, most, most), "an element": row(most, over, most, most),
		"a key": row(most, most, over, most), "a value": row(most, most, most, over),
	} {
		_, _, err := Avro(AvroOptions{Codec: "null", Precision: 38}).Spool(nil, "t", connect.Data{Value: value})
		if !strings.Contains(fmt.Sprint(err), "more than 38 digits; raise "+PrecisionSetting) {
			t.Errorf("39 digits in %s: error %v, want one with the remedy", name, err)
		}
		file(t, Avro(AvroOptions{Codec: "null", Precision: 64}), s, value)
	}
	_, _, err := Avro(AvroOptions{Codec: "null", Precision: 38}).Spool(nil, "t",
		connect.Data{Schema: connect.DecimalSchema(39), Value: decimal("0")})
	if !strings.Contains(fmt.Sprint(err), "the scale 39") {
		t.Errorf("a scale above the precision: error %v, want one that names it", err)
	}
}
