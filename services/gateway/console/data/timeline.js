// A table as it was: two sliders of time, what has changed between their moments, and a button that takes a row back.
import { json } from "../base/api.js";
import { h, fill } from "../base/dom.js";
import { count, moment, visible } from "../base/format.js";
import { may } from "../base/session.js";
import { shortOf } from "../table/cell.js";
import { refusalOf } from "./changes.js";
import { fieldsOf, FIRST, isPartial, readPage, readSame } from "./query.js";

/** @typedef {import("../schema/catalog.js").Table} Table */
/** @typedef {import("./query.js").Row} Row */
/**
 * A row at both moments; undefined: it wasn't there.
 * @typedef {{before?: Row, after?: Row}} Pair
 * The state that the node has read.
 * @typedef {{index: number, time: string}} State
 */

const STEPS = 1000, DAY_MS = 86_400_000, FIRST_STEP = 800, SETTLE_MS = 150;

/** What the node keeps, if the user may know. @returns {Promise<{on: boolean, oldest_timestamp?: number} | undefined>} */
export async function historyOfNode() {
  return may("status") ? json("/status?key=store.history").catch(() => undefined) : undefined;
}

/** @param {string} asOf @param {AbortSignal} signal @returns {Promise<State>} */
async function stateAt(asOf, signal) {
  return (await json(`/db/query?q=SELECT+1&as_of=${asOf}`, { signal })).as_of;
}

/** @param {Row} a @param {Row} b @param {number} place */
const differs = (a, b, place) => a.sizes[place] !== b.sizes[place] || JSON.stringify(a.cells[place]) !== JSON.stringify(b.cells[place]);

export class Timeline {
  /** @param {import("./changes.js").Changes} changes those that wait for a commit */
  constructor(changes) {
    const slider = (/** @type {string} */ name, /** @type {number} */ value) => h("input", { type: "range", min: 0, max: STEPS, value, "aria-label": name, oninput: () => this.soon() });
    this.changes = changes;
    this.sliders = [slider("Earlier moment", FIRST_STEP), slider("Later moment", STEPS)];
    this.times = [h("output"), h("output")];
    this.onlyChanged = h("input", { type: "checkbox", onchange: () => this.draw() });
    this.said = h("p.quiet", { role: "status" });
    this.place = h("div.wide");
    this.next = h("button", { hidden: true, onclick: () => this.read(this.places) }, "Next rows");
    this.element = h("div.timeline", { hidden: true }, ["From", "To"].map((text, i) => h("label.when", {}, h("span", {}, text), this.sliders[i], this.times[i])),
      h("div.tools", {}, h("label", {}, this.onlyChanged, " Changed rows only"), this.said, this.next), this.place);
    this.reading = new AbortController();
    this.timer = this.oldest = this.newest = 0;
    /** @type {{table: Table, view: import("./view.js").View} | undefined} */
    this.of = undefined;
    /** @type {Pair[]} */
    this.pairs = [];
    /** @type {(import("./query.js").Place | null)[]} where the next rows of each moment begin; null: there are none */
    this.places = [null, null];
  }

  get isOpen() {
    return !this.element.hidden;
  }

  /** @param {Table} table @param {import("./view.js").View} view */
  async open(table, view) {
    this.close();
    const { signal } = this.reading = new AbortController();
    this.element.hidden = false;
    this.of = { table, view };
    try {
      if (table.key.length === 0) throw new Error("No key tells the rows apart, so nothing can be compared. rqsql --as-of reads their past.");
      const [last, kept] = await Promise.all([stateAt("-0s", signal), historyOfNode()]);
      this.newest = Date.parse(last.time) + 1;
      this.oldest = kept?.oldest_timestamp ? kept.oldest_timestamp + 1 : this.newest - DAY_MS;
    } catch (error) {
      if (!signal.aborted) this.fail(error);
      return;
    }
    await this.read();
  }

  close() {
    this.reading.abort();
    clearTimeout(this.timer);
    this.element.hidden = true;
  }

  /** @param {unknown} error */
  fail(error) {
    this.element.ariaBusy = "false";
    this.said.textContent = /** @type {Error} */ (error).message;
    this.next.hidden = true;
    this.pairs = [];
    fill(this.place);
  }

  soon() {
    clearTimeout(this.timer);
    this.reading.abort();
    this.element.ariaBusy = "true";
    this.timer = setTimeout(() => this.read(), SETTLE_MS);
  }

  /** The last minutes get most of a slider's way. Its end is now. @param {number} i */
  asOf(i) {
    const back = 1 - Number(this.sliders[i].value) / STEPS;
    return back === 0 ? "-0s" : new Date(this.newest - (this.newest - this.oldest) * back ** 3).toISOString();
  }

