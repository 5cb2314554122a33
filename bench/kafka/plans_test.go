// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestRowsOnDisksAndInZones(t *testing.T) {
	for args, want := range map[string]string{
		"-rows defaults -nodes 1 -disks volume,local":  "defaults@1 defaults@1:volume",
		"-rows steady@3z:fast-volume,defaults@1":       "defaults@1 steady@3z:fast-volume",
		"-rows follower-returns:volume":                "follower-returns@3:volume",
		"-rows overlay -disks local,volume":            "overlay@1",
		"-rows limited-disk,limited-behind@1":          "behind@1:volume highest@1:volume",
		"-rows headline,defaults@1 -disks fast-volume": "defaults@1 defaults@1:volume defaults@1:fast-volume start@1 defaults@3 defaults@3:volume",
		"-rows volume-limits":                          "defaults@1:volume large-batches@1:volume in-flight@1:volume steady-40@1:volume catch-up@1:volume",
	} {
		o, err := parse(strings.Fields(args)...)
		var names []string
		for _, p := range o.plans {
			for _, r := range p.rows {
				names = append(names, r.name+"@"+p.setup(r.disk).Suffix())
			}
		}
		if got := strings.Join(names, " "); err != nil || got != want {
			t.Errorf("%s: rows = %q, %v, want %q", args, got, err, want)
		}
	}
}

func TestRefusedRows(t *testing.T) {
	for args, want := range map[string]string{
		"-disks ssd":                        `no disk "ssd"`,
		"-rows steady@1:ssd":                `no disk "ssd"`,
		"-nodes 1z":                         `not "1z"`,
		"-rows steady@":                     "is not NAME",
		"-rows headline@3":                  "has its own nodes and disks",
		"-rows follower-returns@1":          "only run on three nodes",
		"-rows overlay@1:volume":            "only run on the local disk",
		"-rows killed@1":                    "only run on one node with a volume",
		"-rows day -events lunch":           `no event "lunch"`,
		"-rows day@1 -events move,stall-3s": "needs three nodes or a volume",
		"-rows appends-1@3z":                "cannot run in zones",
	} {
		if _, err := parse(strings.Fields(args)...); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: error = %v, want one with %q", args, err, want)
		}
	}
}
