// SPDX-License-Identifier: Apache-2.0

package payload

import (
	"reflect"
	"testing"

	logspb "go.opentelemetry.io/proto/otlp/logs/v1"
	metricspb "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// Empty messages grow most when they are decoded.
func TestTheEstimateOfMemoryCoversEmptyMessages(t *testing.T) {
	n := 1000 + seeds.Random(t).IntN(1000)
	scope, histogram := &logspb.ScopeLogs{}, &metricspb.ExponentialHistogram{}
	for range n {
		scope.LogRecords = append(scope.LogRecords, &logspb.LogRecord{})
		histogram.DataPoints = append(histogram.DataPoints, &metricspb.ExponentialHistogramDataPoint{})
	}
	check := func(m proto.Message, element reflect.Type, estimate func([]byte, bool) int64) {
		least := int64(n) * int64(element.Size())
		for isJSON, body := range map[bool][]byte{false: assert.Must(proto.Marshal(m)), true: assert.Must(protojson.Marshal(m))} {
			if got := estimate(body, isJSON); got < least || got > 2*least {
				t.Errorf("%d of %v (JSON: %v) are estimated at %d bytes, want %d to %d", n, element, isJSON, got, least, 2*least)
			}
		}
	}

	logs := &logspb.LogsData{ResourceLogs: []*logspb.ResourceLogs{{ScopeLogs: []*logspb.ScopeLogs{scope}}}}
	check(logs, reflect.TypeFor[logspb.LogRecord](), OTLPLogsBytes)

	metric := &metricspb.Metric{Data: &metricspb.Metric_ExponentialHistogram{ExponentialHistogram: histogram}}
	resource := &metricspb.ResourceMetrics{ScopeMetrics: []*metricspb.ScopeMetrics{{Metrics: []*metricspb.Metric{metric}}}}
	metrics := &metricspb.MetricsData{ResourceMetrics: []*metricspb.ResourceMetrics{resource}}
	check(metrics, reflect.TypeFor[metricspb.ExponentialHistogramDataPoint](), OTLPMetricsBytes)
}
