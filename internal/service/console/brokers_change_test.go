// SPDX-License-Identifier: Apache-2.0

package console

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/security/acl"
)

func TestBalanceCountsHiddenPartitions(t *testing.T) {
	t.Parallel()
	f := startSecured(t)
	f.broker.Topic("open", 1)
	f.broker.Topic("payroll", 3)
	f.grant("ops", kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, acl.ClusterName)
	f.grant("ops", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "open")
	v := f.logIn("ops")
	f.refresh()
	for input, want := range map[string][]string{
		`{"mode":"drain","broker":1}`: {"leaves out 3 partitions", "will not be empty", "open-0"},
		`{"mode":"replicas"}`:         {"leaves out 3 partitions"},
	} {
		if body := v.call("brokers/balance", input, want...); strings.Contains(body, "payroll") {
			t.Errorf("the plan names a hidden topic: %s", body)
		}
	}
	if body := f.logIn("admin").call("brokers/balance", `{"mode":"replicas"}`); strings.Contains(body, "leaves out") {
		t.Errorf("nothing is hidden: %s", body)
	}
}
