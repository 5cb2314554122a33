// SPDX-License-Identifier: Apache-2.0

package node

import (
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestQuorumRecoversWhenAllAddressesChange(t *testing.T) {
	t.Parallel()
	for name, move := range map[string]func(t *testing.T, old []string) []string{
		"new addresses":       func(t *testing.T, _ []string) []string { return []string{freePort(t), freePort(t), freePort(t)} },
		"exchanged addresses": func(_ *testing.T, old []string) []string { return slices.Concat(old[1:], old[:1]) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := newVoters(t, 3)
			defer v.close()
			v.dynamic = strings.Join(v.addrs, ",")
			initial := voterList(v, 3)
			for i := range 3 {
				v.format(i, "c-1", initial[i].Directory, initial)
			}
			v.startAll()
			v.set(v.leader(), "before")
			for i := range 3 {
				v.kill(i)
			}

			v.addrs = move(t, v.addrs)
			v.dynamic = strings.Join(v.addrs, ",")
			v.startAll()
			v.await("new addresses in the metadata log", func(n *Node) bool {
				var stored []string
				for _, voter := range n.quorum.raft.Membership().Voters {
					e := voter.Endpoints[0]
					stored = append(stored, net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
				}
				return slices.Equal(stored, v.addrs)
			})
			v.await("metadata of before the move", func(n *Node) bool { return n.Image().Feature("before") == 1 })
		})
	}
}
