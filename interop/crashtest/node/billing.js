// SPDX-License-Identifier: Apache-2.0
// Copies orders to invoices with the defaults of KafkaJS. NODE_PATH must lead to that library.
const { Kafka } = require("kafkajs");

async function main() {
  const client = new Kafka({ brokers: [process.env.KAFKA_BROKERS] });
  const orders = client.consumer({ groupId: "billing" });
  const invoices = client.producer();
  process.once("SIGTERM", async () => {
    await orders.disconnect();
    await invoices.disconnect();
    process.exit();
  });

  await invoices.connect();
  await orders.subscribe({ topics: ["orders"], fromBeginning: true });
  await orders.run({
    async eachMessage({ message }) {
      await invoices.send({ topic: "invoices", messages: [{ key: message.key, value: message.value }] });
    },
  });
}

main();
