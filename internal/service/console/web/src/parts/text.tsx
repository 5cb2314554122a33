// SPDX-License-Identifier: Apache-2.0

import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { href } from "../lib/address";
import * as format from "../lib/format";
import { toast } from "./toast";

export interface Children { children?: ComponentChildren }

/** A text that users chose, such as the name of a group. */
export const Name = ({ text }: { text: string }) => <bdi title={text.length > 24 ? format.visible(text) : undefined}>{format.visible(text)}</bdi>;

/** A link within the console. Without children it shows the name in its path. */
export function Link({ to, params, children }: Children & { to: (string | number)[]; params?: Record<string, string | number> }) {
  return <a class="link" href={href(to, params)}>{children ?? <Name text={String(to[1])} />}</a>;
}

export function Time({ at, precision }: { at: number; precision?: format.Precision }) {
  const utc = (at > 0 && new Date(at).toJSON()) || undefined;
  return <time dateTime={utc} title={utc}>{format.time(at, precision)}</time>;
}

/** A time by its distance from now. */
export function Ago({ at }: { at: number }) {
  const [, redraw] = useState(0), age = Date.now() - at;
  useEffect(() => {
    const timer = setInterval(() => redraw(Date.now()), 5000);
    return () => clearInterval(timer);
  }, []);
  if (at <= 0 || age < -6e4) return <Time at={at} />;
  return <time dateTime={new Date(at).toJSON()} title={new Date(at).toJSON()}>{age < 1e4 ? "just now" : `${format.duration(age)} ago`}</time>;
}

/** A state in words, with a shape for its severity: "problem", "warning", "idle" or none. */
export const State = ({ severity = "", children }: Children & { severity?: string }) => <span class={`state ${severity}`}>{children}</span>;

export const Tag = ({ severity = "", children }: Children & { severity?: string }) => <span class={`tag ${severity}`}>{children}</span>;

/** A share from 0 to 1 as a percentage and a bar. */
export function Meter({ share, severity = "" }: { share: number; severity?: string }) {
  if (share < 0) return <>{format.unknown}</>;
  return <span class="meter">{Math.round(share * 100)} %<span class="bar"><i class={severity} style={{ width: `${share * 100}%` }} /></span></span>;
}

const icons = {
  copy: "M5.5 5.5h8v8h-8zM10.5 3.5v-1h-8v8h1",
  close: "M3.5 3.5l9 9M12.5 3.5l-9 9",
  menu: "M2 4h12M2 8h12M2 12h12",
  down: "M4 6.5l4 4 4-4",
  more: "M2.5 7.5h1v1h-1zM7.5 7.5h1v1h-1zM12.5 7.5h1v1h-1z",
  up: "M4 10l4-4 4 4",
  star: "M8 2l1.8 3.9 4.2.5-3.1 2.9.8 4.2L8 11.4l-3.7 2.1.8-4.2L2 6.4l4.2-.5z",
};

export const Icon = ({ name }: { name: keyof typeof icons }) => <svg class="icon" viewBox="0 0 16 16" aria-hidden="true"><path d={icons[name]} /></svg>;

export async function copy(text: string) {
  try {
    await navigator.clipboard.writeText(text);
    toast("Copied.");
  } catch {
    toast("The browser does not allow copying. Select the text instead.");
  }
}

/** A command line to copy. */
export function Command({ text }: { text: string }) {
  return (
    <span class="command">
      <code>{format.visible(text).split(/(?<= )(--?[a-z-]{1,20})/).map((part, i) => (i % 2 ? <span class="flag">{part}</span> : part))}</code>
      <button type="button" class="plain" aria-label="Copy command" onClick={() => copy(text)}><Icon name="copy" /></button>
    </span>
  );
}
