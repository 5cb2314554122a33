// SPDX-License-Identifier: Apache-2.0

import { useState } from "preact/hooks";
import {
  addScreen, addTab, Button, ChangeDialog, Empty, Failed, Field, format, go, Link, List, Loaded, Menu, Name, openDialog, Page, Section,
  Select, Toolbar, useCall, useParam, useView,
} from "../parts";
import { Listing } from "../shared/listing";
import type { SubjectDetail } from "../types/schemas";

const formats: Record<string, string> = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" };

/** Avro and JSON Schema are JSON, while a Protobuf schema begins with a word or a comment. */
const readable = (schema: string) => (/^\s*[{["]/.test(schema) ? format.unescaped(schema) : schema);

function Register({ from = {} }: { from?: Partial<SubjectDetail> }) {
  const [name, setName] = useState(from.subject ?? ""), [schemaType, setType] = useState(from.schemaType ?? "AVRO"), [schema, setSchema] = useState(from.schema ?? "");
  const subject = name.trim(), input = subject && schema ? { subject, schemaType, schema, references: from.references } : null;
  return (
    <ChangeDialog route="schema/register" input={input} title="Register a schema" verb="Register" wide onDone={() => go(["schemas", subject])}>
      <div class="pair">
        <Field label="Subject" placeholder="Such as orders-value" value={name} onChange={setName} />
        <Select label="Format" value={schemaType} onChange={setType} options={Object.entries(formats)} />
      </div>
      <Field label="Schema" mono rows={14} value={schema} onChange={setSchema} />
    </ChangeDialog>
  );
}

function Compatibility({ subject, compatibilityLevel }: SubjectDetail) {
  const [level, setLevel] = useState(compatibilityLevel), levels = ["BACKWARD", "FORWARD", "FULL"].flatMap((l) => [l, `${l}_TRANSITIVE`]);
  return (
    <ChangeDialog route="schema/compatibility" input={level == compatibilityLevel ? null : { subject, level }} title="Set compatibility" verb="Save">
      <Select label="Level" value={level} onChange={setLevel} options={[...levels, "NONE"]}
        hint="Backward: the new schema reads old records. Forward: the old schema reads new records. Transitive: with all earlier versions." />
    </ChangeDialog>
  );
}

function Subjects() {
  const empty = <Empty title="No schemas yet">A producer's serializer registers its schema with the first record.</Empty>;
  return (
    <Page title="Schemas" actions={<Button kind="primary" onClick={() => openDialog(<Register />)}>New schema…</Button>}>
      <List route="schemas" label="Subjects" sort="subject" empty={empty} columns={[
        { title: "Subject", sort: "subject", cell: (s) => <Link to={["schemas", s.subject]} /> },
        { title: "Topic", sort: "topic", optional: true, cell: (s) => (s.topic ? <Link to={["topics", s.topic]} /> : format.unknown) },
        { title: "Format", sort: "schemaType", width: 140, cell: (s) => formats[s.schemaType] },
        { title: "Version", sort: "version", numeric: true, width: 96, cell: (s) => s.version },
        { title: "Schema id", sort: "id", numeric: true, width: 112, optional: true, cell: (s) => s.id },
      ]} />
    </Page>
  );
}

const summary = (s: SubjectDetail) => `${formats[s.schemaType]}, version ${s.version}, id ${s.id}, compatibility ${s.compatibilityLevel}`;

function Subject({ subject }: { subject: string }) {
  const [version, setVersion] = useParam("version"), [compare, setCompare] = useParam("compare");
  const result = useView("schema", { subject, version: Number(version) }), other = useCall("schema", compare ? { subject, version: Number(compare) } : null), s = result.data;
  const remove = (title: string, version: number) =>
    openDialog(<ChangeDialog route="schema/delete" input={{ subject, version }} title={title} verb="Delete" danger onDone={() => go(["schemas"])} />);
  const options = (word: string) => s!.versions.map((v): [string, string] => [String(v), `${word} ${v}`]).reverse();
  const actions = s && (
    <>
      <Menu title="Actions" items={[
        ["Set compatibility…", () => openDialog(<Compatibility {...s} />)],
        ["Delete this version…", () => remove("Delete the version", s.version)],
        ["Delete the subject…", () => remove("Delete the subject", 0)],
      ]} />
      <Button kind="primary" onClick={() => openDialog(<Register from={s} />)}>New version…</Button>
    </>
  );
  return (
    <Page title={<Name text={subject} />} note={s && summary(s)} actions={actions}>
      <Loaded result={result}>
        {(s) => (
          <div class="stack">
            <Toolbar>
              <Select bare label="Version" value={String(s.version)} onChange={setVersion} options={options("Version")} />
              {s.versions.length > 1 && <Select bare label="Compare" value={compare} onChange={setCompare} options={[["", "Compare with…"], ...options("Changes from version")]} />}
              {s.topic && <Link to={["topics", s.topic]}>Topic {s.topic}</Link>}
              {s.references.map((r) => <Link to={["schemas", r.subject]} params={{ version: r.version }}>Imports <Name text={r.name} /></Link>)}
            </Toolbar>
            {compare && other.error && <Failed error={other.error} />}
            <Listing text={readable(s.schema)} before={compare && other.data && readable(other.data.schema)} />
          </div>
        )}
      </Loaded>
    </Page>
  );
}

function TopicSchemas({ name }: { name: string }) {
  const value = useView("schema", { subject: `${name}-value` }), key = useView("schema", { subject: `${name}-key` });
  const section = (title: string, subject: string, result: typeof key) => (
    <Section title={title} note={result.data && summary(result.data)} actions={result.data && <Link to={["schemas", subject]}>All versions</Link>}>
      {result.error?.status == 404
        ? <div class="card"><Empty title={`There is no subject ${subject}`}><Button onClick={() => openDialog(<Register from={{ subject }} />)}>Register a schema…</Button></Empty></div>
        : <Loaded result={result}>{(s) => <Listing text={readable(s.schema)} />}</Loaded>}
    </Section>
  );
  return value.error?.status == 501 ? <Failed error={value.error} /> : <>{section("Value", `${name}-value`, value)}{section("Key", `${name}-key`, key)}</>;
}

addScreen({ path: "schemas", title: "Schemas", order: 120, key: "s", component: ({ path }) => (path[0] ? <Subject subject={path[0]} /> : <Subjects />) });
addTab("topics", { path: "schema", title: "Schema", order: 50, component: TopicSchemas });
