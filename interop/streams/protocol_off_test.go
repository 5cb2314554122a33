//go:build interop

// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/interop/fixture"
)

// groupType returns the type of the application's group, or "" if there is none.
func (u *upgrade) groupType() string {
	resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(u.Context(), u.client)
	fixture.Check(u.T, err)
	for _, g := range resp.Groups {
		if g.Group == u.id {
			return strings.ToLower(g.GroupType)
		}
	}
	return ""
}

// countInGroup lets a program count one more backlog, and requires the type of its group.
func (u *upgrade) countInGroup(want string, program []string, dir string) {
	u.Helper()
	u.load()
	p := u.start(program, dir, fast)
	p.Ready()
	u.finish(p)
	if got := u.groupType(); got != want {
		u.Fatalf("%s has used a group of the type %q, want %q", program[0], got, want)
	}
}

// Public guides prescribe this list of protocols.
func TestStreamsProtocolIsTurnedOff(t *testing.T) {
	t.Parallel()
	fixture.OwnCluster(t, 1, append([]string{
		"group.coordinator.rebalance.protocols=classic,consumer,share", "group.initial.rebalance.delay.ms=0",
	}, quickStreamsGroups...)...)

	t.Run("go-restarts-into-its-classic-group", func(t *testing.T) {
		u, dir := newUpgrade(t, "streams"), t.TempDir()
		u.countInGroup("classic", u.released, dir)
		u.countInGroup("classic", u.current, dir)
	})

	t.Run("java-is-refused", func(t *testing.T) {
		u := newUpgrade(t, "streams")
		java := u.start(fixture.JavaCommand("Backlog"), t.TempDir(), fast)
		if _, runs := java.Next(); runs || java.Wait() == nil || !strings.Contains(java.Stderr.String(), "UnsupportedVersionException") {
			t.Error("the program has not ended with an UnsupportedVersionException")
		}
		if found := u.groupType(); found != "" {
			t.Errorf("there is a group of the type %q", found)
		}
	})
}
