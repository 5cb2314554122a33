// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/diagnose/brokercall"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/protocol/extension"
)

// ErrNoLinks means that the cluster does not know requests about links.
var ErrNoLinks = errors.New("this cluster has no links: it may be Apache Kafka")

// AskLinks sends a request about links to one broker. Only a request that changes nothing is sent to a second one
// after it may have reached the first.
func AskLinks(ctx context.Context, cl *kgo.Client, r linkstatus.Request) (*linkstatus.Response, error) {
	cluster, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	reads := r.Action == linkstatus.Status || r.Action == linkstatus.Mirrors
	err = kerr.BrokerNotAvailable
	for _, b := range cluster.Brokers {
		broker := cl.Broker(int(b.NodeID))
		if !reads {
			probe := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{}}
			if _, err = probe.RequestWith(ctx, broker); err != nil {
				continue
			}
		}
		var resp *kmsg.DescribeLogDirsResponse
		resp, err = brokercall.Links.Send(ctx, broker, r)
		if err == nil {
			return linkResponse(resp)
		}
		if !reads {
			return nil, fmt.Errorf("broker %d has not answered; gregor link status shows whether the change was made: %w", b.NodeID, err)
		}
	}
	return nil, err
}

func linkResponse(resp *kmsg.DescribeLogDirsResponse) (*linkstatus.Response, error) {
	if resp.ErrorCode == kerr.ClusterAuthorizationFailed.Code {
		return nil, client.CodeError(resp.ErrorCode, new("This needs the permission Describe on the cluster, and Alter for a change."))
	}
	if err := client.CodeError(resp.ErrorCode, nil); err != nil {
		return nil, err
	}
	answer, err := brokercall.Links.Response(&resp.UnknownTags)
	if errors.Is(err, extension.ErrAbsent) {
		return nil, ErrNoLinks
	}
	if err != nil {
		return nil, fmt.Errorf("the broker's answer about links: %w", err)
	}
	return &answer, client.CodeError(answer.Code, &answer.Message)
}

// ReadAccess returns the ACLs, quotas and SCRAM users of a cluster. What it refuses to tell is named in Unread.
func ReadAccess(ctx context.Context, cl *kgo.Client) (*linkstatus.Access, error) {
	versions, err := ReadVersions(ctx, cl)
	if err != nil {
		return nil, err
	}

	access := &linkstatus.Access{}
	unread := func(what string, key kmsg.Key, err error) error {
		if err != nil && !versions.Has(key, 0) {
			access.Unread = append(access.Unread, what+": This release has no request for them.")
			return nil
		}
		if _, refused := errors.AsType[*kerr.Error](err); refused {
			access.Unread = append(access.Unread, what+": "+client.ErrorText(err))
			return nil
		}
		return err
	}
	acls, err := client.DescribeACLs(ctx, cl, client.ACLFilter{})
	if err := unread("ACLs", kmsg.DescribeACLs, err); err != nil {
		return nil, err
	}
	for _, a := range acls {
		access.ACLs = append(access.ACLs, linkstatus.ACL{
			Type: int8(a.Type), Name: a.Name, Pattern: int8(a.Pattern), Principal: a.Principal, Host: a.Host,
			Operation: int8(a.Operation), Permission: int8(a.Permission),
		})
	}
	quotas, err := DescribeQuotas(ctx, cl, nil)
	if err := unread("quotas", kmsg.DescribeClientQuotas, err); err != nil {
		return nil, err
	}
	for _, q := range quotas {
		quota := linkstatus.Quota{Entity: map[string]*string{}, Values: map[string]float64{}}
		for _, part := range q.Entity {
			quota.Entity[part.Type] = part.Name
		}
		for _, v := range q.Values {
			quota.Values[v.Key] = v.Value
		}
		access.Quotas = append(access.Quotas, quota)
	}
	users, err := ListUsers(ctx, cl)
	if err := unread("users", kmsg.DescribeUserSCRAMCredentials, err); err != nil {
		return nil, err
	}
	for _, u := range users {
		access.Users = append(access.Users, u.Name)
	}
	return access, nil
}
