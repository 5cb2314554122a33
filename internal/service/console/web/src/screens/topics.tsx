// SPDX-License-Identifier: Apache-2.0

import {
  addScreen, addTab, Ago, Button, Empty, Failed, format, Link, List, Menu, Name, only, openDialog, Page, RegisteredTabs, State, Toggles, useParam, useView,
} from "../parts";
import { groupColumns, Rate, retention, stateColumn } from "../shared/columns";
import { IfComplete } from "../shared/incomplete";
import { Count } from "../shared/counts";
import { NoPins, PinButton, usePins } from "../shared/pins";
import { TrafficStrip } from "../shared/traffic";
import type { PartitionRow, ProducerRow, TopicRow } from "../types/topics";
import { CreateTopic, MoveReplicas, topicActions, Truncate } from "./topics_change";

/** The records are counted by offsets, so the number includes what compaction has removed, and the markers of transactions. */
const recordCount = (t: TopicRow) => (Number(t.records) > 0 ? "≤ " : "") + format.number(t.records);

function Topics() {
  const [show, setShow] = useParam("show"), pinned = usePins("topics");
  const empty = show == "pinned" ? <NoPins noun="topic" />
    : show ? <Empty title={show == "problems" ? "No topic has a problem" : "No internal topics yet"} />
    : <Empty title="No topics yet" command="gregor topic create orders">Topics that you may describe appear here.</Empty>;
  return (
    <Page title="Topics" note={<Count of="topics" />} actions={<Button kind="primary" onClick={() => openDialog(<CreateTopic />)}>New topic…</Button>}>
      <List route="topics" input={{ show, pinned }} label="Topics" sort="name" empty={empty}
        tools={<Toggles label="Show" value={show} onChange={setShow} options={[["pinned", "Pinned"], ["problems", "With problems"], ["internal", "Internal"]]} />}
        columns={[
          { title: "Name", sort: "name", cell: (t) => <Link to={["topics", t.name]} /> },
          { title: "Partitions", sort: "partitions", numeric: true, width: 88, optional: "wide", cell: (t) => format.number(t.partitions) },
          { title: "Records", sort: "records", numeric: true, width: 116, optional: true, cell: recordCount },
          { title: "Records/s", sort: "appended", numeric: true, width: 92, optional: true, cell: (t) => <span class={t.appended > 0 ? "" : "dim"}>{format.decimal(t.appended)}</span> },
          { title: "Written", sort: "written", numeric: true, width: 92, optional: "wide", cell: (t) => <Rate bytes={t.written} /> },
          { title: "Read", sort: "read", numeric: true, width: 88, optional: "widest", cell: (t) => <Rate bytes={t.read} /> },
          { title: "On disk", sort: "size", numeric: true, width: 96, cell: (t) => format.bytes(t.size) },
          { title: "Retention", sort: "retention", numeric: true, width: 96, optional: "wide", cell: retention },
          { title: "Groups", sort: "groups", numeric: true, width: 68, optional: "widest", cell: (t) => (t.groupsIsPartial ? "≥ " : "") + format.number(t.groups) },
          { ...stateColumn, width: 180 },
        ]} />
    </Page>
  );
}

function Topic({ path }: { path: string[] }) {
  const { data: t, error, retry } = useView("topic", { topic: path[0] });
  const link = useView("links/topic", { topic: path[0] }).data;
  const remote = useView("topic/remote", { topic: path[0] }).data?.bytes ?? -1;
  const owner = useView("topic/owner", { topic: path[0] }).data;
  const unfinished = useView("topic/unfinished", { topic: path[0] }).data ?? [];
  const note = t && [owner && `owned by ${owner}`, link && `read-only mirror of link ${link}`, format.counted(t.partitions, "partition"), format.counted(t.replicas, "replica"), Number(t.records) >= 0 && `${recordCount(t)} ${t.records == "1" ? "record" : "records"}`,
    t.size >= 0 && format.bytes(t.size) + (remote >= 0 ? " local" : " on disk"), remote >= 0 && `${format.bytes(remote)} remote`,
    t.appended > 0 && `${format.decimal(t.appended)} records/s`, t.written > 0 && `${format.byteRate(t.written)} written`];
  return (
    <Page title={<Name text={path[0]} />} note={note?.filter(Boolean).join(", ")}
      actions={t && <>{t.severity && <State severity={t.severity}>{t.state}</State>}<PinButton screen="topics" name={t.name} /><Menu title="Actions" items={topicActions(t)} /></>}>
      {unfinished.map((text) => <p class="dim">{format.visible(text)}</p>)}
      {error ? <Failed error={error} retry={retry} /> : <RegisteredTabs screen="topics" path={path} counts={{ groups: t?.groups }} />}
    </Page>
  );
}

