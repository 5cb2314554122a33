// SPDX-License-Identifier: Apache-2.0

import { useState } from "preact/hooks";
import { addForm, addTab, Button, ChangeDialog, Checkbox, Empty, Field, format, Loaded, Name, openDialog, Section, Table, Toolbar, useParam, useView, type Column } from "../parts";
import type { ConfigOwner, ConfigRow } from "../types/configs";

/** Tells whether a value needs a field of several lines. A field of one line would drop its line breaks. */
export const isText = (setting: string, value: string) => setting == "gregor.doc" || /[\r\n]/.test(value);

function SetConfig({ kind, name, setting, row, ...initial }: ConfigOwner & { setting: string; value: string; row?: ConfigRow }) {
  const [value, setValue] = useState(initial.value), [unset, setUnset] = useState(false);
  const untouched = row && !unset && value == initial.value;
  return (
    <ChangeDialog route="configs/set" input={untouched ? null : { kind, name, setting, value, unset }} title={setting} verb="Save">
      {row?.documentation && <p class="dim">{documentation(row)}</p>}
      {!unset && <Field label="Value" mono type={row?.secret ? "password" : "text"} rows={isText(setting, initial.value) ? 6 : undefined} hint={inWords(setting, value)} value={value} onChange={setValue} />}
      {row?.own && <Checkbox label="Use the default again" value={unset} onChange={setUnset} />}
    </ChangeDialog>
  );
}

// Kafka's texts contain HTML.
const documentation = (row: ConfigRow) => row.documentation.replace(/<\/?(a|b|br|code|i|li|p|ul)\b[^>]*>/g, " ");

function inWords(setting: string, value: string) {
  if (!/^\d{4,15}$/.test(value)) return "";
  return setting.endsWith(".ms") ? format.duration(Number(value)) : setting.endsWith(".bytes") ? format.bytes(Number(value)) : "";
}

function SettingName(row: ConfigRow) {
  const name = row.name.split(/(?<=\.)/).map((part) => <>{part}<wbr /></>);
  return row.documentation ? <details key={row.name}><summary>{name}</summary><small>{documentation(row)}</small></details> : name;
}

function Configs(owner: ConfigOwner) {
  const [find, setFind] = useParam("find");
  const edit = (row: ConfigRow) => openDialog(<SetConfig {...owner} setting={row.name} value={row.secret ? "" : row.value} row={row} />);
  const columns: Column<ConfigRow>[] = [
    { title: "Setting", wrap: true, cell: SettingName },
    { title: "Value", wrap: true, cell: (s) => <><code><Name text={s.value} /></code> <small class="aside">{inWords(s.name, s.value)}</small></> },
    { title: "Set by", width: 128, optional: true, cell: (s) => <span class="dim">{s.source}</span> },
    { title: "", width: 60, cell: (s) => !s.readOnly && <Button kind="small" label={`Edit ${s.name}`} onClick={() => edit(s)}>Edit</Button> },
  ];
  function part(title: string, all: ConfigRow[], empty: string) {
    const rows = all.filter((s) => s.name.includes(find.trim().toLowerCase()));
    return <Section title={title} note={rows.length || ""}><Table label={title} rows={rows} columns={columns} empty={<Empty title={find ? "Nothing matches" : empty} />} /></Section>;
  }
  return (
    <div class="stack">
      <Toolbar><Field bare type="search" label="Filter by name" placeholder="Filter by name" value={find} onChange={setFind} /></Toolbar>
      <Loaded result={useView("configs", owner)}>
        {(all) => [part("Changed", all.filter((s) => s.source != "Default"), "Every setting has its default"), part("Defaults", all.filter((s) => s.source == "Default"), "None")]}
      </Loaded>
    </div>
  );
}

addForm("setting", SetConfig);
for (const kind of ["topic", "group", "broker"]) {
  addTab(`${kind}s`, { path: "settings", title: "Settings", order: 40, component: ({ name }) => <Configs kind={kind} name={name} /> });
}
