// SPDX-License-Identifier: Apache-2.0
// Uses a broker from TypeScript, and never closes it. With an argument, it waits to be killed.
import { Gregor, type StoredRecord } from "gregor-kafka";

{
  await using closed = await Gregor.start();
  // @ts-expect-error The declarations must be found, and must not be "any".
  closed.bootstrapServers satisfies number;
}

const gregor = await Gregor.start();
await gregor.produce("orders", { key: "7", value: "order-7" });
const records: StoredRecord[] = await gregor.records("orders");
console.log(`ready with ${records[0].text}`);
if (process.argv.length > 2) setInterval(() => undefined, 1000);
