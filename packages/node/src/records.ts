// SPDX-License-Identifier: Apache-2.0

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

export interface Encoded {
  records: (Position & { key: Base64; value: Base64; headers: { key: string; value: Base64 }[]; timestamp_ms: number })[];
}

type Base64 = string | null;

export function encodeRecord(given: NewRecord | Data): object {
  const record = isData(given) ? { value: given } : given;
  if (typeof record !== "object" || !("value" in record)) {
    throw new TypeError("a record must be a string, a Buffer, null, or an object with the field value: serialize other objects first");
  }

  const { key = null, value, headers = [], timestampMs, ...others } = record;
  const list = isList(headers) ? headers : Object.entries(headers).map(([key, value]) => ({ key, value }));
  const encodedHeaders = list.map((header) => ({ key: header.key, value: encode(header.value) }));
  return { ...others, key: encode(key), value: encode(value), headers: encodedHeaders, timestamp_ms: timestampMs };
}

export function decodeRecords({ records }: Encoded): StoredRecord[] {
  return records.map(({ partition, offset, ...record }) => {
    const [key, value] = [decode(record.key), decode(record.value)];
    const headers = record.headers.map((header) => ({ key: header.key, value: decode(header.value) }));
    const texts = { text: value?.toString() ?? null, keyText: key?.toString() ?? null };
    return { value, key, ...texts, headers, timestampMs: record.timestamp_ms, partition, offset };
  });
}

// Jest runs a test in a context of its own, where instanceof does not recognize a Buffer as a Uint8Array.
function isData(value: unknown): value is Data {
  return value === null || typeof value === "string" || ArrayBuffer.isView(value);
}

function isList(value: unknown): value is readonly unknown[] {
  return Array.isArray(value);
}

function encode(data: Data): Base64 {
  if (!isData(data)) throw new TypeError(`a key, value or header must be a string, a Buffer or null, not ${typeof data}`);
  if (data === null) return null;
  return (typeof data === "string" ? Buffer.from(data) : Buffer.from(data.buffer, data.byteOffset, data.byteLength)).toString("base64");
}

function decode(text: Base64): Buffer | null {
  return text === null ? null : Buffer.from(text, "base64");
}
