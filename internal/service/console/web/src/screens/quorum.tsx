// SPDX-License-Identifier: Apache-2.0

import type { ComponentType } from "preact";
import { addForm, addScreen, Ago, Button, ChangeDialog, Empty, format, Loaded, Notice, openDialog, Page, Section, Stat, Table, useView, type Column } from "../parts";
import { stateColumn } from "../shared/columns";
import type { QuorumPage, QuorumRow } from "../types/quorum";

const Promote = ({ node }: { node: number }) => <ChangeDialog route="quorum/promote" input={{ node }} title={`Make node ${node} a voter`} verb="Promote" />;
const Remove = ({ node }: { node: number }) => <ChangeDialog route="quorum/remove" input={{ node }} title={`Remove voter ${node}`} verb="Remove" danger />;
const Resign = ({ node }: { node: number }) => <ChangeDialog route="quorum/resign" input={{ node }} title="Change the leader" verb="Hand over" />;

const columns = (action: string, Form: ComponentType<{ node: number }>): Column<QuorumRow>[] => [
  { title: "Node", width: 76, cell: (r) => r.node },
  stateColumn,
  { title: "Directory id", optional: "wide", cell: (r) => <code>{r.directory}</code> },
  { title: "Log end", numeric: true, width: 120, optional: true, cell: (r) => format.number(r.end) },
  { title: "Lag", numeric: true, width: 80, cell: (r) => format.number(r.lag) },
  { title: "Last contact", numeric: true, width: 128, optional: true, cell: (r) => <Ago at={r.lastContact} /> },
  { title: "", width: 128, cell: (r) => <Button kind="small" onClick={() => openDialog(<Form node={r.node} />)}>{action}</Button> },
];

function Summary({ leader, epoch, highWatermark }: QuorumPage) {
  const end = useView("quorum/snapshot", {}).data ?? "-1";
  const since = end == "-1" ? "not reported" : end == "0" ? "the leader has the whole log" : `${format.counted(Math.max(Number(highWatermark) - Number(end), 0), "record")} since`;
  return (
    <div class="card strip">
      <Stat title="Leader" value={`Node ${leader}`} detail={`in epoch ${epoch}`} />
      <Stat title="Metadata log" value={format.number(highWatermark)} detail="records are committed" />
      <Stat title="Last snapshot" value={end == "0" ? "None yet" : format.number(end)} detail={since} />
    </div>
  );
}

function Replicas(q: QuorumPage) {
  const margin = q.tolerates > 0 ? `${q.tolerates} of ${q.voters.length} may fail` : "the next failure stops changes of metadata";
  return (
    <>
      {q.leaderless ? <Notice severity="problem">No controller is active. More than half of the voters must run and reach each other.</Notice> : <Summary {...q} />}
      <Section title="Voters" note={!q.leaderless && margin}>
        <Table label="Voters" rows={q.voters} columns={columns("Remove…", Remove)} empty={<Empty title="Only an active controller lists the voters" />} />
      </Section>
      <Section title="Observers" note="follow the metadata log without a vote">
        <Table label="Observers" rows={q.observers} columns={columns("Promote…", Promote)} empty={<Empty title="No observers" />} />
      </Section>
    </>
  );
}

function Quorum() {
  const result = useView("quorum", {}), q = result.data;
  return (
    <Page title="Quorum" actions={q && !q.leaderless && q.voters.length > 1 && <Button onClick={() => openDialog(<Resign node={q.leader} />)}>Change the leader…</Button>}>
      <Loaded result={result}>{(q) => <Replicas {...q} />}</Loaded>
    </Page>
  );
}

addForm("promote", Promote);
addScreen({ path: "quorum", title: "Quorum", order: 220, key: "q", component: Quorum });
