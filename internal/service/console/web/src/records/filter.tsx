// SPDX-License-Identifier: Apache-2.0

import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { arrowStep, format, useCall } from "../parts";
import type { Source } from "./query";

const variables = ["key", "value", "partition", "offset", "timestamp"];

/** The field for the filter. It completes the fields of recent records after "value." and on Ctrl+Space. */
export function FilterField({ source, value, onChange }: { source: Source; value: string; onChange: (value: string) => void }) {
  const id = useId(), input = useRef<HTMLInputElement>(null);
  const [typed, setTyped] = useState<string | null>(null), [active, setActive] = useState(0);
  const fields = useCall("records/fields", typed == null ? null : source).data;
  const fits = (field: string) => field != typed && field.toLowerCase().includes(typed!.toLowerCase());
  const options = typed == null || !fields ? [] : [...new Set([...fields, ...variables])].filter(fits).slice(0, 50);
  useLayoutEffect(() => void document.getElementById(`${id}-${active}`)?.scrollIntoView({ block: "nearest" }), [active]);

  function suggest(always: boolean) {
    const { value, selectionStart } = input.current!, word = value.slice(0, selectionStart!).split(/[\s(!=<>&|,]/).pop()!;
    setTyped(always || (word && typed != null) || /^(value|key|headers)[.[]/.test(word) ? word : null);
    setActive(0);
  }
  function accept(field: string) {
    const element = input.current!, end = element.selectionStart!;
    element.setRangeText(field, end - typed!.length, end, "end");
    onChange(element.value);
    setTyped(null);
  }
  function onKeyDown(e: KeyboardEvent) {
    if ((e.ctrlKey && e.key == " ") || (e.key == "ArrowDown" && typed == null)) suggest(true);
    else if (options.length && arrowStep(e)) setActive((active + arrowStep(e) + options.length) % options.length);
    else if (options.length && e.key == "Enter") accept(options[active]);
    else return void (["Escape", "Enter", "ArrowLeft", "ArrowRight", "Home", "End"].includes(e.key) && setTyped(null));
    e.preventDefault();
  }
  return (
    <div class="field record-filter">
      <label for={id} class="unseen">Filter</label>
      <input
        id={id} ref={input} class="mono" value={value} placeholder="Words, or value.total > 100" autocomplete="off" spellcheck={false} type="text"
        role="combobox" aria-autocomplete="list" aria-expanded={options.length > 0} aria-controls={`${id}-list`} aria-activedescendant={options.length ? `${id}-${active}` : undefined}
        onInput={(e) => { onChange(e.currentTarget.value); suggest(false); }} onKeyDown={onKeyDown} onBlur={() => setTyped(null)} onClick={() => setTyped(null)}
      />
      <div id={`${id}-list`} role="listbox" aria-label="Fields" class="mono" hidden={!options.length} onMouseDown={(e) => e.preventDefault()}>
        {options.map((field, i) => <div id={`${id}-${i}`} role="option" aria-selected={i == active} onClick={() => accept(field)}>{format.visible(field)}</div>)}
      </div>
    </div>
  );
}
