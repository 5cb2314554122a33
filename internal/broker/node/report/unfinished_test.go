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

	var restricted, bounded activity.Node
	setUnfinished(&restricted, all, rules.Of("User:ann", "127.0.0.1"), 5)
	assert.Equal(t, "with ACLs", restricted, activity.Node{Unfinished: all[2:], UnfinishedOmitted: 1})
	setUnfinished(&bounded, all, nil, 1)
	assert.Equal(t, "with a bound", bounded, activity.Node{Unfinished: all[:1], UnfinishedOmitted: 2})
}
