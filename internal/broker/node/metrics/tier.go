// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"strings"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/broker/tier"
)

const (
	topicMetrics     = "kafka_server_brokertopicmetrics_"
	topicMetricsBean = "kafka.server:type=BrokerTopicMetrics,name="
)

// tierTopicRow is a metric with a series for each topic, and one for their sum.
type tierTopicRow struct {
	row
	value func(*tier.TopicMetrics) int64
}

func tierCounter(bean, help string, count func(*tier.TopicMetrics) *atomic.Int64) tierTopicRow {
	r := row{name: topicMetrics + strings.ToLower(bean) + "_total", kind: counter, help: help, bean: topicMetricsBean + bean + "PerSec"}
	return tierTopicRow{r, func(t *tier.TopicMetrics) int64 { return count(t).Load() }}
}

func tierGauge(bean, help string, value func(*tier.TopicMetrics) int64) tierTopicRow {
	return tierTopicRow{row{name: topicMetrics + strings.ToLower(bean), kind: gauge, help: help, bean: topicMetricsBean + bean}, value}
}

var tierTopicRows = []tierTopicRow{
	tierCounter("RemoteCopyBytes", "Bytes of records uploaded.", func(t *tier.TopicMetrics) *atomic.Int64 { return &t.CopyBytes }),
	tierCounter("RemoteCopyRequests", "Uploads of data objects.", func(t *tier.TopicMetrics) *atomic.Int64 { return &t.CopyRequests }),
	tierCounter("RemoteCopyErrors", "Uploads that failed.", func(t *tier.TopicMetrics) *atomic.Int64 { return &t.CopyErrors }),
	tierCounter("RemoteFetchBytes", "Bytes of records downloaded.", func(t *tier.TopicMetrics) *atomic.Int64 { return &t.FetchBytes }),
	tierCounter("RemoteFetchRequests", "Downloads.", func(t *tier.TopicMetrics) *atomic.Int64 { return &t.FetchRequests }),
	tierCounter("RemoteFetchErrors", "Downloads that failed.", func(t *tier.TopicMetrics) *atomic.Int64 { return &t.FetchErrors }),
	tierCounter("RemoteDeleteRequests", "Deletions of objects.", func(t *tier.TopicMetrics) *atomic.Int64 { return &t.DeleteRequests }),
	tierCounter("RemoteDeleteErrors", "Deletions that failed.", func(t *tier.TopicMetrics) *atomic.Int64 { return &t.DeleteErrors }),
	tierGauge("RemoteLogSizeBytes", "Bytes in the store, of the partitions that this broker leads.", func(t *tier.TopicMetrics) int64 { return t.Bytes }),
	tierGauge("RemoteLogMetadataCount", "Their data objects.", func(t *tier.TopicMetrics) int64 { return t.Objects }),
	tierGauge("RemoteCopyLagBytes", "Bytes of rolled segments that are not uploaded.", func(t *tier.TopicMetrics) int64 { return t.LagBytes }),
	tierGauge("RemoteCopyLagSegments", "Rolled segments that are not uploaded.", func(t *tier.TopicMetrics) int64 { return t.LagSegments }),
	tierGauge("RemoteDeleteLagSegments", "Removed objects that are not deleted yet.", func(t *tier.TopicMetrics) int64 { return t.UndeletedObjects }),
}

// The indexes of tierNodeRows.
const (
	tierUsable = iota
	tierQueue
	tierWaits
	tierWaitTime
	tierCache
	tierFullIn
	tierUnreadable
)

var tierNodeRows = []row{
	tierUsable:   {"gregor_tier_store_usable", gauge, nil, "1 if the last check has found the cluster's store. This and the other metrics of tiered storage exist on brokers that have one.", ""},
	tierQueue:    {"kafka_log_remote_remotestoragethreadpool_remotelogreadertaskqueuesize", gauge, nil, "Downloads that wait for their turn.", "kafka.log.remote:type=RemoteStorageThreadPool,name=RemoteLogReaderTaskQueueSize"},
	tierWaits:    {"kafka_log_remote_remotelogmanager_remotelogreaderfetchrateandtimems_count", counter, nil, "Times that readers have waited for the store.", "kafka.log.remote:type=RemoteLogManager,name=RemoteLogReaderFetchRateAndTimeMs"},
	tierWaitTime: {"kafka_log_remote_remotelogmanager_remotelogreaderfetchrateandtimems_sum", counter, nil, "Milliseconds in all.", ""},
	tierCache:    {"gregor_tier_cache_bytes", gauge, nil, "Size of the cache of downloaded records.", ""},
	tierFullIn:   {"gregor_tier_disk_full_seconds", gauge, []string{"dir"}, "In how much time a log directory will be full if it fills as in the last minutes; absent if it does not fill.", ""},

	tierUnreadable: {"gregor_tier_unreadable_partitions", gauge, []string{"topic"}, "Partitions with an object that the store does not return, such as an archived one; absent if there is none.", ""},
}

// tierRows returns the rows for the reference.
func tierRows() []row {
	var rows []row
	for _, r := range tierTopicRows {
		r.labels = []string{"[topic]"}
		rows = append(rows, r.row)
	}
	return append(rows, tierNodeRows...)
}

type tierCollector func() tier.Metrics

// NewTier is a collector of what read returns.
func NewTier(read func() tier.Metrics) prometheus.Collector { return tierCollector(read) }

// Describe describes nothing, because the sums lack the label of the topics' series.
func (tierCollector) Describe(chan<- *prometheus.Desc) {}

func (read tierCollector) Collect(ch chan<- prometheus.Metric) {
	m := read()
	for _, r := range tierTopicRows {
		all := r.desc()
		r.labels = []string{"topic"}
		byTopic := r.desc()
		var sum int64
		for name, t := range m.Topics {
			value := r.value(t)
			sum += value
			ch <- prometheus.MustNewConstMetric(byTopic, r.kind, float64(value), name)
		}
		ch <- prometheus.MustNewConstMetric(all, r.kind, float64(sum))
	}
	send := func(i int, value float64, labels ...string) {
		// A path that is not UTF-8 cannot be a label.
		if metric, err := prometheus.NewConstMetric(tierNodeRows[i].desc(), tierNodeRows[i].kind, value, labels...); err == nil {
			ch <- metric
		}
	}
	usable := 0.0
	if m.Usable {
		usable = 1
	}
	send(tierUsable, usable)
	send(tierQueue, float64(m.QueuedReads))
	send(tierWaits, float64(m.Waits))
	send(tierWaitTime, float64(m.WaitTime.Milliseconds()))
	send(tierCache, float64(m.CacheBytes))
	for topic, partitions := range m.Unreadable {
		send(tierUnreadable, float64(partitions), topic)
	}
	for dir, left := range m.FullIn {
		send(tierFullIn, left.Seconds(), dir)
	}
}
