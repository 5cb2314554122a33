// SPDX-License-Identifier: Apache-2.0

import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { useParam } from "../lib/address";
import { download, session, type Input, type Output, type Result, type Route } from "../lib/api";
import * as format from "../lib/format";
import { useView } from "../lib/live";
import { Field } from "./controls";
import { Toolbar } from "./layout";
import { Menu } from "./overlays";
import { toast } from "./toast";
import { Empty, Loaded } from "./states";
import { Table, type Column } from "./table";
import { Link, Name } from "./text";

declare global {
  /** The visible part of a list; Window in package view. */
  interface ListWindow<T> { total: number; from: number; keyField: string; rows: T[] }
}

export type Row<R extends Route> = Output<R> extends ListWindow<infer T> ? T : never;

interface ListProps<R extends Route> {
  route: R;
  input?: Input<R>;
  label: string;
  columns: (Column<Row<R>> | false)[];
  empty: ComponentChildren;
  /** The first order: a field, with "-" for descending. */
  sort?: string;
  /** The placeholder of the filter. */
  filter?: string;
  /** Further controls beside the filter. */
  tools?: ComponentChildren;
}

const block = 8; // rows by which the requested range moves

/** The rows of an element that are in the browser's window, or near it. */
function rangeInView(element: HTMLElement | null) {
  const height = matchMedia("(pointer: coarse)").matches ? 40 : 32; // --row
  const first = -(element?.getBoundingClientRect().top ?? 0) / height;
  return { from: Math.max(Math.floor(first / block) - 1, 0) * block, count: Math.ceil(innerHeight / height) + 3 * block };
}

/** A live table of any length, one for a screen. The server filters, orders and sends the rows in view. */
export function List<R extends Route>({ route, input = {}, label, columns, empty, filter = "Filter by name", tools, ...props }: ListProps<R>) {
  const [find, setFind] = useParam("find"), sort = useParam("sort", props.sort);
  const element = useRef<HTMLDivElement>(null), [range, setRange] = useState(() => rangeInView(null));
  function measure() {
    const next = rangeInView(element.current);
    setRange((old) => (old.from == next.from && old.count == next.count ? old : next));
  }
  useEffect(() => {
    const abort = new AbortController();
    for (const event of ["scroll", "resize"]) addEventListener(event, measure, { signal: abort.signal });
    return () => abort.abort();
  }, []);

  // Rows do not change places under the pointer or the focus.
  const query = { find, sort: sort[0], ...range }, state = JSON.stringify([input, query]);
  const [held, setHeld] = useState<{ state: string; keys: string[] } | null>(null);
  const result = useView(route, input, { ...query, hold: held?.state == state ? held.keys : [] }) as Result<ListWindow<any>>;
  const shown = result.data, release = () => setHeld(null);
  // Measuring lays the new rows out now, which leaves only their painting to the next frame.
  useLayoutEffect(measure, [shown]);
  function hold() {
    if (shown?.from == range.from && held?.state != state && sort[0] && !sort[0].endsWith(shown.keyField)) {
      setHeld({ state, keys: shown.rows.map((row) => String(row[shown.keyField])) });
    }
  }
  const save = (format: string) => () =>
    download("export", { route, input, query: { ...query, hold: [] }, format }, `${route.replaceAll("/", "-")}.${format}`).catch((failure) => toast(failure.message));
  const elsewhere = route == "topics" && <Link to={["records"]} params={{ key: find }}>Search records instead</Link>;
  const onRows = (e: Event) => ((e.target as Element).closest("tbody") ? hold() : release());

  return (
    <div class="stack">
      <Toolbar>
        <Field bare type="search" label={filter} placeholder={filter} value={find} onChange={setFind} />
        {tools}
        <span class="dim grow" role="status">{find && shown && `${format.number(shown.total)} found`}</span>
        {session.value.export && <span class="optional"><Menu title="Export list" items={[["Spreadsheet (XLSX)", save("xlsx")], ["CSV", save("csv")]]} /></span>}
      </Toolbar>
      <div ref={element} class="list" onPointerMove={onRows} onFocusIn={onRows} onPointerLeave={release} onFocusOut={release}>
        <Loaded result={result}>
          {(w) => <Table label={label} columns={columns} rows={w.rows} part={w} sort={sort} empty={find ? <Empty title={<>Nothing matches “<Name text={find} />”</>}>{elsewhere}</Empty> : empty} />}
        </Loaded>
      </div>
    </div>
  );
}
