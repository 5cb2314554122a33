// SPDX-License-Identifier: Apache-2.0

import { Fragment, type ComponentChildren, type VNode } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { session } from "../lib/api";
import { Store } from "../lib/store";
import { Icon, type Children } from "./text";
import { toast, Toast } from "./toast";

const shownDialog = new Store<VNode | null>(null);
let dialogCount = 0;

/** Shows a component that renders a Dialog, in place of the one that is open. */
export const openDialog = (dialog: VNode) => shownDialog.set(<Fragment key={++dialogCount}>{dialog}</Fragment>);
export const closeDialog = () => shownDialog.set(null);
addEventListener("hashchange", closeDialog);

// What one user has opened must not be shown to the next.
let user: string | undefined;
session.listen(() => {
  if (user != session.value.user) {
    closeDialog();
    toast("");
  }
  user = session.value.user;
});

export function Overlays() {
  return <>{shownDialog.use()}<Toast /></>;
}

interface DialogProps extends Children {
  title: ComponentChildren;
  buttons?: ComponentChildren;
  /** A drawer is at the right edge. */
  kind?: "wide" | "drawer";
  onSubmit?: () => void;
  onClose?: () => void;
}

export function Dialog({ title, buttons, kind, onSubmit, onClose = closeDialog, children }: DialogProps) {
  const ref = useRef<HTMLDialogElement>(null), id = useId();
  useLayoutEffect(() => {
    const dialog = ref.current!;
    dialog.showModal();
    dialog.querySelector<HTMLElement>("input, select, textarea")?.focus();
    return () => dialog.close(); // returns the focus
  }, []);
  return (
    <dialog ref={ref} class={kind} aria-labelledby={id} onCancel={onClose}>
      <form onSubmit={(e) => { e.preventDefault(); onSubmit?.(); }}>
        <div class="dialog-head">
          <h2 id={id}>{title}</h2>
          <button type="button" class="plain" aria-label="Close" onClick={onClose}><Icon name="close" /></button>
        </div>
        <div class="dialog-body">{children}</div>
        {buttons && <div class="dialog-foot">{buttons}</div>}
      </form>
    </dialog>
  );
}

/** Moves the focus by a step among elements, and stops at their ends. */
export function moveFocus(among: Iterable<HTMLElement>, step: number) {
  const all = [...among];
  all[all.indexOf(document.activeElement as HTMLElement) + step]?.focus();
}

export const arrowStep = (e: KeyboardEvent) => (e.key == "ArrowDown" ? 1 : e.key == "ArrowUp" ? -1 : 0);

/** A button that opens a list of actions. False items are left out. With dots, for a row, only screen readers get the title. */
export function Menu({ title, items, small, dots }: { title: ComponentChildren; items: ([string, () => unknown] | false)[]; small?: boolean; dots?: boolean }) {
  const id = useId(), list = useRef<HTMLDivElement>(null), shown = items.filter((item) => item !== false);
  function place(button: HTMLElement) {
    const { top, bottom, right } = button.getBoundingClientRect(), width = document.documentElement.clientWidth;
    const side = `${Math.min(width - right, width - 232)}px`;
    list.current!.style.inset = bottom + shown.length * 40 < innerHeight ? `${bottom + 4}px ${side} auto auto` : `auto ${side} ${innerHeight - top + 4}px auto`;
  }
  function onKeyDown(e: KeyboardEvent) {
    if (!arrowStep(e)) return;
    e.preventDefault();
    moveFocus(list.current!.querySelectorAll("button"), arrowStep(e));
  }
  return (
    <span onKeyDown={onKeyDown}>
      <button type="button" class={dots ? "plain dots" : `button ${small ? "small" : ""}`} popovertarget={id} onClick={(e) => place(e.currentTarget)}>
        {dots ? <span class="unseen">{title}</span> : title}<Icon name={dots ? "more" : "down"} />
      </button>
      <div id={id} ref={list} popover="auto" class="menu">
        {shown.map(([text, run]) => <button type="button" onClick={() => { list.current!.hidePopover(); run(); }}>{text}</button>)}
      </div>
    </span>
  );
}
