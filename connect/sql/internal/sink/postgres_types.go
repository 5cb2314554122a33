// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/column"
	"gregor/internal/service/connect/convert"
)

const (
	typeParam        = column.TypeParam
	sparseVectorName = "io.debezium.data.SparseDoubleVector"
)

// builtinTypes exist in every supported version of PostgreSQL, and hold any value without a length or a precision.
var builtinTypes = strings.Fields(`bool box bpchar bytea cidr circle date daterange float4 float8 inet int2 int4 int4range int8 int8range
	interval json jsonb line lseg macaddr macaddr8 numeric numrange path pg_lsn point polygon text time timestamp timestamptz timetz tsquery
	tsrange tstzrange tsvector uuid varbit varchar xml`)

// builtinType returns the name that a schema gives for its column if that is safe in a statement, and otherwise "".
func builtinType(name string) string {
	if !slices.Contains(builtinTypes, strings.TrimSuffix(name, "[]")) {
		return ""
	}
	return name
}

// postgresLiteral converts the forms that Debezium gives to PostgreSQL's own types. It returns false for all other values.
func postgresLiteral(d connect.Data, typeName string) (literal string, ok bool, err error) {
	if typeName == "hstore" {
		literal, err = hstoreLiteral(d)
		return literal, true, err
	}
	if text, isText := d.Value.(string); isText && typeName == "numeric" {
		literal, ok = infiniteNumbers[text]
		return literal, ok, nil
	}

	s, isStruct := d.Value.(connect.Struct)
	if !isStruct || (!strings.HasPrefix(s.Schema.Name, geometryPrefix) && s.Schema.Name != sparseVectorName) {
		return "", false, nil
	}
	switch typeName {
	case "point":
		literal, err = formatFields("(#,#)", s, "x", "y")
	case "line":
		literal, err = formatFields("{#,#,#}", s, "a", "b", "c")
	case "circle":
		literal, err = circleLiteral(s)
	case "box", "lseg", "path", "polygon":
		literal, err = outlineLiteral(s, typeName)
	case "geometry", "geography":
		literal = postGISLiteral(s)
	case "sparsevec":
		literal, err = sparseVectorLiteral(s)
	default:
		return "", false, nil
	}
	return literal, true, err
}

var infiniteNumbers = map[string]string{"POSITIVE_INFINITY": "Infinity", "NEGATIVE_INFINITY": "-Infinity"}

// hstoreLiteral takes a map, or a JSON object as text. Other text is a literal already, since no literal is valid JSON.
func hstoreLiteral(d connect.Data) (_ string, err error) {
	text, isText := d.Value.(string)
	if b, isBytes := d.Value.([]byte); isBytes {
		text, isText = string(b), true
	}
	object := []byte(text)
	if isText && !json.Valid(object) {
		return text, nil
	}
	if !isText {
		if object, err = convert.AppendJSON(nil, d); err != nil {
			return "", err
		}
	}

	var entries map[string]*string
	if json.Unmarshal(object, &entries) != nil || entries == nil {
		return "", errors.New("an hstore column takes a map or a JSON object whose values are strings or null")
	}

	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		value := "NULL"
		if entries[key] != nil {
			value = `"` + elementEscaper.Replace(*entries[key]) + `"`
		}
		pairs = append(pairs, `"`+elementEscaper.Replace(key)+`"=>`+value)
	}
	return strings.Join(pairs, ","), nil
}

var errOtherShape = errors.New("the geometry is not of the column's kind")

// formatFields replaces each # of a pattern with the number in a field.
func formatFields(pattern string, s connect.Struct, names ...string) (string, error) {
	for _, name := range names {
		n, ok := s.Get(name).(float64)
		if !ok {
			return "", errOtherShape
		}
		pattern = strings.Replace(pattern, "#", formatFloat(n, 64), 1)
	}
	return pattern, nil
}

func circleLiteral(s connect.Struct) (string, error) {
	center, ok := s.Get("center").(connect.Struct)
	if !ok {
		return "", errOtherShape
	}
	pattern, err := formatFields("<(#,#),#>", center, "x", "y")
	if err != nil {
		return "", err
	}
	return formatFields(pattern, s, "radius")
}

// outlineLiteral converts a geometry that consists of points. A ring ends with its first point, which a polygon does not repeat.
func outlineLiteral(s connect.Struct, typeName string) (string, error) {
	wkb, _ := s.Get("wkb").([]byte)
	points := wkbPoints(wkb, typeName == "box" || typeName == "polygon")
	extensions, _ := s.Get("extensions").(map[string]any)

	switch {
	case len(points) == 0, typeName == "box" && (len(points) != 5 || extensions["type"] != "box"):
		return "", errOtherShape
	case typeName == "box":
		return points[0] + "," + points[2], nil
	case typeName == "polygon":
		return "(" + strings.Join(points[:max(1, len(points)-1)], ",") + ")", nil
	case extensions["closed"] == "true":
		return "(" + strings.Join(points, ",") + ")", nil
	}
	return "[" + strings.Join(points, ",") + "]", nil
}

// wkbPoints returns the points of a little-endian line string, or of a polygon with one ring. It returns none for other bytes.
func wkbPoints(wkb []byte, isRing bool) (points []string) {
	const countSize, pointSize = 4, 16
	header := "\x01\x02\x00\x00\x00"
	if isRing {
		header = "\x01\x03\x00\x00\x00\x01\x00\x00\x00"
	}
	if len(wkb) < len(header)+countSize || string(wkb[:len(header)]) != header {
		return nil
	}

	count := binary.LittleEndian.Uint32(wkb[len(header):])
	coordinates := wkb[len(header)+countSize:]
	if uint64(len(coordinates)) != uint64(count)*pointSize {
		return nil
	}

	for point := range slices.Chunk(coordinates, pointSize) {
		x := math.Float64frombits(binary.LittleEndian.Uint64(point))
		y := math.Float64frombits(binary.LittleEndian.Uint64(point[8:]))
		points = append(points, "("+formatFloat(x, 64)+","+formatFloat(y, 64)+")")
	}
	return points
}

func postGISLiteral(s connect.Struct) string {
	wkb, _ := s.Get("wkb").([]byte)
	if srid, ok := s.Get("srid").(int32); ok {
		return fmt.Sprintf("SRID=%d;%x", srid, wkb)
	}
	return hex.EncodeToString(wkb)
}

func sparseVectorLiteral(s connect.Struct) (string, error) {
	entries, ok := s.Get("vector").(connect.Map)
	if !ok {
		return "", errors.New("it is not a valid " + sparseVectorName)
	}

	var pairs []string
	for _, e := range entries {
		pairs = append(pairs, fmt.Sprintf("%v:%v", e.Key, e.Value))
	}
	return fmt.Sprintf("{%s}/%v", strings.Join(pairs, ","), s.Get("dimensions")), nil
}
