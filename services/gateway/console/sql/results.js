// What statements came to: a tab for each, rows, changes or the error, and the buttons that make files of rows.
import { h, fill } from "../base/dom.js";
import { inDatabase } from "../base/database.js";
import { count, counted, seconds } from "../base/format.js";
import { lacking, may } from "../base/session.js";
import { Grid } from "../table/grid.js";
import { fileOf, save } from "../table/export.js";
import { isPlan, planTree } from "./plan.js";
import { ROWS_MAX, rowsOf } from "./run.js";
import { beforeLimit } from "./scan.js";

/** @typedef {import("./run.js").Result} Result */


/** @param {Result} result */
function outcome(result) {
  if (result.error) return "failed";
  if (result.undone) return "rolled back";
  if (result.columns.length > 0) return `${counted(result.length, "row")}${result.cut ? ", truncated" : ""}`;
  return result.changes > 0 ? `${counted(result.changes, "row")} changed` : "done";
}

/** The table that a query is about, for a file of SQL. @param {string} sql */
const tableOf = (sql) => /\b(?:FROM|INTO|UPDATE)\s+(?:"((?:[^"]|"")+)"|([\w\u0080-\uffff]+))/i.exec(sql)?.slice(1).find(Boolean)?.replaceAll('""', '"') ?? "rows";

export class Results {
  constructor() {
    this.tabs = h("div.tabs", { role: "tablist", "aria-label": "Results", onkeydown: (/** @type {KeyboardEvent} */ e) => this.key(e) });
    this.place = h("div.result", { role: "tabpanel" });
    this.status = h("span", { role: "status" });
    this.files = h("span.files");
    this.element = h("section.results", { "aria-label": "Results" }, this.tabs, this.place, h("footer", {}, this.status, this.files));
    /** @type {Grid | null} */
    this.grid = null;
    this.told = "";
    this.say("");
  }

  /** @param {string} text @param {boolean} [isError] */
  say(text, isError = false) {
    this.status.textContent = text;
    this.status.classList.toggle("error", isError);
  }

  clear() {
    this.grid?.end();
    this.grid = null;
    fill(this.tabs);
    fill(this.place);
    fill(this.files);
  }

  /** Shows rows in place of all else; those that are shown already only grow. @param {Result} result */
  rows(result) {
    if (this.grid?.result !== result) {
      this.grid?.end();
      this.grid = new Grid(result);
      fill(this.place, this.grid.element);
    }
    this.grid.grow();
    this.grid.onsort = () => this.tellSorted();
  }

  /** Says so if only a part of the rows was fetched, and so was sorted. */
  async tellSorted() {
    const chosen = this.chosen ?? 0, result = this.results?.[chosen], sql = this.texts?.[chosen] ?? "", whole = beforeLimit(sql);
    if (!this.grid || !result || this.grid.result !== result) return;
    this.say(this.told);
    if (this.grid.sorted.column < 0 || (!result.cut && whole === "")) return;
    const [[all]] = may("query") ? await rowsOf(`SELECT count(*) FROM (${whole || sql})`).catch(() => [[NaN]]) : [[NaN]]; // it may have parameters
    if (all <= result.length || this.results?.[chosen] !== result || (this.grid?.sorted.column ?? -1) < 0) return;
    this.say(`${this.told} Sorted: ${Number.isNaN(all) ? `the ${counted(result.length, "row")} fetched` : `${count(result.length)} of ${counted(all, "row")}`}. Use ORDER BY to sort all rows.`);
  }

  /**
   * @param {Result[]} results
   * @param {string[]} texts the statements
   * @param {string} error of the request as a whole
   * @param {number} took seconds
   */
  show(results, texts, error, took) {
    this.results = results;
    this.texts = texts;
    this.took = took;
    this.error = error;
    this.tabs.hidden = results.length < 2;
    const failed = results.findIndex((r) => r.error), lastRows = results.findLastIndex((r) => r.columns.length > 0);
    this.choose(Math.max(0, failed >= 0 ? failed : lastRows >= 0 ? lastRows : results.length - 1));
  }

  /** @param {number} i */
  choose(i) {
    const results = /** @type {Result[]} */ (this.results), texts = /** @type {string[]} */ (this.texts), result = results[i];
    const hasRows = result?.columns.length > 0 && (result.length > 0 || !result.error);
    const plan = hasRows && isPlan(result);
    if (hasRows && !plan) this.rows(result);
    else this.clear();
    if (plan) fill(this.place, planTree(result));
    this.chosen = i;
    this.place.querySelector(".message")?.remove();
    this.place.prepend(this.message(result, texts[i] ?? "", hasRows));
    fill(this.tabs, results.map((r, k) => h(`button${r.error ? ".failed" : ""}`, {
      role: "tab", "aria-selected": String(k === i), tabindex: k === i ? "0" : "-1", onclick: () => this.choose(k), title: texts[k],
    }, h("span", {}, texts[k]?.replace(/\s+/g, " ").slice(0, 40) ?? ""), h("small", {}, outcome(r)))));
    const formats = hasRows && !plan && result.length > 0 ? ["csv", "json", "sql"] : [];
    fill(this.files, formats.map((format) => h("button.plain", { title: `Export as ${format.toUpperCase()}`, onclick: () => this.save(format) }, format.toUpperCase())));
    if (!result) return;
    const limit = result.cut ? ` The console shows ${counted(ROWS_MAX, "row")} at most.` : "";
    const id = result.lastId !== null ? `, last id ${result.lastId}` : "";
    this.told = `${plan ? "plan" : outcome(result)}${id} · ${seconds(this.took ?? 0)}.${limit}`;
    this.say(this.told, Boolean(result.error || this.error));
  }

  /**
   * What stands above the rows, or in their place.
   * @param {Result | undefined} result
   * @param {string} sql
   * @param {boolean} hasRows
   */
  message(result, sql, hasRows) {
    const told = result?.error || this.error || (result ? "" : "No statement to run");
    const error = result?.code === "WRITE_IN_QUERY" && !may("execute") ? `Writing requires ${lacking("execute", "insert, update, delete or schema")}.` : told;
    if (error) {
      return h("div.message.error", { role: "alert" }, h("strong", {}, error, result?.line ? ` (line ${result.line})` : ""),
        result?.hint && error === told ? h("div.remedy", {}, `Hint: ${result.hint}`) : null, result?.error ? h("code", {}, sql.slice(0, 2000)) : null);
    }
    if (hasRows) return "";
    const changes = result?.changes ?? 0;
    return h("p.message.quiet", {}, result?.undone ? "Rolled back because another statement failed." : changes > 0 ? `${counted(changes, "row")} changed${inDatabase()}.` : `Done${inDatabase()}.`);
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const step = { ArrowRight: 1, ArrowLeft: -1 }[event.key], all = this.results?.length ?? 0;
    if (!step) return;
    this.choose(((this.chosen ?? 0) + step + all) % all);
    /** @type {HTMLElement} */ (this.tabs.children[this.chosen ?? 0]).focus();
  }

  /** @param {string} format */
  save(format) {
    const table = tableOf(this.texts?.[this.chosen ?? 0] ?? "");
    if (this.grid) save(fileOf(format, this.grid, table), `${table.replace(/[^\w.-]+/g, "_")}.${format}`);
  }
}
