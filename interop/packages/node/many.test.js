// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { withGregor } from "gregor-kafka";

describe("each test has a broker of its own", { concurrency: Number(process.env.AT_ONCE) }, () => {
  for (let number = 0; number < Number(process.env.TESTS); number++) {
    it(`test ${number}`, () => withGregor(async (gregor) => assert.equal((await gregor.produce("orders", "order"))[0].offset, 0)));
  }
});
