// SPDX-License-Identifier: Apache-2.0

import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { call, changeCount, loadSession, request, session, type Failure, type Input, type Route } from "../lib/api";
import { visible } from "../lib/format";
import type { Plan } from "../types/frame";
import { Button, Field } from "./controls";
import { closeDialog, Dialog } from "./overlays";
import { toast } from "./toast";
import { Failed, Loading, Notice } from "./states";
import { Table } from "./table";
import { Command, Name, type Children } from "./text";

export async function allowChanges(allow: boolean) {
  await call("session/changes", { allow }).then(loadSession).catch((failure) => toast(failure.message));
}

/** Offers the switch for changes while the session is view only. */
export function ViewOnlyNotice() {
  const { changesFor, changesNever } = session.use();
  if (changesFor) return null;
  if (changesNever) return <Notice>This console is configured to make no changes.</Notice>;
  return <Notice><span class="grow">The console is view only.</span><Button onClick={() => allowChanges(true)}>Allow changes for 30 minutes</Button></Notice>;
}

const figure = /^(none|[\d,.]+( \w?B)?)$/;

function PlanDetails({ plan }: { plan: Plan }) {
  const columns = plan.columns.map((title, i) => ({ title, wrap: true, numeric: i > 0 && plan.rows.every((row) => figure.test(row[i])), cell: (row: string[]) => <Name text={row[i]} /> }));
  return (
    <>
      <p>{visible(plan.summary)}</p>
      {plan.rows.length > 0 && <div class="scroll" tabIndex={0} role="group" aria-label="Details"><Table label="What changes" columns={columns} rows={plan.rows} /></div>}
      {plan.warning && <Notice severity="warning">{visible(plan.warning)}</Notice>}
      {plan.command && <Command text={plan.command} />}
    </>
  );
}

interface ChangeProps<R extends Route> extends Children {
  route: R;
  /** Null while the form is incomplete. */
  input: Input<R> | null;
  title: ComponentChildren;
  /** The text of the button. */
  verb: string;
  danger?: boolean;
  wide?: boolean;
  onDone?: (plan: Plan) => void;
}

/** A form, the server's plan for its current values, and the button that carries the plan out. */
export function ChangeDialog<R extends Route>({ route, input, title, verb, danger, wide, onDone, children }: ChangeProps<R>) {
  const [planned, setPlanned] = useState<{ of?: string; plan?: Plan; error?: Failure }>({});
  const [typed, setTyped] = useState(""), [busy, setBusy] = useState(false), [attempt, setAttempt] = useState(0);
  const of = JSON.stringify(input), { plan, error } = planned;
  useEffect(() => {
    if (!input) return setPlanned({});
    const abort = new AbortController();
    const ask = () => call(route, input, abort.signal).then((p) => setPlanned({ of, plan: p as Plan }), (error) => abort.signal.aborted || setPlanned({ of, error }));
    const timer = setTimeout(ask, planned.of ? 200 : 0);
    return () => { clearTimeout(timer); abort.abort(); };
  }, [of, attempt]);

  const ready = session.use().changesFor > 0 && plan && planned.of == of && (!plan.confirm || typed == plan.confirm) && !busy;
  async function apply() {
    if (!ready) return;
    setBusy(true);
    try {
      const done: Plan = await (await request(`${route}?${new URLSearchParams({ apply: typed })}`, input)).json();
      closeDialog();
      toast(visible(done.done));
      changeCount.set(changeCount.value + 1);
      onDone?.(done);
    } catch (failure) {
      setPlanned({ ...planned, error: failure as Failure });
      setBusy(false);
    }
  }

  const buttons = <><Button onClick={closeDialog}>Cancel</Button><Button submit kind={danger ? "danger" : "primary"} disabled={!ready}>{busy ? "Working…" : verb}</Button></>;
  return (
    <Dialog title={title} kind={wide ? "wide" : undefined} onSubmit={apply} buttons={buttons}>
      {children}
      {plan ? <PlanDetails plan={plan} /> : input && !error && <Loading />}
      {plan?.confirm && <Field label={`Type ${visible(plan.confirm)} to confirm`} value={typed} onChange={setTyped} />}
      {error && <Failed error={error} retry={plan || error.status == 400 ? undefined : () => setAttempt(attempt + 1)} />}
      <ViewOnlyNotice />
    </Dialog>
  );
}
