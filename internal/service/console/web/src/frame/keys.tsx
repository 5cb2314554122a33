// SPDX-License-Identifier: Apache-2.0

import { Dialog, Facts, go, moveFocus, openDialog, preferences, screens } from "../parts";
import { FindDialog } from "./find";

let previousKey = "";

function moveRow(step: number) {
  const rows = [...document.querySelectorAll("main tbody tr")];
  moveFocus(rows.flatMap((row) => row.querySelector<HTMLElement>("a") ?? row.querySelector("button") ?? []), step);
}

const shortcuts: Record<string, () => void> = {
  "/": () => openDialog(<FindDialog />),
  "?": () => openDialog(<KeysDialog />),
  j: () => moveRow(1),
  k: () => moveRow(-1),
};

export function onShortcut(e: KeyboardEvent) {
  if (!preferences.value.keys || e.ctrlKey || e.metaKey || e.altKey || (e.target as Element).closest("input, textarea, select, dialog")) return;
  const screen = previousKey == "g" && screens.find((s) => s.key == e.key);
  previousKey = screen ? "" : e.key;
  if (!screen && !shortcuts[e.key]) return;
  e.preventDefault();
  if (screen) go([screen.path]);
  else shortcuts[e.key]();
}

export function KeysDialog() {
  const keys = [
    ["Find", "/"], ["Next row", "j"], ["Previous row", "k"], ["Open the row", "Enter"], ["Close", "Escape"],
    ...screens.filter((s) => s.key).map((s) => [s.title, "g", s.key!]), ["This list", "?"],
  ];
  return <Dialog title="Keyboard shortcuts"><Facts items={keys.map(([what, ...sequence]) => [what, sequence.map((key) => <><kbd>{key}</kbd> </>)])} /></Dialog>;
}
