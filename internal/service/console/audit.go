// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/access/audit"
	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
)

func init() {
	knownSettings = append(knownSettings, "audit.topic")
	areas = append(areas, area{name: "audit", routes: func() []route {
		const reading = "Read on the audit topic"
		return []route{read("audit/topic", reading, auditTopic), list("audit", reading, listAudit).every(servicePeriod)}
	}})
}

// The screen reads the newest records, in equal shares from the partitions.
const (
	maxAuditRecords = 2000
	maxAuditBytes   = 64 << 20
)

func auditTopic(c *call, _ none) (string, error) {
	topic := c.settings.Text("audit.topic")
	if topic == "" && c.env.Node != nil {
		topic = c.env.Node.Settings().Audit().Topic
	}
	if topic == "" {
		return "", fail(http.StatusNotImplemented, "There is no audit topic. Set gregor.audit.topic on the brokers; a standalone console also needs gregor.console.audit.topic.")
	}
	return topic, c.require(acl.Topic, acl.Read, topic)
}

type auditRow struct {
	ID                                                        string
	Time, First                                               time.Time
	Principal, Host, Client, Request, Resource, Detail, Error string `find:""`
	Count                                                     int
	health
}

func listAudit(c *call, in struct{ Outcome audit.Outcome }) ([]auditRow, error) {
	topic, err := auditTopic(c, none{})
	if err != nil {
		return nil, err
	}
	records, err := c.newestAuditRecords(topic)
	return foldAudit(slices.DeleteFunc(records, func(r audit.Record) bool { return in.Outcome != "" && r.Outcome != in.Outcome })), err
}

func (c *call) newestAuditRecords(topic string) (records []audit.Record, err error) {
	topics, err := c.admin().ListTopics(c.ctx, topic)
	if err != nil || errors.Is(topics[topic].Err, kerr.UnknownTopicOrPartition) {
		return nil, err
	}
	starts, noStarts := c.admin().ListStartOffsets(c.ctx, topic)
	ends, noEnds := c.admin().ListEndOffsets(c.ctx, topic)
	if err := cmp.Or(noStarts, noEnds, starts.Error(), ends.Error()); err != nil {
		return nil, err
	}
	size := 0
	for p, end := range ends[topic] {
		for at := max(starts[topic][p].Offset, end.Offset-int64(max(maxAuditRecords/len(ends[topic]), 1))); at < end.Offset; {
			batch, err := client.ReadAt(c.ctx, c.client(), topics[topic], p, at, 1<<20)
			if err != nil || size > maxAuditBytes {
				return nil, cmp.Or(err, invalid("The records of %s are too large for an audit topic.", topic))
			}
			at = end.Offset
			for _, r := range batch {
				var parsed audit.Record
				at, size = r.Offset+1, size+len(r.Value)
				if json.Unmarshal(r.Value, &parsed) == nil && parsed.ID != "" {
					records = append(records, parsed)
				}
			}
		}
	}
	return records, nil
}

// foldAudit drops records that were written twice, and gives equal refusals one row.
func foldAudit(records []audit.Record) (rows []auditRow) {
	slices.SortStableFunc(records, func(a, b audit.Record) int { return cmp.Compare(a.Time, b.Time) })
	seen, refusals := map[string]bool{}, map[audit.Event]int{}
	for _, r := range records {
		if seen[r.ID] {
			continue
		}
		seen[r.ID] = true
		at, _ := time.Parse(time.RFC3339, r.Time) // otherwise it is shown as unknown
		if i, ok := refusals[r.Event]; ok {
			rows[i].Time, rows[i].Count = at, rows[i].Count+r.Count
			continue
		}
		severity := diagnose.Warning
		switch r.Outcome {
		case audit.Succeeded:
			severity = ""
		case audit.Denied, audit.Failed:
			refusals[r.Event] = len(rows)
		}
		rows = append(rows, auditRow{r.ID, at, at, r.Principal, r.Host, r.Client.ID, r.Request, strings.TrimSpace(r.ResourceType + " " + r.Resource),
			cmp.Or(r.Detail, r.Operation), r.Error, r.Count, healthOf(severity, string(r.Outcome))})
	}
	return rows
}
