// SPDX-License-Identifier: Apache-2.0

import { render } from "preact";
import { useEffect, useErrorBoundary, useLayoutEffect } from "preact/hooks";
import {
  address, allowChanges, Button, connection, Dialog, Failed, format, href, Icon, Link, loadSession, logOut, logoutFailure, Menu, Name, Notice,
  openDialog, Overlays, Page, preferences, screens, Select, session, State, Time, useView, type Failure,
} from "../parts";
import { Counts } from "../shared/counts";
import { Incomplete } from "../shared/incomplete";
import type { Status } from "../types/frame";
import { FindDialog } from "./find";
import { KeysDialog, onShortcut } from "./keys";
import { Brand, Login } from "./login";
import { PreferencesDialog } from "./preferences";
import "./frame.css";

const currentScreen = () => screens.find((s) => s.path == address.value.path[0]);
const focusContent = () => document.querySelector("main")?.focus({ preventScroll: true });

function Navigation({ status }: { status?: Status }) {
  const { cluster, clusters } = session.value;
  return (
    <nav class="screens" aria-label="Main">
      <Brand />
      {clusters.length > 1 && <Select bare label="Cluster" value={cluster} options={clusters} onChange={(name) => location.assign(`../${encodeURIComponent(name)}/`)} />}
      {["", "Data in and out", "Cluster"].map((heading, group) =>
        screens.filter((s) => s.order && Math.floor(s.order / 100) == group).map((s, i) => (
          <>
            {heading && i == 0 && <p>{heading}</p>}
            <a href={href([s.path])} aria-current={s == currentScreen() ? "page" : undefined}>
              {s.title} {!!status?.counts[s.path] && <span class={s.path ? "" : "problem"}>{format.number(status.counts[s.path])}</span>}
            </a>
          </>
        )))}
    </nav>
  );
}

function ChangesSwitch() {
  const current = session.use(), { changesFor, changesNever } = current;
  useEffect(() => {
    const timer = changesFor && setTimeout(() => session.set({ ...current, changesFor: 0 }), changesFor);
    return () => clearTimeout(timer);
  }, [current]);
  if (changesNever) return <span class="dim">View only</span>;
  return changesFor
    ? <Menu title={<State severity="warning">Changes<span class="optional"> allowed</span></State>} items={[["Return to view only", () => allowChanges(false)]]} />
    : <Menu title="View only" items={[["Allow changes for 30 minutes", () => allowChanges(true)]]} />;
}

/** Fills {topic}, {group} and {broker} with the one whose page is open, and {cluster}. */
function dashboardURL() {
  const { metricsURL, cluster } = session.value, [screen, name = ""] = address.value.path;
  return metricsURL.replace(/\{(cluster|topic|group|broker)\}/g, (_, what) => encodeURIComponent(what == "cluster" ? cluster : screen == `${what}s` ? name : ""));
}

function Header({ status, stale }: { status?: Status; stale: boolean }) {
  const { user, login, metricsURL } = session.value;
  return (
    <header class="top">
      <Button label="Menu" onClick={() => openDialog(<Dialog title="Menu" kind="drawer"><Navigation status={status} /></Dialog>)}><Icon name="menu" /></Button>
      <button class="find" onClick={() => openDialog(<FindDialog />)}>
        <span>Find<span class="optional"> a topic, group, user or key</span></span><kbd class="optional">/</kbd>
      </button>
      <span class="optional">{stale ? <State severity="warning">Not live</State> : status && <State>Live</State>}</span>
      <ChangesSwitch />
      <Menu title={<Name text={user.replace(/^User:/, "") || "More"} />} items={[
        ["Preferences…", () => openDialog(<PreferencesDialog />)],
        ["Keyboard shortcuts", () => openDialog(<KeysDialog />)],
        !!metricsURL && ["Dashboards", () => open(dashboardURL(), "_blank", "noopener")],
        ["Licences", () => open("licenses.txt")],
        login.length > 0 && ["Log out", logOut],
      ]} />
    </header>
  );
}

function Content() {
  const screen = currentScreen(), { path } = address.use(), [error, retry] = useErrorBoundary((e) => console.error(e));
  if (error) return <Page title="This page failed"><Failed error={{ status: 0, message: String(error) }} retry={retry} /></Page>;
  return screen ? <screen.component path={path.slice(1)} /> : <Page title="There is no such page"><Link to={[]}>Go to the overview</Link></Page>;
}

function Frame() {
  const { path } = address.use(), { lost, at, reason } = connection.use(), status = useView("status", {}).data, failedLogout = logoutFailure.use();
  const problems = status?.counts[""], stale = lost || !!status?.staleSince, place = href(path.slice(0, 2));
  document.title = [problems && format.counted(problems, "problem"), format.visible(path[1] ?? "") || currentScreen()?.title, session.value.cluster].filter(Boolean).join(" · ");
  useLayoutEffect(() => () => { scrollTo(0, 0); focusContent(); }, [place]);
  useEffect(() => {
    addEventListener("keydown", onShortcut);
    return () => removeEventListener("keydown", onShortcut);
  }, []);
  return (
    <div class="app">
      <button class="button skip" onClick={focusContent}>Skip to content</button>
      <div class="side"><Navigation status={status} /></div>
      <div>
        <Header status={status} stale={stale} />
        <main tabIndex={-1} class={stale ? "stale" : ""}>
          {failedLogout && <Failed error={failedLogout} />}
          {stale && <Notice severity="warning"><span>Last data <Time at={lost ? at : status!.staleSince} />. {reason || `The ${lost ? "console's server" : "cluster"} does not respond.`} Trying again.</span></Notice>}
          {!stale && status?.notice && <Notice>{status.notice}</Notice>}
          <Counts.Provider value={status?.counts}>
            <Incomplete.Provider value={status?.incomplete}><Content key={place + preferences.use().utc} /></Incomplete.Provider>
          </Counts.Provider>
        </main>
      </div>
      <Overlays />
    </div>
  );
}

function App() {
  const { user, login } = session.use();
  document.documentElement.style.colorScheme = preferences.use().scheme;
  return login.length && !user ? <Login /> : <Frame key={user} />;
}

export function start() {
  const root = document.getElementById("app")!;
  loadSession().then(
    () => render(<App />, root),
    (error: Failure) => render(<main class="login"><h1>Gregor</h1><Failed error={error} retry={start} /></main>, root),
  );
}
