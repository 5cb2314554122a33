// SPDX-License-Identifier: Apache-2.0

package console

import (
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/security/acl"
)

func TestPlansNameTheMissingRight(t *testing.T) {
	t.Parallel()
	f := startSecured(t)
	f.broker.Topic("t", 1)
	f.commit("g", "t", 0)
	const topic, group, cluster = kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeCluster
	f.grant("ann", kmsg.ACLOperationDescribe, topic, "t")
	f.grant("ann", kmsg.ACLOperationDescribe, group, "g")
	v := f.logIn("ann").withChanges()
	f.refresh()
	const seek, setting = `{"group":"g","to":"end"}`, `{"kind":"topic","name":"t","setting":"segment.ms","value":"9000000"}`
	for _, c := range []struct {
		route, input, right, why string
		// The right that is then granted. With applies, the broker must accept the change.
		op      kmsg.ACLOperation
		on      kmsg.ACLResourceType
		name    string
		applies bool
	}{
		{"topic/create", `{"topic":"a"}`, "CREATE on topic a", "create --topic a", kmsg.ACLOperationCreate, topic, "a", true},
		{"topic/create", `{"topic":"b"}`, "CREATE on topic b", "create --topic b", kmsg.ACLOperationCreate, cluster, acl.ClusterName, true},
		{"configs", setting, "DESCRIBE_CONFIGS on topic t", "describe-configs --topic t", kmsg.ACLOperationDescribeConfigs, topic, "t", true},
		{"configs/set", setting, "ALTER_CONFIGS on topic t", "alter-configs --topic t", kmsg.ACLOperationAlterConfigs, topic, "t", true},
		{"configs", `{"kind":"broker","name":"1"}`, "DESCRIBE_CONFIGS on the cluster", "describe-configs --cluster", kmsg.ACLOperationDescribeConfigs, cluster, acl.ClusterName, true},
		{"configs", `{"kind":"group","name":"g"}`, "DESCRIBE_CONFIGS on group g", "describe-configs --group g", kmsg.ACLOperationDescribeConfigs, group, "g", true},
		{"topic/elect", `{"topic":"t"}`, "ALTER on the cluster", "alter --cluster", kmsg.ACLOperationAlter, cluster, acl.ClusterName, false},
		{"group/seek", seek, "READ on group g", "read --group g", kmsg.ACLOperationRead, group, "g", false},
		{"group/seek", seek, "READ on topic t", "read --topic t", kmsg.ACLOperationRead, topic, "t", true},
		{"group/delete", `{"group":"g"}`, "DELETE on group g", "delete --group g", kmsg.ACLOperationDelete, group, "g", true},
		{"topic/delete", `{"topic":"t"}`, "DELETE on topic t", "delete --topic t", kmsg.ACLOperationDelete, cluster, acl.ClusterName, true},
	} {
		v.expect(http.StatusForbidden, c.route, c.input, "User:ann needs the permission "+c.right, "gregor acl why ann "+c.why)
		f.grant("ann", c.op, c.on, c.name)
		if c.applies {
			v.call(c.route+"?apply=t", c.input)
		}
	}
}

// A standalone console learns of a missing right only in this way.
func TestRefusalOfTheBrokerNamesTheRight(t *testing.T) {
	t.Parallel()
	f := startFixture(t)
	f.broker.Fail(kmsg.CreateTopics, kerr.TopicAuthorizationFailed, 1000)
	v := f.visit().withChanges()
	v.expect(http.StatusForbidden, "topic/create?apply", `{"topic":"t"}`, "needs the permission CREATE on topic t", "create --topic t")
}
