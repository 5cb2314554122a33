// SPDX-License-Identifier: Apache-2.0

import type { ComponentChildren } from "preact";
import type { Failure, Result } from "../lib/api";
import { visible } from "../lib/format";
import { Button } from "./controls";
import { Command, type Children } from "./text";

/** Lines of the height of rows, which appear after 200 ms. */
export const Loading = () => <div class="loading" role="progressbar" aria-label="Loading"><i /><i /><i /></div>;

/** Says why there is nothing, and what the next step is. */
export function Empty({ title, command, children }: Children & { title: ComponentChildren; command?: string }) {
  return <div class="empty"><b>{title}</b>{children && <div>{children}</div>}{command && <Command text={command} />}</div>;
}

export function Notice({ severity = "", children }: Children & { severity?: string }) {
  return <div class={`notice ${severity}`} role={severity == "problem" ? "alert" : "status"}>{children}</div>;
}

export function Failed({ error, retry }: { error: Failure; retry?: () => void }) {
  const lasting = [403, 404, 501].includes(error.status);
  return (
    <Notice severity={lasting ? "" : "problem"}>
      <span>{visible(error.message)}</span>
      {error.command && <Command text={error.command} />}
      {retry && !lasting && <Button onClick={retry}>Try again</Button>}
    </Notice>
  );
}

/** Renders the data of a result, or its state. */
export function Loaded<T>({ result, children }: { result: Result<T>; children: (data: T) => ComponentChildren }) {
  if (result.error) return <Failed error={result.error} retry={result.retry} />;
  return result.data === undefined ? <Loading /> : <>{children(result.data)}</>;
}
