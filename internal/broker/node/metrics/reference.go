// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// PrintReference writes docs/reference/metrics.md from the catalogue.
func PrintReference(w io.Writer) error {
	var b strings.Builder
	b.WriteString(`# Metrics

<!-- Printed from the catalogue in internal/broker/node/metrics by ` + "`go generate ./internal/broker/node/metrics`" + `. Do not edit. -->

Served at ` + "`/metrics`" + ` of ` + "`gregor.http.listener`" + ` (127.0.0.1:9644 by default). Names and labels are those that jmx_exporter gives Kafka's MBeans with
Strimzi's rules, and kafka_exporter's for offsets and lag, so dashboards made for these work if all nodes are scraped: each series of kafka_exporter comes from one node. A label in brackets is missing on the sum over all topics.
Quantiles speak of the last five to ten minutes. Figures of the whole cluster come from the active controller only. Partitions have series of their own up to
` + "`gregor.metrics.partition.limit`" + `; the others count in the sums. Beside these stand Go's own: go_* and process_*.

| name | type | labels | what it tells |
|---|---|---|---|
`)
	for _, r := range slices.Concat(catalogue, loginRows, coordinatorRows, rebalanceRows, shareCoordinatorRows, sharePartitionRows,
		damageRows, compactionRows, topicCompactionRows, keyRows, unfinishedRows, memoryRows, tailRows, volumeRows,
		safeguardRows, tierRows(), backupRows, linkRows, causeRows) {
		kind := "gauge"
		if r.kind == prometheus.CounterValue {
			kind = "counter"
		}
		help := r.help
		if r.bean != "" && r.bean != kafkaExporter {
			help += " `" + r.bean + "`"
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", r.name, kind, strings.Join(r.labels, ", "), help)
	}
	_, err := io.WriteString(w, b.String()+servicesReference)
	return err
}

// servicesReference lists what the services register themselves.
const servicesReference = `
## Services

These exist while a [service](../guide/services.md) runs. Connect also has metrics of its
[workers](../guide/connect/workers.md#status-and-metrics) and [tasks](../guide/connect/delivery.md#metrics).

| name | type | labels | what it tells |
|---|---|---|---|
| gregor_http_request_duration_seconds | histogram | service, code | Time to answer a request. |
| gregor_http_listener_exposed | gauge | service, listener, lacks | 1 for a listener that other machines reach, and that lacks authentication or TLS. |
| gregor_path_exposed | gauge | path | 1 for a store or key file of a secured node that every user of its machine can read. It needs no service. |
| gregor_connect_worker_cause_active | gauge | kind | Number of [faults of this kind among the Java workers](causes.md#java-workers) of a Connect group; absent when there are none. |
| gregor_events_records_total | counter | topic | Records that the collector has written. |
| gregor_registry_writer | gauge |  | 1 if this schema registry is the elected writer. |
`
