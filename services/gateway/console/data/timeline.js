// The history of a table: what changed between two points in time, with buttons that revert a row or undo a request.
import { json } from "../base/api.js";
import { databaseName, withDatabase } from "../base/database.js";
import { h, fill } from "../base/dom.js";
import { count, counted, visible } from "../base/format.js";
import { may, mayOn } from "../base/session.js";
import { tagged } from "../sql/run.js";
import { shortOf } from "../table/cell.js";
import { refusalOf } from "./changes.js";
import { allRows, changedRows, differs, kindOf, withStableKey } from "./compare.js";
import { fieldsOf, isPartial, PAGE_ROWS, readByOtherKey } from "./query.js";
import { TimeField } from "./time_field.js";
import { Requests } from "./undo.js";

/** @typedef {import("../schema/catalog.js").Table} Table */
/** @typedef {import("./query.js").Row} Row */
/** @typedef {import("./compare.js").Pair} Pair */
/**
 * The state that the node has read.
 * @typedef {{index: number, time: string}} State
 * A comparison in progress. waiting: pairs that were found and not yet shown. shown: the number on earlier pages.
 * @typedef {{comparison: import("./compare.js").Comparison, batches: AsyncGenerator<import("./compare.js").Batch>, isSearch: boolean,
 *   waiting: Pair[], shown: number, scanned: number, isDone: boolean}} Progress
 */

const DAY_MS = 86_400_000, FIRST_POSITION = 0.8, SETTLE_MS = 150, LONG_AGO = "2000-01-01T00:00:00Z";

/** What the node keeps, if the user may know. @returns {Promise<{on: boolean, oldest_timestamp?: number, oldest?: number} | undefined>} */
export async function historyOfNode() {
  if (databaseName === "") return may("status") ? json("/status?key=store.history").catch(() => undefined) : undefined;
  if (!may("past") || !may("query")) return undefined;
  // A tenant may lack the status permission. The summary of a period before all history says where the history begins.
  return json(`/db/undo?from=${LONG_AGO}&to=${LONG_AGO}`).then(({ oldest }) => ({ on: true, oldest }),
    (error) => (error.status === 404 && error.code !== "NO_DATABASE" ? { on: false } : undefined));
}

/** @param {string} asOf @param {AbortSignal} signal @returns {Promise<State>} */
async function stateAt(asOf, signal) {
  return (await json(`/db/query?${new URLSearchParams({ q: tagged("SELECT 1"), as_of: asOf })}`, { signal })).as_of;
}

/** The time of the oldest state; 0: unknown. @param {AbortSignal} signal */
async function oldestTime(signal) {
  const kept = await historyOfNode(), first = kept?.oldest;
  if (!first) return kept?.oldest_timestamp ?? 0;
  return stateAt(String(first - 1), signal).catch(() => stateAt(String(first), signal)).then(({ time }) => Date.parse(time), () => 0);
}

/** Both states are read with the table's current columns, which an earlier state may lack. @param {Error} error */
function explained({ message }) {
  if (message.startsWith("no such table")) return `The table did not exist at one of these times (${message}). Choose a later time.`;
  if (!message.startsWith("no such column")) return message;
  return withDatabase(`The table's columns have changed since then (${message}). Choose times after the schema change, or query the old rows with rqsql --as-of.`);
}

export class Timeline {
  /** @param {import("./changes.js").Changes} changes those that wait for a commit @param {() => void} onundone */
  constructor(changes, onundone) {
    this.changes = changes;
    this.points = [new TimeField("From", FIRST_POSITION, () => this.soon()), new TimeField("To", 1, () => this.soon())];
    this.requests = new Requests(() => {
      if (this.isOpen) this.read();
      onundone();
    });
    this.onlyChanged = h("input", { type: "checkbox", onchange: () => this.read() });
    this.said = h("p.quiet", { role: "status" });
    this.place = h("div.wide.compared");
    this.next = h("button", { hidden: true, onclick: () => this.turn() }, "Next page");
    this.stop = h("button", { hidden: true, onclick: () => (this.isStopped = true) }, "Stop");
    this.element = h("div.timeline", { hidden: true }, this.points.map((point) => point.element), this.requests.element,
      h("div.tools", {}, h("label.check", {}, this.onlyChanged, "Changed rows only"), this.said, this.stop, this.next), this.place);
    this.reading = new AbortController();
    this.timer = 0;
    this.isStopped = false;
    /** @type {{table: Table, view: import("./view.js").View} | undefined} */
    this.of = undefined;
    /** @type {Progress | undefined} */
    this.progress = undefined;
    /** @type {Pair[]} */
    this.pairs = [];
  }

