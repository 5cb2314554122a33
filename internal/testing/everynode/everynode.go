// SPDX-License-Identifier: Apache-2.0

// Package everynode lets a fixture return only when all nodes of a cluster see its effect. A response tells only that
// the controller has committed a change, and the test's next request may go to a node that has not applied it.
//
// The nodes are the seed brokers of the client, so all of these must run.
package everynode

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/await"
)

const requestTimeout = 10 * time.Second

// check returns what one node lacks. It changes nothing.
type check func(ctx context.Context, node *kgo.Broker) error

func checkAll(ctx context.Context, cl *kgo.Client, c check) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for i, node := range cl.SeedBrokers() {
		if err := c(ctx, node); err != nil {
			return fmt.Errorf("seed broker %d: %w", i+1, err)
		}
	}
	return nil
}

func awaitAll(t testing.TB, cl *kgo.Client, what string, c check) {
	t.Helper()
	if err := await.Success(await.Limit, func() error { return checkAll(t.Context(), cl, c) }); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// CreateACLs creates entries, and waits for each of them.
func CreateACLs(t testing.TB, cl *kgo.Client, acls *kadm.ACLBuilder) {
	t.Helper()
	created, err := kadm.NewClient(cl).CreateACLs(t.Context(), acls)
	if err != nil {
		t.Fatalf("creating ACLs: %v", err)
	}

	for _, e := range created {
		if e.Err != nil {
			t.Fatalf("creating the ACL %+v: %v", e, e.Err)
		}
		awaitAll(t, cl, fmt.Sprintf("the ACL %+v", e), hasACLs(1, kmsg.DescribeACLsRequest{
			ResourceType: e.Type, ResourceName: &e.Name, ResourcePatternType: e.Pattern,
			Principal: &e.Principal, Host: &e.Host, Operation: e.Operation, PermissionType: e.Permission,
		}))
	}
}

// AwaitACLs waits until a principal has at least so many entries.
func AwaitACLs(t testing.TB, cl *kgo.Client, principal string, entries int) {
	t.Helper()
	awaitAll(t, cl, "the ACLs of "+principal, hasACLs(entries, aclsOf(principal)))
}

func aclsOf(principal string) kmsg.DescribeACLsRequest {
	return kmsg.DescribeACLsRequest{
		Principal: &principal, ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
}

func hasACLs(entries int, filter kmsg.DescribeACLsRequest) check {
	return func(ctx context.Context, node *kgo.Broker) error {
		resp, err := filter.RequestWith(ctx, node)
		if err != nil {
			return err
		}

		found := 0
		for _, resource := range resp.Resources {
			found += len(resource.ACLs)
		}
		if found < entries {
			return fmt.Errorf("it has %d of %d entries, and the error code %d", found, entries, resp.ErrorCode)
		}
		return nil
	}
}

// AwaitUser waits until a user has a SCRAM password.
func AwaitUser(t testing.TB, cl *kgo.Client, name string) {
	t.Helper()
	awaitAll(t, cl, "the user "+name, hasUser(name))
}

func hasUser(name string) check {
	return func(ctx context.Context, node *kgo.Broker) error {
		req := kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: name}}}
		resp, err := req.RequestWith(ctx, node)
		if err != nil {
			return err
		}
		if len(resp.Results) != 1 {
			return fmt.Errorf("it describes %d users, with the error code %d", len(resp.Results), resp.ErrorCode)
		}
		return kerr.ErrorForCode(resp.Results[0].ErrorCode)
	}
}

// CommitOffsets creates a group without members, and waits until all nodes can name its coordinator. The commit is
// repeated while the coordinator is loading or does not know a topic yet. A second commit changes nothing.
func CommitOffsets(t testing.TB, cl *kgo.Client, group string, offsets kadm.Offsets) {
	t.Helper()
	err := await.Success(await.Limit, func() error { return kadm.NewClient(cl).CommitAllOffsets(t.Context(), group, offsets) })
	if err != nil {
		t.Fatalf("committing the offsets of %q: %v", group, err)
	}
	awaitAll(t, cl, fmt.Sprintf("the coordinator of %q", group), findsCoordinator(group))
}

func findsCoordinator(group string) check {
	return func(ctx context.Context, node *kgo.Broker) error {
		req := kmsg.FindCoordinatorRequest{CoordinatorKey: group, CoordinatorKeys: []string{group}}
		resp, err := req.RequestWith(ctx, node)
		if err != nil {
			return err
		}
		if len(resp.Coordinators) == 1 { // It is a list from version 4 on.
			return kerr.ErrorForCode(resp.Coordinators[0].ErrorCode)
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	}
}
