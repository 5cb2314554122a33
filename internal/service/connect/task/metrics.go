// SPDX-License-Identifier: Apache-2.0

package task

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Describe implements prometheus.Collector. It describes nothing, since tasks come and go.
func (*Runtime) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector. The kafka_connect names are those that Strimzi's rules give
// to the metrics of Kafka's runtime/ConnectMetricsRegistry.java.
func (rt *Runtime) Collect(out chan<- prometheus.Metric) {
	rt.mu.Lock()
	handles := slices.Collect(maps.Values(rt.tasks))
	rt.mu.Unlock()
	for _, h := range handles {
		m := taskMetrics{out, h.spec, h.stats.snapshot()}
		m.common(h.Status())
		m.errorHandling()
		if p, _, _ := rt.plugin(h.raw["connector.class"]); p.Sink != nil {
			m.sink()
		} else {
			m.source()
		}
	}
}

type taskMetrics struct {
	out  chan<- prometheus.Metric
	spec Spec
	statsSnapshot
}

func (m taskMetrics) emit(name, help string, value float64, label ...string) {
	kind := prometheus.GaugeValue
	if strings.HasSuffix(name, "_total") {
		kind = prometheus.CounterValue
	}
	labels := prometheus.Labels{"connector": m.spec.Connector, "task": strconv.Itoa(m.spec.Index)}
	if len(label) == 2 {
		labels[label[0]] = label[1]
	}
	if metric, err := prometheus.NewConstMetric(prometheus.NewDesc(name, help, nil, labels), kind, value); err == nil {
		m.out <- metric
	}
}

func (m taskMetrics) of(which stat) float64        { return float64(m.Values[which]) }
func (m taskMetrics) mean(sum, count stat) float64 { return m.of(sum) / max(1, m.of(count)) }

func (m taskMetrics) common(s Status) {
	const kafka, own = "kafka_connect_connector_task_", "gregor_connect_task_"
	attempts := max(1, m.of(commits)+m.of(commitFailures))
	m.emit(kafka+"status", "State of the task.", 1, "status", strings.ToLower(s.State))
	m.emit(kafka+"batch_size_avg", "Mean records in a batch.", m.mean(recordsRead, batches))
	m.emit(kafka+"offset_commit_avg_time_ms", "Mean duration of a commit.", m.mean(commitNanos, commits)/1e6)
	m.emit(kafka+"offset_commit_success_percentage", "Share of commits that succeeded, from 0 to 1.", m.of(commits)/attempts)
	m.emit(kafka+"offset_commit_failure_percentage", "Share of commits that failed, from 0 to 1.", m.of(commitFailures)/attempts)
	m.emit(own+"restarts_total", "Automatic restarts.", m.of(restarts))
	m.emit(own+"abandoned_calls_total", "Calls to the connector that never returned.", m.of(abandoned))
	m.emit(own+"memory_used_bytes", "Used part of gregor.task.memory.", float64(s.MemoryUsed))
	if !s.PositionTime.IsZero() {
		m.emit(own+"position_age_seconds", "Time since the task last committed progress.", time.Since(s.PositionTime).Seconds())
	}
	if age, known := s.Backlog.Age(time.Now()); known {
		m.emit(own+"pending_age_seconds", "Age of the oldest record that is not in its table; 0 if there is none.", age.Seconds())
	}
	givenUp, _ := s.SourceReport.GivenUp()
	for _, t := range givenUp {
		m.emit(own+"table_given_up", "1 for a table whose copy is incomplete because the source has given it up.", 1, "table", t.Table)
	}
	for name, n := range m.Custom {
		m.emit(own+"events_total", "Counters of the connector's own.", float64(n), "event", name)
	}
}

func (m taskMetrics) errorHandling() {
	const prefix = "kafka_connect_task_error_"
	m.emit(prefix+"total_record_errors", "Bad records.", m.of(recordErrors))
	m.emit(prefix+"total_record_failures", "Failed operations, including those that were retried.", m.of(recordErrors)+m.of(retries))
	m.emit(prefix+"total_records_skipped", "Bad records that were skipped.", m.of(recordsSkipped))
	m.emit(prefix+"total_retries", "Retried operations.", m.of(retries))
	m.emit(prefix+"total_errors_logged", "Bad records that were logged.", m.of(errorsLogged))
	m.emit(prefix+"deadletterqueue_produce_requests", "Dead-letter records sent.", m.of(deadLetterRequests))
	m.emit(prefix+"deadletterqueue_produce_failures", "Dead-letter records that Kafka refused.", m.of(deadLetterFailures))
	m.emit(prefix+"last_error_timestamp", "Time of the last bad record, in milliseconds.", m.of(lastErrorMillis))
}

func (m taskMetrics) source() {
	const prefix = "kafka_connect_source_task_"
	m.emit(prefix+"source_record_poll_total", "Records read from the source.", m.of(recordsRead))
	m.emit(prefix+"source_record_write_total", "Records that Kafka acknowledged.", m.of(recordsWritten))
	m.emit(prefix+"source_record_active_count", "Records in flight.", m.of(recordsActive))
	m.emit(prefix+"poll_batch_avg_time_ms", "Mean duration of a read.", m.mean(batchNanos, batches)/1e6)
}

func (m taskMetrics) sink() {
	const prefix = "kafka_connect_sink_task_"
	m.emit(prefix+"sink_record_read_total", "Records read from Kafka.", m.of(recordsRead))
	m.emit(prefix+"sink_record_send_total", "Records that the sink accepted.", m.of(recordsWritten))
	m.emit(prefix+"sink_record_active_count", "Offsets read and not yet durable at the target.", m.of(recordsActive))
	m.emit(prefix+"sink_record_lag_max", "Largest lag of a partition at its last fetch.", m.of(maxLag))
	m.emit(prefix+"partition_count", "Assigned partitions.", m.of(partitionCount))
	m.emit(prefix+"offset_commit_completion_total", "Commits.", m.of(commits))
	m.emit(prefix+"put_batch_avg_time_ms", "Mean time to convert and write a batch.", m.mean(batchNanos, batches)/1e6)
}
