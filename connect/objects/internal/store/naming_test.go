// SPDX-License-Identifier: Apache-2.0

package store

import "testing"

func TestObjectsOfAnyPartition(t *testing.T) {
	n := Naming{Delimiter: "+", Extension: ".avro", Width: 2}
	for name, want := range map[string]bool{
		"t+3+05.avro": true, "t+3+05+09.avro": true, "t@nM3vTq0RQk2xY1c8bH5w7A+3+05.avro": true,
		"u+3+05.avro": false, "t+3+05.json": false, "t@": false, "partition=3": false,
	} {
		if o, ok := n.ObjectOf("t", "d", name); ok != want || (ok && (o.Partition != 3 || o.First != 5)) {
			t.Errorf("%s gives %+v and %t, want %t", name, o, ok, want)
		}
	}
}
