// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

// shareFindings takes addr for the default one if there are brokers. It leaves out the finding about the file limit.
func shareFindings(t *testing.T, addr string, brokers []string) []Finding {
	return serverFindings(fetchMetrics(t.Context(), addr), addr, brokers != nil, clusterSeen{addresses: brokers})[1:]
}

func TestDoctorFindsFullSharePartitions(t *testing.T) {
	t.Parallel()
	for full := range 2 {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintln(w, "gregor_share_partitions_full", full)
		}))
		t.Cleanup(server.Close)
		addr := server.Listener.Addr().String()
		if got := shareFindings(t, addr, nil); len(got) != full {
			t.Errorf("%d full: %v", full, got)
		}
		if got := shareFindings(t, addr, []string{"another:9092"}); len(got) > 0 {
			t.Errorf("of another cluster: %v", got)
		}
	}
}
