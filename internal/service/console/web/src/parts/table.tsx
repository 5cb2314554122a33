// SPDX-License-Identifier: Apache-2.0

import type { ComponentChildren } from "preact";
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import { Store } from "../lib/store";
import { Icon } from "./text";

export interface Column<T> {
  /** "" for a column of buttons. */
  title: string;
  cell: (row: T) => ComponentChildren;
  /** In pixels; less on phones, and more if a number needs it. Columns without a width share the rest. */
  width?: number;
  /** Has sentences, and gets a larger share of the rest. */
  long?: boolean;
  /** The field that a List orders by. */
  sort?: keyof T & string;
  numeric?: boolean;
  /** Left out on phones; with "wide" also in windows of medium width, and with "widest" on small laptops. */
  optional?: boolean | "wide" | "widest";
  /** Has several lines in place of an ellipsis. Not for a List. */
  wrap?: boolean;
}

const windowWidth = new Store(innerWidth);
addEventListener("resize", () => windowWidth.set(innerWidth));

interface TableProps<T> {
  label: string;
  columns: (Column<T> | false)[];
  rows: T[];
  /** Shown if there are no rows. */
  empty?: ComponentChildren;
  sort?: [string, (sort: string) => void];
  /** The rows are a part of a longer list. */
  part?: { from: number; total: number };
}

const classOf = (c: Column<any>) => `${c.numeric || !c.title ? "numeric" : ""} ${c.wrap ? "wrap" : ""}`;

function Heading({ column, sort }: { column: Column<any>; sort: TableProps<any>["sort"] }) {
  const up = column.sort, down = `-${up}`, [first, second] = column.numeric ? [down, up] : [up, down];
  const order = !sort ? undefined : sort[0] == up ? "ascending" : sort[0] == down ? "descending" : undefined;
  const phone = windowWidth.value <= 760, width = column.width ? `${column.width * (phone ? 0.78 : 1)}px` : column.long ? `${phone ? 42 : 36}%` : undefined;
  return (
    <th scope="col" class={classOf(column)} style={{ width }} aria-sort={order}>
      {sort && up
        ? <button type="button" onClick={() => sort[1](sort[0] == first ? second! : first!)}>{column.title}{order && <Icon name={order == "ascending" ? "up" : "down"} />}</button>
        : column.title || <span class="unseen">Actions</span>}
    </th>
  );
}

/** Renders again only if the row or the columns have changed. */
function Cells<T>({ row, columns }: { row: T; columns: Column<T>[] }) {
  return useMemo(() => <>{columns.map((c) => <td key={c.title} class={classOf(c)}>{c.cell(row)}</td>)}</>, [row, columns]);
}

/** Returns the key of the first row. Rows that stay keep their elements; after a jump the new rows take over all elements. */
function useFirstKey(from: number, count: number) {
  const last = useRef({ from, key: 0 }).current;
  if (Math.abs(from - last.from) < count / 2) last.key += from - last.from;
  last.from = from;
  return last.key;
}

/** A column grows no further than this, because names can also consist of digits. */
const widestNumber = 240;

/** Widens each column in which a number is cut off. No column shrinks again, so that live figures do not move the table. */
function fitNumbers(table: HTMLTableElement) {
  const text = document.createRange(), rows = [...table.tBodies[0].rows].filter((row) => !row.ariaHidden);
  const widths = [...table.rows[0].cells].map((heading, i) => {
    const isNumeric = heading.classList.contains("numeric") && !heading.querySelector(".unseen"), isFixed = heading.style.width.endsWith("px");
    const cells = rows.map((row) => row.cells[i]).filter((cell) => isNumeric || (isFixed && /^[\d, ]+$/.test(cell.textContent!)));
    if (!cells.length) return 0;

    const { paddingLeft, paddingRight } = getComputedStyle(cells[0]), now = heading.getBoundingClientRect().width;
    const longest = Math.max(...cells.map((cell) => (text.selectNodeContents(cell), text.getBoundingClientRect().width)));
    const needed = Math.min(Math.ceil(longest + parseFloat(paddingLeft) + parseFloat(paddingRight)), widestNumber);
    return now > 0 && needed > now ? needed : 0;
  });
  // All columns are measured first, because a change makes the next measurement lay out the page again.
  widths.forEach((width, i) => width && (table.rows[0].cells[i].style.width = `${width}px`));
}

/** Watches the document instead of the rows, because a cell can also change by itself, as a time does. */
function useFittedNumbers(isShown: boolean) {
  const element = useRef<HTMLTableElement>(null);
  useLayoutEffect(() => {
    const table = element.current;
    if (!table) return;

    let frame = 0;
    const fit = () => {
      cancelAnimationFrame(frame);
      frame = requestAnimationFrame(() => fitNumbers(table));
    };
    const changes = new MutationObserver(fit), sizes = new ResizeObserver(fit);
    changes.observe(table, { subtree: true, childList: true, characterData: true });
    sizes.observe(table);
    document.fonts.ready.then(fit);
    return () => [changes, sizes].forEach((observer) => observer.disconnect());
  }, [isShown]);
  return element;
}

export function Table<T>({ label, columns, rows, empty, sort, part }: TableProps<T>) {
  const width = windowWidth.use(), from = part?.from ?? 0, total = part?.total ?? rows.length;
  const shown = useMemo(() => columns.filter((c) => c !== false).filter((c) => !c.optional || width > (c.optional == "widest" ? 1360 : c.optional == "wide" ? 1180 : 760)), [columns, width]);
  const firstKey = useFirstKey(from, rows.length), element = useFittedNumbers(total > 0 || !empty);
  const gap = (count: number) => count > 0 && <tr aria-hidden="true" class="gap"><td colSpan={shown.length} style={{ height: `calc(var(--row) * ${count})` }} /></tr>;
  if (!total && empty) return <div class="card">{empty}</div>;
  return (
    <div class="card">
      <table ref={element} aria-label={label} aria-rowcount={total + 1}>
        <thead><tr aria-rowindex={1}>{shown.map((c) => <Heading key={c.title} column={c} sort={sort} />)}</tr></thead>
        <tbody>
          {gap(from)}
          {rows.map((row, i) => <tr key={firstKey + i} aria-rowindex={from + i + 2}><Cells row={row} columns={shown} /></tr>)}
          {gap(total - from - rows.length)}
        </tbody>
      </table>
    </div>
  );
}
