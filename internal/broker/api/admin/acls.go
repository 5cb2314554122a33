// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/extension"
	"gregor/internal/security/acl"
)

// ACLs serves DescribeAcls (key 29), CreateAcls (30) and DeleteAcls (31), in versions 1 to 3.
// Version 2 is flexible, and version 3 adds users as resources (KIP-373).
type ACLs struct {
	Images     api.Images
	Controller api.Controller
	// Authorizer reports whether access control is on.
	Authorizer func() bool
}

// Routes returns the routes of the requests that this family serves.
func (f *ACLs) Routes() []api.Route {
	return []api.Route{
		api.On(kmsg.DescribeACLs, 1, 3, f.describe),
		api.On(kmsg.CreateACLs, 1, 3, f.create),
		api.On(kmsg.DeleteACLs, 1, 3, f.remove),
	}
}

func (f *ACLs) describe(_ context.Context, c *api.Call, req *kmsg.DescribeACLsRequest) (kmsg.Response, error) {
	filter := plan.ACLFilter{Resource: req.ResourceType, Pattern: req.ResourcePatternType, Name: req.ResourceName,
		Principal: req.Principal, Host: req.Host, Operation: req.Operation, Permission: req.PermissionType}
	if err := refuseUnknown(int8(filter.Resource), int8(filter.Pattern), int8(filter.Operation), int8(filter.Permission)); err != nil {
		return nil, err
	}

	if err := plan.CheckACLs(f.Authorizer(), "No Authorizer is configured on the broker"); err != nil {
		return nil, err
	}

	img := f.Images.Image()
	resp := kmsg.NewPtrDescribeACLsResponse()
	resp.ErrorMessage = new(string)
	req.UnknownTags.Each(func(tag uint32, _ []byte) {
		// Kafka never reveals the super users. Gregor reveals them only to a client that may change
		// the ACLs, and could therefore grant itself every right anyway.
		if tag == extension.TagPolicy && c.Rights() != nil && c.Rights().Quiet().May(acl.Cluster, acl.Alter, acl.ClusterName) {
			policy, _ := json.Marshal(c.Rights().Policy()) // Strings and flags always encode.
			resp.UnknownTags.Set(tag, policy)
		}
	})

	last := meta.ACL{}
	for a := range img.ACLs() {
		if !filter.Matches(a) {
			continue
		}

		if len(resp.Resources) == 0 || a.Resource != last.Resource || a.Pattern != last.Pattern || a.Name != last.Name {
			r := kmsg.NewDescribeACLsResponseResource()
			r.ResourceType = kmsg.ACLResourceType(a.Resource)
			r.ResourcePatternType = kmsg.ACLResourcePatternType(a.Pattern)
			r.ResourceName = a.Name
			resp.Resources = append(resp.Resources, r)
			last = a
		}

		e := kmsg.NewDescribeACLsResponseResourceACL()
		e.Principal = a.Principal
		e.Host = a.Host
		e.Operation = kmsg.ACLOperation(a.Operation)
		e.PermissionType = kmsg.ACLPermissionType(a.Permission)
		r := &resp.Resources[len(resp.Resources)-1]
		r.ACLs = append(r.ACLs, e)
	}
	return resp, nil
}

// refuseUnknown returns an error that closes the connection if one of the codes is UNKNOWN. Kafka
// cannot parse such a request, and closes the connection too.
func refuseUnknown(codes ...int8) error {
	for _, c := range codes {
		if c == 0 {
			return fmt.Errorf("%w: an ACL with an UNKNOWN element", api.ErrClose)
		}
	}
	return nil
}

func (f *ACLs) create(ctx context.Context, _ *api.Call, req *kmsg.CreateACLsRequest) (kmsg.Response, error) {
	for _, c := range req.Creations {
		if err := refuseUnknown(int8(c.ResourceType), int8(c.ResourcePatternType), int8(c.Operation), int8(c.PermissionType)); err != nil {
			return nil, err
		}
	}
	resp, err := f.Controller.Do(ctx, req)
	if err == nil || ctx.Err() != nil {
		return resp, err
	}
	refused := kmsg.NewPtrCreateACLsResponse()
	for range req.Creations {
		r := kmsg.NewCreateACLsResponseResult()
		r.ErrorCode, r.ErrorMessage = apierror.Answer(err)
		refused.Results = append(refused.Results, r)
	}
	return refused, nil
}

func (f *ACLs) remove(ctx context.Context, _ *api.Call, req *kmsg.DeleteACLsRequest) (kmsg.Response, error) {
	for _, c := range req.Filters {
		if err := refuseUnknown(int8(c.ResourceType), int8(c.ResourcePatternType), int8(c.Operation), int8(c.PermissionType)); err != nil {
			return nil, err
		}
	}
	resp, err := f.Controller.Do(ctx, req)
	if err == nil || ctx.Err() != nil {
		return resp, err
	}
	refused := kmsg.NewPtrDeleteACLsResponse()
	for range req.Filters {
		r := kmsg.NewDeleteACLsResponseResult()
		r.ErrorCode, r.ErrorMessage = apierror.Answer(err)
		refused.Results = append(refused.Results, r)
	}
	return refused, nil
}
