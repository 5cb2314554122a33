// SPDX-License-Identifier: Apache-2.0
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import type { Socket } from "node:net";
import timers from "node:timers";

import { type ErrorKind, GregorError } from "./error.js";
import { installedProgram } from "./program.js";

// A test's fake timers replace these functions later, and must not decide that the program hangs.
const { setInterval, clearInterval } = timers;

// The program ends each command at its timeout. It counts as hung only this much later.
const graceMs = 60_000;
const tickMs = 1000;
const logLength = 16_384;
const noRecords = Buffer.alloc(0);

interface Response {
  result?: object;
  error?: { kind: ErrorKind; message: string };
  /** The records that follow the line. */
  packed?: Buffer;
}

/**
 * Runs `gregor test-broker`, and exchanges lines of JSON with it. Neither the process nor its pipes keep Node alive: only the timer of
 * a command does, until the response arrives. Once the program has ended, every call fails.
 */
export class Process {
  readonly pid: number;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #defaultTimeoutMs: number;
  readonly #waiting = new Map<number, (response: Response) => void>();
  readonly #closed: Promise<void>;
  #nextId = 1;
  #log = "";
  /** Why the program does not respond any more, or undefined while it does. */
  #end: Response["error"];
  #stopping = false;
  /** The output since the last whole response. */
  #unread: Buffer[] = [];
  /** How many more bytes the records of that output need. Waiting for them saves joining the chunks again and again. */
  #missingBytes = 0;

  constructor(defaultTimeoutMs: number) {
    const named = process.env.GREGOR ?? "";
    const program = named === "" ? installedProgram() : named;
    const child = spawn(program, ["test-broker"], { windowsHide: true });
    this.pid = child.pid ?? 0;
    this.#child = child;
    this.#defaultTimeoutMs = defaultTimeoutMs;

    child.on("error", (error) => {
      this.#ended("failed", `cannot run ${program}: ${error.message}; the variable GREGOR names the program, if it is set`);
    });
    this.#closed = new Promise((resolve) => {
      child.on("close", (status, signal) => {
        this.#crashed(`has ended with ${signal ?? `status ${String(status)}`}`);
        resolve();
      });
    });
    child.stdin.on("error", () => undefined); // The event close reports why the write has failed.
    child.stderr.setEncoding("utf8").on("data", (text: string) => (this.#log = (this.#log + text).slice(-logLength)));
    child.stdout.on("data", this.#receive.bind(this));

    child.unref();
    for (const pipe of [child.stdin, child.stdout, child.stderr]) (pipe as Socket).unref();
  }

  /** Returns the result of a command. The names of both are in camel case here, and the program refuses unknown fields. */
  async call<Result>(command: string, fields: object): Promise<Result> {
    const { result = {} } = this.#checked(command, await this.#exchange(command, fields));
    return renamed(result, /_[a-z]/g, (part) => part.slice(1).toUpperCase()) as Result;
  }

  /** Sends packed records with a command, and returns those of its response. */
  async callPacked(command: string, fields: object, packed: Buffer = noRecords): Promise<Buffer> {
    return this.#checked(command, await this.#exchange(command, { ...fields, packedBytes: packed.length }, packed)).packed ?? noRecords;
  }

  /** Ends the program. The first call fails if the command stop does. */
  async stop(): Promise<void> {
    const first = !this.#stopping;
    this.#stopping = true;
    const { error } = await this.#exchange("stop", {});
    await this.kill();
    if (error && first) throw new GregorError(error.kind, error.message);
  }

  /** The program has no files, so nothing is gained by waiting for its own exit. */
  async kill(): Promise<void> {
    const keepAlive = setInterval(() => undefined, tickMs);
    this.#child.kill("SIGKILL");
    await this.#closed;
    clearInterval(keepAlive);
  }

  #checked(command: string, response: Response): Response {
    if (response.error && this.#stopping) throw new GregorError("invalid", `${command}: the broker has been closed`);
    if (response.error) throw new GregorError(response.error.kind, response.error.message);
    return response;
  }

  #exchange(command: string, fields: { timeoutMs?: number; packedBytes?: number }, packed: Buffer = noRecords): Promise<Response> {
    if (this.#end) return Promise.resolve({ error: this.#end });
    const id = this.#nextId++;
    const line = JSON.stringify({ ...renamed(fields, /[A-Z]/g, (capital) => `_${capital.toLowerCase()}`), id, command });
    let remainingMs = Math.max(fields.timeoutMs ?? 0, this.#defaultTimeoutMs) + graceMs;

    return new Promise((resolve) => {
      // A stop at a breakpoint counts as one tick. A single timer would expire, and run before Node reads the waiting response.
      const timer = setInterval(() => {
        remainingMs -= tickMs;
        if (remainingMs < 0) this.#crashed(`did not respond to ${command}, and was killed`);
      }, tickMs);
      this.#waiting.set(id, (response) => {
        clearInterval(timer);
        this.#waiting.delete(id);
        resolve(response);
      });
      this.#child.stdin.write(Buffer.concat([Buffer.from(line + "\n"), packed]));
    });
  }

  #receive(chunk: Buffer): void {
    this.#unread.push(chunk);
    this.#missingBytes -= chunk.length;
    if (this.#missingBytes > 0) return;

    let output = Buffer.concat(this.#unread);
    for (let lineEnd = output.indexOf("\n"); lineEnd >= 0; lineEnd = output.indexOf("\n")) {
      const line = output.toString("utf8", 0, lineEnd);
      try {
        const response = JSON.parse(line) as Response & { id: number; packed_bytes?: number };
        const deliver = this.#waiting.get(response.id);
        if (!deliver) throw new Error("no command has this id");

        const end = lineEnd + 1 + (response.packed_bytes ?? 0);
        this.#missingBytes = end - output.length;
        if (this.#missingBytes > 0) break;
        deliver({ ...response, packed: output.subarray(lineEnd + 1, end) });
        output = output.subarray(end);
      } catch {
        this.#crashed(`was killed after unexpected output: ${line.slice(0, 1000)}`);
        return;
      }
    }
    this.#unread = output.length > 0 ? [output] : [];
  }

  #crashed(what: string): void {
    this.#child.kill("SIGKILL");
    this.#ended("crashed", `gregor test-broker ${what}. The end of its log:\n${this.#log}`);
  }

  #ended(kind: ErrorKind, message: string): void {
    this.#end ??= { kind, message };
    for (const deliver of this.#waiting.values()) deliver({ error: this.#end });
  }
}

/** Renames the fields of an object, but not those of the objects in it, which can be settings. */
function renamed(fields: object, part: RegExp, replacement: (part: string) => string): object {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name.replace(part, replacement), value]));
}
