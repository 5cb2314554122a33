// SPDX-License-Identifier: Apache-2.0

package service

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/security/acl"
)

// May asks the brokers as p for the authorized operations (KIP-430). For a client certificate it applies the
// cluster's ACLs itself.
func (c *remoteCluster) May(ctx context.Context, p Identity, t acl.ResourceType, op acl.Operation, name string) (bool, error) {
	switch {
	case p.Principal == "":
		return false, nil
	case p.credentials == nil && actsAsService(p):
		return true, nil
	case p.credentials == nil:
		rules, err := c.currentRules(ctx)
		return err == nil && rules.Of(p.Principal, p.Host, p.Groups...).May(t, op, name), err
	}
	identity := p.Key()
	allowed, err := c.operations.get(keyOf(string(identity[:]), string(rune(t)), name), func() (bits int32, err error) {
		err = c.as(ctx, p, func(ctx context.Context, cl *kgo.Client) (err error) {
			bits, err = authorizedOperations(ctx, cl, t, name)
			return err
		})
		return bits, err
	})
	return err == nil && allowed&(1<<op) != 0, err
}

func authorizedOperations(ctx context.Context, cl *kgo.Client, t acl.ResourceType, name string) (int32, error) {
	switch t {
	case acl.Cluster:
		resp, err := (&kmsg.DescribeClusterRequest{IncludeClusterAuthorizedOperations: true, EndpointType: 1}).RequestWith(ctx, cl)
		if err != nil {
			return 0, err
		}
		return resp.ClusterAuthorizedOperations, nil
	case acl.Topic:
		req := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}, IncludeTopicAuthorizedOperations: true}
		resp, err := req.RequestWith(ctx, cl)
		if err != nil || len(resp.Topics) != 1 {
			return 0, err
		}
		return resp.Topics[0].AuthorizedOperations, nil
	case acl.Group:
		resp, err := (&kmsg.DescribeGroupsRequest{Groups: []string{name}, IncludeAuthorizedOperations: true}).RequestWith(ctx, cl)
		if errors.Is(err, kerr.GroupAuthorizationFailed) {
			return 0, nil
		}
		if err != nil || len(resp.Groups) != 1 {
			return 0, err
		}
		return resp.Groups[0].AuthorizedOperations, nil
	}
	return 0, fmt.Errorf("brokers do not report the permissions on a resource of type %v", kmsg.ACLResourceType(t))
}

// ErrNoRights is wrapped by the errors of [Env.Rights] that will not pass by themselves.
var ErrNoRights = errors.New("a standalone service cannot tell")

// Rights returns all rights of p, also those on resources about which brokers cannot be asked. A standalone service
// applies the cluster's ACLs itself.
func (e *Env) Rights(ctx context.Context, p Identity) (*acl.Rights, error) {
	if e.Node != nil {
		return e.Node.Rights(p.Client()), nil
	}
	c, ok := e.Cluster.(*remoteCluster)
	if !ok {
		return nil, fmt.Errorf("%w: it has no brokers", ErrNoRights)
	}
	if p.credentials != nil && p.credentials.Token != "" {
		return nil, fmt.Errorf("%w which groups a token has; authenticate with a password", ErrNoRights)
	}
	rules, err := c.currentRules(ctx)
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return nil, fmt.Errorf("%w what the ACLs allow, because its own user lacks Describe on the cluster", ErrNoRights)
	case err != nil:
		return nil, err
	case rules == nil:
		return nil, fmt.Errorf("%w what is allowed, because the cluster has no ACLs", ErrNoRights)
	}
	return rules.Of(p.Principal, p.Host, p.Groups...), nil
}

func (c *remoteCluster) currentRules(ctx context.Context) (*acl.Rules, error) {
	return c.rules.get(Key{}, func() (*acl.Rules, error) { return c.readRules(ctx) })
}

// readRules returns nil if the cluster has no access control.
func (c *remoteCluster) readRules(ctx context.Context) (*acl.Rules, error) {
	var entries []acl.Entry
	err := c.as(ctx, Anonymous(""), func(ctx context.Context, cl *kgo.Client) error {
		all, err := client.DescribeACLs(ctx, cl, client.ACLFilter{
			Type: kmsg.ACLResourceTypeAny, Pattern: kmsg.ACLResourcePatternTypeAny,
			Operation: kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny,
		})
		for _, a := range all {
			entries = append(entries, acl.Entry{
				Resource: acl.ResourceType(a.Type), Pattern: acl.PatternType(a.Pattern), Name: a.Name,
				Principal: a.Principal, Host: a.Host, Operation: acl.Operation(a.Operation), Permission: acl.Permission(a.Permission),
			})
		}
		return err
	})
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the ACLs: %w", err)
	}
	return acl.NewRules(slices.Values(entries), acl.Options{SuperUsers: c.superUsers}), nil
}