  get isOpen() {
    return !this.element.hidden;
  }

  /** @param {Table} table @param {import("./view.js").View} view */
  async open(table, view) {
    const signal = this.restart();
    this.element.hidden = false;
    this.of = { table, view };
    try {
      const [last, oldest] = await Promise.all([stateAt("-0s", signal), oldestTime(signal)]), newest = Date.parse(last.time) + 1;
      signal.throwIfAborted();
      for (const point of this.points) point.span(oldest ? oldest + 1 : newest - DAY_MS, newest);
    } catch (error) {
      if (!signal.aborted) this.fail(error);
      return;
    }
    await this.read();
  }

  close() {
    this.restart();
    this.element.hidden = true;
  }

  /** Cancels the comparison, and removes its results. Returns the signal for the next one. */
  restart() {
    clearTimeout(this.timer);
    this.reading.abort();
    this.reading = new AbortController();
    this.progress = undefined;
    this.pairs = [];
    this.element.ariaBusy = "true";
    this.next.hidden = this.stop.hidden = true;
    this.said.textContent = "Loading …";
    this.requests.clear();
    fill(this.place);
    return this.reading.signal;
  }

  /** @param {unknown} error */
  fail(error) {
    this.element.ariaBusy = "false";
    this.said.textContent = explained(/** @type {Error} */ (error));
    this.next.hidden = this.stop.hidden = true;
    this.progress = undefined;
    fill(this.place);
  }

  soon() {
    this.restart();
    this.timer = setTimeout(() => this.read(), SETTLE_MS);
  }

  /** Begins the comparison of the two points. */
  async read() {
    if (!this.of) return;
    const { table, view } = this.of, signal = this.restart(), isSearch = this.onlyChanged.checked;
    try {
      for (const point of this.points) point.state.textContent = "";
      const [from, to] = await Promise.all(this.points.map((point) => point.asOf()).map((asOf) => stateAt(asOf, signal)));
      signal.throwIfAborted();
      this.points[0].show(from);
      this.points[1].show(to);
      if (from.index > to.index) throw new Error("From must not be later than To.");
      this.requests.read(table.name, from.index, to.index, signal);
      if (table.key.length === 0) throw new Error(withDatabase("These rows have no key, so they can't be compared. Query their history with rqsql --as-of."));
      const states = [String(from.index), String(to.index)], comparison = { table: await withStableKey(table, states, signal), view, states, signal };
      signal.throwIfAborted();
      this.progress = { comparison, batches: (isSearch ? changedRows : allRows)(comparison), isSearch, waiting: [], shown: 0, scanned: 0, isDone: false };
    } catch (error) {
      if (!signal.aborted) this.fail(error);
      return;
    }
    await this.turn();
  }

  /** Shows the next page. A search continues until the page is full, the table ends, or the user stops it. */
  async turn() {
    const { progress, reading: { signal } } = this;
    if (!progress) return;
    const wanted = progress.isSearch ? PAGE_ROWS + 1 : 1;
    progress.shown += this.pairs.length;
    this.element.ariaBusy = "true";
    this.next.hidden = true;
    this.isStopped = false;
    try {
      while (!progress.isDone && progress.waiting.length < wanted && !this.isStopped) {
        const { value: batch } = await progress.batches.next();
        signal.throwIfAborted();
        progress.isDone = batch?.isLast ?? true;
        progress.scanned += batch?.scanned ?? 0;
        progress.waiting = progress.waiting.concat(batch?.pairs ?? []);
        this.said.textContent = `Searching: ${counted(progress.scanned, "row")} scanned, ${count(progress.shown + progress.waiting.length)} found …`;
        this.stop.hidden = false;
      }
    } catch (error) {
      if (!signal.aborted) this.fail(error);
      return;
    }
    this.pairs = progress.waiting.splice(0, progress.isSearch ? PAGE_ROWS : Infinity);
    this.element.ariaBusy = "false";
    this.stop.hidden = true;
    this.draw();
  }

