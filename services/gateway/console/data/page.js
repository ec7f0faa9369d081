// The page for looking at tables and changing their rows.
import { h, fill } from "../base/dom.js";
import { confirmed } from "../base/dialog.js";
import { counted, visible } from "../base/format.js";
import { may, mayOn } from "../base/session.js";
import { urlOf } from "../base/api.js";
import { readCatalog } from "../schema/catalog.js";
import { addIndex } from "../schema/forms.js";
import { Names, noTables, tablesOf } from "../schema/names.js";
import { openSql } from "../sql/page.js";
import { adviceOn, inOrderOfIndex } from "./advice.js";
import { Changes, refusalOf } from "./changes.js";
import { chooseColumns, shownPlaces } from "./columns.js";
import { commit } from "./commit.js";
import { Filters } from "./filters.js";
import { DataGrid } from "./grid.js";
import { addressOfRow, linksOf } from "./links.js";
import { COUNTED, Pager } from "./pager.js";
import { Panel } from "./panel.js";
import { COMPARISONS, countRows, fieldsOf, FIRST, isPartial, readPage, readValue, wholeSql } from "./query.js";
import { withDatabase } from "../base/database.js";
import { historyOfNode, Timeline } from "./timeline.js";
import { addressOf, viewOf } from "./view.js";

/** @typedef {import("../schema/catalog.js").Table} Table */
/** @typedef {import("./query.js").Place} Place */

const LOOK_MS = 300;

class DataPage {
  constructor() {
    this.names = new Names("data");
    this.changes = new Changes(() => this.changed());
    this.filters = new Filters((filters) => this.go({ filters }));
    this.panel = new Panel(() => this.grid?.element.focus());
    this.pager = new Pager({ turn: (place) => this.load(place), stop: () => this.reading.abort(), count: () => this.read((signal) => this.count(Infinity, signal)) });
    this.timeline = new Timeline(this.changes, () => this.reload());
    this.noHistory = h("p.no-history.quiet", { hidden: true }, "History is off, so changes can't be undone. ", h("code", {}, withDatabase("rqctl history on")), " enables it on all nodes.");
    this.reading = new AbortController();
    /** @type {Table | undefined} */
    this.table = undefined;
    this.view = this.asked = viewOf("").view; // asked: as the address has it, which may leave the order open
    /** @type {import("./query.js").Row[]} */
    this.rows = [];
    this.title = h("h2");
    this.tools = h("div.tools");
    this.message = h("p.message", { role: "alert", hidden: true });
    this.advice = h("p.advice.quiet", { hidden: true });
    this.place = h("div.place");
    this.gathered = h("span", { role: "status" });
    this.commitButton = h("button.primary", { onclick: () => this.commit(), title: "Ctrl-S" }, "Commit …");
    this.discardButton = h("button", { onclick: () => this.discard() }, "Discard");
    this.pending = h("div.pending", { hidden: true }, this.gathered, this.commitButton, this.discardButton);
    this.empty = h("div.no-table", { hidden: true });
    this.sheet = h("section.sheet", { "aria-label": "Rows" }, h("header", {}, h("a.back", { href: "#data" }, "‹ Tables"), this.title, h("span.gap"), this.tools),
      this.filters.element, this.message, this.timeline.element, h("div.beside", {}, this.place, this.panel.element), this.advice, this.pager.element, this.noHistory, this.pending);
    this.element = h("div.data", { onkeydown: (/** @type {KeyboardEvent} */ event) => this.key(event) }, this.names.element, this.sheet, this.empty);
    window.addEventListener("beforeunload", (event) => this.changes.all.size > 0 && event.preventDefault());
  }

  /** @returns {Table} */
  get shownTable() {
    return /** @type {Table} */ (this.table);
  }

