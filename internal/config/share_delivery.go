// SPDX-License-Identifier: Apache-2.0

package config

import (
	"math"
	"strconv"
	"strings"
	"time"
)

// ShareOrder is the group setting that makes a share group keep the order of each key.
const ShareOrder = "gregor.share.order"

// OrdersByKey reports whether a value of ShareOrder asks for the order of each key.
func OrdersByKey(value string) bool { return strings.TrimSpace(value) == "key" }

// ShareDelivery has the settings by which the leaders of partitions serve share groups.
type ShareDelivery struct {
	MaxSessions            int
	DeadLetterPrefix       string
	CreateDeadLetterTopics bool

	lockMillis, deliveryLimit, maxLocks groupNumber
}

// groupNumber is a number that a group may have of its own, within limits.
type groupNumber struct{ standard, least, most int64 }

// GroupDelivery has these settings for one group.
type GroupDelivery struct {
	Lock                      time.Duration
	DeliveryLimit             int16
	MaxLocks                  int64
	Renew, ReadCommitted      bool
	RetryDelay, MaxRetryDelay time.Duration
	// Schedule: the headers gregor.not.before and gregor.expires.at count.
	Schedule        bool
	DeadLetterTopic string // "": none
	CopyRecords     bool
	// Ordered is set if a record waits for the earlier records of its key.
	Ordered bool

	offsetReset    string
	hasOffsetReset bool // The group has its own share.auto.offset.reset.
}

func (s *Settings) shareDelivery() ShareDelivery {
	number := func(name string) groupNumber {
		return groupNumber{s.long("group.share." + name), s.long("group.share.min." + name), s.long("group.share.max." + name)}
	}
	return ShareDelivery{
		MaxSessions:            s.int("group.share.max.share.sessions"),
		DeadLetterPrefix:       s.text("errors.deadletterqueue.topic.name.prefix"),
		CreateDeadLetterTopics: s.flag("errors.deadletterqueue.auto.create.topics.enable"),
		lockMillis:             number("record.lock.duration.ms"),
		deliveryLimit:          number("delivery.count.limit"),
		maxLocks:               number("partition.max.record.locks"),
	}
}

// Of returns the settings of a group, whose own configs own looks up. It does not allocate.
func (d *ShareDelivery) Of(own func(name string) (string, bool)) GroupDelivery {
	text := func(name string) string {
		if v, ok := own(name); ok {
			return strings.TrimSpace(v)
		}
		return Groups.Lookup(name).Default
	}
	flag := func(name string) bool { return strings.EqualFold(text(name), "true") }
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(text(name), 10, 32) // checked when it was set
		return n
	}
	bounded := func(name string, n groupNumber) int64 {
		if _, ok := own(name); ok {
			return max(min(number(name), n.most), n.least) // the limits may have changed since
		}
		return n.standard
	}
	_, hasOffsetReset := own("share.auto.offset.reset")
	return GroupDelivery{
		Lock:            time.Duration(bounded("share.record.lock.duration.ms", d.lockMillis)) * time.Millisecond,
		DeliveryLimit:   int16(bounded("share.delivery.count.limit", d.deliveryLimit)),
		MaxLocks:        bounded("share.partition.max.record.locks", d.maxLocks),
		Renew:           flag("share.renew.acknowledge.enable"),
		ReadCommitted:   text("share.isolation.level") == "read_committed",
		RetryDelay:      time.Duration(number("gregor.share.retry.delay.ms")) * time.Millisecond,
		MaxRetryDelay:   time.Duration(number("gregor.share.retry.delay.max.ms")) * time.Millisecond,
		Schedule:        flag("gregor.share.schedule.enable"),
		DeadLetterTopic: text("errors.deadletterqueue.topic.name"),
		CopyRecords:     flag("errors.deadletterqueue.copy.record.enable"),
		Ordered:         OrdersByKey(text(ShareOrder)),
		offsetReset:     text("share.auto.offset.reset"),
		hasOffsetReset:  hasOffsetReset,
	}
}

// AsNamedGroup returns the settings for a topic that names the group in gregor.retention.groups. There the group begins at the
// earliest offset by default, because the records that have waited for it would otherwise count as finished.
func (g GroupDelivery) AsNamedGroup() GroupDelivery {
	if !g.hasOffsetReset {
		g.offsetReset = "earliest"
	}
	return g
}

// StartTime returns share.auto.offset.reset as a timestamp of ListOffsets: -1 for the latest offset,
// -2 for the earliest.
func (g GroupDelivery) StartTime(now time.Time) int64 {
	if g.offsetReset == "earliest" {
		return -2
	}
	parts := duration().FindStringSubmatch(strings.TrimPrefix(g.offsetReset, "by_duration:"))
	if parts == nil {
		return -1
	}
	number := func(i int) float64 {
		n, _ := strconv.ParseFloat(strings.Replace(strings.TrimRight(parts[i], "DHMSdhms"), ",", ".", 1), 64) // 0 if absent
		return n
	}
	seconds := ((number(1)*24+number(3))*60+number(4))*60 + number(5)
	return int64(max(0, float64(now.UnixMilli())-math.Round(seconds*1000)))
}
