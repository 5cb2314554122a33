// SPDX-License-Identifier: Apache-2.0

package kafka.server;

/**
 * This short interface is only for the compiler, and its class file is deleted. At run time BrokerServer implements Kafka's
 * interface, and a method that it lacks throws AbstractMethodError.
 */
public interface KafkaBroker {
    org.apache.kafka.metadata.MetadataCache metadataCache();
}