  /** @param {AbortSignal} signal @param {string} address */
  async shown(signal, address) {
    const { name, view } = viewOf(address), before = this.table;
    signal.addEventListener("abort", () => {
      this.reading.abort();
      this.timeline.restart();
    });
    try {
      await readCatalog();
    } catch (error) {
      this.say(/** @type {Error} */ (error).message, true);
      return;
    }
    if (signal.aborted) return;
    const tables = tablesOf("data"), table = tables.find((t) => t.name === (name || before?.name)) ?? (name === "" ? tables[0] : undefined);
    const isSame = table?.name === before?.name && table?.sql === before?.sql, hadFocus = this.place.contains(document.activeElement) || this.panel.element.contains(document.activeElement);
    const column = isSame ? this.grid?.at.column ?? 0 : 0;
    if (this.panel.isOpen) this.panel.close();
    this.grid?.end();
    this.grid = undefined;
    this.rows = [];
    fill(this.place);
    this.pager.clear();
    this.advise({ text: "", index: [] });
    this.table = table;
    this.element.classList.toggle("chosen", name !== "" && table !== undefined);
    this.names.show(table?.name ?? "");
    this.sheet.hidden = !table;
    this.empty.hidden = Boolean(table);
    fill(this.empty, table ? null : tables.length === 0 ? noTables("data") : h("div.empty", {}, h("h2", {}, `${mayOn({ name }, "select") ? "No such table" : "You can't read this table"}: ${visible(name)}`)));
    if (!table) return;
    const columns = new Set(table.columns.map((c) => c.name));
    this.asked = { filters: view.filters.filter((f) => columns.has(f.column) && Object.hasOwn(COMPARISONS, f.is)), sort: columns.has(view.sort) ? view.sort : "", down: view.down };
    this.view = inOrderOfIndex(table, this.asked);
    fill(this.title, visible(table.name));
    if (!isSame) this.showTools();
    this.filters.follow(table, this.view.filters);
    this.showPast(isSame && this.timeline.isOpen);
    await this.load(FIRST, { row: 0, column }, hadFocus);
    this.noHistory.hidden = (await historyOfNode())?.on !== false; // last, because each request delays the rows
  }

  /** Another view of the same table. @param {Partial<import("./view.js").View>} part */
  go(part) {
    window.location.hash = addressOf(this.shownTable.name, { ...this.asked, ...part });
  }

