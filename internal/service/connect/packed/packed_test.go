// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"reflect"
	"testing"

	"gregor/connect"
)

func TestTakeReturnsWhatWasAddedSince(t *testing.T) {
	b := NewBuffer()
	b.Add("long")
	b.Add("")
	first := b.Take()
	b.Add("ab")
	second := b.Take()
	if first.Len() != 2 || len(first.Sample()) != 4 || second.Len() != 1 || len(second.Sample()) != 2 {
		t.Errorf("took %+v and %+v, want two values of up to 4 bytes, and one of 2", first, second)
	}
	if third := b.Take(); third != nil {
		t.Errorf("took %+v from an empty buffer, want nil", third)
	}
}

func TestUnpackCopiesValuesAndKeepsThePositionLast(t *testing.T) {
	for kind, want := range map[connect.Kind][]any{
		connect.KindString: {"plain", "", "ab"},
		connect.KindBytes:  {"plain", []byte{}, []byte("ab")},
	} {
		b := NewBuffer()
		b.Add("")
		b.Add("ab")
		position := &connect.Position{}
		records := []connect.Record{
			{Value: connect.Data{Value: "plain"}},
			{Value: connect.Data{Schema: &connect.Schema{Kind: kind}, Value: b.Take()}, Position: position},
		}
		if got := Count(records); got != 3 {
			t.Errorf("%v: Count = %d, want 3", kind, got)
		}
		unpacked := Unpack(records)
		b.Reset()
		b.Add("xx")
		for i, r := range unpacked {
			if !reflect.DeepEqual(r.Value.Value, want[i]) || (r.Position == position) != (i == 2) {
				t.Errorf("%v: record %d = %#v at %v, want %#v, and the position only at the last", kind, i, r.Value.Value, r.Position, want[i])
			}
		}
	}
}
