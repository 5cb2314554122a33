// SPDX-License-Identifier: Apache-2.0
// Finds the controls of the console's page as a person does: by their text. A step returns "" or why it
// cannot be done yet.

window.tester ??= {
  scope: () => document.querySelector(":popover-open") ?? document.querySelector("dialog[open]") ?? document.body,

  find(selector, name) {
    const names = (e) => [e.textContent, e.ariaLabel, e.labels?.[0]?.textContent].map((n) => n?.trim());
    const all = [...this.scope().querySelectorAll(selector)].filter((e) => e.checkVisibility() && !e.disabled && e.tabIndex >= 0 && names(e).includes(name));
    return all.find((e) => e.closest("main")) ?? all[0];
  },

  focus(selector, name) {
    const e = this.find(selector, name);
    e?.focus();
    e?.select?.();
    return e && e == document.activeElement ? "" : `no control "${name}" takes the focus`;
  },

  choose(label, option) {
    const select = this.find("select", label), found = [...(select?.options ?? [])].find((o) => o.text == option);
    if (!found) return `"${label}" has no option "${option}"`;
    select.value = found.value;
    select.dispatchEvent(new Event("change", { bubbles: true }));
    return "";
  },

  shows: (text, wanted) => (document.body.innerText.replace(/\s+/g, " ").includes(text) == wanted ? "" : `"${text}" is ${wanted ? "not " : ""}shown`),

  async settled() {
    await document.fonts.ready;
    await new Promise((done) => requestAnimationFrame(() => setTimeout(done)));
    return !document.querySelector("h1") || document.querySelector(":not(.unfinished) > .loading") ? "the page is loading" : "";
  },

  overflow: () => [document.documentElement, ...document.querySelectorAll("dialog")].filter((e) => e.scrollWidth > e.clientWidth).map((e) => `${e.tagName} scrolls sideways`).join(),

  /** Names the numbers that an element around them cuts off. A name or a record's data may end in an ellipsis. */
  cutOffNumbers() {
    const found = [], text = document.createRange();
    for (const e of this.scope().querySelectorAll("td, dd, .figure p, .scale span, .times span, .count")) {
      const isNumber = (e.matches(".numeric") || !e.querySelector("a, bdi")) && /^(≤ )?\d[\d.,:]*( ?[\w/%]+){0,2}$/.test(e.textContent.trim());
      if (!isNumber || !e.checkVisibility()) continue;

      // Only the text is measured, because the padding of a link may reach into that of its cell.
      const pieces = [], walker = document.createTreeWalker(e, NodeFilter.SHOW_TEXT);
      while (walker.nextNode()) pieces.push(...(text.selectNodeContents(walker.currentNode), text.getClientRects()));
      const left = Math.min(...pieces.map((r) => r.left)), right = Math.max(...pieces.map((r) => r.right));
      for (let box = e; box; box = box.parentElement) {
        const style = getComputedStyle(box), room = box.getBoundingClientRect();
        const padding = style.textOverflow == "ellipsis" ? parseFloat(style.paddingRight) : 0;
        if (["hidden", "clip"].includes(style.overflowX) && (right > room.right - padding + 0.001 || left < room.left)) found.push(e.textContent);
      }
    }
    return found.length ? `these numbers are cut off: ${found.join("; ")}` : "";
  },

  /** Gives the first row of each table the figures of a large cluster. */
  enlargeNumbers() {
    const larger = [[/^[\d.,]+ \w*B(\/s)?$/, "1,023.9 MiB$1"], [/^(≤ )?\d[\d,]*$/, "$1888,888,888"]];
    for (const cell of document.querySelectorAll("tr[aria-rowindex='2'] td.numeric")) {
      const node = document.createTreeWalker(cell, NodeFilter.SHOW_TEXT).nextNode();
      if (node) node.data = larger.reduce((data, [pattern, figure]) => data.replace(pattern, figure), node.data);
    }
    return this.settled();
  },

  async violations(runOnly) {
    // Rows of a table are alike, and checking all takes seconds.
    const { violations } = await axe.run({ exclude: ["tbody tr:nth-child(n+9)"] }, { runOnly, resultTypes: ["violations"], preload: false });
    return violations.map((v) => `${v.id}: ${v.nodes[0].html}\n${v.nodes[0].failureSummary}`).join("\n");
  },
};
