// SPDX-License-Identifier: Apache-2.0

import {
  addScreen, Dialog, Empty, Facts, format, Link, List, Loaded, Name, openDialog, Page, Time, Toggles, useCall, useParam,
} from "../parts";
import { stateColumn } from "../shared/columns";
import type { AuditRow } from "../types/audit";
import "./audit.css";

function Details(e: AuditRow) {
  const texts = Object.entries({ Principal: e.principal, Host: e.host, Client: e.client, Resource: e.resource, Detail: e.detail, Outcome: e.state, Error: e.error });
  return (
    <Dialog title={<Name text={e.request || "Audit record"} />} kind="drawer">
      <Facts items={[
        ["Time", <Time at={e.time} />],
        e.count > 1 && ["Repeated", <>{format.number(e.count)} times since <Time at={e.first} /></>],
        ...texts.filter(([, text]) => text).map(([title, text]): [string, string] => [title, format.visible(text)]),
      ]} />
    </Dialog>
  );
}

function Audit() {
  const [outcome, setOutcome] = useParam("outcome"), topic = useCall("audit/topic", {});
  const tools = <Toggles label="Outcome" value={outcome} onChange={setOutcome} options={[["succeeded", "Succeeded"], ["denied", "Denied"], ["failed", "Failed"]]} />;
  return (
    <Page title="Audit" note={topic.data && "up to 2,000 recent records"} actions={topic.data && <Link to={["topics", topic.data, "records"]}>Search and export all records</Link>}>
      <Loaded result={topic}>
        {() => (
          <List route="audit" input={{ outcome }} label="Audit records" sort="-time" filter="Filter by any text" tools={tools} empty={<Empty title="No recent records" />} columns={[
            { title: "Time", sort: "time", width: 152, optional: true, cell: (e) => <Time at={e.time} /> },
            { title: "Principal", sort: "principal", cell: (e) => <Name text={e.principal.replace(/^User:/, "") || format.unknown} /> },
            { title: "Request", sort: "request", cell: (e) => <button type="button" class="link request" onClick={() => openDialog(<Details {...e} />)}><Name text={e.request || "Details"} /></button> },
            { title: "Resource", sort: "resource", optional: true, cell: (e) => <Name text={e.resource} /> },
            { title: "Detail", sort: "detail", optional: true, cell: (e) => <Name text={e.detail} /> },
            { title: "Host", sort: "host", width: 128, optional: "wide", cell: (e) => <Name text={e.host} /> },
            { ...stateColumn, title: "Outcome", width: 144, cell: (e) => <>{stateColumn.cell(e)}{e.count > 1 && <span class="dim"> × {format.number(e.count)}</span>}</> },
          ]} />
        )}
      </Loaded>
    </Page>
  );
}

addScreen({ path: "audit", title: "Audit", order: 240, component: Audit });
