// SPDX-License-Identifier: Apache-2.0

// Package position encodes source partitions and offsets as Kafka Connect stores them: JSON without schemas.
package position

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/internal/base/javahash"
)

// Encode returns a partition or an offset as JSON. The fields are in the order of a small Java HashMap,
// because a Java worker looks keys up by their bytes.
// Values must be primitive (Kafka: storage/OffsetUtils.java).
func Encode(fields map[string]any) ([]byte, error) {
	for name, value := range fields {
		switch value.(type) {
		case nil, bool, string, []byte, json.Number, float32, float64,
			int, int8, int16, int32, int64, uint, uint8, uint16, uint32, uint64:
		default:
			return nil, fmt.Errorf("offsets may only contain primitive types as values, but field %s contains %T", name, value)
		}
	}
	if len(fields) < 2 {
		return marshal(fields)
	}
	bucket := func(name string) uint32 { return javahash.Bucket(javahash.String(name), javahash.DefaultCapacity) }
	names := slices.SortedFunc(maps.Keys(fields), func(a, b string) int {
		return cmp.Or(cmp.Compare(bucket(a), bucket(b)), cmp.Compare(a, b))
	})
	out := []byte{'{'}
	for _, name := range names {
		b, err := marshal(map[string]any{name: fields[name]})
		if err != nil {
			return nil, err
		}
		out = append(append(out, b[1:len(b)-1]...), ',')
	}
	out[len(out)-1] = '}'
	return out, nil
}

func marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

// Decode reverses Encode. Whole numbers become int64 and others float64.
func Decode(b []byte) (map[string]any, error) {
	var fields map[string]any
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	if err := d.Decode(&fields); err != nil {
		return nil, err
	}
	for name, value := range fields {
		if number, ok := value.(json.Number); ok {
			if n, err := number.Int64(); err == nil {
				fields[name] = n
			} else if fields[name], err = number.Float64(); err != nil {
				return nil, err
			}
		}
	}
	return fields, nil
}

// EncodeKey returns the key of a source partition: ["connector",{…}].
func EncodeKey(connector string, partition map[string]any) ([]byte, error) {
	b, err := Encode(partition)
	if err != nil {
		return nil, err
	}
	return marshal([]any{connector, json.RawMessage(b)})
}

// DecodeKey reverses EncodeKey.
func DecodeKey(key []byte) (connector string, partition map[string]any, err error) {
	var parts []json.RawMessage
	if json.Unmarshal(key, &parts) != nil || len(parts) != 2 || json.Unmarshal(parts[0], &connector) != nil {
		return "", nil, errors.New("an offset's key must be a JSON list of a connector's name and a partition")
	}
	partition, err = Decode(parts[1])
	return connector, partition, err
}
