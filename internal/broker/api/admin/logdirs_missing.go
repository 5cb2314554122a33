// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/access/audit"
	"gregor/internal/broker/api"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/brokercall"
	"gregor/internal/security/acl"
)

// MissingDirs gives access to the log directories that this broker lacks.
type MissingDirs struct {
	List func() []replica.MissingDir
	// Accept gives up the records of the replicas that wait for a directory.
	Accept func(dir meta.UUID) error
	// Adopt lets those replicas use the logs that other directories have of them.
	Adopt func(dir meta.UUID) error
	// CheckAbsent returns an error if one of the logs is on a disk, and the broker has not read it.
	CheckAbsent func([]storage.Name) error
	// StoppedUncleanly tells whether a directory may have left acknowledged records in its journal.
	StoppedUncleanly func(dir meta.UUID) bool
}

// addDirectoryLoss answers a request about a missing directory, if there is one.
func (l *LogDirs) addDirectoryLoss(c *api.Call, asked, answer *kmsg.Tags) error {
	if l.Missing.List == nil {
		return nil
	}
	return brokercall.DirectoryLoss.Serve(asked, answer, func(req activity.DirectoryLossRequest) (activity.DirectoryLoss, error) {
		loss, err := l.directoryLoss(c, req)
		if err != nil {
			loss.Error = err.Error()
		}
		return loss, nil
	})
}

// directoryLoss needs Alter on the cluster also for the list, which has the names of all topics.
func (l *LogDirs) directoryLoss(c *api.Call, req activity.DirectoryLossRequest) (loss activity.DirectoryLoss, _ error) {
	request, act := "AcceptDirectoryLoss", l.Missing.Accept
	if req.OnlyFound {
		request, act = "AdoptLogs", l.Missing.Adopt
	}
	record := func(outcome audit.Outcome, detail string) {
		if l.Tier.Audit != nil {
			l.Tier.Audit.Record(c.AuditClient(), audit.Action{
				Request: request, Operation: acl.Alter.String(), ResourceType: acl.Cluster.String(),
				Resource: acl.ClusterName, Detail: detail, Outcome: outcome,
			})
		}
	}
	if !c.Rights().Quiet().May(acl.Cluster, acl.Alter, acl.ClusterName) {
		record(audit.Denied, "")
		return loss, fmt.Errorf("%s needs the permission Alter on the cluster", c.Principal())
	}
	id, err := meta.ParseUUID(req.Directory)
	if err != nil {
		return loss, err
	}

	for _, d := range l.Missing.List() {
		if d.ID != id {
			continue
		}
		if err := l.checkFound(req, d); err != nil {
			return loss, err
		}
		concerned := d.HeldBack
		if req.OnlyFound {
			concerned = d.Found
		}
		if err := l.Missing.CheckAbsent(concerned); err != nil {
			return loss, err
		}
		loss.HeldBack, loss.Found = partitionsByTopic(concerned), partitionsByTopic(d.Found)
	}
	if !req.Accept || len(loss.HeldBack) == 0 {
		return loss, nil
	}

	detail := "directory " + meta.FormatUUID(id)
	if err := act(id); err != nil {
		record(audit.Failed, detail+": "+err.Error())
		return loss, err
	}
	record(audit.Succeeded, detail)
	return loss, nil
}

// checkFound refuses a request that would lose records of the found logs without saying so.
func (l *LogDirs) checkFound(req activity.DirectoryLossRequest, d replica.MissingDir) error {
	if req.OnlyFound && len(d.Found) > 0 && l.Missing.StoppedUncleanly(d.ID) {
		return errors.New("the former directory was not stopped cleanly, so its journal may have acknowledged records " +
			"that the moved logs lack; gregor cluster status says how to keep them")
	}
	return nil
}

func partitionsByTopic(names []storage.Name) map[string][]int32 {
	partitions := map[string][]int32{}
	for _, n := range names {
		partitions[n.Topic] = append(partitions[n.Topic], n.Partition)
	}
	return partitions
}
