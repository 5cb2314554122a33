// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/client"
	"gregor/internal/protocol/batch"
)

func oneBatch(t *testing.T, at int64, value string) batch.View {
	t.Helper()
	b := batch.NewBuilder(batch.None)
	b.Append(1, nil, []byte(value))
	raw, err := b.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	v, err := batch.Parse(raw)
	if err != nil {
		t.Fatal(err)
	}
	v.SetBaseOffset(at)
	return v
}

// TestReplicaVerification: replicas agree, lag, differ in a byte, differ in an
// offset.
func TestReplicaVerification(t *testing.T) {
	t.Parallel()
	tp := client.TopicPartition{Topic: "foo", Partition: 0}
	log := func(vs ...batch.View) []byte {
		var out []byte
		for _, v := range vs {
			out = append(out, v...)
		}
		return out
	}
	a, b, c := oneBatch(t, 0, "a"), oneBatch(t, 1, "b"), oneBatch(t, 2, "c")
	for _, x := range []struct {
		name string
		got  map[int32]fetched
		at   int64
		says string
		bad  bool
	}{
		{"same", map[int32]fetched{1: {log(a, b, c), 3}, 2: {log(a, b, c), 3}}, 3, "", false},
		{"below the high watermark only", map[int32]fetched{1: {log(a, b, c), 2}, 2: {log(a, b, c), 3}}, 2, "", false},
		{"one behind", map[int32]fetched{1: {log(a, b), 2}, 2: {log(a), 1}}, 1, "", false},
		{"one silent", map[int32]fetched{1: {log(a, b), 2}}, 0, "", false},
		{"cut short", map[int32]fetched{1: {log(a, b), 2}, 2: {log(a, b)[:100], 2}}, 1, "", false},
		{"a byte", map[int32]fetched{1: {log(a), 1}, 2: {log(oneBatch(t, 0, "x")), 1}}, 1, fmt.Sprintf("partition foo-0 has unmatched checksum at offset 0; replica 1's checksum %d;", a.CRC()), false},
		{"an offset", map[int32]fetched{1: {log(a), 9}, 2: {log(b), 9}}, 0, "partition foo-0: replica 1's offset 0 doesn't match replica 2's offset 1", true},
	} {
		var out strings.Builder
		v := &verifier{env: &Env{Out: &out}, replicas: map[client.TopicPartition]int{tp: 2}, at: map[client.TopicPartition]int64{tp: 0}}
		err := v.compare(tp, x.got)
		if (err != nil) != x.bad || v.at[tp] != x.at || !strings.Contains(out.String(), x.says) || (x.says == "" && out.Len() > 0) {
			t.Errorf("%s: at %d, %q, %v", x.name, v.at[tp], out.String(), err)
		}
	}
}
