// SPDX-License-Identifier: Apache-2.0

import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { call, changeCount, loadSession, request, session, type Failure, type Input, type Route } from "../lib/api";
import { visible } from "../lib/format";
import { preferences } from "../lib/store";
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

/** The zone in which the page shows times. A typed time is in the same. */
export const shownZone = () => (preferences.value.utc ? "UTC" : Intl.DateTimeFormat().resolvedOptions().timeZone);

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
  /** What to say if the response to the click is lost. */
  unanswered?: string;
  onDone?: (plan: Plan) => void;
}

/** Enter in a field would apply a plan that nobody has asked for yet. Only the confirmation takes it for a click. */
function keepEnterInField(e: KeyboardEvent) {
  if (e.key == "Enter" && (e.target as HTMLElement).matches("input, select")) e.preventDefault();
}

/** A failure without a message of the server: the request may have arrived all the same. */
const isLost = (failure: Failure) => !failure.status || (failure.status >= 500 && failure.command === undefined);

/**
 * A form, the server's plan for its current values, and the button that carries the plan out. The click sends the plan's ticket, with
 * which the server applies that plan or nothing. After a failed click the dialog shows a new plan.
 */
export function ChangeDialog<R extends Route>({ route, input, title, verb, danger, wide, unanswered, onDone, children }: ChangeProps<R>) {
  const [planned, setPlanned] = useState<{ of?: string; plan?: Plan; error?: Failure }>({});
  const [failed, setFailed] = useState<{ of: string; error: Failure }>();
  const [typed, setTyped] = useState(""), [busy, setBusy] = useState(false), [attempt, setAttempt] = useState(0);
  const of = JSON.stringify(input), { plan, error } = planned;
  useEffect(() => {
    if (!input) return setPlanned({});
    const abort = new AbortController();
    const ask = () => call(route, input, abort.signal).then((p) => setPlanned({ of, plan: p as Plan }), (error) => abort.signal.aborted || setPlanned({ of, error }));
    const timer = setTimeout(ask, planned.of ? 200 : 0);
    return () => { clearTimeout(timer); abort.abort(); };
  }, [of, attempt]);

  const ready = session.use().changesFor > 0 && plan?.ticket && planned.of == of && (!plan.confirm || typed == plan.confirm) && !busy;
  async function apply() {
    if (!ready) return;
    setBusy(true);
    setFailed(undefined);
    try {
      // The response begins before the change does (route/click.go), so its body may be a failure. Even that may have changed something.
      const done: Plan | Failure = await request(`${route}?${new URLSearchParams({ apply: typed })}`, { ...input, ticket: plan.ticket })
        .then((response) => response.json()).finally(() => changeCount.set(changeCount.value + 1));
      if ("status" in done) throw done;
      closeDialog();
      toast(visible(done.done));
      onDone?.(done);
    } catch (thrown) {
      const failure = thrown as Failure, message = unanswered ?? "No response arrived, so the change may have been made. Check that before you repeat it.";
      setFailed({ of, error: isLost(failure) ? { status: 0, message } : failure });
      setPlanned({ of });
      setTyped("");
      setAttempt(attempt + 1);
      setBusy(false);
    }
  }

  const buttons = <><Button onClick={closeDialog}>Cancel</Button><Button submit kind={danger ? "danger" : "primary"} disabled={!ready}>{busy ? "Working…" : verb}</Button></>;
  return (
    <Dialog title={title} kind={wide ? "wide" : undefined} onSubmit={apply} buttons={buttons}>
      <div style={{ display: "contents" }} onKeyDown={keepEnterInField} onKeyPress={keepEnterInField}>
        {children}
        {failed?.of == of && failed.error.message != error?.message && <Failed error={failed.error} />}
        {plan ? <PlanDetails plan={plan} /> : input && !error && <Loading />}
        {plan?.confirm && <Field label={`Type ${visible(plan.confirm)} to confirm`} value={typed} onChange={setTyped} onEnter={apply} />}
        {error && <Failed error={error} retry={error.status == 400 ? undefined : () => setAttempt(attempt + 1)} />}
        <ViewOnlyNotice />
      </div>
    </Dialog>
  );
}
