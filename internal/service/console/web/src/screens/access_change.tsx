// SPDX-License-Identifier: Apache-2.0

import { useState } from "preact/hooks";
import {
  ChangeDialog, Checkbox, Field, Select,
} from "../parts";
import type { AclForm, QuotaRow } from "../types/access";

const configs = ["describe-configs", "alter-configs"];

export const operationsOf: Record<string, string[]> = {
  topic: ["read", "write", "describe", "create", "delete", "alter", ...configs],
  group: ["read", "describe", "delete", ...configs],
  "transactional-id": ["write", "describe", "two-phase-commit"],
  cluster: ["describe", "alter", "create", ...configs, "cluster-action", "idempotent-write"],
};

export const quotaUnits: Record<string, string> = {
  producer_byte_rate: "bytes/s", consumer_byte_rate: "bytes/s", request_percentage: "% of a thread",
  controller_mutation_rate: "partitions/s", connection_creation_rate: "connections/s",
};

export function SaveUser({ user }: { user?: string }) {
  const [name, setName] = useState(""), [password, setPassword] = useState(""), input = { name: user ?? name.trim(), password, exists: !!user };
  return (
    <ChangeDialog route="user/save" input={input.name && password ? input : null} title={user ? "Change the password" : "New user"} verb={user ? "Save" : "Add"}>
      {!user && <Field label="Name" value={name} onChange={setName} />}
      <Field label="Password" type="password" autocomplete="new-password" value={password} onChange={setPassword} />
    </ChangeDialog>
  );
}

/** With role, the principal is the name of a role. */
export function Grant({ role, ...initial }: Partial<AclForm> & { role?: boolean }) {
  const [f, setForm] = useState<AclForm>({ principal: "", resource: "topic", name: "", host: "", operations: [], deny: false, ...initial });
  const set = (part: Partial<AclForm>) => setForm((old) => ({ ...old, ...part })), named = f.resource != "cluster";
  const input = f.principal && (f.name || !named) && f.operations.length ? { ...f, principal: (role ? "Role:" : "") + f.principal.trim() } : null;
  return (
    <ChangeDialog route="acl/add" input={input} title={role ? "Grant to a role" : "Add ACLs"} verb={f.deny ? "Deny" : "Grant"} wide>
      <div class="pair">
        <Field label={role ? "Role" : "Principal"} placeholder={role ? "" : "alice, Group:finance or *"} value={f.principal} onChange={(principal) => set({ principal })} />
        <Field label="From host" placeholder="Any" value={f.host} onChange={(host) => set({ host })} />
        <Select label="Resource" value={f.resource} onChange={(resource) => set({ resource, operations: [] })} options={Object.keys(operationsOf)} />
        {named && <Field label="Name" placeholder="orders, orders* or *" value={f.name} onChange={(name) => set({ name })} />}
      </div>
      <fieldset class="operations">
        <legend>Operations</legend>
        {[...operationsOf[f.resource], "all"].map((op) => (
          <Checkbox label={op} value={f.operations.includes(op)} onChange={(on) => set({ operations: on ? [...f.operations, op] : f.operations.filter((o) => o != op) })} />
        ))}
      </fieldset>
      <Checkbox label="Deny instead of allow" value={f.deny} onChange={(deny) => set({ deny })} />
    </ChangeDialog>
  );
}

export function Assign({ role }: { role: string }) {
  const [principal, setPrincipal] = useState("");
  return (
    <ChangeDialog route="acl/add" input={principal ? { principal, resource: "user", name: `Role:${role}`, operations: ["all"] } : null} title="Assign the role" verb="Assign">
      <Field label="Principal" placeholder="alice or Group:finance" value={principal} onChange={setPrincipal} />
    </ChangeDialog>
  );
}

export function SetQuota({ of }: { of?: QuotaRow }) {
  const [quota, setQuota] = useState(of?.quota ?? "producer_byte_rate"), [value, setValue] = useState(String(of?.value ?? "")), [names, setNames] = useState<Record<string, string>>({});
  const kinds = quota == "connection_creation_rate" ? [["ip", "IP address"]] : [["user", "User"], ["client-id", "Client id"]];
  const entity = of?.entity ?? Object.fromEntries(kinds.map(([k]) => [k, names[k]?.trim()]).filter(([, name]) => name).map(([k, name]) => [k, name == "*" ? null : name]));
  return (
    <ChangeDialog route="quota/set" input={value && Object.keys(entity).length ? { entity, quota, value } : null} title="Set a quota" verb="Save">
      {!of && <Select label="Quota" value={quota} onChange={setQuota} options={Object.keys(quotaUnits)} />}
      {!of && <div class="pair">{kinds.map(([k, label]) => <Field label={label} placeholder="One, or * for each" value={names[k] ?? ""} onChange={(name) => setNames({ ...names, [k]: name })} />)}</div>}
      <Field label={`Limit in ${quotaUnits[quota]}`} value={value} onChange={setValue} />
    </ChangeDialog>
  );
}
