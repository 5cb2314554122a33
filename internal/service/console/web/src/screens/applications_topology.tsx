// SPDX-License-Identifier: Apache-2.0

import { format, Link, Name, Section, State, Table } from "../parts";
import { place, type Placed } from "../shared/lanes";
import type { ApplicationFigures, ApplicationStep, ApplicationTopic, Subtopology } from "../types/applications";

/** Stands in for the steps of an application that has not described them. */
function outline(s: Subtopology, group: string): ApplicationStep[] {
  const step = (kind: string, successors: string[]) => (t: ApplicationTopic, i: number) => ({ name: `${kind} ${i + 1}`, kind, topics: [t.name], stores: [], successors });
  const sinks = s.sinks.map(step("sink", [])), stores = s.stores.map((t) => t.name.replace(`${group}-`, "").replace(/-changelog$/, ""));
  return [...[...s.inputs, ...s.repartitioned].map(step("source", ["processors"])), { name: "processors", kind: "processor", topics: [], stores, successors: sinks.map((n) => n.name) }, ...sinks];
}

function Edges({ of: { node, lane, from, to, passing }, lanes }: { of: Placed<ApplicationStep>; lanes: number }) {
  const paths = [...passing.map((i) => `M${i} 0V2`), ...from.map((i) => `M${i} 0Q${i} 1 ${lane} 1`), ...to.map((i) => `M${lane} 1Q${i} 1 ${i} 2`)];
  return (
    <span class="edges" aria-hidden="true">
      <svg viewBox={`-.5 0 ${lanes} 2`} preserveAspectRatio="none"><path d={paths.join("")} /></svg>
      <i class={node.kind} style={{ left: `${(100 * (lane + 0.5)) / lanes}%` }} />
    </span>
  );
}

function Uses({ step: { kind, topics, stores }, of }: { step: ApplicationStep; of: Subtopology }) {
  const missing = (name: string) => [...of.inputs, ...of.repartitioned, ...of.sinks].some((t) => t.name == name && t.missing);
  return (
    <span class="dim">
      {topics.map((t) => <div>{kind == "source" ? "from" : "to"} <Link to={["topics", t]} /> {missing(t) && <State severity="problem">Does not exist</State>}</div>)}
      {stores.map((s) => <div>store <b><Name text={s} /></b></div>)}
    </span>
  );
}

/** The sum of those figures that are known. */
const total = (all: number[]) => (all.some((n) => n >= 0) ? all.reduce((sum, n) => sum + Math.max(n, 0), 0) : -1);

export function Steps({ of, group, figures }: { of: Subtopology; group: string; figures?: ApplicationFigures }) {
  const rows = place(of.steps.length ? of.steps : outline(of, group)), lanes = 1 + Math.max(1, ...rows.flatMap((r) => [r.lane, ...r.to]));
  const title = of.id ? `Subtopology ${format.visible(of.id)}` : "Topology";
  const lag = (topic: string) => Number([...of.inputs, ...of.repartitioned].find((t) => t.name == topic)?.lag ?? -1);
  const changelog = (store: string) => of.stores.find((t) => t.name == `${group}-${store}-changelog`)?.size ?? -1;
  const size = (stores: string[], sizeOf: (store: string) => number) => stores.length > 0 && format.bytes(total(stores.map(sizeOf)));
  const step = (r: Placed<ApplicationStep>) => (
    <div class="step" style={{ "--lanes": lanes }}>
      <Edges of={r} lanes={lanes} />
      <span><Name text={r.node.name} />{r.to.length > 0 && <span class="unseen">, followed by {r.node.successors.join(", ")}</span>}</span>
      <Uses step={r.node} of={of} />
    </div>
  );
  return (
    <Section title={title} note={!of.id ? "inferred from offsets and the names of topics" : !of.steps.length && "the application has not described its processors"}>
      <Table label={title} rows={rows} columns={[
        { title: "Step", wrap: true, cell: step },
        { title: "Records/s", numeric: true, width: 96, cell: ({ node }) => format.decimal(figures?.rates[node.name] ?? -1) },
        { title: "Lag", numeric: true, width: 104, cell: ({ node }) => node.kind == "source" && format.number(total(node.topics.map(lag))) },
        { title: "On disk", numeric: true, width: 96, optional: "wide", cell: ({ node }) => size(node.stores, (s) => figures?.storeBytes[s] ?? -1) },
        { title: "Changelog", numeric: true, width: 104, optional: true, cell: ({ node }) => size(node.stores, changelog) },
      ]} />
    </Section>
  );
}
