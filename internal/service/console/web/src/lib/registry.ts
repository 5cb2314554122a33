// SPDX-License-Identifier: Apache-2.0

// Screens, tabs and forms register themselves here when their files in ../screens are loaded.

import type { ComponentType } from "preact";

export interface Screen {
  /** The first segment of the URL's path. */
  path: string;
  title: string;
  /** Its place in the menu: below 100 at the top, 100-199 "Data in and out", from 200 "Cluster". */
  order?: number;
  /** The key that opens it after g. */
  key?: string;
  /** Gets the segments after the first. */
  component: ComponentType<{ path: string[] }>;
}

export interface Tab { path: string; title: string; order: number; component: ComponentType<{ name: string }> }

export const screens: Screen[] = [];
export const tabs: Record<string, Tab[]> = {};
export const forms: Record<string, ComponentType<any>> = {};

export function addScreen(screen: Screen) {
  screens.push(screen);
  screens.sort((a, b) => (a.order ?? 0) - (b.order ?? 0));
}

/** Adds a tab to the pages below a screen, such as "topics". The first tab is the default. */
export function addTab(screen: string, tab: Tab) {
  tabs[screen] = [...(tabs[screen] ?? []), tab].sort((a, b) => a.order - b.order);
}

/** Names a dialog that the action of a cause can open, with the action's values as properties. */
export function addForm(name: string, form: ComponentType<any>) {
  forms[name] = form;
}
