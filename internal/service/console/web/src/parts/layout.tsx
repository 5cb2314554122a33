// SPDX-License-Identifier: Apache-2.0

import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { href } from "../lib/address";
import { number } from "../lib/format";
import { tabs } from "../lib/registry";
import type { Children } from "./text";

interface Titled extends Children { title: ComponentChildren; note?: ComponentChildren; actions?: ComponentChildren }

/** A screen with its heading. */
export function Page({ title, note, actions, children }: Titled) {
  return (
    <>
      <div class="page-head">
        <div><h1>{title}</h1>{note && <span class="dim">{note}</span>}</div>
        {actions && <div class="row">{actions}</div>}
      </div>
      {children}
    </>
  );
}

export function Section({ title, note, actions, children }: Titled) {
  const id = useId();
  return (
    <section aria-labelledby={id}>
      <div class="section-head"><h2 id={id}>{title}</h2><small>{note}</small>{actions}</div>
      {children}
    </section>
  );
}

export const Toolbar = ({ children }: Children) => <div class="toolbar">{children}</div>;

/** Names with their values. False items are left out. */
export function Facts({ items }: { items: ([string, ComponentChildren] | false)[] }) {
  return <dl class="facts">{items.map((item) => item && <><dt>{item[0]}</dt><dd>{item[1]}</dd></>)}</dl>;
}

/** Links to the paths below base. */
export function Tabs({ base, current, items }: { base: string[]; current: string; items: { path: string; title: string; count?: number }[] }) {
  const row = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    const nav = row.current!, tab = nav.querySelector<HTMLElement>("[aria-current]");
    const centre = new ResizeObserver(() => tab && nav.scrollTo(tab.offsetLeft - (nav.clientWidth - tab.offsetWidth) / 2, 0));
    centre.observe(nav);
    return () => centre.disconnect();
  }, [current]);
  return (
    <nav ref={row} class="tabs" aria-label="Sections">
      {items.map((t) => <a href={href([...base, t.path])} aria-current={t.path == current ? "page" : undefined}>{t.title}{t.count != undefined && t.count > 0 && <span class="count"> {number(t.count)}</span>}</a>)}
    </nav>
  );
}

interface RegisteredTabsProps { screen: string; path: string[]; counts?: Record<string, number | undefined>; without?: string }

/** The tabs that addTab has registered for a screen, and the content of the current one. */
export function RegisteredTabs({ screen, path: [name, current], counts, without }: RegisteredTabsProps) {
  const items = tabs[screen].filter((t) => t.path != without).map((t) => ({ ...t, count: counts?.[t.path] }));
  const tab = items.find((t) => t.path == current) ?? items[0];
  return <><Tabs base={[screen, name]} current={tab.path} items={items} /><tab.component key={tab.path} name={name} /></>;
}
