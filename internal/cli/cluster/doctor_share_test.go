// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestDoctorFindsFullSharePartitions(t *testing.T) {
	t.Parallel()
	for full := range 2 {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintln(w, "gregor_share_partitions_full", full)
		}))
		t.Cleanup(server.Close)
		addr := server.Listener.Addr().String()
		if got := checkSharePartitions(t.Context(), addr, nil); len(got) != full {
			t.Errorf("%d full: %v", full, got)
		}
		if got := checkSharePartitions(t.Context(), addr, []string{"another:9092"}); got != nil {
			t.Errorf("of another cluster: %v", got)
		}
	}
}
