// SPDX-License-Identifier: Apache-2.0

/**
 * A command was wrong (`invalid`), ran out of time (`timeout`) or was refused (`failed`), the broker has `crashed`,
 * or a fault has hit no request (`unused_fault`).
 */
export type ErrorKind = "invalid" | "timeout" | "failed" | "crashed" | "unused_fault";

export class GregorError extends Error {
  override readonly name = "GregorError";

  constructor(readonly kind: ErrorKind, message: string) {
    super(message);
  }
}

/** Refuses a Map and the like, whose entries are no fields, and so would be dropped. */
export function refuseIterable(name: string, given: unknown): void {
  if (Symbol.iterator in (Object(given) as object)) {
    throw new TypeError(`${name} must be a plain object: convert a Map with Object.fromEntries`);
  }
}
