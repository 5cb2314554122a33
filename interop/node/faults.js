// SPDX-License-Identifier: Apache-2.0

// Does the jobs that clients/injected_faults_test.go describes, with kafkajs.
const readline = require('node:readline')
const { Kafka, Partitioners, logLevel } = require('kafkajs')

const invoice = { topic: 'invoices', messages: [{ value: 'invoice' }] }
const createPartitioner = Partitioners.DefaultPartitioner

async function using(client, work) {
  try {
    await client.connect()
    await work(client)
  } finally {
    await client.disconnect()
  }
}

async function transact(producer) {
  const transaction = await producer.transaction()
  await transaction.send(invoice)
  await transaction.sendOffsets({ consumerGroupId: 'billing', topics: [{ topic: 'orders', partitions: [{ partition: 0, offset: '1' }] }] })
  await transaction.commit()
}

function consume(kafka, assignments) {
  const settings = { groupId: 'billing', sessionTimeout: 600000, rebalanceTimeout: 600000, heartbeatInterval: 100, maxWaitTimeInMs: 50 }
  return using(kafka.consumer(settings), async consumer => {
    await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
    let joins = 0
    const joined = new Promise(resolve => consumer.on(consumer.events.GROUP_JOIN, () => ++joins >= assignments && resolve()))
    await new Promise((resolve, reject) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || reject(payload.error))
      consumer.run({ autoCommit: false, eachMessage: async () => resolve() }).catch(reject)
    })
    await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '1' }])
    await joined
  })
}

const jobs = {
  produce: kafka => using(kafka.producer({ createPartitioner }), producer => producer.send(invoice)),
  transact: kafka => using(kafka.producer({ createPartitioner, transactionalId: 'billing', transactionTimeout: 600000 }), transact),
  consume: kafka => consume(kafka, 1),
  rejoin: kafka => consume(kafka, 2),
  offsets: kafka => using(kafka.admin(), admin => admin.fetchTopicOffsets('orders')),
  describe: kafka => using(kafka.admin(), admin => admin.fetchTopicMetadata({ topics: ['orders'] })),
  create: kafka =>
    using(kafka.admin(), async admin => {
      if (!(await admin.createTopics({ topics: [{ topic: 'refunds' }] }))) throw new Error('not created')
    }),
}

function nameOf(error) {
  const cause = error.cause ?? error.errors?.[0]
  return cause ? nameOf(cause) : (error.type ?? error.message)
}

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [job, bootstrap] = line.split(' ')
    const kafka = new Kafka({ brokers: [bootstrap], clientId: 'shop', logLevel: logLevel.ERROR, retry: { initialRetryTime: 10 } })
    console.log(JSON.stringify({ error: await jobs[job](kafka).then(() => '', nameOf) }))
  }
}

main()
