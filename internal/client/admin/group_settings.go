// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

// GroupsWithSettings lists the groups that have settings, including those that no consumer has joined yet.
func GroupsWithSettings(ctx context.Context, to kmsg.Requestor) (groups []string, _ error) {
	const kind = int8(kmsg.ConfigResourceTypeGroupConfig)
	resp, err := (&kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{kind}}).RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.ConfigResources {
		if r.Type == kind {
			groups = append(groups, r.Name)
		}
	}
	return groups, client.CodeError(resp.ErrorCode, nil)
}

// GroupSettings returns the settings that are set on each of the groups. If some groups are refused,
// it returns the others together with the error of one.
func GroupSettings(ctx context.Context, to kmsg.Requestor, groups ...string) (own map[string]map[string]string, refusal error) {
	if len(groups) == 0 {
		return nil, nil
	}

	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, group := range SortedSet(groups) {
		resource := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
		req.Resources = append(req.Resources, resource)
	}
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}

	own = map[string]map[string]string{}
	for _, r := range resp.Resources {
		if err := client.CodeError(r.ErrorCode, r.ErrorMessage); err != nil {
			refusal = fmt.Errorf("group %s: %w", r.ResourceName, err)
			continue
		}

		own[r.ResourceName] = map[string]string{}
		for _, c := range r.Configs {
			if c.Source == kmsg.ConfigSourceGroupConfig && c.Value != nil {
				own[r.ResourceName][c.Name] = *c.Value
			}
		}
	}
	return own, refusal
}
