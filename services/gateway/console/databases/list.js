// The live and the dropped databases. It searches and sorts all of them, and draws only the first ones.
import { fill, h } from "../base/dom.js";
import { bytes, count, counted, timestamp } from "../base/format.js";
import { rowButton } from "../access/form.js";
import { Download } from "../transfer/download.js";
import { mayManage } from "./client.js";
import { createDatabase, undropDatabase } from "./forms.js";
import { METRICS, metricText, restrictions, usageNote } from "./usage.js";

/** @typedef {import("./client.js").Database} Database */
/** @typedef {import("./usage.js").Metric["key"] | "name"} SortKey */

const ROWS_AT_ONCE = 50;
/** @type {{key: SortKey, title: string}[]} */
const COLUMNS = [{ key: "name", title: "Name" }, ...METRICS];
const byName = new Intl.Collator("en", { numeric: true }).compare;

/** A text with * or ? must match the whole name, and any other a part of it. @param {string} typed @returns {(database: Database) => boolean} */
function matcher(typed) {
  const text = typed.trim().toLowerCase();
  if (!/^[\w-]*[*?][\w*?-]*$/.test(text)) return ({ name }) => name.includes(text);
  const pattern = new RegExp(`^${text.replaceAll("?", ".").replace(/\*+/g, ".*")}$`);
  return ({ name }) => pattern.test(name);
}

/** @param {Database} database */
function liveRow(database) {
  return h("tr", { "data-key": database.name }, h("th", { scope: "row" }, h("a", { href: `#databases/${database.name}` }, database.name), restrictions(database)),
    METRICS.map((metric) => h("td.numeric", { "data-title": metric.title }, metricText(database, metric))));
}

export class DatabaseList {
  /** @param {import("../access/client.js").Submit} submit */
  constructor(submit) {
    this.submit = submit;
    /** @type {import("./client.js").Listing} */
    this.listing = { live: [], dropped: [], note: "", isPartial: false };
    /** @type {SortKey} */
    this.key = "name";
    this.isDescending = false;
    this.rowsShown = ROWS_AT_ONCE;
    this.search = h("input", { type: "search", placeholder: "Search, such as shop-*", "aria-label": "Search databases", oninput: () => this.draw(ROWS_AT_ONCE) });
    this.heads = COLUMNS.map(({ key, title }) => h("th", {}, h("button", { onclick: () => this.sortBy(key) }, title)));
    this.summary = h("div", { role: "status" });
    this.rows = h("tbody");
    this.rest = h("div");
    const backup = new Download(h("button", { onclick: () => backup.start("/backup", "databases", "tar") }, "Back up all"));
    this.buttons = mayManage() ? [backup.button, h("button.primary", { onclick: () => createDatabase(submit) }, "New database …")] : [];
    this.element = h("div", {}, backup.progress.element, this.summary, h("table.stacked.live", {}, h("thead", {}, h("tr", {}, this.heads)), this.rows), this.rest);
  }

  /** @param {import("./client.js").Listing} listing */
  show(listing) {
    this.listing = listing;
    this.draw(this.rowsShown);
  }

  /** @param {SortKey} key */
  sortBy(key) {
    this.isDescending = key === this.key ? !this.isDescending : key !== "name";
    this.key = key;
    this.draw(ROWS_AT_ONCE);
  }

  /** @param {number} total */
  more(total) {
    return total > this.rowsShown && h("p.quiet", {}, `Showing ${count(this.rowsShown)} of ${count(total)}.`, h("button.plain", { onclick: () => this.draw(2 * this.rowsShown) }, "Show more"));
  }

  /** @param {Database[]} dropped */
  droppedSection(dropped) {
    const time = (/** @type {string} */ title, /** @type {string | undefined} */ at) => h("td", { "data-title": title }, timestamp(at ?? ""));
    const rows = dropped.slice(0, this.rowsShown).map((d) => h("tr", { "data-key": d.name }, h("th", { scope: "row" }, d.name), h("td", { "data-title": "Size" }, bytes(d.bytes ?? 0)),
      time("Dropped", d.dropped), time("Kept until", d.expires), h("td.actions", {}, rowButton("Undrop", d.name, () => undropDatabase(this.submit, d)))));
    const head = h("tr", {}, ["Name", "Size", "Dropped", "Kept until"].map((title) => h("th", {}, title)), h("td"));
    return h("section.dropped", { "aria-label": "Dropped databases" }, h("h3", {}, "Dropped"), h("table.stacked", {}, h("thead", {}, head), h("tbody", {}, rows)), this.more(dropped.length));
  }

  /** @param {number} rowsShown */
  draw(rowsShown) {
    const { key, listing } = this, sign = this.isDescending ? -1 : 1, matches = matcher(this.search.value);
    const live = listing.live.filter(matches).sort((a, b) => sign * (key === "name" ? byName(a.name, b.name) : (a[key] ?? -1) - (b[key] ?? -1)));
    const dropped = mayManage() ? listing.dropped.filter(matches) : [];
    const size = live.every((d) => d.bytes !== undefined) ? `, ${bytes(live.reduce((sum, d) => sum + (d.bytes ?? 0), 0))}` : "";
    this.rowsShown = rowsShown;
    this.heads.forEach((head, i) => (head.ariaSort = COLUMNS[i].key !== key ? null : this.isDescending ? "descending" : "ascending"));
    fill(this.summary, h("h2", {}, `${live.length < listing.live.length ? `${count(live.length)} of ` : ""}${counted(listing.live.length, "database")}${size}`), usageNote(listing));
    fill(this.rows, live.slice(0, rowsShown).map(liveRow));
    fill(this.rest, this.more(live.length), dropped.length > 0 && this.droppedSection(dropped));
  }
}
