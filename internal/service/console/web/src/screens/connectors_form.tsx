// SPDX-License-Identifier: Apache-2.0

import { useEffect, useState } from "preact/hooks";
import {
  Button, ChangeDialog, Failed, Field, go, Select, useCall,
} from "../parts";
import { call } from "../lib/api";
import type { ConnectorField } from "../types/connectors";
import "./connectors.css";

type Config = Record<string, string>;

/** The settings that the worker knows for a configuration. They stay while it is asked again. */
function useFields(input: { name: string; exists: boolean; config: Config }) {
  const [fields, setFields] = useState<ConnectorField[]>([]);
  useEffect(() => {
    if (!input.config["connector.class"]) return setFields([]);
    const abort = new AbortController();
    const timer = setTimeout(() => call("connector/validate", input, abort.signal).then(setFields, () => {}), 200); // the plan reports errors
    return () => { clearTimeout(timer); abort.abort(); };
  }, [JSON.stringify(input)]);
  return fields.filter((f) => f.name != "name" && f.name != "connector.class");
}

export function ConnectorForm({ stored }: { stored?: Config }) {
  const [values, setValues] = useState(stored ?? {}), [other, setOther] = useState(""), plugins = useCall("connector/plugins", {});
  const set = (key: string) => (value: string) => setValues((old) => ({ ...old, [key]: value }));
  const { name = "", "connector.class": plugin = "" } = values;
  const config = Object.fromEntries(Object.entries(values).filter(([key, value]) => value || stored?.[key] === ""));
  const input = { name: name.trim(), exists: !!stored, config, opened: stored }, fields = useFields(input);
  const shown = new Set([...Object.keys(stored ?? {}), ...fields.filter((f) => f.required || f.important || f.errors.length || f.name in values).map((f) => f.name), ...Object.keys(values)]);
  const options = (plugins.data ?? []).map((p): [string, string] => [p.class, `${p.class.split(".").pop()} (${p.type})`]).sort((a, b) => a[1].localeCompare(b[1]));
  function addOther() {
    if (other.trim()) setValues({ [other.trim()]: "", ...values });
    setOther("");
  }
  function setting(key: string) {
    const f = fields.find((f) => f.name == key), value = values[key] ?? "";
    return (
      <Field key={key} label={key} type={f?.password ? "password" : "text"} rows={value.includes("\n") ? 4 : undefined} value={value} onChange={set(key)}
        placeholder={f?.required ? "Required" : f?.default} suggestions={f?.choices.length ? f.choices : undefined} hint={(value && f?.errors[0]) || f?.doc} />
    );
  }
  return (
    <ChangeDialog route="connector/save" input={name && plugin ? input : null} title={stored ? "Edit settings" : "New connector"} verb={stored ? "Save" : "Create"} wide
      onDone={() => stored || go(["connectors", input.name])}>
      {plugins.error && <Failed error={plugins.error} />}
      <div class="pair settings-form">
        {!stored && <Field label="Name" value={name} onChange={set("name")} />}
        {!stored && <Select label="Plugin" value={plugin} onChange={(p) => setValues({ name, "connector.class": p })} options={[["", "Choose…"], ...options]} />}
        {[...shown].filter((key) => key != "name" && key != "connector.class").map(setting)}
      </div>
      {plugin && (
        <div class="row">
          <Field bare label="Another setting" placeholder="Another setting" suggestions={fields.map((f) => f.name).filter((key) => !shown.has(key))} value={other} onChange={setOther} onEnter={addOther} />
          <Button disabled={!other.trim()} onClick={addOther}>Add</Button>
        </div>
      )}
    </ChangeDialog>
  );
}
