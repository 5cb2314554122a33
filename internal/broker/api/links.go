// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/access/audit"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group"
	"gregor/internal/diagnose/brokercall"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/protocol/apierror"
	"gregor/internal/security/acl"
)

// Links serves the requests about links between clusters, which Kafka does not have. They are a tagged field of a
// DescribeLogDirs request without topics, so they need Describe on the cluster. Changes need Alter too, and are audited.
type Links struct {
	Do    func(*linkstatus.Request) (linkstatus.Response, error)
	Audit *audit.Log // may be nil
}

// serve answers the tagged field, if the request has it. l may be nil.
func (l *Links) serve(c *Call, asked, answer *kmsg.Tags) error {
	if l == nil {
		return nil
	}
	return brokercall.Links.Serve(asked, answer, func(req linkstatus.Request) (linkstatus.Response, error) {
		resp, err := l.authorized(c, &req)
		code, message := apierror.Answer(err)
		resp.Code = code
		if message != nil {
			resp.Message = *message
		}
		return resp, nil
	})
}

func (l *Links) authorized(c *Call, req *linkstatus.Request) (resp linkstatus.Response, err error) {
	if req.Action == linkstatus.Status || req.Action == linkstatus.Mirrors {
		return l.Do(req)
	}
	action := audit.Action{
		Request: "AlterLink", Operation: acl.Alter.String(), ResourceType: acl.Cluster.String(), Resource: acl.ClusterName,
		Detail: linkDetail(req), Outcome: audit.Succeeded,
	}
	if c.rights.Quiet().May(acl.Cluster, acl.Alter, acl.ClusterName) {
		resp, err = l.Do(req)
	} else {
		err = apierror.New(kerr.ClusterAuthorizationFailed, "This needs the permission Alter on the cluster.")
	}
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		action.Outcome = audit.Denied
	case errors.Is(err, kerr.RequestTimedOut):
		action.Outcome = audit.Unknown
	case err != nil:
		action.Outcome = audit.Failed
	}
	if err != nil {
		action.Error = kerr.TypedErrorForCode(apierror.Code(err)).Message
	}
	if l.Audit != nil {
		l.Audit.Record(c.auditClient(), action)
	}
	return resp, err
}

func linkDetail(req *linkstatus.Request) string {
	detail := fmt.Sprintf("%s link %s", req.Action, req.Link)
	if len(req.Topics) > 0 {
		detail += ", topics " + strings.Join(req.Topics, " ")
	}
	if len(req.Groups) > 0 {
		detail += ", groups " + strings.Join(req.Groups, " ")
	}
	if req.Schemas {
		detail += ", schemas"
	}
	if req.Reverse {
		detail += ", reverse"
	}
	if req.Stopped {
		detail += ", stopped"
	}
	if req.Redeliver {
		detail += ", redeliver"
	}
	return detail
}

// CommitCopies stores offsets that a link has copied, for a group that this broker coordinates. It returns false if the
// group works in this cluster; see group.Shard.CommitCopies.
func (g *Groups) CommitCopies(ctx context.Context, id string, offsets []group.CopiedOffset, replaceBefore int64) (bool, error) {
	reply, err := g.write(ctx, id, func(s *group.Shard, now time.Time, _ coord.Ticket) coord.Result {
		return s.CommitCopies(now, id, offsets, replaceBefore)
	})
	stored, _ := reply.(bool)
	return stored, err
}

// CommitCopies sets the start offsets that a link has copied, for a share group that this broker coordinates. It returns
// false if the group has members.
func (g *ShareGroups) CommitCopies(ctx context.Context, id string, offsets []group.CopiedOffset) (bool, error) {
	req := &kmsg.AlterShareGroupOffsetsRequest{GroupID: id}
	for _, o := range offsets {
		partitions := []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: o.Partition, StartOffset: o.Offset}}
		req.Topics = append(req.Topics, kmsg.AlterShareGroupOffsetsRequestTopic{Topic: o.Topic, Partitions: partitions})
	}
	resp, err := g.alterOffsets(ctx, nil, req)
	if errors.Is(err, kerr.NonEmptyGroup) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	for _, t := range resp.(*kmsg.AlterShareGroupOffsetsResponse).Topics {
		if p := t.Partitions[0]; p.ErrorCode != 0 {
			return false, apierror.FromAnswer(p.ErrorCode, p.ErrorMessage)
		}
	}
	return true, nil
}
