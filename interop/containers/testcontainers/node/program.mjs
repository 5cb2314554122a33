// SPDX-License-Identifier: Apache-2.0
import { execFileSync } from "node:child_process";

function runTests(brokers) {
  execFileSync(process.env.ROUND_TRIP, [brokers], { stdio: "inherit" });
}

// The lines of the guide go here.
