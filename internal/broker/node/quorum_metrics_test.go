// SPDX-License-Identifier: Apache-2.0

package node

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/broker/node/metrics"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/wire"
)

// The requests of the metadata quorum count in its channel's metrics, by the
// keys that they have on the wire.
func TestQuorumRequestsAreCounted(t *testing.T) {
	t.Parallel()
	m := metrics.New()
	m.Observe(metrics.Sources{Quorum: func() metrics.Quorum { return metrics.Quorum{} }})
	for _, key := range []int16{extension.KeyRaftStep, extension.KeySnapshotChunk, extension.KeyQuorumFetch, extension.KeyHandshake} {
		m.Request(&wire.Timing{Key: key})
	}
	r := prometheus.NewRegistry()
	r.MustRegister(m)
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "kafka_server_raftchannelmetrics_request_total" {
			if n := f.GetMetric()[0].GetCounter().GetValue(); n != 3 {
				t.Errorf("%v requests are counted, want 3", n)
			}
			return
		}
	}
	t.Error("the series is missing")
}
