// SPDX-License-Identifier: Apache-2.0

// Package audit shows the newest records of the audit topic.
package audit

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/access/audit"
	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/route"
	"gregor/internal/service/console/view"
)

// Area returns the routes of the audit log. Without a topic they use that of the node.
func Area(topic string) route.Area {
	const reading = "Read on the audit topic"
	log := auditLog{topic}
	return route.Area{Name: "audit", Routes: []route.Route{
		route.Read("audit/topic", reading, log.findTopic),
		route.List("audit", reading, log.list).Every(route.ServicePeriod),
	}}
}

// The screen reads the newest records, in equal shares from the partitions.
const (
	maxAuditRecords = 2000
	maxAuditBytes   = 64 << 20
	fetchBytes      = 1 << 20
)

type auditLog struct{ topic string }

func (l auditLog) findTopic(c *route.Call, _ route.None) (string, error) {
	topic := l.topic
	if topic == "" && c.Env.Node != nil {
		topic = c.Env.Node.Settings().Audit().Topic
	}
	if topic == "" {
		return "", route.Fail(http.StatusNotImplemented, "There is no audit topic. Set gregor.audit.topic on the brokers; a standalone console also needs gregor.console.audit.topic.")
	}
	return topic, c.Require(acl.Topic, acl.Read, topic)
}

type auditRow struct {
	ID                                                        string
	Time, First                                               time.Time
	Principal, Host, Client, Request, Resource, Detail, Error string `find:""`
	Count                                                     int
	view.Health
}

func (l auditLog) list(c *route.Call, in struct{ Outcome audit.Outcome }) ([]auditRow, error) {
	topic, err := l.findTopic(c, route.None{})
	if err != nil {
		return nil, err
	}
	newest, err := newestRecords(c, topic)
	if err != nil {
		return nil, err
	}
	return foldAudit(slices.DeleteFunc(newest, func(r audit.Record) bool { return in.Outcome != "" && r.Outcome != in.Outcome })), nil
}

// newestRecords returns none if the brokers have not created the topic yet.
func newestRecords(c *route.Call, topic string) ([]audit.Record, error) {
	listed, err := c.Admin().ListTopics(c.Ctx, topic)
	if err != nil {
		return nil, err
	}
	if errors.Is(listed[topic].Err, kerr.UnknownTopicOrPartition) {
		return nil, nil
	}
	starts, err := complete(c.Admin().ListStartOffsets(c.Ctx, topic))
	if err != nil {
		return nil, err
	}
	ends, err := complete(c.Admin().ListEndOffsets(c.Ctx, topic))
	if err != nil {
		return nil, err
	}
	r := reader{topic: listed[topic]}
	for partition, end := range ends[topic] {
		share := int64(max(maxAuditRecords/len(ends[topic]), 1))
		from := max(starts[topic][partition].Offset, end.Offset-share)
		if err := r.read(c, partition, from, end.Offset); err != nil {
			return nil, err
		}
	}
	return r.records, nil
}

// complete makes the error of one partition that of all.
func complete(offsets kadm.ListedOffsets, err error) (kadm.ListedOffsets, error) {
	if err != nil {
		return nil, err
	}
	return offsets, offsets.Error()
}

// reader collects the records of several partitions within one limit of bytes.
type reader struct {
	topic   kadm.TopicDetail
	bytes   int
	records []audit.Record
}

// read skips what is not an audit record.
func (r *reader) read(c *route.Call, partition int32, from, to int64) error {
	for from < to {
		if r.bytes > maxAuditBytes {
			return route.Invalid("The records of %s are too large for an audit topic.", r.topic.Topic)
		}
		fetched, err := client.ReadAt(c.Ctx, c.Client(), r.topic, partition, from, fetchBytes)
		if err != nil || len(fetched) == 0 {
			return err
		}
		for _, raw := range fetched {
			from = raw.Offset + 1
			r.bytes += len(raw.Value)
			var parsed audit.Record
			if json.Unmarshal(raw.Value, &parsed) == nil && parsed.ID != "" {
				r.records = append(r.records, parsed)
			}
		}
	}
	return nil
}

// foldAudit drops records that were written twice, and gives equal refusals one row.
func foldAudit(records []audit.Record) (rows []auditRow) {
	slices.SortStableFunc(records, func(a, b audit.Record) int { return cmp.Compare(a.Time, b.Time) })
	seen := map[string]bool{}
	refusals := map[audit.Event]int{} // indexes of rows
	for _, r := range records {
		if seen[r.ID] {
			continue
		}
		seen[r.ID] = true
		row := rowOf(r)
		if i, ok := refusals[r.Event]; ok {
			rows[i].Time = row.Time
			rows[i].Count += row.Count
			continue
		}
		if r.Outcome == audit.Denied || r.Outcome == audit.Failed {
			refusals[r.Event] = len(rows)
		}
		rows = append(rows, row)
	}
	return rows
}

func rowOf(r audit.Record) auditRow {
	at, _ := time.Parse(time.RFC3339, r.Time) // A time that cannot be read is shown as unknown.
	severity := diagnose.Warning
	if r.Outcome == audit.Succeeded {
		severity = ""
	}
	return auditRow{
		ID: r.ID, Time: at, First: at, Count: r.Count,
		Principal: r.Principal, Host: r.Host, Client: r.Client.ID,
		Request: r.Request, Resource: strings.TrimSpace(r.ResourceType + " " + r.Resource),
		Detail: cmp.Or(r.Detail, r.Operation), Error: r.Error,
		Health: view.HealthOf(severity, string(r.Outcome)),
	}
}
