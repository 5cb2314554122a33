// SPDX-License-Identifier: Apache-2.0

import { useState } from "preact/hooks";
import { arrowStep, closeDialog, Dialog, Field, href, Loaded, moveFocus, Name, useCall } from "../parts";

export function FindDialog() {
  const [text, setText] = useState(""), found = useCall("find", text ? { text } : null);
  function onKeyDown(e: KeyboardEvent) {
    if (!arrowStep(e)) return;
    e.preventDefault();
    moveFocus(document.querySelectorAll<HTMLElement>("dialog input, dialog a"), arrowStep(e));
  }
  return (
    <Dialog title="Find" onSubmit={() => document.querySelector<HTMLElement>(".matches a")?.click()}>
      <div class="stack" onKeyDown={onKeyDown}>
        <Field bare label="Name" placeholder="A name, or the key of a record" value={text} onChange={setText} />
        {text && (
          <Loaded result={found}>
            {(matches) => (
              <div class="matches">
                {matches.map((m) => <a href={href(m.path, m.path[1] == m.name ? {} : { find: m.name })} onClick={() => setTimeout(closeDialog)}><Name text={m.name} /><span>{m.kind}</span></a>)}
                <a href={href(["records"], { key: text })} onClick={() => setTimeout(closeDialog)}><Name text={text} /><span>Records with this key</span></a>
              </div>
            )}
          </Loaded>
        )}
      </div>
    </Dialog>
  );
}
