// SPDX-License-Identifier: Apache-2.0
// The application of the guide's examples, with KafkaJS. With FAULTY, it has two common faults: its producer is not idempotent, and
// its consumer commits an order before it has written the invoice. After an error it starts again.
import kafkajs from "kafkajs";

const faulty = Boolean(process.env.FAULTY);
process.env.KAFKAJS_NO_PARTITIONER_WARNING = "1";

// Returns after an error, or when stopped is fulfilled.
async function bill(brokers, stopped) {
  const kafka = new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING, retry: { initialRetryTime: 20, retries: 10 } });
  const producer = kafka.producer({ idempotent: !faulty });
  const consumer = kafka.consumer({ groupId: "billing", maxWaitTimeInMs: 50, retry: { restartOnFailure: async () => false } });
  const crashed = new Promise((resolve) => consumer.on(consumer.events.CRASH, resolve));

  await producer.connect();
  await consumer.subscribe({ topic: "orders", fromBeginning: true });
  await consumer.run({
    autoCommit: false,
    eachMessage: async ({ topic, partition, message }) => {
      const commit = () => consumer.commitOffsets([{ topic, partition, offset: String(Number(message.offset) + 1) }]);
      if (faulty) await commit();
      await producer.send({ topic: "invoices", messages: [{ value: message.value }] });
      await commit();
    },
  });
  await Promise.race([crashed, stopped]);
  await consumer.disconnect();
  await producer.disconnect();
}

export function startBilling(brokers) {
  const controller = new AbortController();
  const stopped = new Promise((resolve) => controller.signal.addEventListener("abort", resolve));
  const running = (async () => {
    while (!controller.signal.aborted) await bill(brokers, stopped);
  })();
  return {
    stop: async () => {
      controller.abort();
      await running;
    },
  };
}
