// What a table is made of: columns, keys, indexes, triggers; and forms that change it.
import { h, fill } from "../base/dom.js";
import { bytes, visible } from "../base/format.js";
import { may, mayOn } from "../base/session.js";
import { quoted, sameName } from "../sql/scan.js";
import { rowsOf } from "../sql/run.js";
import { literalOf } from "../table/cell.js";
import { catalog, readCatalog, tableNamed } from "./catalog.js";
import { addColumn, addIndex, changeColumn, drop, rename } from "./forms.js";
import { Names, noTables, placeOf } from "./names.js";

/** @typedef {import("./catalog.js").Table} Table */

const SMALL_PAGES = 5000; // up to so many pages in the database, sizes are measured without being asked for

/** @param {import("./catalog.js").TableColumn} c */
function marks(c) {
  return [c.key > 0 ? "primary key" : "", c.notNull ? "not null" : "", c.hidden > 1 ? "generated" : "", c.initial !== null ? `default ${c.initial}` : ""].filter(Boolean).join(", ");
}

/** @param {string} table @param {string} text */
const link = (table, text) => (tableNamed(table) ? h("a", { href: placeOf("schema", tableNamed(table)?.name ?? "") }, text) : text);

class SchemaPage {
  constructor() {
    this.names = new Names("schema");
    this.detail = h("section.detail", { "aria-label": "Table" });
    this.element = h("div.schema", {}, this.names.element, this.detail);
    this.chosen = "";
  }

  /** @param {AbortSignal} _signal @param {string} address */
  shown(_signal, address) {
    this.read(address, "none");
  }

  /** @param {string} address @param {string} level */
  async read(address, level) {
    try {
      await readCatalog(level);
      this.chosen = tableNamed(decodeURIComponent(address) || this.chosen)?.name ?? catalog[0]?.name ?? "";
      this.names.show(this.chosen);
      this.show();
    } catch (error) {
      fill(this.detail, h("p.message.error", { role: "alert" }, /** @type {Error} */ (error).message));
    }
  }

  show() {
    const table = tableNamed(this.chosen);
    if (!table) {
      fill(this.detail, noTables("schema"));
      return;
    }
    const change = (/** @type {string} */ text, /** @type {() => Promise<boolean>} */ form, kind = "button") => h(kind, { onclick: () => form().then((isDone) => (isDone ? this.read("", "weak") : undefined)) }, text);
    const canChange = mayOn(null, "schema"), isTable = mayOn(table, "schema") && table.kind === "table", into = catalog.flatMap((t) => t.references.filter((r) => sameName(r.table, table.name)).map(({ from }) => ({ name: t.name, from })));
    const kind = table.kind === "view" ? "VIEW" : "TABLE";
    fill(this.detail, h("header", {}, h("h2", {}, visible(table.name)), h("span.gap"),
      isTable ? [change("Add column …", () => addColumn(table)), change("Add index …", () => addIndex(table)), canChange ? change("Rename …", () => rename(table)) : null] : null,
      canChange ? change("Drop …", () => drop(`DROP ${kind} ${quoted(table.name)}`, table.name, kind === "VIEW" ? "" : "This deletes all of its rows on all nodes.")) : null,
      mayOn(table, "select") ? h("a.button", { href: placeOf("data", table.name) }, "Show rows") : null),
    h("div.wide", {}, h("table", {}, h("thead", {}, h("tr", {}, ["Column", "Type", "Constraints", "References"].map((t) => h("th", {}, t)), h("td"))),
      h("tbody", {}, table.columns.filter((c) => c.hidden !== 1).map((c) => h("tr", {}, h("th", { scope: "row" }, visible(c.name)), h("td", {}, h("code", {}, c.type)), h("td.quiet", {}, marks(c)),
        h("td", {}, table.references.filter((r) => r.from.includes(c.name)).map((r) => link(r.table, `${visible(r.table)}${r.to.length > 0 ? `(${r.to.map(visible).join(", ")})` : ""}`))),
        h("td.actions", {}, isTable ? [change("Edit …", () => changeColumn(table, c), "button.plain"), change("Drop …", () => drop(`ALTER TABLE ${quoted(table.name)} DROP COLUMN ${quoted(c.name)}`, c.name, "This deletes the column's values in all rows."), "button.plain")] : null)))))),
    into.length > 0 ? [h("h3", {}, "Referenced by"), h("p", {}, into.map(({ name, from }, i) => [i > 0 ? ", " : "", link(name, `${visible(name)}(${from.map(visible).join(", ")})`)]))] : null,
    this.indexes(table, isTable ? change : null),
    table.triggers.length > 0 ? h("h3", {}, "Triggers") : null,
    table.triggers.map((t) => h("details", {}, h("summary", {}, visible(t.name)), h("pre", {}, t.sql), canChange ? change("Drop …", () => drop(`DROP TRIGGER ${quoted(t.name)}`, t.name, "")) : null)),
    h("h3", {}, "Definition"), h("pre", {}, table.sql));
  }

  /** @param {Table} table @param {((text: string, form: () => Promise<boolean>, kind?: string) => any) | null} change */
  indexes(table, change) {
    const places = new Map([table.name, ...table.indexes.map((i) => i.name)].map((name) => [name, h("td.numeric")])), own = h("p.quiet");
    const measure = h("button", { title: "Scans the whole table", hidden: !mayOn(null, "select"), onclick: async () => {
      measure.hidden = true;
      own.textContent = "Measuring …";
      try {
        const names = [...places.keys()].map((name) => `SELECT name, pgsize FROM dbstat('main', 1) WHERE name = ${literalOf({ type: "text", value: name })}`);
        for (const [name, size] of await rowsOf(names.join(" UNION ALL "))) (places.get(name) ?? own).textContent = bytes(size);
        own.textContent = `Table size: ${places.get(table.name)?.textContent || "see the primary key's index"}.`;
      } catch (error) {
        own.textContent = /** @type {Error} */ (error).message;
        measure.hidden = false;
      }
    } }, "Show sizes");
    if (table.kind !== "table") return null;
    if (!measure.hidden) rowsOf("PRAGMA page_count").then(([[pages]]) => pages <= SMALL_PAGES && measure.click(), () => {});
    return [h("h3", {}, "Indexes"), table.indexes.length === 0 ? h("p.quiet", {}, "No indexes.") : h("div.wide", {}, h("table", {}, h("thead", {}, h("tr", {}, ["Index", "Columns", "", "Size"].map((t) => h("th", {}, t)), h("td"))),
      h("tbody", {}, table.indexes.map((i) => h("tr", { "data-name": i.name }, h("th", { scope: "row", title: i.sql }, visible(i.name)), h("td", {}, i.columns.map((name) => (name === "" ? "(expression)" : visible(name))).join(", ")),
        h("td.quiet", {}, [i.isUnique ? "unique" : "", /\)\s*WHERE\b/i.test(i.sql) ? "partial" : ""].filter(Boolean).join(", ")), places.get(i.name),
        h("td.actions", {}, change && i.origin === "c" ? change("Drop …", () => drop(`DROP INDEX ${quoted(i.name)}`, i.name, ""), "button.plain") : null)))))), measure, own];
  }
}

export const schemaPage = {
  name: "schema",
  title: "Schema",
  needs: () => (may("query") ? "" : "query"),
  create: () => new SchemaPage(),
};
