// SPDX-License-Identifier: Apache-2.0

import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

/** Copies orders to invoices with Kafka Streams, and exits when that fails: StreamsBilling NAME=VALUE... */
public class StreamsBilling {
    public static void main(String[] args) {
        var settings = new Properties();
        settings.put("application.id", "billing");
        settings.put("bootstrap.servers", System.getenv("KAFKA_BOOTSTRAP_SERVERS"));
        settings.put("state.dir", System.getenv("STATE_DIR"));
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        for (String setting : args) {
            settings.put(setting.split("=")[0], setting.split("=")[1]);
        }

        var topology = new StreamsBuilder();
        topology.stream("orders").to("invoices");
        var billing = new KafkaStreams(topology.build(), settings);
        billing.setStateListener((state, previous) -> {
            if (state == KafkaStreams.State.ERROR) {
                Runtime.getRuntime().halt(1);
            }
        });
        Runtime.getRuntime().addShutdownHook(new Thread(billing::close));
        billing.start();
    }
}
