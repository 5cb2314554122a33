// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"gregor/internal/protocol/batch"
)

// Records of consumer groups are printed as Kafka's dump tool does. The file comes from Kafka's own
// classes; see internal/broker/coord/group/record.
func TestDecodeConsumerGroupRecords(t *testing.T) {
	t.Parallel()
	compareDecodedRecords(t, "kafka.jsonl", 100)
	compareDecodedRecords(t, "streams.jsonl", 48)
}

func compareDecodedRecords(t *testing.T, file string, least int) {
	f, err := os.Open("../../../broker/coord/group/record/testdata/" + file)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	lines := 0
	for d := json.NewDecoder(f); d.More(); lines++ {
		var line struct {
			Key, Value             string
			KeyFields, ValueFields json.RawMessage
		}
		if err := d.Decode(&line); err != nil {
			t.Fatal(err)
		}
		var r batch.Record
		r.Key, _ = hex.DecodeString(line.Key)
		wantKey := fmt.Sprintf(`{"type":"%d","data":%s}`, r.Key[1], line.KeyFields)
		wantValue := "<DELETE>"
		if line.Value != "" {
			r.Value, _ = hex.DecodeString(line.Value)
			wantValue = fmt.Sprintf(`{"version":"0","data":%s}`, line.ValueFields)
		}
		if key, value, _, _ := DecodeOffsets(r, 5); key != wantKey || value != wantValue {
			t.Errorf("printed\n%s %s, want\n%s %s", key, value, wantKey, wantValue)
		}
	}
	if lines < least {
		t.Errorf("only %d records were compared", lines)
	}
}

func TestDecodeDamagedConsumerGroupRecord(t *testing.T) {
	t.Parallel()
	key, _, _, hasValue := DecodeOffsets(batch.Record{Key: []byte{0, 3, 0, 1, 'g'}, Value: []byte{0, 0, 1}}, 5)
	if want := "Error at offset 5, skipping. record of type 3: the value is invalid"; key != want || hasValue {
		t.Errorf("printed %q, want %q", key, want)
	}
}
