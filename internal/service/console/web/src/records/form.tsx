// SPDX-License-Identifier: Apache-2.0

import { useLayoutEffect, useState } from "preact/hooks";
import { address, Button, Field, Select, setParams } from "../parts";
import { FilterField } from "./filter";
import { orderOf, parseTime, periods, rangeOf, timeText, type Params, type Source } from "./query";

const textsOf = ({ key = "", filter = "", offset = "", since, until }: Params) => ({ key, filter, offset, since: timeText(Number(since)), until: timeText(Number(until)) });

interface FormProps {
  source: Source;
  partitions: number;
  onSearch: () => void;
  /** Gets a function that searches for what is typed, and returns false if that has been searched already. */
  searchTyped: { current: () => boolean };
}

/** Choices apply at once, and what is typed with Enter or the next choice. */
export function SearchForm({ source, partitions, onSearch, searchTyped }: FormProps) {
  const { params } = address.use(), applied = textsOf(params), [texts, setTexts] = useState(applied);
  useLayoutEffect(() => setTexts(applied), [JSON.stringify(applied)]);
  const bind = (name: keyof typeof texts) => ({ value: texts[name], onChange: (text: string) => setTexts({ ...texts, [name]: text }) });
  const range = rangeOf(params), order = orderOf(params);
  function apply(change: Params) {
    const times = { since: parseTime(texts.since) || "", until: parseTime(texts.until) || "" };
    setParams({ ...texts, ...times, order: texts.offset ? order : params.order, record: texts.offset && "none", follow: "", ...change });
    onSearch();
  }
  searchTyped.current = () => {
    const differs = JSON.stringify(texts) != JSON.stringify(applied);
    if (differs) apply({});
    return differs;
  };
  const numbers = Array.from({ length: partitions }, (_, i): [string, string] => [String(i), `Partition ${i}`]);
  return (
    <form class="toolbar record-form" role="search" aria-label="Records" onSubmit={(e) => { e.preventDefault(); apply({}); }}>
      <Select bare label="Order" value={order} onChange={(order) => apply({ order })} options={[["newest", "Newest first"], ["oldest", "Oldest first"]]} />
      <Select bare label="Range" value={range} onChange={(range) => apply({ range, offset: "", since: "", until: "" })} options={[...periods, ["times", "Between…"], ["offset", "From offset…"]]} />
      {range == "times" && <><Field bare label="From" type="datetime-local" {...bind("since")} /><Field bare label="Until" type="datetime-local" {...bind("until")} /></>}
      {range == "offset" && <Field bare label="Offset" placeholder="Offset" {...bind("offset")} />}
      <Select bare label="Partition" value={params.partition ?? ""} onChange={(partition) => apply({ partition, follow: params.follow })} options={[["", "All partitions"], ...numbers]} />
      <Field bare mono label="Key" placeholder="Key" {...bind("key")} />
      <div class="record-ask">
        <FilterField source={source} {...bind("filter")} />
        <Button submit kind="primary">Search</Button>
        <Button pressed={!!params.follow} onClick={() => apply({ follow: params.follow ? "" : "1" })}>Follow</Button>
      </div>
    </form>
  );
}
