// SPDX-License-Identifier: Apache-2.0

package payload

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	metricspb "go.opentelemetry.io/proto/otlp/metrics/v1"

	"gregor/internal/base/jsontext"
)

// OTLPMetrics converts an ExportMetricsServiceRequest. It is read as MetricsData, which has the same fields
// and does not import gRPC. Histograms and summaries become several points, as in Prometheus.
func OTLPMetrics(body []byte, isJSON bool, now time.Time, emit Emit) error {
	var data metricspb.MetricsData
	if err := unmarshal(body, isJSON, &data); err != nil {
		return err
	}
	w := metricWriter{emit: emit, now: now}
	for _, resource := range data.ResourceMetrics {
		labels := withLabels(map[string]string{}, resource.GetResource().GetAttributes())
		for _, scope := range resource.ScopeMetrics {
			w.resource, w.scope = labels, scopeLabels(scope)
			for _, m := range scope.Metrics {
				w.metric(m)
			}
		}
	}
	return w.err
}

// scopeLabels identifies the library that has made a metric, with the names of OpenTelemetry's exporters for Prometheus.
func scopeLabels(metrics *metricspb.ScopeMetrics) map[string]string {
	const prefix = "otel_scope_"
	scope, labels := metrics.GetScope(), map[string]string{}
	for name, value := range withLabels(map[string]string{}, scope.GetAttributes()) {
		labels[prefix+name] = value
	}
	identity := map[string]string{"name": scope.GetName(), "version": scope.GetVersion(), "schema_url": metrics.GetSchemaUrl()}
	for name, value := range identity {
		if value != "" {
			labels[prefix+name] = value
		}
	}
	return labels
}

func withLabels(labels map[string]string, attributes []*commonpb.KeyValue) map[string]string {
	for _, a := range attributes {
		value := anyValue(a.Value)
		text, ok := value.(string)
		if !ok {
			encoded, _ := json.Marshal(value)
			text = string(jsontext.Unquote(encoded))
		}
		labels[a.Key] = text
	}
	return labels
}

// metricWriter does nothing after its first error.
type metricWriter struct {
	emit     Emit
	now      time.Time
	resource map[string]string
	scope    map[string]string
	base     point // what the points of the current data point share
	items    int
	err      error
}

type dataPoint interface {
	GetAttributes() []*commonpb.KeyValue
	GetTimeUnixNano() uint64
	GetFlags() uint32
}

func (w *metricWriter) metric(m *metricspb.Metric) {
	temporality := cmp.Or(
		m.GetSum().GetAggregationTemporality(),
		m.GetHistogram().GetAggregationTemporality(),
		m.GetExponentialHistogram().GetAggregationTemporality(),
	)
	w.base = point{name: m.Name, unit: m.Unit, delta: temporality == metricspb.AggregationTemporality_AGGREGATION_TEMPORALITY_DELTA}
	sum := "gauge"
	if m.GetSum().GetIsMonotonic() {
		sum = "counter"
	}
	eachPoint(w, "gauge", m.GetGauge().GetDataPoints(), w.number)
	eachPoint(w, sum, m.GetSum().GetDataPoints(), w.number)
	eachPoint(w, "histogram", m.GetHistogram().GetDataPoints(), w.histogram)
	eachPoint(w, "histogram", m.GetExponentialHistogram().GetDataPoints(), w.exponential)
	eachPoint(w, "summary", m.GetSummary().GetDataPoints(), w.summary)
}

func eachPoint[P dataPoint](w *metricWriter, kind string, points []P, write func(P)) {
	for _, p := range points {
		if w.err == nil && p.GetFlags()&uint32(metricspb.DataPointFlags_DATA_POINT_FLAGS_NO_RECORDED_VALUE_MASK) == 0 {
			w.items++
			w.base.item = w.items
			w.base.kind = kind
			w.base.millis = millis(p.GetTimeUnixNano(), w.now)
			labels := maps.Clone(w.resource)
			maps.Copy(labels, w.scope)
			w.base.labels = encodeLabels(withLabels(labels, p.GetAttributes()))
			write(p)
		}
	}
}

func millis(nanos uint64, now time.Time) int64 { return cmp.Or(int64(nanos/1e6), now.UnixMilli()) }

// write emits a point, with one more label unless its name is "".
func (w *metricWriter) write(suffix string, value []byte, label string, bound float64) {
	if w.err != nil {
		return
	}
	p := w.base
	p.name, p.value = p.name+suffix, value
	if label != "" {
		p.labels = appendLabel(p.labels, label, strconv.FormatFloat(bound, 'g', -1, 64))
	}
	w.err = p.emit(w.emit)
}

func (w *metricWriter) number(p *metricspb.NumberDataPoint) {
	switch v := p.Value.(type) {
	case *metricspb.NumberDataPoint_AsInt:
		w.write("", strconv.AppendInt(nil, v.AsInt, 10), "", 0)
	case *metricspb.NumberDataPoint_AsDouble:
		w.write("", number(v.AsDouble), "", 0)
	default:
		w.write("", []byte("null"), "", 0)
	}
}

func (w *metricWriter) bucket(bound float64, count uint64) {
	w.write("_bucket", strconv.AppendUint(nil, count, 10), "le", bound)
}

func (w *metricWriter) totals(sum *float64, count uint64) {
	if sum != nil {
		w.write("_sum", number(*sum), "", 0)
	}
	w.write("_count", strconv.AppendUint(nil, count, 10), "", 0)
}

func (w *metricWriter) histogram(p *metricspb.HistogramDataPoint) {
	var below uint64
	for i := range min(len(p.ExplicitBounds), len(p.BucketCounts)) {
		below += p.BucketCounts[i]
		w.bucket(p.ExplicitBounds[i], below)
	}
	w.bucket(math.Inf(1), p.Count)
	w.totals(p.Sum, p.Count)
}

// exponential writes the buckets that are not empty. Bucket i has the magnitudes from base^i to base^(i+1).
func (w *metricWriter) exponential(p *metricspb.ExponentialHistogramDataPoint) {
	power := func(i int) float64 { return math.Exp2(math.Ldexp(float64(i), -int(p.Scale))) }
	var below uint64
	add := func(bound float64, count uint64) {
		below += count
		if count > 0 {
			w.bucket(bound, below)
		}
	}
	for i, count := range slices.Backward(p.Negative.GetBucketCounts()) {
		add(-power(int(p.Negative.Offset)+i), count)
	}
	add(p.ZeroThreshold, p.ZeroCount)
	for i, count := range p.Positive.GetBucketCounts() {
		add(power(int(p.Positive.Offset)+i+1), count)
	}
	w.bucket(math.Inf(1), p.Count)
	w.totals(p.Sum, p.Count)
}

func (w *metricWriter) summary(p *metricspb.SummaryDataPoint) {
	for _, q := range p.QuantileValues {
		w.write("", number(q.Value), "quantile", q.Quantile)
	}
	w.totals(&p.Sum, p.Count)
}
