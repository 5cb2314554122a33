// SPDX-License-Identifier: Apache-2.0

package admin_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	. "gregor/internal/client/admin"
	"gregor/internal/testing/assert"
)

func TestSettingsOfGroupsWithoutMembers(t *testing.T) {
	f := start(t)
	const key = "share.auto.offset.reset"
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "billing",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: new("earliest")}},
	}}}
	resp, err := req.RequestWith(f.ctx, f.cl)
	f.check(err)
	f.check(client.CodeError(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage))

	groups, err := GroupsWithSettings(f.ctx, f.cl)
	f.check(err)
	assert.Equal(t, "groups with settings", groups, []string{"billing"})
	own, err := GroupSettings(f.ctx, f.cl, "billing", "plain")
	f.check(err)
	assert.Equal(t, "settings without the defaults", own, map[string]map[string]string{"billing": {key: "earliest"}, "plain": {}})

	f.Fail(kmsg.DescribeConfigs, kerr.GroupAuthorizationFailed, 1)
	own, err = GroupSettings(f.ctx, f.cl, "billing")
	isError(t, "a refused group", err, kerr.GroupAuthorizationFailed)
	assert.Equal(t, "number of groups after the refusal", len(own), 0)
}
