// SPDX-License-Identifier: Apache-2.0

package link

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/testing/assert"
)

func topicACL(permission kmsg.ACLPermissionType, user string, operation kmsg.ACLOperation, topic string) linkstatus.ACL {
	return linkstatus.ACL{
		Type: int8(kmsg.ACLResourceTypeTopic), Name: topic, Pattern: int8(kmsg.ACLResourcePatternTypeLiteral),
		Principal: "User:" + user, Host: "*", Operation: int8(operation), Permission: int8(permission),
	}
}

func TestFencesStayInTheSource(t *testing.T) {
	t.Parallel()
	const allow, deny, write = kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny, kmsg.ACLOperationWrite
	fences := []linkstatus.ACL{
		topicACL(deny, "*", write, "mirror"), topicACL(deny, "app", write, "moved"), topicACL(deny, "*", kmsg.ACLOperationAll, "moved"),
		topicACL(allow, "*", kmsg.ACLOperationRead, "mirror"), topicACL(allow, "*", kmsg.ACLOperationDescribeConfigs, "mirror"),
	}
	others := []linkstatus.ACL{
		topicACL(deny, "app", write, "mirror"), topicACL(deny, "guest", write, "moved"), topicACL(deny, "app", write, "*"),
		topicACL(allow, "*", kmsg.ACLOperationRead, "moved"),
	}
	own := &linkstatus.Access{ACLs: []linkstatus.ACL{topicACL(allow, "app", write, "*")}}
	links := []linkstatus.Link{{Mirrors: []linkstatus.Mirror{{Topic: "mirror"}, {Topic: "moved", State: linkstatus.Promoted}}}}

	d := compareAccess(&linkstatus.Access{ACLs: append(fences, others...)}, own, links)
	assert.Equal(t, "left out", d.Fences, fences)
	assert.Equal(t, "added", d.ACLs, others)
}

func TestAdvisedFenceKeepsReadersIn(t *testing.T) {
	t.Parallel()
	acls := []linkstatus.ACL{
		topicACL(kmsg.ACLPermissionTypeAllow, "app", kmsg.ACLOperationAll, "guarded"),
		topicACL(kmsg.ACLPermissionTypeDeny, "*", kmsg.ACLOperationWrite, "fenced"),
	}
	got := strings.Join(fenceAdvice(acls, []string{"fenced", "guarded", "open"}), "\n")
	if !strings.Contains(got, "DescribeConfigs --topic open\n") || !strings.HasSuffix(got, "Write --topic guarded --topic open") {
		t.Errorf("got %s, want a grant for open, and a denial for guarded and open", got)
	}
}
