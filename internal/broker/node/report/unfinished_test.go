// SPDX-License-Identifier: Apache-2.0

package report

import (
	"slices"
	"testing"

	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
	"gregor/internal/testing/assert"
)

func TestUnfinishedIsBoundedAndHidesGroups(t *testing.T) {
	t.Parallel()
	mayDescribe := func(kind acl.ResourceType, name string) acl.Entry {
		return acl.Entry{
			Resource: kind, Pattern: acl.Literal, Name: name, Principal: "User:ann", Host: "*",
			Operation: acl.Describe, Permission: acl.Allow,
		}
	}
	rules := acl.NewRules(slices.Values([]acl.Entry{mayDescribe(acl.Topic, "jobs"), mayDescribe(acl.Group, "workers")}), acl.Options{})
	all := []activity.Unfinished{{Topic: "secret", Group: "workers"}, {Topic: "jobs", Group: "secret"}, {Topic: "jobs", Group: "workers"}}

	assert.Equal(t, "with ACLs", visibleUnfinished(all, rules.Of("User:ann", "127.0.0.1"), 5), all[2:])
	assert.Equal(t, "with a bound", visibleUnfinished(all, nil, 1), all[:1])
}