  /** Shows the table's past in place of its rows, or the rows again. @param {boolean} isShown */
  showPast(isShown) {
    if (isShown) this.timeline.open(this.shownTable, this.view);
    else this.timeline.close();
    this.tools.querySelector(".past")?.setAttribute("aria-pressed", String(isShown));
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    if (event.key !== "s" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    this.grid?.element.focus(); // what is being typed counts
    if (this.changes.all.size > 0 && !this.changes.isSending) this.commit();
  }

  showTools() {
    const table = this.shownTable, sql = () => wholeSql(table, this.view);
    const row = (/** @type {"insert" | "delete"} */ kind, /** @type {string} */ text, /** @type {() => void} */ onclick) =>
      (mayOn(table, kind) ? h("button", { onclick, disabled: refusalOf(table, kind) !== "", title: refusalOf(table, kind) }, text) : null);
    const changing = [row("insert", "Add row", () => this.add([new Map()])), row("insert", "Duplicate row", () => this.copy()), row("delete", "Delete row", () => this.changes.remove(table, this.grid?.selectedRows ?? []))];
    fill(this.tools, changing, h("button.filtering", { onclick: () => this.filters.add(this.grid ? fieldsOf(table)[this.grid.place].name : fieldsOf(table)[0]?.name) }, "Filter"),
      h("button", { onclick: () => chooseColumns(table).then((isOther) => isOther && this.grid && this.draw()) }, "Columns"), h("button", { onclick: () => this.look(false), title: "Space" }, "Value"),
      h("button.past", { onclick: () => this.showPast(!this.timeline.isOpen), hidden: !may("past"), title: "Compare with an earlier state, and undo changes" }, "History"),
      h("button", { onclick: () => this.reload() }, "Reload"), h("button.plain", { onclick: () => openSql(`${sql()} LIMIT 1000;`) }, "SQL"),
      h("a.file", { download: "", href: "#", onclick: (/** @type {Event} */ e) => (/** @type {HTMLAnchorElement} */ (e.currentTarget).href = urlOf(`/db/query?fmt=csv&for=spreadsheet&timeout=1h&q=${encodeURIComponent(sql())}`)), title: "Download all matching rows" }, "CSV"));
  }

  /** @param {string} text @param {boolean} [isError] */
  say(text, isError = false) {
    this.message.hidden = text === "";
    this.message.textContent = text;
    this.message.classList.toggle("error", isError);
  }

  /** Lets the node read, in place of what it reads now, with a clock and a button that stops it. @param {(signal: AbortSignal) => Promise<void>} work */
  async read(work) {
    this.reading.abort();
    this.say("");
    const reading = this.reading = new AbortController(), begin = performance.now();
    const clock = setInterval(() => this.pager.wait((performance.now() - begin) / 1000), LOOK_MS);
    try {
      await work(reading.signal);
    } catch (error) {
      if (this.reading === reading) this.say(reading.signal.aborted ? "Stopped." : /** @type {Error} */ (error).message, !reading.signal.aborted);
    } finally {
      clearInterval(clock);
      if (this.reading === reading) this.pager.rest();
    }
  }

  /**
   * Reads a page, and shows it in place of the one before.
   * @param {Place} place
   * @param {{row: number, column: number}} [at] where the cursor is to be
   * @param {boolean} [takesFocus]
   */
  load(place, at = { row: 0, column: this.grid?.at.column ?? 0 }, takesFocus = false) {
    const table = this.shownTable, { view } = this, begin = performance.now();
    return this.read(async (signal) => {
      const rows = readPage(table, view, place, signal);
      const advice = adviceOn(table, view, signal).then((told) => signal.aborted || this.advise(told), () => {});
      let page = await rows;
      // The first page is a full one, and a page whose rows are gone gives way to it.
      if (place.row !== null && (page.rows.length === 0 || (place.backward && !page.hasMore))) page = await readPage(table, view, place = FIRST, signal);
      signal.throwIfAborted();
      this.rows = page.rows;
      this.pager.show({ place, ...page }, table.key.length > 0, (performance.now() - begin) / 1000);
      this.draw(at, takesFocus && document.activeElement === document.body);
      await advice;
      if (this.advice.hidden) await this.count(COUNTED + 1, signal);
    });
  }

  /** The same page as it is now. After a change of the table's definition that is the first. */
  async reload() {
    const before = this.shownTable, now = (await readCatalog().catch(() => [before])).find((t) => t.name === before.name);
    if (this.table !== before) return;
    this.pager.forget();
    if (JSON.stringify(now) === JSON.stringify(before)) await this.load(this.pager.page.place, this.grid?.at);
    else window.dispatchEvent(new Event("hashchange"));
  }

  /** @param {number} most counting more than a few takes a while @param {AbortSignal} signal */
  async count(most, signal) {
    if (this.pager.isWhole) return;
    const total = await countRows(this.shownTable, this.view, most, signal);
    signal.throwIfAborted();
    this.pager.counted(Math.min(total, most - 1), total < most);
  }

  /** @param {import("./advice.js").Advice} advice */
  advise({ text, index }) {
    this.advice.hidden = text === "";
    fill(this.advice, text, " ", index.length > 0 && mayOn(this.shownTable, "schema") ? h("button.link", { onclick: () => addIndex(this.shownTable, index).then((isDone) => (isDone ? this.reload() : undefined)) }, "Add an index …") : null);
  }

  /** @param {{row: number, column: number}} [at] where the cursor is to be @param {boolean} [takesFocus] */
  draw(at = this.grid?.at, takesFocus = false) {
    const table = this.shownTable, added = this.changes.newRows(table), old = this.grid, hadFocus = old?.element.contains(document.activeElement) ?? false;
    const sheet = { table, fields: fieldsOf(table), places: shownPlaces(table), rows: [...added, ...this.rows], added: added.length, skip: this.pager.page.place.skip, view: this.view, changes: this.changes };
    const { scrollTop = 0, scrollLeft = 0 } = old?.element ?? {};
    this.grid = new DataGrid(sheet, {
      sort: (sort) => this.go(this.view.sort !== sort ? { sort, down: false } : this.view.down ? { sort: "", down: false } : { sort, down: true }),
      turn: (isForward) => {
        const place = isForward ? this.pager.after : this.pager.before;
        if (place) this.load(place);
      },
      look: (edits) => this.look(edits),
      moved: () => this.panel.isOpen && this.look(false),
      refuse: (why) => this.say(why, true),
    });
    fill(this.place, this.grid.element);
    this.grid.grow();
    old?.end();
    this.grid.element.scrollTo(scrollLeft, scrollTop);
    if (at) this.grid.go(at.row, at.column, false);
    if (hadFocus || takesFocus) this.grid.element.focus();
  }

  /** Something was changed, and isn't written yet. */
  changed() {
    const { all: { size }, sent, isSending } = this.changes, sheet = this.grid?.sheet, added = this.table ? this.changes.newRows(this.table).length : 0;
    this.pending.hidden = size === 0;
    this.gathered.textContent = `${counted(size, "change")} ${isSending ? "being committed …" : sent ? "sent, outcome unknown" : "not committed"}`;
    this.commitButton.disabled = this.discardButton.disabled = isSending;
    if (isSending) this.say(""); // the last commit's outcome would be read as this one's
    if (sheet && sheet.added !== added) this.draw();
    else this.grid?.draw(true);
    if (this.panel.isOpen && !this.panel.element.contains(document.activeElement)) this.look(false);
  }

  async commit() {
    let said, isError = false;
    try {
      said = await commit(this.changes);
    } catch (error) {
      said = /** @type {Error} */ (error).message;
      isError = true;
    }
    if (said === "") return;
    this.grid?.element.focus();
    if (!this.table || (isError && this.changes.all.size > 0)) {
      this.say(said, isError);
      this.showFailure();
      return;
    }
    this.pager.forget();
    if (this.timeline.isOpen) this.timeline.read();
    await this.load(this.pager.page.place, this.grid?.at);
    if (this.message.hidden) this.say(said, isError);
    else this.say(`${said} ${this.message.textContent}`, true);
  }

  /** Moves the cursor to the cell at which a commit failed, or links to it if it isn't in view. */
  showFailure() {
    const { failed } = this.changes;
    if (!failed || (!this.timeline.isOpen && this.grid?.goToError())) return;
    const href = failed.kind === "insert" ? addressOf(failed.table.name) : addressOfRow(failed.table, failed.row);
    this.message.append(" ", h("a", { href, onclick: () => this.showPast(false) }, "Show the row"));
  }

  async discard() {
    const { all: { size }, sent } = this.changes, lost = sent ? "They may already have been committed. Commit again to find out." : "Discarded changes can't be recovered.";
    if ((size === 1 && !sent) || await confirmed(`Discard ${counted(size, "change")}?`, lost, "Discard")) this.changes.clear();
    if (this.changes.all.size === 0) this.say("");
    if (this.timeline.isOpen && this.changes.all.size === 0) this.timeline.draw();
    this.grid?.element.focus();
  }

  /** Adds rows, and puts the cursor into the last of them. @param {Map<string, import("../sql/run.js").Cell>[]} rows */
  add(rows) {
    this.changes.add(this.shownTable, rows);
    this.grid?.go(this.grid.sheet.added - 1, this.grid.at.column, false);
    this.grid?.element.focus();
  }

  /** Adds rows like those that are selected, without their key if the table numbers them. */
  async copy() {
    const table = this.shownTable, copies = [];
    try {
      for (const row of this.grid?.selectedRows ?? []) {
        const values = new Map();
        for (const [place, column] of fieldsOf(table).entries()) {
          const typed = this.changes.typed(row, column), cell = typed ?? row.cells[place];
          if (column.hidden > 1 || cell.type === "default" || column.name === table.numbered) continue;
          values.set(column.name, !typed && isPartial(cell) ? await readValue(table, row, place) : cell);
        }
        copies.push(values);
      }
      if (this.table === table) this.add(copies);
    } catch (error) {
      this.say(/** @type {Error} */ (error).message, true);
    }
  }

  /** Shows the value at the cursor beside the table. @param {boolean} edits */
  async look(edits) {
    const { grid, changes } = this, table = this.shownTable, row = grid?.current;
    if (!grid || !row) return;
    const { place } = grid, column = fieldsOf(table)[place];
    try {
      if (!changes.typed(row, column) && (row.key.length > 0 ? isPartial(row.cells[place]) : row.cells[place].size)) {
        this.panel.say("Loading the full value …");
        const whole = await readValue(table, row, place);
        if (this.grid !== grid || grid.current !== row || grid.place !== place) return;
        row.cells[place] = whole;
      }
      const cell = changes.typed(row, column) ?? row.cells[place];
      this.panel.show({ column, cell, refusal: changes.refusal(table, row, column), links: linksOf(table, row), set: (own) => changes.set(table, [{ row, place, cell: own }]) }, edits);
    } catch (error) {
      this.panel.say(/** @type {Error} */ (error).message);
    }
  }
}

export const dataPage = {
  name: "data",
  title: "Data",
  needs: () => (may("query") ? "" : "query"),
  create: () => new DataPage(),
};
