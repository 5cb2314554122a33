// SPDX-License-Identifier: Apache-2.0

import { addTab, Empty, format, Loaded, Meter, Table, useView } from "../parts";
import type { MemoryPage } from "../types/brokers";

function MemoryUses({ memory: m, severity }: MemoryPage) {
  if (!m) return <Empty title="This broker does not report it">Only a running broker of Gregor does.</Empty>;
  return (
    <>
      <p class="dim">
        The process uses {format.bytes(m.inUse)} of its limit of {format.bytes(m.limit)} ({m.source}).
        From {format.bytes(m.threshold)} on it refuses new partitions, and then groups, producers and connections.
      </p>
      <Meter share={m.inUse / m.limit} severity={severity} />
      <Table label="Memory" rows={m.uses} columns={[
        { title: "Use", cell: (u) => u.name },
        { title: "Held", numeric: true, width: 112, cell: (u) => format.bytes(u.held) },
        { title: "Share", numeric: true, width: 112, cell: (u) => (u.share ? format.bytes(u.share) : <span class="dim">none</span>) },
        { title: "Waiting", numeric: true, width: 96, optional: true, cell: (u) => format.number(u.waiting) },
        { title: "Refused", numeric: true, width: 96, optional: true, cell: (u) => format.number(u.refused) },
      ]} />
    </>
  );
}

function Memory({ name }: { name: string }) {
  return <Loaded result={useView("broker/memory", { broker: Number(name) })}>{(page) => <MemoryUses {...page} />}</Loaded>;
}

addTab("brokers", { path: "memory", title: "Memory", order: 40, component: Memory });
