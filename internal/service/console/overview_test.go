// SPDX-License-Identifier: Apache-2.0

package console

import (
	"testing"

	"gregor/internal/diagnose"
	"gregor/internal/service/console/area/brokers"
	"gregor/internal/service/console/source"
)

func TestNextLimitIsTheDiskThatFillsFirst(t *testing.T) {
	disks := []diagnose.Disk{{Total: 100e9, Free: 50e9}, {Total: 100e9, Free: 20e9}, {Total: 100e9, Free: 72e9}, {Total: 100e9, Free: 30e9}}
	for want, growth := range map[brokers.NextLimit][]float64{
		{Title: "Fullest disk", Value: "20 GB free", Detail: "80 % used on broker 0"}:                              {0, 0, source.Unknown, 0},
		{Title: "Next disk to fill", Value: "72 GB free", Detail: "28 % used on broker 0, full in about 20 hours"}: {1e5, 0, 1e6, 1e5},
	} {
		s := &source.Snapshot{Brokers: []source.Broker{{Broker: diagnose.Broker{Disks: disks}, Growth: growth}}}
		if got := brokers.NextLimits(s); len(got) != 1 || got[0] != want {
			t.Errorf("growth %v: got %v, want %v", growth, got, want)
		}
	}
}
