// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"bytes"
	"encoding/hex"
	"testing"
)

// Only a cluster of several brokers records generations, so the directories in the tests of releases have none.
// These are the bytes that format version 3 has for such a record (docs/formats/versions.md).
func TestBrokerRecordOfVersion3(t *testing.T) {
	t.Parallel()
	stored, err := hex.DecodeString("05003a04500100000000000000000000000000000000000102000000000000000000000000000000000d0102000000000000000000000000000000d804")
	if err != nil {
		t.Fatal(err)
	}
	want := Broker{ID: 2, Epoch: 40, Incarnation: UUID{1}, Dirs: []UUID{{2}}, Cordoned: []UUID{{2}}, Fenced: true, Generation: 300}
	if encoded := AppendRecord(nil, BrokerRecord{want}); !bytes.Equal(encoded, stored) {
		t.Fatalf("encoded record = %x, want %x", encoded, stored)
	}
	decoded, _, err := DecodeRecord(stored)
	if got, ok := decoded.(BrokerRecord); !ok || !got.Equal(&want) {
		t.Errorf("decoded record = %+v, %v; want %+v", decoded, err, want)
	}
}
