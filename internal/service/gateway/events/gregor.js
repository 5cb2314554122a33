// SPDX-License-Identifier: Apache-2.0
// Sends page views and gregor(type, data) to the collector that has served this script.
(function start(script) {
  // Nobody may ever see a prerendered page, so its events wait until it is shown.
  if (document.prerendering) {
    const q = window.gregor?.q || [];
    window.gregor = Object.assign((...args) => { q.push(args); }, { q, flush: async () => {} });
    return document.addEventListener("prerenderingchange", () => start(script), { once: true });
  }

  const base = new URL("events/", script.src), store = "gregor " + base;
  const id = () => Array.from(crypto.getRandomValues(new Uint32Array(4)), n => n.toString(16).padStart(8, "0")).join("");
  let queue = [], failed = [], session = id(), left, viewed, viewedPath, title = document.title, pending;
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
    settle();
    const open = new Map(), batches = [];
    for (const e of queue.splice(0)) {
      let batch = open.get(e[0]);
      if (!batch || batch.length == 20 || (batch + e).length > 16e3) batches.push(batch = []), open.set(e[0], batch);
      batch.push(e);
    }
    return Promise.all(batches.map(send));
  };
  const retry = () => { queue.unshift(...takeFailed()); flush(); };

  // A fragment such as #/cart or #!cart is a route. Others are places within one page.
  const route = () => /^#(\/|!\/?)[^/]/.test(location.hash) ? "#" + location.hash.split("#")[1] : "";
  const path = () => location.pathname + route().split("?")[0].replace(/^#!?\/?$/, "");
  const event = data => ({ time: Date.now(), session, path: path(), ...data, _collector: { id: id() } });

  const early = window.gregor?.q || [];
  const gregor = window.gregor = (type, data) => {
    queue.push([type, JSON.stringify(event(data))]);
    if (left || queue.length >= 20) flush();
  };
  gregor.flush = flush;

  // Routers set the title before or after the address. So a view has its place in the queue at once, and is
  // pending until the title differs from the previous view's, or for a second after the page has been parsed.
  const settle = (shown = document.title) => {
    if (!pending) return;
    pending.data.title = title = shown;
    pending.entry[1] = JSON.stringify(pending.data);
    pending = null;
  };
  const awaitTitle = (view, tries) => {
    if (view != pending) return;
    view.shown = document.title;
    if (document.readyState != "loading" && (view.shown != title || !tries--)) return view.isUrgent ? retry() : settle();
    setTimeout(awaitTitle, 50, view, tries);
  };
  const view = replaces => {
    const url = location.href.split("#")[0] + route(), type = script.dataset.pageview ?? "pageview";
    // Pages replace their query to keep the state of a form.
    if (type && (replaces ? path() != viewedPath : url != viewed)) {
      if (replaces && pending) {
        Object.assign(pending.data, { url, path: path() }); // It is a redirect.
      } else {
        settle(pending?.shown);
        pending = { entry: [type], data: event({ url, title, referrer: viewed || document.referrer }), isUrgent: !viewed };
        queue.push(pending.entry);
        setTimeout(awaitTitle, 0, pending, 20);
      }
    }
    viewed = url;
    viewedPath = path();
  };
  for (const name of ["pushState", "replaceState"]) {
    const change = history[name];
    history[name] = (...args) => { change.apply(history, args); view(name == "replaceState"); };
  }
  addEventListener("popstate", () => view());
  addEventListener("pageshow", e => { if (e.persisted) left = viewed = "", view(); });
  addEventListener("pagehide", () => { left = true; flush(); });
  addEventListener("visibilitychange", () => document.hidden && flush());
  setInterval(() => pending ? pending.isUrgent = true : retry(), 5000);
  view();
  for (const args of early) gregor(...args);
  early.push = args => gregor(...args); // A page may have kept the function that filled this list.
  if (!pending) retry();
})(document.currentScript);
