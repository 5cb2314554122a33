// SPDX-License-Identifier: Apache-2.0
// Runs the steps of features.py with the package for tests, and with KafkaJS.
const assert = require("node:assert/strict");
const { createInterface } = require("node:readline");

const { withGregor } = require("gregor-kafka");
const { Kafka, logLevel, Partitioners } = require("kafkajs");

const value = "x".repeat(100);
// KafkaJS puts all records of a call into one batch, which must fit the broker's limit.
const batch = 5000;

withGregor(async (gregor) => {
  const kafka = new Kafka({ brokers: gregor.brokers, logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  const send = (topic, count) => producer.send({ topic, messages: Array(count).fill({ value }) });

  const steps = {
    create: (topic) => gregor.createTopic(topic),
    async produce(topic, count) {
      for (let i = 0; i < count; i++) await gregor.produce(topic, value);
    },
    async "client-produce"(topic, count) {
      for (let i = 0; i < count; i++) await send(topic, 1);
    },
    "produce-many": (topic, count) => gregor.produce(topic, ...Array(count).fill(value)),
    async "client-produce-many"(topic, count) {
      for (let sent = 0; sent < count; sent += batch) await send(topic, Math.min(batch, count - sent));
    },
    records: async (topic, count) => assert.equal((await gregor.records(topic)).filter((record) => record.text === value).length, count),
    // KafkaJS can only consume in a group, so this step includes connecting and joining.
    async "client-records"(topic, count) {
      const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 });
      await consumer.subscribe({ topic, fromBeginning: true });
      const texts = [];
      await new Promise((resolve, reject) => {
        const eachBatch = async ({ batch: { messages } }) => {
          for (const message of messages) texts.push(message.value.toString());
          if (texts.length === count) resolve();
        };
        consumer.run({ eachBatch }).catch(reject);
      });
      await consumer.disconnect();
    },
  };

  console.log(String(gregor.pid));
  for await (const line of createInterface(process.stdin)) {
    const [step, topic, count] = line.split(" ");
    await steps[step](topic, Number(count));
    console.log();
  }
  await producer.disconnect();
});
