// SPDX-License-Identifier: Apache-2.0

import { addForm, addScreen, Button, ChangeDialog, Empty, format, Link, List, Name, openDialog, Page } from "../parts";
import { stateColumn } from "../shared/columns";
import { IfComplete } from "../shared/incomplete";
import type { TransactionName } from "../types/transactions";

const Abort = (target: TransactionName) => <ChangeDialog route="transaction/abort" input={target} title="Abort the transaction" verb="Abort" danger />;

const links = (screen: string, names: string[]) => (names.length ? names.map((name, i) => <>{i > 0 && ", "}<Link to={[screen, name]} /></>) : format.unknown);

function Transactions() {
  const empty = <Empty title="No transaction is open" command="gregor txn list --all">This command also lists the ids whose last transaction has ended.</Empty>;
  return (
    <Page title="Transactions" note="that are open now">
      <List route="transactions" label="Transactions" sort="-open" filter="Filter by id, client or topic" empty={<IfComplete list="transactions">{empty}</IfComplete>} columns={[
        { title: "Transactional id", sort: "name", cell: (t) => <Name text={t.name} /> },
        { ...stateColumn, width: 152 },
        { title: "Open for", sort: "open", numeric: true, width: 96, optional: true, cell: (t) => <span title={`Timeout: ${format.duration(t.timeout)}`}>{format.duration(t.open)}</span> },
        { title: "Partitions", sort: "partitions", numeric: true, width: 84, optional: "wide", cell: (t) => format.number(t.partitions) },
        { title: "Client", sort: "client", optional: "wide", cell: (t) => <Name text={t.client || format.unknown} /> },
        { title: "Topics", width: 128, optional: true, cell: (t) => links("topics", t.topics) },
        { title: "Waiting groups", width: 128, optional: true, cell: (t) => links("groups", t.waiting) },
        { title: "", width: 88, cell: (t) => <Button kind="small" onClick={() => openDialog(<Abort {...t.target} />)}>Abort…</Button> },
      ]} />
    </Page>
  );
}

addForm("abort", Abort);
addScreen({ path: "transactions", title: "Transactions", order: 40, key: "x", component: Transactions });
