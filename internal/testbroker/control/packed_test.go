// SPDX-License-Identifier: Apache-2.0

package control

import (
	"encoding/hex"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
)

// releasedRecord is at offset 0 of partition 0, with the time 5, a null key, the value "v", and the header "h" with an empty value.
const releasedRecord = "00000000 0000000000000000 0500000000000000 01000000 ffffffff 01000000 76 01000000 00000000 68"

func unhex(text string) string {
	return string(assert.Must(hex.DecodeString(strings.ReplaceAll(text, " ", ""))))
}

func (p *process) sendPacked(command, packed string) {
	assert.Must(fmt.Fprintf(p.in, `{"id":1,"command":%s,"packed_bytes":%d}`+"\n%s", command, len(packed), packed))
}

func (p *process) expectPacked(want string) {
	p.t.Helper()
	p.expect(fmt.Sprintf(`{"id":1,"result":{},"packed_bytes":%d}`, len(want)))
	got := make([]byte, len(want))
	assert.Must(io.ReadFull(p.out, got))
	assert.Equal(p.t, "the packed records", string(got), want)
}

func TestPackedRecordsKeepTheirLayout(t *testing.T) {
	t.Parallel()
	p := launch(t)
	p.start("")
	record := unhex(releasedRecord)
	p.sendPacked(`"produce","topic":"a","records":[]`, record)
	p.expectPacked(record[:12])
	p.sendPacked(`"records","topic":"a"`, "")
	p.expectPacked(record)
	p.send(`{"id":2,"command":"records","topic":"a"}`)
	p.expect(`"timestamp_ms":5,"key":null,"value":"dg==","headers":[{"key":"h","value":""}]`)

	// The bytes of a refused command must not be taken for the next line.
	for command, want := range map[string]string{`"records","topic":"a"`: "must be 0", `"prodcue"`: "unknown command"} {
		p.sendPacked(command, "{}\n")
		p.expect(want)
	}
	p.sendPacked(`"wait_for_records","topic":"a"`, "")
	p.expectPacked(record)
}

func TestPackedRecordsThatAreCutShortAreRefused(t *testing.T) {
	record := &kgo.Record{Key: []byte{}, Partition: 3, Timestamp: time.UnixMilli(7), Headers: []kgo.RecordHeader{{Key: ""}}}
	packed := packRecords([]*kgo.Record{record}).packed
	assert.Equal(t, "the records", assert.Must(unpack(packed, time.Time{})), []*kgo.Record{record})
	for size := 1; size < len(packed); size++ {
		if _, err := unpack(packed[:size], time.Time{}); err == nil {
			t.Errorf("the first %d of %d bytes were accepted", size, len(packed))
		}
	}
}
