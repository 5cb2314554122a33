// SPDX-License-Identifier: Apache-2.0

import { useLayoutEffect, useState } from "preact/hooks";

/** A value that components share. */
export class Store<T> {
  private listeners = new Set<() => void>();
  constructor(public value: T) {}

  set(value: T) {
    this.value = value;
    this.listeners.forEach((listener) => listener());
  }

  listen(listener: () => void) {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /** A hook: renders the component again when the value changes. */
  use(): T {
    const [, render] = useState({});
    useLayoutEffect(() => this.listen(() => render({})), [this]);
    return this.value;
  }
}

/** A store that the browser keeps, if it allows storage. */
export function persistent<T>(name: string, initial: T): Store<T> {
  const store = new Store(initial), key = `gregor.${name}`;
  try {
    store.value = JSON.parse(localStorage.getItem(key) ?? "null") ?? initial;
    store.listen(() => localStorage.setItem(key, JSON.stringify(store.value)));
  } catch {
    // The value lasts as long as the page.
  }
  return store;
}

export const preferences = persistent("preferences", { scheme: "light dark", utc: false, keys: true });
