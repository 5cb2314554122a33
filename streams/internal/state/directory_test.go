// SPDX-License-Identifier: Apache-2.0

package state

import (
	"strings"
	"testing"

	"gregor/internal/base/vfs"
)

func TestApplicationsThatDifferInCaseHaveTheirOwnDirectories(t *testing.T) {
	t.Parallel()
	for _, ignoresCase := range []bool{false, true} {
		mem := vfs.NewMemWith(vfs.Rules{NameRules: vfs.NameRules{IgnoresCase: ignoresCase}})
		folded := map[string]bool{}
		for i, dir := range []string{"/state/orders", "/state/Orders", "/state/ORDERS"} {
			if err := mem.MkdirAll(dir); err != nil {
				t.Fatal(err)
			}
			own := ownDirectory(mem, dir)
			if keeps := i == 0 || !ignoresCase; (own == dir) != keeps {
				t.Errorf("ignoring case %v: %s uses %s", ignoresCase, dir, own)
			}
			folded[strings.ToLower(own)] = true
		}
		if ignoresCase && len(folded) != 3 {
			t.Errorf("three applications use the directories %v", folded)
		}
	}
}

func TestAnApplicationCanHaveTheNameOfADevice(t *testing.T) {
	t.Parallel()
	const dir = "/state/aux.events"
	for _, reserves := range []bool{false, true} {
		mem := vfs.NewMemWith(vfs.Rules{NameRules: vfs.NameRules{ReservesDevices: reserves}})
		own := unreserved(mem, dir)
		if err := mem.MkdirAll(own); err != nil || (own != dir) != reserves {
			t.Errorf("reserving devices %v: the application uses %s: %v", reserves, own, err)
		}
	}
}
