// SPDX-License-Identifier: Apache-2.0

// JSON is laid out as text and never parsed, so numbers keep all their digits.

import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { format } from "../parts";
import type { Excerpt, RecordPart } from "../types/records";

type Piece = [text: string, kind?: string];

const maxIndent = 16, piecesAtOnce = 1000;

/** Also takes the beginning of a document. Values at the marked paths, such as ".a[0].b", are highlighted. */
function* jsonPieces(text: string, marked: string[]): Generator<Piece> {
  const steps: (string | number)[] = [];
  const newLine = () => `\n${"  ".repeat(Math.min(steps.length, maxIndent))}`;
  const path = () => steps.map((s) => (typeof s == "number" ? `[${s}]` : /^"[\p{L}\w]+"$/u.test(s) ? `.${s.slice(1, -1)}` : `[${s}]`)).join("");
  for (const [token, quoted, colon] of text.matchAll(/("[^"\\]*(?:\\.[^"\\]*)*"?)(\s*:)?|\{\}|\[\]|[{}[\],]|[^\s{}[\],"]+/gs)) {
    const last = steps.length - 1, step = steps[last];
    if (token == "{" || token == "[") {
      steps.push(token == "[" ? 0 : "");
      yield [token + newLine()];
    } else if (token == "}" || token == "]") {
      steps.pop();
      yield [newLine() + token];
    } else if (token == ",") {
      if (typeof step == "number") steps[last] = step + 1;
      yield [token + newLine()];
    } else if (colon) {
      steps[last] = quoted;
      yield [`${quoted}: `, "dim"];
    } else {
      yield [token, marked.length && last < maxIndent && marked.includes(path()) ? "marked" : quoted && "quoted"];
    }
  }
}

function* hexPieces(digits: string): Generator<Piece> {
  const printable = (code: number) => (code >= 32 && code < 127 ? String.fromCharCode(code) : "·");
  for (let at = 0; at < digits.length; at += 16) {
    const pairs = digits.slice(at, at + 16).match(/../g)!;
    yield [(at / 2).toString(16).padStart(5, "0"), "dim"];
    yield [`  ${pairs.join(" ").padEnd(23)}  `];
    yield [`${pairs.map((pair) => printable(parseInt(pair, 16))).join("")}\n`, "quoted"];
  }
}

function firstPieces(part: RecordPart, marked: string[], count: number) {
  const all: Iterable<Piece> = part.structured ? jsonPieces(format.unescaped(part.text), marked) : part.format == "hex" ? hexPieces(part.text) : [[part.text]];
  const first: Piece[] = [];
  for (const [text, kind] of all) {
    for (const [slice] of text.matchAll(/.{1,40}/gsu)) {
      if (first.push([slice.replace(/[^\n\t]+/g, format.visible), kind]) == count) return first;
    }
  }
  return first;
}

/** A key or a value. More of it is laid out when its end comes into view. */
export function Content({ part, marked }: { part: RecordPart; marked: string[] }) {
  const [count, setCount] = useState(piecesAtOnce), end = useRef<HTMLDivElement>(null);
  const pieces = useMemo(() => firstPieces(part, marked, count).map(([text, kind]) => (kind ? <span class={kind}>{text}</span> : text)), [part, count, marked.join()]);
  useEffect(() => {
    const observer = new IntersectionObserver((entries) => entries.some((e) => e.isIntersecting) && setCount(count + piecesAtOnce));
    if (end.current) observer.observe(end.current);
    return () => observer.disconnect();
  }, [pieces]);
  return <><pre dir="ltr">{pieces}</pre>{pieces.length == count && <div ref={end} class="dim">…</div>}</>;
}

/** Data in one line. A key keeps its escapes, because a search for a key compares the text. */
export function Inline({ data, absent = "null", isKey }: { data: Excerpt; absent?: string; isKey?: boolean }) {
  if (!data.text) return <i class="record-mark">{data.format == "null" ? absent : "empty"}</i>;
  const text = data.format == "json" ? (isKey ? data.text : format.unescaped(data.text)).replace(/\s*\n\s*/g, " ") : data.text;
  return <>{data.format == "hex" && <><i class="record-mark">hex</i> </>}<bdi dir="ltr">{format.visible(text)}{data.truncated && "…"}</bdi></>;
}
