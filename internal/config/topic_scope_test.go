// SPDX-License-Identifier: Apache-2.0

package config

import (
	"math/bits"
	"slices"
	"testing"

	"gregor/internal/testing/assert"
)

func TestEachTopicSettingHasOneScope(t *testing.T) {
	t.Parallel()
	for _, p := range Topics.All() {
		assert.Equal(t, "the number of scopes in the row of "+p.Name, bits.OnesCount8(uint8(p.Scope)), 1)
	}
}

// Users' scripts depend on these lists, so only a new setting may change them.
func TestSettingsThatCopiesLeaveOut(t *testing.T) {
	t.Parallel()
	throttles := []string{"follower.replication.throttled.replicas", "leader.replication.throttled.replicas"}
	for what, c := range map[string]struct {
		scopes  Scope
		leftOut []string // besides the throttles
	}{
		"a new topic":       {NewTopicScopes, []string{"gregor.read.only", "gregor.accepted.losses"}},
		"a recovered topic": {RecoveredScopes, nil},
		"a declaration":     {DeclaredScopes, []string{"gregor.read.only", "gregor.protected", "gregor.accepted.losses"}},
		"a mirror": {MirrorScopes, []string{
			"min.insync.replicas", "unclean.leader.election.enable", "gregor.durable", "gregor.backup", "gregor.read.only",
			"gregor.protected", "local.retention.bytes", "local.retention.ms", "remote.copy.lag.bytes", "remote.copy.lag.ms",
			"remote.log.copy.disable", "remote.log.delete.on.disable", "remote.storage.enable", "remote.unknown",
			"gregor.flush.replicas",
		}},
	} {
		got := slices.DeleteFunc(append(Topics.Names(), "unknown", "remote.unknown"), c.scopes.Includes)
		want := slices.Concat(throttles, c.leftOut)
		slices.Sort(got)
		slices.Sort(want)
		assert.Equal(t, "the settings that "+what+" leaves out", got, want)
	}
}
