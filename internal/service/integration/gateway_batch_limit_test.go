// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"gregor/broker/brokertest"
)

// One at a time, these records would take longer than the producer's timeout.
func TestSmallRecordsPassALowerTopicLimit(t *testing.T) {
	t.Parallel()
	const count = 16_000
	b := brokertest.Start(t, options()...)
	b.Topic("t", 1, "max.message.bytes=20000")
	record := `{"value":"` + strings.Repeat("v", 90) + `"}`
	body := `{"records":[` + strings.Repeat(record+",", count-1) + record + `]}`
	answer := startProxy(t, b).with(jsonV2).want("POST /topics/t", body, 200)
	if written := strings.Count(answer, `"error_code":null`); written != count {
		t.Errorf("%d records were written, want %d", written, count)
	}
}

// A batch is refused while the gateway is still passing the request's records to its client.
func TestRecordsOfAKeyKeepTheirOrderAfterARefusal(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, options()...)
	b.Topic("t", 1, "max.message.bytes=20000")
	proxy := startProxy(t, b).with(jsonV2)
	record := `{"key":"k","value":"v"}`
	large := `{"key":"k","value":"` + strings.Repeat("v", 600_000) + `"},`
	body := `{"records":[` + record + "," + large + large + strings.Repeat(record+",", 8000) + record + `]}`
	for range 3 {
		var answer struct{ Offsets []struct{ Offset *int64 } }
		if err := json.Unmarshal([]byte(proxy.want("POST /topics/t", body, 200)), &answer); err != nil {
			t.Fatal(err)
		}
		var offsets []int64
		for _, o := range answer.Offsets {
			if o.Offset != nil {
				offsets = append(offsets, *o.Offset)
			}
		}
		if len(offsets) == 0 || !slices.IsSorted(offsets) {
			t.Fatalf("%d records were written, beginning with the offsets %v, want ascending ones", len(offsets), offsets[:min(5, len(offsets))])
		}
	}
}
