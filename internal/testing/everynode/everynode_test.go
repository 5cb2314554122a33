// SPDX-License-Identifier: Apache-2.0

package everynode

import (
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

// A broker of another cluster stands for a node that has not applied the changes.
func TestOneNodeThatLagsIsNoticed(t *testing.T) {
	start := func(more string) string {
		return brokertest.Start(t, brokertest.Log(io.Discard), brokertest.Override(more), brokertest.Override("super.users=User:ANONYMOUS"),
			brokertest.Override("authorizer.class.name="+config.StandardAuthorizer)).Addr()
	}
	connect := func(seeds ...string) *kgo.Client {
		cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(seeds...)))
		t.Cleanup(cl.Close)
		return cl
	}
	ahead, lagging := start("offsets.topic.num.partitions=1"), start("offsets.topic.replication.factor=3")

	cl := connect(ahead)
	CreateACLs(t, cl, kadm.NewACLs().Allow("User:ann").Topics("a", "b").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral))
	AwaitACLs(t, cl, "User:ann", 2)

	admin := kadm.NewClient(cl)
	user := kadm.UpsertSCRAM{User: "ann", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}
	assert.NoError(t, assert.Must(admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{user})).Error())
	AwaitUser(t, cl, "ann")

	assert.Must(admin.CreateTopic(t.Context(), 1, 1, nil, "a"))
	CommitOffsets(t, cl, "g", kadm.OffsetsList{{Topic: "a", LeaderEpoch: -1}}.Offsets())

	both := connect(ahead, lagging)
	for want, c := range map[string]check{
		"seed broker 1: it has 2 of 3 entries":     hasACLs(3, aclsOf("User:ann")),
		"seed broker 2: it has 0 of 2 entries":     hasACLs(2, aclsOf("User:ann")),
		"seed broker 2: RESOURCE_NOT_FOUND":        hasUser("ann"),
		"seed broker 2: COORDINATOR_NOT_AVAILABLE": findsCoordinator("g"),
	} {
		assert.Result(t, "the check of both nodes", "", checkAll(t.Context(), both, c), "error: "+want)
	}
}
