// SPDX-License-Identifier: Apache-2.0

/** A command was wrong (`invalid`), ran out of time (`timeout`), was refused (`failed`), or the broker has `crashed`. */
export type ErrorKind = "invalid" | "timeout" | "failed" | "crashed";

export class GregorError extends Error {
  override readonly name = "GregorError";

  constructor(readonly kind: ErrorKind, message: string) {
    super(message);
  }
}
