// SPDX-License-Identifier: Apache-2.0

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type uPlot from "uplot";
import "../../third_party/uplot/uPlot.min.css";
import * as format from "../lib/format";
import { Checkbox } from "./controls";
import { Dialog, openDialog } from "./overlays";
import { Table } from "./table";

interface ChartProps {
  title: string;
  /** One for each step, the last at end. A negative one is a gap. */
  values: number[];
  end: number;
  step: number;
  text: (value: number) => string;
  isBytes?: boolean;
  /** A time to point out. */
  mark?: number;
}

const timesOf = ({ values, end, step }: ChartProps) => values.map((_, i) => end - (values.length - 1 - i) * step);
const summaryOf = ({ title, values, text }: ChartProps) => `${title}: between ${text(Math.min(...values.filter((v) => v >= 0), Math.max(...values)))} and ${text(Math.max(...values))}`;

/** The round values of a scale, from 0 to its end. Those of bytes are round in the binary unit in which they are shown. */
function scaleOf({ values, isBytes }: ChartProps) {
  const most = Math.max(0, ...values) || 1;
  let unit = !isBytes && most < 1 ? 0.1 : 1;
  while (isBytes && most > 1000 * unit) unit *= 1024;
  for (; ; unit *= 10) {
    const step = [unit, 2 * unit, 5 * unit].find((size) => most <= 5 * size);
    if (step) return Array.from({ length: Math.ceil(most / step) + 1 }, (_, i) => i * step);
  }
}

/** The runs of known values, as points of a small chart. A single value gets a width, so that it can be seen. */
function runsOf(values: number[], top: number) {
  const runs: [x: number, y: string][][] = [];
  values.forEach((v, i) => {
    if (v < 0) return;
    if (!(values[i - 1] >= 0)) runs.push([]);
    runs.at(-1)!.push([i, (36 - (36 * v) / top).toFixed(1)]);
  });
  return runs.map((run) => (run.length > 1 ? run : [run[0], run[0]]));
}

function drawMark({ ctx, bbox, valToPos }: uPlot, at: number, colour: string) {
  const dash = 3 * devicePixelRatio;
  ctx.fillStyle = colour;
  for (let y = 0; y < bbox.height; y += 2 * dash) ctx.fillRect(valToPos(at, "x", true), bbox.top + y, devicePixelRatio, dash);
}

export function Chart(props: ChartProps) {
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const parent = element.current!, style = getComputedStyle(parent); // a canvas cannot use CSS variables
    const axis = { stroke: style.color, font: "12px Inter", grid: { stroke: style.borderColor, width: 1 }, ticks: { show: false } };
    const scale = scaleOf(props), axisWidth = 16 + 7 * Math.max(...scale.map((v) => props.text(v).length));
    // Its code would delay the first page.
    const plot = import("uplot").then(({ default: uPlot }) => new uPlot({
      width: parent.clientWidth || Math.min(innerWidth - 66, 718), height: 260, ms: 1,
      hooks: { draw: [(u) => props.mark && drawMark(u, props.mark, style.textDecorationColor)] },
      scales: { y: { range: () => [0, scale.at(-1)!] } },
      axes: [{ ...axis, space: 90, values: (_, at) => at.map((t) => format.time(t)) }, { ...axis, size: axisWidth, splits: () => scale, values: (_, v) => v.map(props.text) }],
      series: [{ value: (_, t) => format.time(t ?? 0) }, { label: props.title, stroke: style.caretColor, width: 1.5, value: (_, v) => props.text(v ?? -1) }],
    }, [timesOf(props), props.values.map((v) => (v < 0 ? null : v))], parent));
    return () => void plot.then((p) => p.destroy());
  }, [props.values]);
  return <div ref={element} class="chart" role="img" aria-label={summaryOf(props)} />;
}

function ChartDialog(props: ChartProps) {
  const [asTable, setAsTable] = useState(false), rows = timesOf(props).map((at, i) => [at, props.values[i]]).reverse();
  return (
    <Dialog title={props.title} kind="wide">
      <Checkbox label="Show as a table" value={asTable} onChange={setAsTable} />
      {asTable
        ? <Table label={props.title} rows={rows} columns={[{ title: "Time", cell: (r) => format.time(r[0]) }, { title: props.title, numeric: true, cell: (r) => props.text(r[1]) }]} />
        : <Chart {...props} />}
    </Dialog>
  );
}

/** A value without a history. Its place is a "card strip". */
export const Stat = ({ title, value, detail }: { title: string; value: string; detail: string }) => <div class="figure"><small>{title}</small><p>{value}</p><small>{detail}</small></div>;

/** A current value with a small chart that opens a large one. Its place is a "card strip". */
export function Figure(props: ChartProps & { now: number; severity?: string }) {
  const { title, values, end, step, text, mark = 0 } = props, [amount, ...unit] = text(props.now).split(" ");
  const last = values.length - 1, start = end - last * step, top = scaleOf(props).at(-1)!, precision = end - start < 3e5 ? "second" : "minute";
  const scaleText = (value: number) => text(value).replace(/ (a second|records?)$/, "");
  return (
    <div class={`figure ${props.severity ?? ""}`}>
      <small>{title}</small>
      <p>{amount} <small>{unit.join(" ")}</small></p>
      {last < 1 ? <small class="spark">No history yet</small> : (
        <button type="button" class="spark" onClick={() => openDialog(<ChartDialog {...props} />)}>
          <span class="scale" aria-hidden="true"><span>{scaleText(top)}</span><span>0</span></span>
          <svg viewBox={`0 0 ${last} 36`} preserveAspectRatio="none" role="img" aria-label={summaryOf(props)}>
            <line x2={last} /><line x2={last} y1={36} y2={36} />
            {runsOf(values, top).map((run) => <><polygon points={`${run[0][0]},36 ${run.join(" ")} ${run.at(-1)![0]},36`} /><polyline points={run.join(" ")} /></>)}
            {mark > start && <path d={`M${Math.min((mark - start) / step, last)} 0v36`} />}
          </svg>
          <span class="times"><span>{format.time(start, precision)}</span><span>{format.time(end, precision)}</span></span>
        </button>
      )}
    </div>
  );
}
