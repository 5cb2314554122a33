// SPDX-License-Identifier: Apache-2.0

package internaltopic

import "testing"

// Source: INTERNAL_TOPICS in Kafka's Topic.java.
func TestIs(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{
		"__consumer_offsets": true, "__transaction_state": true, "__share_group_state": true,
		"__cluster_metadata": false, "__remote_log_metadata": false, "orders": false, "": false,
	} {
		if got := Is(name); got != want {
			t.Errorf("Is(%q) = %v", name, got)
		}
	}
}
