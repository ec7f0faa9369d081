// The list of tables beside a page: links, and a field that finds some of them.
import { h, renew } from "../base/dom.js";
import { counted, visible } from "../base/format.js";
import { may, mayOn } from "../base/session.js";
import { catalog } from "./catalog.js";
import { newTable } from "./new_table.js";

/** The address of a table on a page. @param {string} page @param {string} table */
export function placeOf(page, table) {
  return `#${page}/${encodeURIComponent(table)}`;
}

/** The tables that a page lists: rows can be shown only with the select privilege. @param {string} page */
export function tablesOf(page) {
  return page === "data" ? catalog.filter((table) => mayOn(table, "select")) : catalog;
}

/** A button that creates a table and opens it on a page. @param {string} page @param {string} tag */
function newTableButton(page, tag) {
  const onclick = async () => {
    const name = await newTable();
    if (name === undefined) return;
    if (window.location.hash === placeOf(page, name)) window.dispatchEvent(new Event("hashchange"));
    else window.location.hash = placeOf(page, name);
  };
  return mayOn(null, "schema") ? h(tag, { onclick }, "New table …") : null;
}

/** What a page shows while the database is empty. @param {string} page */
export function noTables(page) {
  return h("div.empty", {}, h("h2", {}, mayOn(null, "select") ? "This database has no tables" : "This database has no tables that you can read"),
    h("p.choices", {}, newTableButton(page, "button.primary"), may("load") ? h("a", { href: "#transfer" }, "Load a file") : null, h("a", { href: "#sql" }, "Run SQL")));
}

export class Names {
  /** @param {string} page */
  constructor(page) {
    this.page = page;
    this.chosen = "";
    this.filter = h("input", { type: "search", placeholder: "Filter", "aria-label": "Filter tables and columns", oninput: () => this.show() });
    this.list = h("ul.names");
    this.element = h("aside.tables", { "aria-label": "Tables" }, this.filter, this.list, newTableButton(page, "button.new-table"));
  }

  /** Links that were there stay, and keep the focus. @param {string} [chosen] the name of a table */
  show(chosen = this.chosen) {
    const wanted = this.filter.value.toLowerCase(), tables = tablesOf(this.page);
    const fits = tables.filter((t) => t.name.toLowerCase().includes(wanted) || t.columns.some((c) => c.name.toLowerCase().includes(wanted)));
    const none = tables.length === 0 ? "No tables yet." : "No matching table or column.";
    this.chosen = chosen;
    this.list.querySelector("[aria-current]")?.removeAttribute("aria-current");
    renew(this.list, fits.length === 0 ? [h("li.quiet", { "data-key": none }, none)] : fits.map((t) => h("li", { "data-key": t.name },
      h("a", { href: placeOf(this.page, t.name), title: t.name }, h("span", {}, visible(t.name)), h("small", {}, t.kind === "view" ? "view" : counted(t.columns.filter((c) => c.hidden !== 1).length, "column"))))));
    const place = fits.findIndex((t) => t.name === chosen);
    this.list.children[place]?.firstElementChild?.setAttribute("aria-current", "true");
  }
}
