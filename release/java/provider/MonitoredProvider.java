// SPDX-License-Identifier: Apache-2.0

package gregor.connect;

import org.apache.kafka.common.metrics.Monitorable;
import org.apache.kafka.common.metrics.PluginMetrics;

/** Also passes the worker's metrics on. It is a class of its own, because Kafka 4.0 lacks this interface. */
public class MonitoredProvider extends ReportingProvider implements Monitorable {
    @Override
    public void withPluginMetrics(PluginMetrics metrics) {
        if (provider instanceof Monitorable monitorable) {
            monitorable.withPluginMetrics(metrics);
        }
    }
}
