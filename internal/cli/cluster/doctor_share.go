// SPDX-License-Identifier: Apache-2.0

package cluster

import "fmt"

// fullSharePartitions finds share partitions that begin no further records, in the page of metrics from addr.
func fullSharePartitions(page, addr string) []Finding {
	full, _ := metricValue(page, "gregor_share_partitions_full")
	if full == 0 {
		return nil
	}
	return []Finding{{
		Check: "share groups", State: stateWarning,
		Found: fmt.Sprintf("too many records wait in %.0f of the share partitions at %s, so later ones are not delivered", full, addr),
		Do:    "the metric gregor_share_partition_records names them. If records are archiving, repair the dead-letter topic; if they are waiting, use more partitions or shorter delays",
	}}
}
