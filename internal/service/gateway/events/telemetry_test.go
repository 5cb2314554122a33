// SPDX-License-Identifier: Apache-2.0

package events

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/encoding/protowire"

	"gregor/broker/brokertest"
	"gregor/internal/service"
	"gregor/internal/testing/assert"
)

// nest wraps content in fields with the numbers, the innermost first.
func nest(content string, numbers ...protowire.Number) string {
	for _, n := range numbers {
		content = string(protowire.AppendString(protowire.AppendTag(nil, n, protowire.BytesType), content))
	}
	return content
}

// histograms returns a request with data points of four records each.
func histograms(labels ...string) string {
	var points []string
	for _, label := range labels {
		points = append(points, fmt.Sprintf(
			`{"attributes":[{"key":"a","value":{"stringValue":%q}}],"sum":1,"explicitBounds":[1],"bucketCounts":[1,1]}`, label))
	}
	return `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"h","histogram":{"dataPoints":[` + strings.Join(points, ",") + `]}}]}]}]}`
}

// The statuses are those of the specifications of OTLP/HTTP and of Prometheus remote write 1.0.
func TestStatusesOfPushedData(t *testing.T) {
	b := brokertest.Start(t)
	b.Topic("t", 1)
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	assert.NoError(t, err)
	defer cl.Close()
	h := startCollector(t, b, service.Settings{"buffer.bytes": "1000000", "producer.max.request.size": "20000"})
	const asJSON, asProtobuf = "Content-Type: application/json", "Content-Type: application/x-protobuf"
	large := strings.Repeat("x", 21_000)
	series := func(label, value string) string { return nest(nest(nest(label, 1)+nest(value, 2), 1)+nest("", 2), 1) }
	var total int64
	for _, c := range []struct {
		name, path, headers, body string
		status                    int
		response                  string
		stored                    int64
	}{
		{"more records than the buffer holds", "/v1/metrics", asJSON, histograms(make([]string, 1000)...), 200, "{}", 4000},
		{"a refused data point", "/v1/metrics", asJSON, histograms("a", large, "b"), 200, `{"partialSuccess":{"rejectedDataPoints":"1"`, 8},
		{"a refused log record", "/v1/logs", asProtobuf, nest(nest(large, 1, 5, 2)+nest("a", 1, 5, 2), 2, 1), 200, "\x08\x01\x12", 1},
		{"an empty request", "/v1/logs", asJSON, "", 200, "{}", 0},
		{"too many records", "/v1/logs", asProtobuf, nest(strings.Repeat(nest("", 2), 20_000), 2, 1), 413, "smaller batches", 0},
		{"traces", "/v1/traces", asJSON, "{}", 404, `{"message":`, 0},
		{"a series without a name", "/api/v1/write", asProtobuf, series("job", "a") + series("__name__", "up"), 400, "__name__", 1},
		{"a refused sample", "/api/v1/write", asProtobuf, series("__name__", large) + series("__name__", "up"), 400, "1 samples", 1},
		{"malformed at its end", "/api/v1/write", asProtobuf, strings.Repeat(series("__name__", "up"), 1000) + "\x0a", 400, "invalid", 0},
	} {
		w := send(h, "POST "+c.path, c.headers, c.body)
		ends, err := kadm.NewClient(cl).ListEndOffsets(t.Context(), "t")
		assert.NoError(t, err)
		stored := ends["t"][0].Offset - total
		total += stored
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.response) || stored != c.stored {
			t.Errorf("%s: %d %q with %d records, want %d %q with %d", c.name, w.Code, w.Body, stored, c.status, c.response, c.stored)
		}
	}

	// Neither protocol repeats a request after 408.
	for _, path := range []string{"/v1/logs", "/api/v1/write"} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, path, iotest.ErrReader(os.ErrDeadlineExceeded))
		r.Header.Set("Content-Type", protobufType)
		h.ServeHTTP(w, r)
		if w.Code != http.StatusServiceUnavailable {
			t.Errorf("a slow body for %s: status %d, want 503", path, w.Code)
		}
	}

	body := histograms("a") + strings.Repeat(" ", 2<<20)
	if w := send(startCollector(t, b, nil), "POST /v1/metrics", asJSON, body); w.Code != http.StatusOK {
		t.Errorf("2 MiB without compression: status %d (%s), want 200 by default", w.Code, w.Body)
	}
}
