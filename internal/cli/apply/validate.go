// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"errors"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/cli/apply/plan"
	"gregor/internal/cli/command"
	"gregor/internal/client"
)

// validate asks the brokers whether they would carry out a plan. Where the protocol has no trial, it checks the rights.
func (a *applier) validate(ctx context.Context, p plan.Plan) error {
	steps := requests{a.client, true}.steps(p)
	steps = append(steps, stepsOf("check the rights", p.Delete, topicRecords, a.checkDeletion)...)
	if len(p.AddACLs)+len(p.RemoveACLs)+len(p.Credentials) > 0 {
		steps = append(steps, step{"change users, ACLs and roles", a.checkAlter})
	}

	var all manifest.Problems
	for _, s := range steps {
		err := a.call(ctx, s.purpose, s.send)
		problems, isRefusal := errors.AsType[manifest.Problems](err)
		if err != nil && (!isRefusal || isTransient(err)) {
			return err
		}
		all = append(all, problems...)
	}
	return all.Err()
}

// permits reads a field of authorized operations. A broker that leaves it out decides when it gets the request.
func permits(operations int32, o kmsg.ACLOperation) bool {
	return operations == math.MinInt32 || operations&(1<<o) != 0
}

func (a *applier) clusterRights(ctx context.Context) (int32, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, a.client)
	if err != nil {
		return 0, err
	}
	return resp.ClusterAuthorizedOperations, client.CodeError(resp.ErrorCode, resp.ErrorMessage)
}

func (a *applier) checkAlter(ctx context.Context) error {
	rights, err := a.clusterRights(ctx)
	if err == nil && !permits(rights, kmsg.ACLOperationAlter) {
		return errors.New("that needs the right to alter the cluster")
	}
	return err
}

func (a *applier) checkDeletion(ctx context.Context, topics []manifest.Topic) error {
	// All on the cluster also permits it. Brokers do not report that right, but it includes ClusterAction.
	rights, err := a.clusterRights(ctx)
	if err != nil || permits(rights, kmsg.ACLOperationClusterAction) {
		return err
	}

	req := metadataRequest(topics)
	req.IncludeTopicAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, a.client)
	if err != nil {
		return err
	}

	results := resultsFor(topics, nil)
	for _, t := range resp.Topics {
		if !permits(t.AuthorizedOperations, kmsg.ACLOperationDelete) {
			results.add(command.Deref(t.Topic), kerr.TopicAuthorizationFailed.Code, new("this user may not delete it"))
		}
	}
	return results.problems.Err()
}
