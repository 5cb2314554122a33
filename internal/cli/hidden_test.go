// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

var openACLs = []string{"authorizer.class.name=" + config.StandardAuthorizer, "allow.everyone.if.no.acl.found=true"}

// No command that judges the whole cluster passes on what is left when a topic is hidden.
func TestChecksNameHiddenTopics(t *testing.T) {
	t.Parallel()
	opts := []brokertest.Option{brokertest.OnDisk(t)}
	for _, s := range append([]string{"remote.log.storage.system.enable=true", "gregor.tier.url=" + t.TempDir()}, openACLs...) {
		opts = append(opts, brokertest.Override(s))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	r := startRig(ctx, t, opts...)
	r.expect("topic create pay -c remote.storage.enable=true", "0: ")
	r.expect("topic create clicks -c remote.storage.enable=true", "0: ")

	const hidden = ".*1 topic is hidden from this user"
	checks := [][2]string{
		{"tier verify", "1: " + hidden}, {"tier status", "1: " + hidden},
		{"cluster status --check", "1: .*of the visible topics: 1 partitions" + hidden},
		{"cluster status --json", `0: .*"hidden_topics": 1`},
		{"cluster balance", "1: " + hidden},
	}
	for _, c := range checks {
		r.await(c[0], "0: ")
	}
	r.await("doctor --all", `\d: .*ok partitions 2, all`)

	r.expect("acl add alice read --topic pay", "0: ")
	for _, c := range checks {
		r.expect(c[0], c[1])
	}
	r.expect("cluster status --check", "1: .*--visible-only checks only the other topics")
	r.expect("cluster status --check --visible-only", "0: .*of the visible topics: 1 partitions")
	r.expect("doctor", `\d: .*warning partitions unknown: `+hidden)
	r.expect("tier verify clicks", "0: checked 0 objects of 1 partition")
}

func TestHiddenGroupsLeaveTheOthersListed(t *testing.T) {
	t.Parallel()
	r := newGroupRig(t, openACLs...)
	r.Topic("clicks", 1)
	r.Topic("pay", 1)
	r.produce(r.client(), "clicks", "a", "b")
	r.produce(r.client(), "pay", "a")
	r.expect("consume clicks -g open -n 1", "0: a")
	r.expect("consume clicks -g closed -n 1", "0: a")
	assert.NoError(r.t, r.client(kgo.ConsumerGroup("payroll"), kgo.ConsumeTopics("pay")).PollFetches(r.ctx).Err())

	r.expect("acl add alice read --group closed", "0: ")
	r.expect("acl add alice read --topic pay", "0: ")
	r.expect("group list", "0: GROUP .* closed Empty consumer - - - open Empty consumer 0 1 classic payroll Stable .*"+
		"closed is hidden from this user.* payroll is shown incompletely")
	r.expect("group list --json", `0: \[ \{ "group": "closed", [^}]*"hidden": true, "lag_incomplete": true \}`)
	r.expect("streams list", "0: .*1 group is hidden from this user")
	r.expect("group show closed", "1: .*Group authorization failed")
}

// A user who may alter one topic can plan for it although others are hidden, and sees no controller that is only a guess.
func TestClusterCommandsWithFewRights(t *testing.T) {
	t.Parallel()
	r := newGroupRig(t, openACLs...)
	r.Topic("clicks", 1)
	r.Topic("pay", 1)
	r.expect("acl add alice read --topic pay", "0: ")
	r.await("cluster balance", "1: .*hidden from this user")
	r.expect("cluster balance --topic clicks --replicas 1 --execute", "0: .*nothing to do")
	r.expect("cluster balance --topic pay", "1: .*no topic pay, or this user may not describe it")

	r.expect("cluster show --json", `0: .*"controller": true`)
	r.expect("acl add alice describe --cluster", "0: ")
	r.await("cluster show", "0: .*the active controller is unknown")
	r.expect("cluster show --json", `0: .*"controller": false,.*"bytes_unknown": true`)
}
