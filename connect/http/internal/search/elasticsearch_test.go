// SPDX-License-Identifier: Apache-2.0

package search

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// OpenSearch lacks the features in this file, so a proxy answers as Elasticsearch is documented and reported to.

func TestAPIKeys(t *testing.T) {
	f := newFixture(t)
	f.disturb(func(w http.ResponseWriter, r *http.Request, _ http.Handler) bool {
		wrong := r.Header.Get("Authorization") != "ApiKey aWQ6a2V5"
		if wrong {
			w.WriteHeader(http.StatusUnauthorized)
		}
		return wrong
	})
	f.fails(f.records("k", `{}`), apiKeySetting)

	for _, key := range []string{"id:key", "aWQ6a2V5\r\n"} {
		f.restart(apiKeySetting + "=" + key)
		f.write(f.records("k", `{}`))
	}
	f.expect("k={}")
}

// playStream answers for a data stream with an index.mode, whose bulk requests have one item.
func (f *fixture) playStream(mode func() string, item func(query, body string) string) {
	f.disturb(func(w http.ResponseWriter, r *http.Request, _ http.Handler) bool {
		body, _ := io.ReadAll(r.Body)
		if r.URL.Path == bulkPath {
			fmt.Fprintf(w, `{"items":[{"create":%s}]}`, item(r.URL.RawQuery, string(body)))
		} else {
			fmt.Fprintf(w, `{".ds-s-000001":{"data_stream":"s","settings":{"index":{"mode":%q}}}}`, mode())
		}
		return true
	}, usageSetting+"=DATASTREAM", resourceSetting+"=$X:s", "key.ignore=true")
}

func TestATimeSeriesGetsNoIDs(t *testing.T) {
	f := newFixture(t, "errors.tolerance=all")
	var converted atomic.Bool
	mode := func() string { return map[bool]string{false: "standard", true: "time_series"}[converted.Load()] }
	f.playStream(mode, func(_, body string) string {
		if converted.Load() && body != `{"create":{"_index":"s"}}`+"\n"+`{"@timestamp":1}`+"\n" {
			return `{"status":400,"error":{"type":"document_parsing_exception","caused_by":{"reason":"_id must be unset or set to [a]"}}}`
		}
		return `{"status":201}`
	})
	f.write(f.records(nil, `{}`))

	converted.Store(true)
	f.write(f.records(nil, `{}`))
	f.expectRejected()
}

func TestATimestampOutsideATimeSeries(t *testing.T) {
	at := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	const reason = "the document timestamp [2020-01-01T00:00:00.000Z] is outside of ranges of currently writable indices"
	answer := result{Status: http.StatusBadRequest, Cause: cause{Type: "timestamp_error", Reason: reason}}
	for age, want := range map[time.Duration]verdict{time.Minute: temporary, 9 * time.Hour: malformed, -9 * time.Hour: malformed} {
		if got := judge(opCreate, answer, at.Add(age)); got != want {
			t.Errorf("at the age %v the verdict is %d, want %d", age, got, want)
		}
	}
}

func TestTheFailureStoreIsNoDelivery(t *testing.T) {
	f := newFixture(t, failureStoreSetting+"=accept")
	f.playStream(func() string { return "standard" }, func(query, _ string) string {
		if !strings.Contains(query, "items.*.failure_store") {
			return `{"status":201}`
		}
		return `{"status":201,"failure_store":"used"}`
	})
	f.write(f.records(nil, `{}`))

	f.restart("errors.tolerance=all")
	f.write(f.records(nil, `{}`))
	f.expectRejected(1)

	f.restart("errors.tolerance=none", failureStoreSetting+"=malformed")
	f.fails(f.records(nil, `{}`), "s::failures")
	f.expectCount("failure_store_documents", 3)
}
