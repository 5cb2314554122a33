// SPDX-License-Identifier: Apache-2.0
import { accessSync, chmodSync, constants, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { GregorError } from "./error.js";

/** Returns the path of the program in the package for this system. */
export function installedProgram(): string {
  const name = `gregor-kafka-${process.platform}-${process.arch}`;
  const version = versionOf(join(__dirname, "..", "package.json"));
  const advice = `install the file ${name}-${version}.tgz, which release/packages builds`;

  let manifest: string;
  try {
    manifest = require.resolve(`${name}/package.json`);
  } catch {
    throw new GregorError("failed", `gregor-kafka has no program for this system: ${advice}`);
  }
  if (versionOf(manifest) !== version) {
    throw new GregorError("failed", `gregor-kafka has version ${version}, and ${name} has ${versionOf(manifest)}: ${advice}`);
  }

  const program = join(dirname(manifest), process.platform === "win32" ? "gregor.exe" : "gregor");
  try {
    accessSync(program, constants.X_OK);
  } catch {
    chmodSync(program, 0o755); // Some package managers and caches drop the executable bit.
  }
  return program;
}

function versionOf(manifest: string): string {
  return (JSON.parse(readFileSync(manifest, "utf8")) as { version: string }).version;
}
