// SPDX-License-Identifier: Apache-2.0
// Sends page views and gregor(type, data) to the collector that has served this script.
(() => {
  const script = document.currentScript, base = new URL("events/", script.src), store = "gregor " + base;
  const id = () => Array.from(crypto.getRandomValues(new Uint32Array(4)), n => n.toString(16).padStart(8, "0")).join("");
  let queue = [], failed = [], session = id(), left, viewed;
  try { session = sessionStorage.gregor ||= session; } catch {}

  // Events are [type, JSON]. Those that failed wait in localStorage, or in memory if it is blocked.
  const takeFailed = () => {
    try { failed.push(...JSON.parse(localStorage[store] || "[]")); delete localStorage[store]; } catch {}
    return failed.splice(0);
  };
  const keep = events => {
    failed = takeFailed().concat(events).slice(-500);
    try { localStorage[store] = JSON.stringify(failed); failed = []; } catch {}
  };

  const send = events => {
    const url = base + encodeURIComponent(events[0][0]), body = events.map(e => e[1]).join("\n");
    if (left) return navigator.sendBeacon(url, body) || keep(events);
    return fetch(url, { method: "POST", body, credentials: "omit", keepalive: body.length < 2e4 }).then(({ status }) => {
      if (status > 499 || status == 429 || status == 408) keep(events);
      else if (status == 400 && events[1]) events.forEach(e => send([e]));
    }, () => keep(events));
  };
  const flush = () => {
    const open = new Map(), batches = [];
    for (const e of queue.splice(0)) {
      let batch = open.get(e[0]);
      if (!batch || batch.length == 20 || (batch + e).length > 16e3) batches.push(batch = []), open.set(e[0], batch);
      batch.push(e);
    }
    return Promise.all(batches.map(send));
  };
  const retry = () => { queue.unshift(...takeFailed()); flush(); };

  const early = window.gregor?.q || [];
  const gregor = window.gregor = (type, data) => {
    queue.push([type, JSON.stringify({ time: Date.now(), session, path: location.pathname, ...data, _collector: { id: id() } })]);
    if (left || queue.length >= 20) flush();
  };
  gregor.flush = flush;

  const view = () => {
    const url = location.href.split("#")[0], type = script.dataset.pageview ?? "pageview";
    if (type && url != viewed) gregor(type, { url, title: document.title, referrer: viewed || document.referrer });
    viewed = url;
  };
  const pushState = history.pushState;
  history.pushState = (...args) => { pushState.apply(history, args); view(); };
  addEventListener("popstate", view);
  addEventListener("pageshow", e => { if (e.persisted) left = viewed = "", view(); });
  addEventListener("pagehide", () => { left = true; flush(); });
  addEventListener("visibilitychange", flush);
  setInterval(retry, 5000);
  view();
  for (const args of early) gregor(...args);
  retry();
})();
