// SPDX-License-Identifier: Apache-2.0

// #/parts shows each part in its states, for developers and tests. It is not in the menu.

import { useState } from "preact/hooks";
import {
  addScreen, Button, Checkbox, Dialog, Empty, Facts, Failed, Field, Figure, format, Loading, Menu, Meter, Name, Notice, openDialog, Page,
  Section, Select, State, Table, Tabs, Tag, toast, Toggles, Toolbar,
} from "../parts";

function Parts() {
  const [text, setText] = useState(""), [choice, setChoice] = useState("one"), [checked, setChecked] = useState(true);
  const values = Array.from({ length: 90 }, (_, i) => 8e7 + 1e7 * Math.sin(i / 3) - (i > 55 ? 4e7 : 0)), end = Date.now();
  const dialog = (kind?: "drawer") => openDialog(<Dialog title="Details" kind={kind}><Facts items={[["Text", text], ["Choice", choice]]} /></Dialog>);
  return (
    <Page title="Parts" note="in all their states" actions={<Menu title="Open" items={[["Dialog", () => dialog()], ["Drawer", () => dialog("drawer")], ["Toast", () => toast("Done.")]]} />}>
      <Tabs base={["parts"]} current="first" items={[{ path: "first", title: "First" }, { path: "second", title: "Second" }]} />
      <Toolbar>
        <Field bare type="search" label="Text" placeholder="Text" suggestions={["orders", "payments"]} value={text} onChange={setText} />
        <Select bare label="Choice" options={["one", "two"]} value={choice} onChange={setChoice} />
        <Toggles label="Toggles" options={[["one", "One"], ["two", "Two"]]} value={choice} onChange={setChoice} />
        <Checkbox label="Checked" value={checked} onChange={setChecked} />
        <Button kind="primary">Primary</Button><Button kind="danger">Danger</Button><Button disabled>Disabled</Button>
      </Toolbar>
      <div class="card strip">{["", "problem"].map((severity) => <Figure title="Written" {...{ values, end, severity }} now={values[89]} step={4e4} mark={end - 136e4} text={format.byteRate} isBytes />)}</div>
      <Table label="Severities" rows={["", "idle", "warning", "problem"]} columns={[
        { title: "State", cell: (s) => <State severity={s}>{s || "good"}</State> },
        { title: "Tag", cell: (s) => <Tag severity={s}>{s || "plain"}</Tag> },
        { title: "Name", optional: true, cell: () => <Name text={"<b>a\0\u202eb"} /> },
        { title: "64 bits", numeric: true, optional: true, cell: () => format.number("9223372036854775807") },
        { title: "Meter", numeric: true, cell: (s) => <Meter share={0.61} severity={s} /> },
      ]} />
      <Section title="States" note="loading, empty, partly there, not allowed, failed">
        <div class="stack">
          <div class="unfinished"><Loading /></div>
          <div class="card"><Empty title="No topics yet" command="gregor topic create orders" /></div>
          <Notice severity="warning">No response from broker 3.</Notice>
          <Failed error={{ status: 403, message: "User:ann needs the permission READ on topic orders.", command: "gregor acl why ann read --topic orders" }} />
          <Failed error={{ status: 504, message: "The cluster did not respond in time." }} retry={() => toast("Tried again.")} />
        </div>
      </Section>
    </Page>
  );
}

addScreen({ path: "parts", title: "Parts", component: Parts });