  /** A page of each moment, and what the other moment has under the same keys. @param {Timeline["places"]} places */
  async read(places = [FIRST, FIRST]) {
    if (!this.of) return;
    this.reading.abort();
    const { table, view } = this.of, { signal } = this.reading = new AbortController();
    try {
      const states = await Promise.all([0, 1].map((i) => stateAt(this.asOf(i), signal))), at = states.map((state) => String(state.index));
      states.forEach((state, i) => (this.times[i].textContent = `${this.asOf(i) === "-0s" ? "now" : moment(state.time)} · request ${state.index}`));
      const pages = await Promise.all(places.map((place, i) => (place ? readPage(table, view, place, signal, at[i]) : { rows: [], hasMore: false })));
      const others = await Promise.all(pages.map((page, i) => readSame(table, page.rows, signal, at[1 - i])));
      const early = pages[0].rows.map((before) => ({ before, after: others[0].get(before.id) })), known = new Set(pages[0].rows.map((row) => row.id));
      // A row of both moments comes with the earlier one's pages, unless a filter keeps it out there.
      const late = pages[1].rows.map((after) => ({ before: others[1].get(after.id), after })).filter(({ before, after }) => !known.has(after.id) && (!before || view.filters.length > 0));
      signal.throwIfAborted();
      this.pairs = [...early, ...late];
      this.places = pages.map((page) => (page.hasMore ? { row: page.rows.at(-1) ?? null, backward: false, skip: NaN } : null));
      this.element.ariaBusy = "false";
      this.draw();
    } catch (error) {
      if (!signal.aborted) this.fail(error);
    }
  }

  /** Gathers the change that makes the row what it was. @param {Table} table @param {Pair} pair */
  takeBack(table, { before, after }) {
    const fields = fieldsOf(table), places = [...fields.keys()].filter((place) => fields[place].hidden < 2);
    if (before && after) this.changes.set(table, places.filter((place) => differs(before, after, place)).map((place) => ({ row: after, place, cell: before.cells[place] })));
    else if (before) this.changes.add(table, [new Map(places.map((place) => [fields[place].name, before.cells[place]]))]);
    else if (after && this.changes.all.get(after.id)?.kind !== "delete") this.changes.remove(table, [after]);
  }

  /** @param {Table} table @param {Pair} pair */
  button(table, pair) {
    const { before, after } = pair, isLong = before?.cells.some((cell, place) => isPartial(cell) && (!after || differs(before, after, place)));
    const refusal = refusalOf(table) || (this.asOf(1) !== "-0s" ? "Move the second slider to now." : isLong ? "A value is too long for this page: rqctl undo takes it back." : "");
    return h("button", { disabled: refusal !== "", title: refusal, onclick: (/** @type {Event} */ event) => {
      if (this.changes.refusal(table) !== "") return;
      this.takeBack(table, pair);
      Object.assign(/** @type {object} */ (event.currentTarget), { disabled: true, textContent: "Waits for Commit" });
    } }, "Take back");
  }

  draw() {
    if (!this.of) return;
    const { table } = this.of, fields = fieldsOf(table), sums = { changed: 0, deleted: 0, added: 0, same: 0 };
    const rows = this.pairs.map((pair) => {
      const { before, after } = pair, row = /** @type {Row} */ (after ?? before), marked = fields.map((_, place) => Boolean(before && after && differs(before, after, place)));
      const kind = !after ? "deleted" : !before ? "added" : marked.includes(true) ? "changed" : "same";
      sums[kind]++;
      if (kind === "same" && this.onlyChanged.checked) return null;
      return h(`tr.${kind}`, {}, h("td", {}, kind === "same" ? "" : kind), h("td", {}, kind === "same" ? "" : this.button(table, pair)),
        row.cells.map((cell, place) => (before && marked[place] ? h("td.other", {}, h("del", {}, shortOf(before.cells[place])), " ", shortOf(cell)) : h("td", {}, shortOf(cell)))));
    });
    this.next.hidden = this.places.every((place) => place === null);
    this.said.textContent = `Of these ${count(this.pairs.length)} rows: ${count(sums.changed)} changed, ${count(sums.deleted)} deleted, ${count(sums.added)} added`;
    fill(this.place, h("table", {}, h("thead", {}, h("tr", {}, h("th", { colspan: 2 }, "Since then"), fields.map((field) => h("th", {}, visible(field.name))))), h("tbody", {}, rows)));
  }
}
