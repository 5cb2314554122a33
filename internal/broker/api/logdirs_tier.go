// SPDX-License-Identifier: Apache-2.0

package api

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/access/audit"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/apierror"
	"gregor/internal/security/acl"
)

// TierService answers the requests of gregor tier, without the topics that rights may not describe.
type TierService struct {
	Serve func(ctx context.Context, req activity.TierRequest, rights *acl.Rights) (activity.TierResponse, error)
	Audit *audit.Log // may be nil
}

// addTier answers an activity.TierRequest. Its errors are in the answer, because DescribeLogDirs has no field for a message.
func (l *LogDirs) addTier(ctx context.Context, c *Call, asked, answer *kmsg.Tags) error {
	content, found := taggedField(asked, activity.TierTag)
	if !found || l.Tier.Serve == nil {
		return nil
	}
	var req activity.TierRequest
	if len(content) > maxActivityRequest || json.Unmarshal(content, &req) != nil {
		return kerr.InvalidRequest
	}
	var resp activity.TierResponse
	var err error
	rights := c.rights.Quiet()
	if req.Operation.Changes() && !rights.May(acl.Cluster, acl.Alter, acl.ClusterName) {
		err = apierror.New(kerr.ClusterAuthorizationFailed, "%s needs the permission Alter on the cluster.", c.Principal())
	} else {
		resp, err = l.Tier.Serve(ctx, req, rights)
	}
	if changed := err != nil || req.Operation == activity.TierAdoptStore || resp.Adopted != nil; l.Tier.Audit != nil && changed {
		l.Tier.Audit.Record(c.auditClient(), audit.OfTier(req, resp, err)...)
	}
	if err != nil {
		_, message := apierror.Answer(err)
		resp = activity.TierResponse{Error: *cmp.Or(message, new(err.Error())), Temporary: resp.Temporary}
	}
	content, err = json.Marshal(resp)
	answer.Set(activity.TierTag, content)
	return err
}
