// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"fmt"

	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/apierror"
	"gregor/internal/security/acl"
)

// OfTier returns the Action of a request of gregor tier. Reading has none, and a dry run only if it is denied.
func OfTier(req activity.TierRequest, resp activity.TierResponse, err error) []Action {
	a := Action{
		Request: "AdoptStore", Operation: acl.Alter.String(), ResourceType: cluster, Resource: acl.ClusterName,
		Outcome: result{code: apierror.Code(err)}.outcome(),
	}
	if !req.Operation.Changes() || (req.DryRun && a.Outcome != Denied) {
		return nil
	}
	if req.Operation == activity.TierAdopt {
		a.Request, a.ResourceType = "AdoptManifest", topic
		a.Resource, a.Detail = req.Topic, fmt.Sprintf("partition %d", req.Partition)
	}
	if m := resp.Adopted; m != nil {
		a.Detail += fmt.Sprintf(", offsets %d to %d, %s", m.Start, m.End-1, m.Manifest)
	}
	if kind := apierror.Kind(err); kind != nil {
		a.Error = kind.Message
	}
	return []Action{a}
}
