#!/usr/bin/env node
// SPDX-License-Identifier: Apache-2.0
// The command gregor. It does not read the variable GREGOR, which may name this very command.
import { spawn } from "node:child_process";
import { constants } from "node:os";
import { isatty } from "node:tty";

import { installedProgram } from "./program.js";

function fail(error: Error): never {
  console.error(`gregor: ${error.message}`);
  process.exit(1);
}

try {
  const child = spawn(installedProgram(), process.argv.slice(2), { stdio: "inherit" });
  child.on("error", fail);
  child.on("exit", (status, signal) => process.exit(signal ? 128 + constants.signals[signal] : (status ?? 1)));

  // A terminal sends Ctrl-C to the program too, and a second signal would end a server without its clean shutdown.
  process.on("SIGINT", () => isatty(0) || child.kill("SIGINT"));
  for (const signal of ["SIGTERM", "SIGHUP"] as const) process.on(signal, () => child.kill(signal));
} catch (error) {
  fail(error as Error);
}
