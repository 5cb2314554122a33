// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
)

// checkSharePartitions finds share partitions that begin no further records, in the metrics at addr.
// brokers is as for checkFileLimit.
func checkSharePartitions(ctx context.Context, addr string, brokers []string) []Finding {
	page, _ := httpGet(ctx, addr, "/metrics") // checkFileLimit reports a failure
	full, _ := metricValue(page, "gregor_share_partitions_full")
	if full == 0 || (len(brokers) > 0 && !metricsListBroker(page, brokers)) {
		return nil
	}
	return []Finding{{
		Check: "share groups", State: stateWarning,
		Found: fmt.Sprintf("too many records wait in %.0f of the share partitions at %s, so later ones are not delivered", full, addr),
		Do:    "the metric gregor_share_partition_records names them. If records are archiving, repair the dead-letter topic; if they are waiting, use more partitions or shorter delays",
	}}
}
