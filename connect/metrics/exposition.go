// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"gregor/internal/base/textfile"
)

// parseExposition reads Prometheus's text format and OpenMetrics. It also takes what scripts write: a byte-order mark, CRLF,
// and no line end behind the last line.
func parseExposition(body []byte) (families map[string]*dto.MetricFamily, err error) {
	body, err = textfile.Decode(body)
	if err != nil {
		return nil, err
	}

	// The library panics on some texts, such as a summary with its name in the braces. That is the failure of one target.
	defer func() {
		if cause := recover(); cause != nil {
			families, err = nil, fmt.Errorf("the text of the metrics cannot be read: %v", cause)
		}
	}()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	return parser.TextToMetricFamilies(strings.NewReader(strictExposition(string(body))))
}

// familyPoints flattens histograms and summaries to the series of the text format.
func familyPoints(families map[string]*dto.MetricFamily, labels map[string]any, now time.Time) iter.Seq[[]point] {
	return func(yield func([]point) bool) {
		for _, name := range slices.Sorted(maps.Keys(families)) {
			kind := strings.ToLower(families[name].GetType().String())
			for _, m := range families[name].GetMetric() {
				p := point{name: name, kind: kind, labels: maps.Clone(labels), time: now}
				for _, label := range m.GetLabel() {
					p.labels[label.GetName()] = label.GetValue()
				}
				if m.TimestampMs != nil {
					p.time = time.UnixMilli(m.GetTimestampMs())
				}
				if !yield(p.flatten(m)) {
					return
				}
			}
		}
	}
}

func (p point) flatten(m *dto.Metric) (points []point) {
	if h := m.GetHistogram(); h != nil {
		for _, b := range h.GetBucket() {
			count := cmp.Or(b.GetCumulativeCountFloat(), float64(b.GetCumulativeCount()))
			points = append(points, p.with("_bucket", count).labelled("le", b.GetUpperBound()))
		}
		if h.SampleSum != nil {
			points = append(points, p.with("_sum", h.GetSampleSum()))
		}
		if h.SampleCount != nil || h.SampleCountFloat != nil {
			points = append(points, p.with("_count", cmp.Or(h.GetSampleCountFloat(), float64(h.GetSampleCount()))))
		}
		return points
	}
	if s := m.GetSummary(); s != nil {
		for _, q := range s.GetQuantile() {
			points = append(points, p.with("", q.GetValue()).labelled("quantile", q.GetQuantile()))
		}
		if s.SampleSum != nil {
			points = append(points, p.with("_sum", s.GetSampleSum()))
		}
		if s.SampleCount != nil {
			points = append(points, p.with("_count", float64(s.GetSampleCount())))
		}
		return points
	}
	return []point{p.with("", cmp.Or(m.GetCounter().GetValue(), m.GetGauge().GetValue(), m.GetUntyped().GetValue()))}
}

func (p point) with(suffix string, value float64) point {
	p.name, p.value = p.name+suffix, value
	return p
}

func (p point) labelled(name string, bound float64) point {
	p.labels = maps.Clone(p.labels)
	p.labels[name] = strconv.FormatFloat(bound, 'g', -1, 64)
	return p
}
