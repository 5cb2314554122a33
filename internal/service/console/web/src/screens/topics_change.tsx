// SPDX-License-Identifier: Apache-2.0

import { useState } from "preact/hooks";
import { call, ChangeDialog, Field, go, openDialog, shownZone, toast, type Input } from "../parts";
import type { PartitionRow, TopicRow } from "../types/topics";
import { isText } from "./configs";

export function CreateTopic({ like }: { like?: Input<"topic/create"> }) {
  const [form, setForm] = useState({ topic: "", partitions: "", replicas: "", settings: "", texts: {} as Record<string, string>, ...like });
  const bind = (name: Exclude<keyof typeof form, "texts">) => ({ value: form[name], onChange: (value: string) => setForm({ ...form, [name]: value }) });
  return (
    <ChangeDialog route="topic/create" input={form.topic ? form : null} title={like ? "Clone the topic, without its records" : "New topic"} verb="Create" onDone={() => go(["topics", form.topic.trim()])}>
      <Field label="Name" {...bind("topic")} />
      <div class="pair">
        <Field label="Partitions" placeholder="Default" {...bind("partitions")} />
        <Field label="Replicas" placeholder="Default" {...bind("replicas")} />
      </div>
      <Field label="Settings" mono rows={3} hint="One name=value on each line, such as cleanup.policy=compact." {...bind("settings")} />
      {Object.entries(form.texts).map(([name, text]) => <Field label={name} rows={4} value={text} onChange={(value) => setForm({ ...form, texts: { ...form.texts, [name]: value } })} />)}
    </ChangeDialog>
  );
}

async function clone(t: TopicRow) {
  const own = (await call("configs", { kind: "topic", name: t.name })).filter((s) => s.own);
  const settings = own.filter((s) => !isText(s.name, s.value)).map((s) => `${s.name}=${s.value}`).join("\n");
  const texts = Object.fromEntries(own.filter((s) => isText(s.name, s.value)).map((s) => [s.name, s.value]));
  openDialog(<CreateTopic like={{ topic: `${t.name}-copy`, partitions: String(t.partitions), replicas: String(t.replicas), settings, texts }} />);
}

function Grow({ of }: { of: TopicRow }) {
  const [partitions, setPartitions] = useState(String(of.partitions + 1));
  return (
    <ChangeDialog route="topic/grow" input={{ topic: of.name, partitions }} title="Add partitions" verb="Add">
      <Field label="New number of partitions" value={partitions} onChange={setPartitions} />
    </ChangeDialog>
  );
}

/** Without a partition it is for the whole topic. */
export function Truncate({ topic, partition }: { topic: string; partition?: number }) {
  const [before, setBefore] = useState(""), zone = shownZone(), whole = partition === undefined;
  const times = `such as 7d or 2026-12-26 15:00 (${zone}).`;
  return (
    <ChangeDialog route="topic/truncate" input={before.trim() ? { topic, partition: String(partition ?? ""), before, zone } : null}
      title={whole ? "Delete old records" : `Delete records of partition ${partition}`} verb="Delete" danger>
      <Field label={whole ? "Before time" : "Before offset"} hint={whole ? `An age or a time, ${times}` : `The record with this offset stays. A time also works, ${times}`}
        value={before} onChange={setBefore} />
    </ChangeDialog>
  );
}

export function MoveReplicas({ topic, of: { partition, replicas: current } }: { topic: string; of: PartitionRow }) {
  const [replicas, setReplicas] = useState(current.join(", "));
  return (
    <ChangeDialog route="topic/move" input={{ topic, partition, replicas }} title={`Move partition ${partition}`} verb="Move">
      <Field label="Brokers" hint="The first is the preferred leader." value={replicas} onChange={setReplicas} />
    </ChangeDialog>
  );
}

export function topicActions(t: TopicRow): [string, () => unknown][] {
  const input = { topic: t.name };
  return [
    ["Add partitions…", () => openDialog(<Grow of={t} />)],
    ["Clone…", () => clone(t).catch((failure) => toast(failure.message))],
    ["Elect preferred leaders…", () => openDialog(<ChangeDialog route="topic/elect" input={input} title="Elect preferred leaders" verb="Elect" />)],
    ["Delete old records…", () => openDialog(<Truncate topic={t.name} />)],
    ["Delete all records…", () => openDialog(<ChangeDialog route="topic/truncate" input={input} title="Delete all records" verb="Delete" danger />)],
    ["Delete the topic…", () => openDialog(<ChangeDialog route="topic/delete" input={input} title="Delete the topic" verb="Delete" danger onDone={() => go(["topics"])} />)],
  ];
}