const Replicas = (p: PartitionRow) => <>{p.replicas.map((id, i) => <>{i > 0 && ", "}{p.outOfSync.includes(id) ? <s class="dim" title="Out of sync">{id}</s> : id}</>)}</>;

function Partitions({ name: topic }: { name: string }) {
  const traffic = useView("topic/traffic", { topic }).data, latest = useView("topic/latest", { topic }).data;
  const remote = useView("topic/remote", { topic }).data, inStore = remote && remote.bytes >= 0 ? remote : undefined;
  const actions = (p: PartitionRow) => (
    <Menu dots title={`Actions for partition ${p.partition}`} items={[
      ["Move replicas…", () => openDialog(<MoveReplicas topic={topic} of={p} />)],
      ["Delete records…", () => openDialog(<Truncate topic={topic} partition={p.partition} />)],
    ]} />
  );
  return (
    <>
      {traffic && traffic.written.length > 1 && <TrafficStrip traffic={traffic} only={["written", "read"]} />}
      <List route="topic/partitions" input={{ topic }} label="Partitions" sort="partition" filter="Filter by number or state" empty={null} columns={[
        { title: "Partition", sort: "partition", width: 92, cell: (p) => p.partition },
        { title: "Leader", sort: "leader", width: 64, optional: true, cell: (p) => (p.leader < 0 ? format.unknown : <Link to={["brokers", p.leader]} />) },
        { title: "Replicas", width: 76, optional: true, cell: Replicas },
        { title: "First offset", sort: "start", numeric: true, width: 116, optional: "wide", cell: (p) => format.number(p.start) },
        { title: "End offset", sort: "end", numeric: true, width: 124, optional: true, cell: (p) => format.number(p.end) },
        { title: inStore ? "Local" : "On disk", sort: "size", numeric: true, width: 88, cell: (p) => format.bytes(p.size) },
        ...(inStore ? [{ title: "Remote", numeric: true, width: 88, cell: (p: PartitionRow) => format.bytes(inStore.partitions[p.partition] ?? -1) }] : []),
        { title: "Written", sort: "written", numeric: true, width: 92, optional: "wide", cell: (p) => <Rate bytes={p.written} /> },
        { title: "Last record", numeric: true, width: 96, optional: "wide", cell: (p) => <Ago at={latest?.[p.partition] ?? 0} /> },
        stateColumn,
        { title: "", width: 48, cell: actions },
      ]} />
    </>
  );
}

function Groups({ name: topic }: { name: string }) {
  return <List route="topic/groups" input={{ topic }} label="Groups" sort="id" columns={Object.values(groupColumns)} empty={<IfComplete list="groups"><Empty title="No group has offsets in this topic" /></IfComplete>} />;
}

function TransactionalID({ transactionalID: id, inTransaction }: ProducerRow) {
  return inTransaction ? <Link to={["transactions"]} params={only(id)}><Name text={id} /> (open)</Link> : <Name text={id || format.unknown} />;
}

function Producers({ name: topic }: { name: string }) {
  const empty = <Empty title="No producers are known">A producer appears with its first record. One that is not idempotent is listed only while it is connected.</Empty>;
  return (
    <List route="topic/producers" input={{ topic }} label="Producers" sort="-lastRecord" filter="Filter by client, user or id" empty={empty} columns={[
      { title: "Client", sort: "client", cell: (p) => (p.host ? <Name text={p.client || "not named"} /> : <span class="dim">Producer {p.producer}</span>) },
      { title: "Software", sort: "software", cell: (p) => <Name text={p.software || format.unknown} /> },
      { title: "User", sort: "user", optional: "wide", cell: (p) => <Name text={p.user || format.unknown} /> },
      { title: "Host", sort: "host", width: 128, optional: true, cell: (p) => <Name text={p.host || format.unknown} /> },
      { title: "Transactional id", sort: "transactionalID", optional: true, cell: TransactionalID },
      { title: "Producer id", sort: "producer", numeric: true, width: 104, optional: "wide", cell: (p) => (p.producer == "-1" ? format.unknown : p.producer) },
      { title: "Partitions", sort: "partitions", numeric: true, width: 96, optional: "wide", cell: (p) => format.number(p.partitions) },
      { title: "Last record", sort: "lastRecord", numeric: true, width: 128, cell: (p) => <Ago at={p.lastRecord} /> },
    ]} />
  );
}

addScreen({ path: "topics", title: "Topics", order: 20, key: "t", component: ({ path }) => (path[0] ? <Topic path={path} /> : <Topics />) });
addTab("topics", { path: "partitions", title: "Partitions", order: 20, component: Partitions });
addTab("topics", { path: "groups", title: "Groups", order: 30, component: Groups });
addTab("topics", { path: "producers", title: "Producers", order: 60, component: Producers });
