// SPDX-License-Identifier: Apache-2.0
import { Gregor, type Options } from "./broker.js";

export { type FaultOptions, Gregor, type GroupOffset, type Options, type Settings, type User, type WaitOptions } from "./broker.js";
export { type ErrorKind, GregorError } from "./error.js";
export type { Data, NewRecord, Position, StoredRecord } from "./records.js";

/**
 * Runs a test with a broker of its own. If the test fails, its error also contains the broker's report.
 * The test also fails if one of its faults has hit no request.
 */
export async function withGregor(test: (gregor: Gregor) => unknown, options?: Options): Promise<void> {
  const gregor = await Gregor.start(options);
  try {
    await test(gregor);
  } catch (error) {
    const report = await gregor.report();
    await gregor.close().catch(() => undefined); // The report names a crash too, and the test's own error must not be lost.
    throw withReport(error, report);
  }
  await gregor.close();
}

// The error keeps its identity, from which test runners take the expected and the actual value. Some print its message, and others
// its stack, which begins with the message. Jest rewrites a generated message of node:assert.
function withReport(error: unknown, report: string): unknown {
  const isError = Error.isError(error) || error instanceof Error;
  if (!isError) return new Error(`${String(error)}\n\n${report}`, { cause: error });

  const { message, stack = "" } = error;
  const longer = `${message}\n\n${report}`;
  const longerStack = message !== "" && stack.includes(message) ? stack.replace(message, () => longer) : `${stack}\n\n${report}`;
  Reflect.defineProperty(error, "message", { value: longer, writable: true, configurable: true });
  Reflect.set(error, "stack", longerStack);
  if ("generatedMessage" in error) Reflect.set(error, "generatedMessage", false);
  return error;
}
