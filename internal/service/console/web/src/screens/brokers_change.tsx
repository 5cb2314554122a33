// SPDX-License-Identifier: Apache-2.0

import { useState } from "preact/hooks";
import { addForm, ChangeDialog, Field, go, Select, type Input } from "../parts";
import type { BrokerRow } from "../types/brokers";

export function Balance() {
  const [mode, setMode] = useState("replicas");
  return (
    <ChangeDialog route="brokers/balance" input={{ mode }} title="Balance the brokers" verb="Start" wide>
      <Select label="Spread evenly" value={mode} onChange={setMode} options={[["replicas", "Replicas, bytes and leaders"], ["leaders", "Only leaders, which copies nothing"]]} />
    </ChangeDialog>
  );
}

/** With resume, it drains a broker that has the mark already. */
export function Drain({ of: { id, draining: marked }, resume }: { of: BrokerRow; resume?: boolean }) {
  const draining = marked && !resume;
  return (
    <ChangeDialog route="brokers/balance" input={{ mode: draining ? "undrain" : "drain", broker: id }} title={`${draining ? "Stop draining" : "Drain"} broker ${id}`} verb="Start" wide onDone={() => go(["brokers"])}>
      <p class="dim">{draining ? "The broker gets its share of the replicas again." : "All replicas move to other brokers, so that this one can be removed. A restart needs no draining."}</p>
    </ChangeDialog>
  );
}

export function Cordon(input: Input<"disk/cordon">) {
  const verb = input.cordon ? "Cordon" : "Uncordon";
  return <ChangeDialog route="disk/cordon" input={input} title={`${verb} the disk`} verb={verb} />;
}

export function MoveToDisk(disk: Input<"disk/move">) {
  const [topic, setTopic] = useState("");
  return (
    <ChangeDialog route="disk/move" input={topic ? { ...disk, topic } : null} title="Move a topic to this disk" verb="Move">
      <Field label="Topic" hint="Its replicas on this broker's other disks are moved." value={topic} onChange={setTopic} />
    </ChangeDialog>
  );
}

addForm("cordon", Cordon);
