// SPDX-License-Identifier: Apache-2.0

package record

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"os"
	"testing"
)

// Records that Kafka's classes wrote (interop/java/StreamsRecords.java) are written again as the same
// bytes, and are refused if they are cut. The test of kafka-dump-log compares their fields.
func TestStreamsRecordsOfKafka(t *testing.T) {
	t.Parallel()
	file, err := os.ReadFile("testdata/streams.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	types := map[Type]bool{}
	for text := range bytes.Lines(file) {
		var line struct{ Key, Value string }
		if err := json.Unmarshal(text, &line); err != nil {
			t.Fatal(err)
		}
		key, _ := hex.DecodeString(line.Key)
		value, _ := hex.DecodeString(line.Value)
		c, err := Decode(key, value)
		if k, v := c.Encode(); err != nil || !bytes.Equal(k, key) || !bytes.Equal(v, value) {
			t.Errorf("%s is written as %x %x (%v)", text, k, v, err)
		}
		types[c.Type] = true
		for n := range value {
			if _, err := Decode(key, value[:n]); err == nil {
				t.Errorf("the first %d bytes of %x are accepted", n, value)
			}
		}
	}
	if len(types) != len(StreamsTypes) {
		t.Errorf("only the types %v were compared", types)
	}
}
