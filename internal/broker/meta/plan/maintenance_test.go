// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/broker/meta"
)

func TestBrokerInMaintenanceLeadsNoNewPartition(t *testing.T) {
	t.Parallel()
	mark := func(id string) meta.Record {
		return meta.ConfigRecord{Resource: meta.Resource{Type: meta.BrokerResource, Name: id}, Key: setMaintenance, Value: new("true")}
	}
	img := with(t, trio(t), mark("2"))
	for factor := 1; factor <= 3; factor++ {
		p := newPlacer(img, env().Random)
		for _, replicas := range p.place(factor, 12) {
			p.preferEvenly(replicas)
			if len(replicas) != factor || replicas[0] == 2 {
				t.Fatalf("a new partition with %d replicas goes to %v", factor, replicas)
			}
		}
	}

	if err := newPlacer(with(t, img, mark("1"), mark("3")), env().Random).check(3); err != nil {
		t.Errorf("with all brokers in maintenance: %v", err)
	}
}
