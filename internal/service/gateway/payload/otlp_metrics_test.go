// SPDX-License-Identifier: Apache-2.0

package payload

import (
	"strings"
	"testing"
	"time"
)

func TestScopesKeepSeriesApart(t *testing.T) {
	const metrics = `"metrics":[{"name":"m","gauge":{"dataPoints":[{"asInt":"1"}]}}]`
	const body = `{"resourceMetrics":[{"scopeMetrics":[{"scope":{"name":"a","version":"1"},"schemaUrl":"u",` + metrics + `},
		{"scope":{"name":"b","attributes":[{"key":"pool","value":{"intValue":"2"}}]},` + metrics + `},{` + metrics + `}]}]}`
	want := []string{
		`{"otel_scope_name":"a","otel_scope_schema_url":"u","otel_scope_version":"1"}`, `{"otel_scope_name":"b","otel_scope_pool":"2"}`, `{}`,
	}

	var got []string
	err := OTLPMetrics([]byte(body), true, time.Time{}, func(_ int, _, value []byte) error {
		got = append(got, string(value))
		return nil
	})
	if err != nil || len(got) != len(want) {
		t.Fatalf("got %s, %v; want %d points", got, err, len(want))
	}
	for i, labels := range want {
		if !strings.Contains(got[i], `"labels":`+labels) {
			t.Errorf("got %s, want the labels %s", got[i], labels)
		}
	}
}
