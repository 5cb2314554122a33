// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/access/authorizer"
	"gregor/internal/security/acl"
)

// Rights returns the client's rights. The result is nil, which allows everything, if access control
// is off.
func (c *Call) Rights() *acl.Rights { return c.rights }

// May reports whether the client may do an operation on a resource.
func (c *Call) May(t acl.ResourceType, op acl.Operation, name string) bool {
	return c.rights.May(t, op, name)
}

// MayOnCluster reports whether the client may do an operation on the cluster.
func (c *Call) MayOnCluster(op acl.Operation) bool {
	return c.rights.May(acl.Cluster, op, acl.ClusterName)
}

// ClusterOperations returns the client's authorized operations on the cluster for a response. As in
// Kafka, a client that may not describe the cluster has no authorized operations.
func (c *Call) ClusterOperations(asked bool) int32 {
	switch {
	case !asked:
		return acl.OperationsNotRequested
	case !c.rights.Quiet().May(acl.Cluster, acl.Describe, acl.ClusterName):
		return 0
	}
	return c.rights.Operations(acl.Cluster, acl.ClusterName)
}

// topicOperations returns the client's authorized operations on a topic for a response.
func (c *Call) topicOperations(asked bool, topic string) int32 {
	if !asked {
		return acl.OperationsNotRequested
	}
	return c.rights.Operations(acl.Topic, topic)
}

// forbiddenByID returns an error if a client may not do an operation on a topic that it identifies
// by id. name is "" if no topic has the id. That case is an error too, because a topic might get
// the id before the request is served.
func forbiddenByID(r *acl.Rights, op acl.Operation, name string) error {
	switch {
	case name == "":
		return kerr.UnknownTopicID
	case !r.May(acl.Topic, op, name):
		return kerr.TopicAuthorizationFailed
	}
	return nil
}

// address returns the client's address in the notation of ACL entries.
func (c *Call) address() string { return strings.TrimPrefix(c.Host(), "/") }

// authorized calls the handler with the part of the request that the client is allowed to make. A
// request that the broker only forwards is checked by the active controller instead.
func (a *API) authorized(ctx context.Context, r *Route, c *Call, req kmsg.Request) (kmsg.Response, error) {
	if c.rights == nil || authorizer.OnlyForwarded(req) {
		return r.typed(ctx, c, req)
	}
	refused, finish := authorizer.Check(c.rights, a.cfg.Images.Image(), req)
	if refused != nil {
		return refused, nil
	}
	resp, err := r.typed(ctx, c, req)
	if finish != nil {
		afterResponse(resp, err, func(resp kmsg.Response, err error) {
			if err == nil {
				finish(resp)
			}
		})
	}
	return resp, err
}
