// SPDX-License-Identifier: Apache-2.0

import { addScreen, Button, Command, Empty, format, Link, Loaded, openDialog, Page, Section, Stat, Table, Time, useView } from "../parts";
import { Causes } from "../shared/causes";
import { brokerColumns, groupColumns } from "../shared/columns";
import { IfComplete } from "../shared/incomplete";
import { TrafficStrip } from "../shared/traffic";
import type { Overview } from "../types/overview";
import { CreateTopic } from "./topics_change";
import "./overview.css";

function leadersText({ partitions, leaderless, unreachable, causes }: Overview) {
  const faults = [
    leaderless > 0 && `${format.counted(leaderless, "partition has", "partitions have")} no leader. `,
    unreachable > 0 && `${format.counted(unreachable, "partition has", "partitions have")} a leader that does not respond. `,
    // Without a controller the metadata keeps naming leaders, whether they run or not.
    causes.some((c) => c.kind == "no_majority") && "No leader can be elected. ",
  ].filter(Boolean).join("");
  return faults || (partitions > 1 ? `All ${format.number(partitions)} partitions have a leader. ` : "");
}

function Verdict(o: Overview) {
  const { problems, warnings, partitions, lost } = o;
  const heading = problems ? `${format.counted(problems, "problem needs", "problems need")} action` : lost > 0 ? "Records were lost"
    : warnings ? `No problems, ${format.counted(warnings, "warning")}` : "No problems";
  return (
    <div>
      <h1>{heading}</h1>
      <p class="dim">
        {(o.topics > 0 || problems > 0) && leadersText(o)}
        {!o.topics && <>There are no <Link to={["topics"]}>topics</Link> yet. </>}
        {lost > 0 ? `${format.counted(lost, "record is", "records are")} lost.` : lost == 0 && partitions > 0 && o.topics > 0 && !o.unreachable && "No broker reports lost records."}
      </p>
    </div>
  );
}

const stepTitles = ["Create a topic", "Write a record", "Read it"];

function FirstSteps({ bootstrap, firstSteps }: Overview) {
  return (
    <Section title="Get started">
      <div class="card first-steps">
        <h3>Connect a Kafka client</h3>
        <div>
          {bootstrap.map(({ servers, protocol }) => (
            <div class="row"><Command text={`bootstrap.servers=${servers}`} />{protocol && protocol != "PLAINTEXT" && <Command text={`security.protocol=${protocol}`} />}</div>
          ))}
        </div>
        {firstSteps.map((command, i) => (
          <>
            <h3>{i + 1}. {stepTitles[i]}</h3>
            <div class="row"><Command text={command} />{i == 0 && <Button onClick={() => openDialog(<CreateTopic />)}>New topic…</Button>}</div>
          </>
        ))}
      </div>
    </Section>
  );
}

function Content(o: Overview) {
  const { traffic, causes } = o, { name, lag, wait, state } = groupColumns;
  const mark = traffic && traffic.written.length > 1 && !causes[0]?.sinceBefore && causes[0]?.since > traffic.end - (traffic.written.length - 1) * traffic.step ? causes[0].since : 0;
  return (
    <>
      <Verdict {...o} />
      {causes.length > 0 && <Section title="Causes" note={causes.length < o.problems + o.warnings ? `the worst ${causes.length}` : "worst first"}><Causes causes={causes} /></Section>}
      {o.firstSteps.length > 0 && <FirstSteps {...o} />}
      {!o.problems && o.limits.length > 0 && (
        <Section title="Next limits">
          <div class="card strip">{o.limits.map((l) => <Stat {...l} />)}</div>
        </Section>
      )}
      {traffic && (
        <Section title="Traffic" note={<>{o.reports ? "last hour" : "since the console was opened"}{mark > 0 && <>; the dashed line is <Time at={mark} precision="minute" />, when the first cause began</>}</>}>
          <TrafficStrip traffic={traffic} mark={mark} only={o.reports ? undefined : ["written"]} />
        </Section>
      )}
      <div class={traffic ? "columns" : ""}>
        <Section title="Groups that fall behind" note={o.groupsBehind > 0 && <Link to={["groups"]} params={{ show: "behind" }}>{format.number(o.groupsBehind)} of {format.number(o.groups)}</Link>}>
          <Table label="Groups that fall behind" rows={o.behind} columns={[name, lag, wait, { ...state, title: "Why", wrap: true, long: false }]} empty={<IfComplete list="groups"><Empty title={o.groups ? "No group is known to be behind" : "No groups yet"} /></IfComplete>} />
        </Section>
        {traffic && <Section title="Brokers" note={o.controller >= 0 && `controller: ${o.controller}`}><Table label="Brokers" rows={o.brokers} columns={Object.values(brokerColumns)} /></Section>}
      </div>
      {!o.firstSteps.length && o.bootstrap.length > 0 && <small>Clients connect to {o.bootstrap.map((b, i) => <>{i > 0 && " or "}<code class="servers">{format.visible(b.servers)}</code>{b.protocol && ` (${b.protocol})`}</>)}.</small>}
      {!traffic && <small>Brokers, disks and traffic are left out, because they need the permission Describe on the cluster.</small>}
      {traffic && !o.reports && <small>These brokers send no activity reports, which only Gregor does, to users who may describe the cluster. Read rates, latency, damaged records, certificates, authentication and throttling are not checked.</small>}
    </>
  );
}

function OverviewScreen() {
  const result = useView("overview", {});
  return <>{result.error && <Page title="The cluster does not respond" />}<Loaded result={result}>{(o) => <Content {...o} />}</Loaded></>;
}

addScreen({ path: "", title: "Overview", order: 10, key: "o", component: OverviewScreen });
