// SPDX-License-Identifier: Apache-2.0

import { format } from "../parts";
import "./listing.css";

type Line = [tag: "span" | "ins" | "del", text: string];

const maxComparisons = 16e6;

/** Compares by the longest common subsequence. Of very long texts it finds only the common beginning. */
function difference(a: string[], b: string[]) {
  const width = b.length + 1, exact = a.length * width < maxComparisons, common = new Uint16Array(exact ? (a.length + 1) * width : 0);
  const at = (i: number, j: number) => common[i * width + j] ?? 0, lines: Line[] = [];
  for (let i = a.length - 1; exact && i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) common[i * width + j] = a[i] == b[j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1));
  }
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    if (a[i] === b[j]) { lines.push(["span", a[i++]]); j++; }
    else if (i < a.length && (j == b.length || at(i + 1, j) >= at(i, j + 1))) lines.push(["del", a[i++]]);
    else lines.push(["ins", b[j++]]);
  }
  return lines;
}

const split = (text: string) => text.trimEnd().replaceAll("\t", "  ").split(/\r?\n/);

/** A text of several lines, with its differences from another if that is given. */
export function Listing({ text, before }: { text: string; before?: string }) {
  const lines = before ? difference(split(before), split(text)) : split(text).map((line): Line => ["span", line]);
  return <div class="card listing"><code>{lines.map(([Tag, line]) => <Tag>{line.replace(/[^\t]+/g, format.visible)}</Tag>)}</code></div>;
}
