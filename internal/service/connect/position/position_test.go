// SPDX-License-Identifier: Apache-2.0

package position

import (
	"math"
	"reflect"
	"testing"
)

type object = map[string]any

func TestEncode(t *testing.T) {
	const refused = "an error"
	for name, c := range map[string]struct {
		fields object
		want   string
	}{
		"no partition":        {nil, "null"},
		"no escapes for HTML": {object{"a": "<&>"}, `{"a":"<&>"}`},
		// In a HashMap of 16 buckets, "p" (112) is in the first, "a" (97) in the second, and "b" in the third.
		"Java's order":   {object{"a": 1, "b": true, "p": nil}, `{"p":null,"a":1,"b":true}`},
		"a nested value": {object{"a": object{}}, refused},
		"not a number":   {object{"a": 1, "b": math.NaN()}, refused},
	} {
		encoded, err := Encode(c.fields)
		got := string(encoded)
		if err != nil {
			got = refused
		}
		if got != c.want {
			t.Errorf("%s = %s (%v), want %s", name, got, err, c.want)
		}
	}
}

func TestKeyKeepsItsNumbers(t *testing.T) {
	want := object{"id": int64(math.MaxInt64), "ratio": 0.5, "file": "ä"}
	key, err := EncodeKey("logs", want)
	if err != nil {
		t.Fatal(err)
	}
	if connector, got, err := DecodeKey(key); connector != "logs" || !reflect.DeepEqual(got, want) || err != nil {
		t.Errorf("%s = %q, %v, %v; want logs and %v", key, connector, got, err, want)
	}
}

func TestMalformedKeysAreRefused(t *testing.T) {
	for _, key := range []string{``, `{}`, `["logs"]`, `[1,{}]`, `["logs",[]]`, `["logs",{"n":1e999}]`} {
		if _, partition, err := DecodeKey([]byte(key)); err == nil {
			t.Errorf("%s = %v, want an error", key, partition)
		}
	}
}
