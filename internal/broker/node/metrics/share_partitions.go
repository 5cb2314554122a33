// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/broker/replica/delivery"
	"gregor/internal/broker/replica/inflight"
)

// The indexes of sharePartitionRows.
const (
	shareAcks = iota
	shareLetters
	shareLetterWrites
	shareLetterFailures
	shareSessions
	shareSessionPartitions
	shareWaitingFetches
	shareTimeouts
	shareExpired
	shareDiscarded
	shareLoads
	shareLoadTime
	shareFull
	shareRecords
	shareRuns
)

const shareGroupBean = "kafka.server:type=ShareGroupMetrics,name="

var sharePartitionRows = []row{
	shareAcks:              {"kafka_server_sharegroupmetrics_recordacknowledgements_total", counter, []string{"acktype"}, "Records that share consumers have acknowledged.", shareGroupBean + "RecordAcknowledgementsPerSec"},
	shareLetters:           {"gregor_share_dead_letters_total", counter, nil, "Dead-letter records written.", ""},
	shareLetterWrites:      {"gregor_share_dead_letter_writes_total", counter, nil, "Attempts to write a batch of dead-letter records.", ""},
	shareLetterFailures:    {"gregor_share_dead_letter_failures_total", counter, nil, "Failed attempts to write dead-letter records; the log has the reason.", ""},
	shareSessions:          {"kafka_server_sharesessioncache_sharesessionscount", gauge, nil, "Share sessions.", "kafka.server:type=ShareSessionCache,name=ShareSessionsCount"},
	shareSessionPartitions: {"kafka_server_sharesessioncache_sharepartitionscount", gauge, nil, "Partitions of all share sessions.", "kafka.server:type=ShareSessionCache,name=SharePartitionsCount"},
	shareWaitingFetches:    {"gregor_share_waiting_fetches", gauge, nil, "Fetches of share groups that wait for records.", ""},
	shareTimeouts:          {"gregor_share_lock_timeouts_total", counter, nil, "Records whose lock ran out.", ""},
	shareExpired:           {"gregor_share_expired_records_total", counter, nil, "Records that were not delivered because of gregor.expires.at.", ""},
	shareDiscarded:         {"gregor_share_discarded_records_total", counter, nil, "Records that share groups without a dead-letter topic have given up.", ""},
	shareLoads:             {"gregor_share_partition_loads_total", counter, nil, "Share partitions loaded from the share coordinator.", ""},
	shareLoadTime:          {"gregor_share_partition_load_seconds_total", counter, nil, "Time that loading share partitions took.", ""},
	shareFull:              {"gregor_share_partitions_full", gauge, nil, "Share partitions that begin no further records, because too many wait for their time, their key or their dead-letter record.", ""},
	shareRecords:           {"gregor_share_partition_records", gauge, []string{"group", "topic", "partition", "state"}, "Unfinished records of a share partition: acquired, waiting (for their time or a consumer), or archiving (for their dead-letter record).", ""},
	shareRuns:              {"kafka_server_sharepartitionmetrics_inflightbatchcount", gauge, []string{"group", "topic", "partition"}, "Ranges of offsets whose state a share partition keeps.", "kafka.server:type=SharePartitionMetrics,name=InFlightBatchCount"},
}

var ackTypeNames = map[inflight.AckType]string{
	inflight.Accept: "Accept", inflight.Release: "Release", inflight.Reject: "Reject", inflight.Renew: "Renew",
}

type sharePartitions struct {
	read  func() delivery.Stats
	limit func() int
	descs []*prometheus.Desc
}

// NewSharePartitions is a collector of what read returns. Share partitions have series of their own
// unless they are more than limit.
func NewSharePartitions(read func() delivery.Stats, limit func() int) prometheus.Collector {
	c := &sharePartitions{read: read, limit: limit}
	for _, r := range sharePartitionRows {
		c.descs = append(c.descs, r.desc())
	}
	return c
}

func (c *sharePartitions) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range c.descs {
		ch <- d
	}
}

func (c *sharePartitions) Collect(ch chan<- prometheus.Metric) {
	send := func(i int, value float64, labels ...string) {
		// A group id that is not UTF-8 cannot be a label.
		if m, err := prometheus.NewConstMetric(c.descs[i], sharePartitionRows[i].kind, value, labels...); err == nil {
			ch <- m
		}
	}
	s := c.read()
	var full int64
	for _, p := range s.Partitions {
		if p.Full {
			full++
		}
		if len(s.Partitions) <= c.limit() {
			index := strconv.Itoa(int(p.Index))
			send(shareRuns, float64(p.Runs), p.Group, p.Topic, index)
			send(shareRecords, float64(p.Locked), p.Group, p.Topic, index, "acquired")
			send(shareRecords, float64(p.Available), p.Group, p.Topic, index, "waiting")
			send(shareRecords, float64(p.Archiving), p.Group, p.Topic, index, "archiving")
		}
	}
	for t, name := range ackTypeNames {
		send(shareAcks, float64(s.Acknowledged[t]), name)
	}
	for i, n := range map[int]int64{
		shareLetters: s.Letters, shareLetterWrites: s.LetterWrites, shareLetterFailures: s.LetterFailures,
		shareSessions: s.Sessions, shareSessionPartitions: s.SessionPartitions, shareLoads: s.Loads, shareFull: full,
		shareTimeouts: s.TimedOut, shareExpired: s.Expired, shareDiscarded: s.Discarded, shareWaitingFetches: s.WaitingFetches,
	} {
		send(i, float64(n))
	}
	send(shareLoadTime, s.LoadTime.Seconds())
}
