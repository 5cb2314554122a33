// SPDX-License-Identifier: Apache-2.0
import { GregorError, refuseIterable } from "./error.js";

/** Text is written as UTF-8. */
export type Data = Uint8Array | string | null;

/** A record to produce. By default, the key decides the partition, and the time is now. */
export interface NewRecord {
  value: Data;
  key?: Data;
  headers?: Readonly<Record<string, Data>> | readonly { key: string; value: Data }[];
  timestampMs?: number;
  partition?: number;
}

/** Where a record was written. */
export interface Position {
  partition: number;
  offset: number;
}

/** A committed record of a topic. `text` and `keyText` are its value and its key, decoded as UTF-8. */
export interface StoredRecord extends Position {
  value: Buffer | null;
  key: Buffer | null;
  text: string | null;
  keyText: string | null;
  headers: { key: string; value: Buffer | null }[];
  timestampMs: number;
}

// Records follow a line of JSON as raw bytes. docs/reference/test-broker.md describes the layout.
const recordPrefixBytes = 24;
const pairPrefixBytes = 8;
const positionBytes = 12;
/** Stands for a null, and for the default of a partition or a time. */
const absent = -1;

/** The key and the value of a record or of a header. */
interface Pair {
  key: Data;
  value: Data;
}

interface CheckedRecord extends Pair {
  headers: readonly Pair[];
  timestampMs: number;
  partition: number;
}

const recordFields = ["value", "key", "headers", "timestampMs", "partition"];

export function packRecords(given: readonly (NewRecord | Data)[]): Buffer {
  const records = given.map(checkRecord);
  let size = 0;
  for (const record of records) {
    size += recordPrefixBytes + pairSize(record);
    for (const header of record.headers) size += pairSize(header);
  }

  const out = Buffer.alloc(size);
  let at = 0;
  for (const record of records) {
    out.writeInt32LE(record.partition, at);
    writeInt64(out, record.timestampMs, at + 12); // The broker chooses the offset, which lies between them.
    out.writeInt32LE(record.headers.length, at + 20);
    at = writePair(out, record, at + recordPrefixBytes);
    for (const header of record.headers) at = writePair(out, header, at);
  }
  return out;
}

export function unpackPositions(packed: Buffer): Position[] {
  const positions = [];
  for (let at = 0; at < packed.length; at += positionBytes) {
    positions.push({ partition: packed.readInt32LE(at), offset: readInt64(packed, at + 4) });
  }
  return positions;
}

export function unpackRecords(packed: Buffer): StoredRecord[] {
  let at = 0;
  const take = (length: number) => (length === absent ? null : packed.subarray(at, (at += length)));
  const readPair = () => {
    const keyLength = packed.readInt32LE(at);
    const valueLength = packed.readInt32LE(at + 4);
    at += pairPrefixBytes;
    return { key: take(keyLength), value: take(valueLength) };
  };

  const records = [];
  while (at < packed.length) {
    const partition = packed.readInt32LE(at);
    const offset = readInt64(packed, at + 4);
    const timestampMs = readInt64(packed, at + 12);
    const headerCount = packed.readInt32LE(at + 20);
    at += recordPrefixBytes;

    const { key, value } = readPair();
    const headers = [];
    while (headers.length < headerCount) {
      const header = readPair();
      headers.push({ key: header.key?.toString() ?? "", value: header.value });
    }
    const text = value?.toString() ?? null;
    records.push({ value, key, text, keyText: key?.toString() ?? null, headers, timestampMs, partition, offset });
  }
  return records;
}

function checkRecord(record: NewRecord | Data): CheckedRecord {
  if (isData(record)) return { key: null, value: record, headers: [], timestampMs: absent, partition: absent };
  if (typeof record !== "object" || !("value" in record)) {
    throw new TypeError("a record must be a string, a Buffer, null, or an object with the field value: serialize other objects first");
  }
  for (const [name, field] of Object.entries(record)) {
    if (field !== undefined && !recordFields.includes(name)) {
      throw new GregorError("invalid", `produce: a record has the unknown field "${name}"; there are ${recordFields.join(", ")}`);
    }
  }

  const { key = null, value, headers = [] } = record;
  if (!isList(headers)) refuseIterable("headers", headers);
  return {
    key,
    value,
    headers: isList(headers) ? headers : Object.entries(headers).map(([key, value]) => ({ key, value })),
    timestampMs: checkNumber("timestampMs", record.timestampMs, Number.MAX_SAFE_INTEGER),
    partition: checkNumber("partition", record.partition, 2 ** 31 - 1),
  };
}

function checkNumber(name: string, given: number | null | undefined, most: number): number {
  if (given === undefined || given === null) return absent;
  if (Number.isInteger(given) && given >= 0 && given <= most) return given;
  throw new GregorError("invalid", `produce: the field ${name} must be an integer from 0 to ${most}, not the ${typeof given} ${given}`);
}

// Jest runs a test in a context of its own, where instanceof does not recognize a Buffer as a Uint8Array.
function isData(value: unknown): value is Data {
  return value === null || typeof value === "string" || ArrayBuffer.isView(value);
}

function isList(value: unknown): value is readonly unknown[] {
  return Array.isArray(value);
}

function pairSize({ key, value }: Pair): number {
  return pairPrefixBytes + dataSize(key) + dataSize(value);
}

function dataSize(data: Data): number {
  if (!isData(data)) throw new TypeError(`a key, value or header must be a string, a Buffer or null, not ${typeof data}`);
  return data === null ? 0 : Buffer.byteLength(data);
}

/** Returns the position after the pair. */
function writePair(out: Buffer, { key, value }: Pair, at: number): number {
  const keyBytes = writeData(out, key, at + pairPrefixBytes);
  const valueBytes = writeData(out, value, at + pairPrefixBytes + keyBytes);
  out.writeInt32LE(key === null ? absent : keyBytes, at);
  out.writeInt32LE(value === null ? absent : valueBytes, at + 4);
  return at + pairPrefixBytes + keyBytes + valueBytes;
}

/** Returns the number of bytes. */
function writeData(out: Buffer, data: Data, at: number): number {
  if (data === null) return 0;
  return typeof data === "string" ? out.write(data, at) : Buffer.from(data.buffer, data.byteOffset, data.byteLength).copy(out, at);
}

// Two halves spare each record the allocation of a BigInt.
function writeInt64(out: Buffer, value: number, at: number): void {
  out.writeUInt32LE(value >>> 0, at);
  out.writeInt32LE(Math.floor(value / 2 ** 32), at + 4);
}

function readInt64(packed: Buffer, at: number): number {
  return packed.readInt32LE(at + 4) * 2 ** 32 + packed.readUInt32LE(at);
}
