// SPDX-License-Identifier: Apache-2.0

package api

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/access/audit"
	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/brokercall"
	"gregor/internal/protocol/keptapi"
	"gregor/internal/security/acl"
)

// KeptLogs are the logs that a broker keeps outside the cluster. replica.Table implements it.
type KeptLogs interface {
	KeptLogs() []keptapi.Log
	DiscardKept(id meta.UUID) error
}

// addKept answers a keptapi.Request. Discarding logs, and seeing their former settings, needs Alter on the cluster.
func (l *LogDirs) addKept(c *Call, asked, answer *kmsg.Tags) error {
	return brokercall.KeptLogs.Serve(asked, answer, func(req keptapi.Request) (keptapi.Response, error) {
		mayAlter := c.rights.Quiet().May(acl.Cluster, acl.Alter, acl.ClusterName)
		if len(req.Discard) > 0 {
			if err := l.discardKept(c, req.Discard, mayAlter); err != nil {
				return keptapi.Response{Error: err.Error()}, nil
			}
		}

		logs := l.Hosted.KeptLogs()
		for i := range logs {
			if !mayAlter {
				logs[i].Former = nil
			}
		}
		return keptapi.Response{Logs: logs}, nil
	})
}

func (l *LogDirs) discardKept(c *Call, ids []string, mayAlter bool) error {
	record := func(outcome audit.Outcome, detail string) {
		if l.Tier.Audit != nil {
			l.Tier.Audit.Record(c.auditClient(), audit.Action{
				Request: "DiscardKeptLog", Operation: acl.Alter.String(), ResourceType: acl.Cluster.String(), Resource: acl.ClusterName,
				Detail: detail, Outcome: outcome,
			})
		}
	}
	if !mayAlter {
		record(audit.Denied, "")
		return fmt.Errorf("%s needs the permission Alter on the cluster", c.Principal())
	}

	slices.Sort(ids)
	for _, log := range l.Hosted.KeptLogs() {
		if _, asked := slices.BinarySearch(ids, log.ID); !asked {
			continue
		}
		id, _ := meta.ParseUUID(log.ID) // This broker has formatted it.
		detail := fmt.Sprintf("%s-%d of topic id %s, offsets %d to %d", log.Topic, log.Partition, log.TopicID, log.Start, log.End)
		if err := l.Hosted.DiscardKept(id); err != nil {
			record(audit.Failed, detail)
			return err
		}
		record(audit.Succeeded, detail)
	}
	return nil
}