  /** Stages the change that restores the row's earlier values. @param {Table} table @param {Pair} pair */
  async revert(table, pair) {
    const { table: keyed, states, signal } = /** @type {Progress} */ (this.progress).comparison, { before } = pair;
    const after = pair.after && keyed !== table ? await readByOtherKey(table, keyed, pair.after, signal, states[1]) : pair.after;
    const fields = fieldsOf(table), places = [...fields.keys()].filter((place) => fields[place].hidden < 2);
    if (before && after) this.changes.set(table, places.filter((place) => differs(before, pair.after ?? after, place)).map((place) => ({ row: after, place, cell: before.cells[place] })));
    else if (before) this.changes.add(table, [new Map(places.map((place) => [fields[place].name, before.cells[place]]))]);
    else if (after && this.changes.all.get(after.id)?.kind !== "delete") this.changes.remove(table, [after]);
  }

  /** @param {Table} table @param {Pair} pair */
  button(table, pair) {
    const { before, after } = pair, isLong = before?.cells.some((cell, place) => isPartial(cell) && (!after || differs(before, after, place)));
    const kind = before && after ? "update" : before ? "insert" : "delete";
    if (!mayOn(table, kind)) return null;
    const refusal = refusalOf(table, kind) || (!this.points[1].isNow ? "Set To to now first." : isLong ? "A value is too long to revert here. Undo the request instead." : "");
    return h("button", { disabled: refusal !== "", title: refusal, onclick: (/** @type {Event} */ event) => {
      if (!this.changes.accepts(table, kind)) return;
      const button = /** @type {HTMLButtonElement} */ (event.currentTarget);
      button.disabled = true;
      this.revert(table, pair).then(() => (button.textContent = "Staged"), (error) => {
        button.disabled = false;
        if (button.isConnected) this.said.textContent = error.message;
      });
    } }, "Revert");
  }

  draw() {
    if (!this.of || !this.progress) return;
    const { table } = this.of, { isSearch, isDone, waiting, shown, scanned } = this.progress, fields = fieldsOf(table), sums = { changed: 0, deleted: 0, added: 0, same: 0 };
    const rows = this.pairs.map((pair) => {
      const { before, after } = pair, row = /** @type {Row} */ (after ?? before), kind = kindOf(pair);
      sums[kind]++;
      return h(`tr.${kind}`, {}, h("td", {}, kind === "same" ? "" : kind), h("td", {}, kind === "same" ? "" : this.button(table, pair)),
        row.cells.map((cell, place) => (before && after && differs(before, after, place) ? h("td.other", {}, h("del", {}, shortOf(before.cells[place])), " ", shortOf(cell)) : h("td", {}, shortOf(cell)))));
    });
    const isLast = isDone && waiting.length === 0, isPaused = isSearch && !isDone && this.isStopped;
    const scope = isLast && shown === 0 ? (this.of.view.filters.length > 0 ? "All matching rows" : "Whole table") : isPaused ? `Stopped after ${counted(scanned, "row")}` : "This page";
    this.next.hidden = isLast;
    this.next.textContent = isPaused ? "Continue" : "Next page";
    this.said.textContent = `${scope}: ${count(sums.changed)} changed, ${count(sums.deleted)} deleted, ${count(sums.added)} added`;
    fill(this.place, h("table", {}, h("thead", {}, h("tr", {}, h("th", { colspan: 2 }, "Change"), fields.map((field) => h("th", {}, visible(field.name))))), h("tbody", {}, rows)));
  }
}
