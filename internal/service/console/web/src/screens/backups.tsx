// SPDX-License-Identifier: Apache-2.0

import { addScreen, Empty, format, Loaded, Notice, Page, Section, Stat, Table, Time, useView, type Column } from "../parts";
import { stateColumn } from "../shared/columns";
import type { BackupsPage, PointRow } from "../types/backups";

const columns: Column<PointRow>[] = [
  { title: "Point", width: 84, cell: (p) => p.number },
  stateColumn,
  { title: "Taken", width: 200, cell: (p) => <Time at={p.taken} /> },
  { title: "Topics", numeric: true, width: 88, optional: true, cell: (p) => format.number(p.topics) },
  { title: "Partitions", numeric: true, width: 104, optional: true, cell: (p) => format.number(p.partitions) },
  { title: "Size", numeric: true, width: 96, optional: true, cell: (p) => format.bytes(p.bytes) },
  { title: "Problem", optional: "wide", cell: (p) => <span title={p.problem}>{format.visible(p.problem)}</span> },
];

function Points(b: BackupsPage) {
  if (!b.enabled && !b.kept && !b.restore && !b.taking) {
    return <Empty title="Backups are off">They need gregor.tier.url and gregor.backup.enable=true on all brokers.</Empty>;
  }
  const schedule = !b.enabled ? "Off" : b.interval ? `Every ${format.duration(b.interval)}` : "On request";
  return (
    <>
      {b.restore && <Notice>{format.visible(b.restore)}</Notice>}
      {b.taking && <Notice>{b.taking}</Notice>}
      {b.failure && <Notice severity="warning">The last point has failed: {format.visible(b.failure)}</Notice>}
      <div class="card strip">
        <Stat title="Newest complete point" value={b.newest > 0 ? format.time(b.newest) : "None"} detail="a restore loses what came later" />
        <Stat title="Schedule" value={schedule} detail={`points are kept for ${format.duration(b.retention)}`} />
      </div>
      <Section title="Points" note={`${format.number(b.kept)} of cluster ${b.cluster}`}>
        <Table label="Backup points" rows={b.points} columns={columns} empty={<Empty title="No points yet" command="gregor backup now" />} />
      </Section>
    </>
  );
}

function Backups() {
  return <Page title="Backups"><Loaded result={useView("backups", {})}>{(b) => <Points {...b} />}</Loaded></Page>;
}

addScreen({ path: "backups", title: "Backups", order: 225, component: Backups });
