// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/diagnose"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
)

type counters struct {
	connectors, tasks startups

	rebalances, rebalanceTotalMs, rebalanceMaxMs, lastRebalanceMs atomic.Int64 // written by the group's goroutine
}

func (c *counters) rebalanced(began time.Time) {
	took := time.Since(began).Milliseconds()
	c.rebalanceTotalMs.Add(took)
	c.rebalanceMaxMs.Store(max(took, c.rebalanceMaxMs.Load()))
	c.lastRebalanceMs.Store(time.Now().UnixMilli())
	c.rebalances.Add(1)
}

type startups struct{ attempts, successes, failures atomic.Int64 }

// observe counts a job's new state, and returns whether the job is starting.
func (s *startups) observe(starting bool, state string) bool {
	switch {
	case state == store.Restarting && !starting:
		s.attempts.Add(1)
	case starting && state == store.Failed:
		s.failures.Add(1)
	case starting && (state == store.Running || state == store.Paused):
		s.successes.Add(1)
	}
	return state == store.Restarting || state == store.Unassigned
}

// Describe implements prometheus.Collector, unchecked because the metrics depend on the connectors.
func (h *Herder) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector. The names are those of ConnectMetricsRegistry.java, as Strimzi's
// rules for the JMX exporter spell them.
func (h *Herder) Collect(out chan<- prometheus.Metric) {
	h.collectJobs(out)
	h.collectJavaCauses(out)
	for kind, s := range map[string]*startups{"connector": &h.counters.connectors, "task": &h.counters.tasks} {
		emit(out, "worker_"+kind+"_startup_attempts_total", "Starts that were attempted.", s.attempts.Load(), nil)
		emit(out, "worker_"+kind+"_startup_success_total", "Starts that succeeded.", s.successes.Load(), nil)
		emit(out, "worker_"+kind+"_startup_failure_total", "Starts that failed.", s.failures.Load(), nil)
	}
	if n := h.counters.rebalances.Load(); n > 0 {
		h.collectRebalances(out, n)
	}
}

func emit(out chan<- prometheus.Metric, name, help string, value int64, labels prometheus.Labels) {
	emitNamed(out, "kafka_connect_"+name, help, value, labels)
}

func emitNamed(out chan<- prometheus.Metric, name, help string, value int64, labels prometheus.Labels) {
	kind := prometheus.GaugeValue
	if strings.HasSuffix(name, "_total") {
		kind = prometheus.CounterValue
	}
	// A name in the config topic that is not UTF-8 makes an invalid label.
	if metric, err := prometheus.NewConstMetric(prometheus.NewDesc(name, help, nil, labels), kind, float64(value)); err == nil {
		out <- metric
	}
}

// SetJavaJobs gives the metrics the jobs of Java connectors for which this worker answers. The map must not change afterwards.
func (h *Herder) SetJavaJobs(jobs map[plan.Job]store.Status) { h.javaJobs.Store(jobs) }

// SetJavaCauses publishes the faults of the group's Java workers. The slice must not change afterwards.
func (h *Herder) SetJavaCauses(causes []diagnose.Cause) { h.javaCauses.Store(causes) }

// JavaCauses returns what SetJavaCauses has published.
func (h *Herder) JavaCauses() []diagnose.Cause { return h.javaCauses.Load() }

func (h *Herder) collectJavaCauses(out chan<- prometheus.Metric) {
	counts := map[diagnose.Kind]int64{}
	for _, c := range h.JavaCauses() {
		counts[c.Kind]++
	}
	for kind, count := range counts {
		labels := prometheus.Labels{"kind": string(kind)}
		emitNamed(out, "gregor_connect_worker_cause_active", "Faults of this kind among the Java workers of the group.", count, labels)
	}
}

func (h *Herder) collectJobs(out chan<- prometheus.Metric) {
	jobs := map[plan.Job]store.Status{}
	for j, in := range h.running.Load() {
		jobs[j] = h.localStatus(in)
	}
	for j, status := range h.javaJobs.Load() {
		if _, builtIn := jobs[j]; builtIn {
			continue
		}
		jobs[j] = status
		if j.IsTask() { // The runtime has this series for built-in tasks.
			labels := prometheus.Labels{"connector": j.Connector, "task": taskLabel(j), "status": strings.ToLower(status.State)}
			emit(out, "connector_task_status", "State of the task.", 1, labels)
		}
	}

	collectStates(out, jobs)
	for j, status := range jobs {
		facts := &diagnose.Facts{ConnectorJobs: []diagnose.ConnectorJob{status.Fact(j)}, Tables: []diagnose.Tables{status.TablesFact(j)}}
		// A task can give up several tables, and a series may be sent only once. The causes are sorted by kind.
		causes := slices.CompactFunc(diagnose.Causes(facts, time.Now()), func(a, b diagnose.Cause) bool { return a.Kind == b.Kind })
		for _, c := range causes {
			labels := prometheus.Labels{"connector": j.Connector, "task": taskLabel(j), "kind": string(c.Kind)}
			emitNamed(out, "gregor_connect_task_cause_active", "1 while a task or its connector has a fault of this kind.", 1, labels)
		}
	}
}

// taskLabel is empty for the connector itself.
func taskLabel(j plan.Job) string {
	if !j.IsTask() {
		return ""
	}
	return strconv.Itoa(j.Task)
}

func collectStates(out chan<- prometheus.Metric, jobs map[plan.Job]store.Status) {
	var connectors, tasks int64
	states := map[string]map[string]int64{}
	for j, status := range jobs {
		state := strings.ToLower(status.State)
		if !j.IsTask() {
			connectors++
			emit(out, "connector_status", "1 for the connector's state.", 1, prometheus.Labels{"connector": j.Connector, "status": state})
			continue
		}
		if states[j.Connector] == nil {
			states[j.Connector] = map[string]int64{"running": 0, "paused": 0, "failed": 0, "unassigned": 0, "restarting": 0}
		}
		tasks++
		states[j.Connector][state]++
		states[j.Connector]["total"]++
	}
	emit(out, "worker_connector_count", "Connectors on this worker.", connectors, nil)
	emit(out, "worker_task_count", "Tasks on this worker.", tasks, nil)
	for name, counts := range states {
		for state, n := range counts {
			emit(out, "worker_connector_"+state+"_task_count", "Tasks of the connector on this worker.", n, prometheus.Labels{"connector": name})
		}
	}
}

func (h *Herder) collectRebalances(out chan<- prometheus.Metric, completed int64) {
	c := &h.counters
	m := h.membership.Load()
	rebalancing := int64(1)
	if m.stable {
		rebalancing = 0
	}
	emit(out, "worker_rebalance_epoch", "The group's generation.", int64(m.generation), nil)
	emit(out, "worker_rebalance_rebalancing", "1 while the worker has no current assignment.", rebalancing, nil)
	emit(out, "worker_rebalance_completed_rebalances_total", "Completed rebalances.", completed, nil)
	emit(out, "worker_rebalance_rebalance_avg_time_ms", "The mean duration of rebalances.", c.rebalanceTotalMs.Load()/completed, nil)
	emit(out, "worker_rebalance_rebalance_max_time_ms", "The longest rebalance.", c.rebalanceMaxMs.Load(), nil)
	emit(out, "worker_rebalance_time_since_last_rebalance_ms", "The time since the last rebalance.", time.Now().UnixMilli()-c.lastRebalanceMs.Load(), nil)
}
