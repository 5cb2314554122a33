// SPDX-License-Identifier: Apache-2.0

import { Figure, format } from "../parts";
import type { Traffic } from "../types/overview";

type Series = "written" | "read" | "latency" | "refused";

const series: Record<Series, [string, (value: number) => string]> = {
  written: ["Written", format.byteRate],
  read: ["Read", format.byteRate],
  latency: ["Produce, 99th percentile", (ms) => (ms < 0 ? format.unknown : `${format.decimal(ms)} ms`)],
  refused: ["Refused writes", (n) => (n < 0 ? format.unknown : `${format.decimal(n)} a second`)],
};

export function TrafficStrip({ traffic, mark, only = Object.keys(series) as Series[] }: { traffic: Traffic; mark?: number; only?: Series[] }) {
  return (
    <div class="card strip">
      {only.map((name) => {
        const [title, text] = series[name], values = traffic[name], now = values.at(-1) ?? -1;
        return <Figure {...{ title, text, values, now, mark }} isBytes={text == format.byteRate} end={traffic.end} step={traffic.step} severity={name == "refused" && now >= 1 ? "problem" : ""} />;
      })}
    </div>
  );
}
