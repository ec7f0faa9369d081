// The rows of a table with the changes that are gathered. Cells are edited in their place.
import { h } from "../base/dom.js";
import { Grid } from "../table/grid.js";
import { textOf } from "../table/cell.js";
import { guessedType, parsed } from "../table/value.js";
import { outOf, referencedBy } from "./links.js";
import { isPartial } from "./query.js";
import { ValueField } from "./value_field.js";

/** @typedef {import("../sql/run.js").Cell} Cell */
/** @typedef {import("./query.js").Row} Row */
/**
 * A page of a table. places: the columns that are shown, in their order, as places in a row's cells.
 * @typedef {{table: import("../schema/catalog.js").Table, fields: import("../schema/catalog.js").TableColumn[], places: number[],
 *   rows: Row[], added: number, skip: number, view: import("./view.js").View, changes: import("./changes.js").Changes}} Sheet
 * added: how many rows are new; they come first. skip: how many are before the page; NaN: nobody knows.
 * What the page does for its rows. look: shows the value beside the table; edits: for it to be changed there.
 * @typedef {{sort: (column: string) => void, turn: (isForward: boolean) => void, look: (edits: boolean) => void, moved: () => void, refuse: (why: string) => void}} Deeds
 */

const ROW = 26, LONG = 200, FIELD = 250;

/** What was copied last. Its text alone doesn't tell NULL from 'NULL', nor 7 from '7'. @type {{text: string, cells: Cell[][]}} */
let copied = { text: "", cells: [] };

export class DataGrid extends Grid {
  /** @param {Sheet} sheet @param {Deeds} does */
  constructor(sheet, does) {
    const { fields, places, rows, changes, view } = sheet;
    super({
      columns: places.map((place) => ({ name: fields[place].name, decltype: fields[place].type, isKey: fields[place].key > 0, references: referencedBy(sheet.table, fields[place].name) })),
      length: rows.length,
      cells: (row) => places.map((place) => changes.typed(rows[row], fields[place]) ?? rows[row].cells[place]),
    });
    this.sheet = sheet;
    this.does = does;
    this.sorted = { column: places.findIndex((place) => fields[place].name === view.sort), down: view.down };
    this.element.setAttribute("aria-label", `Rows of ${sheet.table.name}`);
    this.element.addEventListener("paste", (/** @type {ClipboardEvent} */ event) => this.paste(event));
  }

  /** The row that the cursor is in. */
  get current() {
    return this.sheet.rows[this.at.row];
  }

  /** The place of the column that the cursor is in. */
  get place() {
    return this.sheet.places[this.at.column];
  }

  get selectedRows() {
    const { top, bottom } = this.selection();
    return this.sheet.rows.slice(top, bottom + 1);
  }

  /** @param {number} row */
  numberOf(row) {
    const { added, skip } = this.sheet;
    return row < added ? "+" : Number.isNaN(skip) ? "·" : super.numberOf(skip + row - added);
  }

  /** @param {number} row @param {number} column */
  classesOf(row, column) {
    const change = this.sheet.changes.all.get(this.sheet.rows[row].id);
    return change?.kind === "delete" ? ".gone" : change?.values.has(this.result.columns[column].name) ? ".changed" : "";
  }

  /** @param {number} row @param {number} column */
  errorOf(row, column) {
    const failure = this.sheet.changes.all.get(this.sheet.rows[row].id)?.failure;
    return failure?.columns.includes(this.result.columns[column].name) ? failure.error : "";
  }

  /** Moves the cursor to the first cell that a failed commit has marked. False: there is none on this page. */
  goToError() {
    for (const row of this.sheet.rows.keys()) {
      const column = this.result.columns.findIndex((_, i) => this.errorOf(row, i) !== "");
      if (column < 0) continue;
      this.go(row, column, false);
      return true;
    }
    return false;
  }

  /** @param {number} row @param {number} column */
  behind(row, column) {
    const { table, rows, fields, places } = this.sheet, link = outOf(table, rows[row], fields[places[column]].name);
    return link && h("a.go", { href: link.href, title: link.text, "aria-label": link.text, tabindex: "-1" });
  }

  /** @param {number} column */
  sort(column) {
    this.does.sort(this.result.columns[column].name);
  }

  /** @param {number} row @param {number} column @param {boolean} extend */
  go(row, column, extend) {
    super.go(row, column, extend);
    this.does.moved();
  }

  open() {
    this.edit();
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const { table, changes, added } = this.sheet, ctrl = event.ctrlKey || event.metaKey, may = changes.accepts(table, this.at.row < added ? "insert" : "update");
    if (event.target !== this.element) return;
    if (event.key === " " && !ctrl) this.does.look(false);
    else if (event.code === "KeyS" && event.altKey) this.sort(this.at.column);
    else if (event.key === "PageDown" && this.at.row === this.result.length - 1) this.does.turn(true);
    else if (event.key === "PageUp" && this.at.row === 0) this.does.turn(false);
    else if (event.key === "F2") this.edit();
    else if (event.key === "Delete" && may) this.put(() => ({ type: "null" }));
    else if (event.key === "z" && ctrl) this.sheet.changes.undo(this.selectedRows);
    else if (event.key.length === 1 && may && !ctrl && !event.altKey) this.edit(event.key);
    else {
      super.key(event);
      return;
    }
    event.preventDefault();
  }

  /**
   * Changes the cells that are selected, or so many rows and columns from the first of them on.
   * @param {(down: number, across: number, row: number, column: number) => Cell | null} valueAt null: it stays
   * @param {number} [height]
   * @param {number} [width]
   */
  put(valueAt, height = 1, width = 1) {
    const { table, fields, places, rows, changes } = this.sheet, { top, bottom, left, right } = this.selection(), isOne = height * width === 1, cells = [];
    for (let row = top; row <= (isOne ? bottom : top + height - 1) && row < rows.length; row++) {
      for (let column = left; column <= (isOne ? right : left + width - 1) && column < places.length; column++) {
        const cell = isOne ? valueAt(0, 0, row, column) : valueAt(row - top, column - left, row, column);
        if (cell) cells.push({ row: rows[row], place: places[column], cell });
      }
    }
    // A commit can detect somebody else's edit only in a value that was read in full.
    const isBlind = cells.some(({ row, place }) => isPartial(row.cells[place]) && !changes.typed(row, fields[place]) && changes.refusal(table, row, fields[place]) === "");
    if (isBlind) this.does.refuse("Nothing was changed: a selected value is truncated. Press Space to load it.");
    else changes.set(table, cells);
  }

  /** Cells of this page keep their types. Other text with tabs is a block of cells, as spreadsheets give it. @param {ClipboardEvent} event */
  paste(event) {
    const text = event.clipboardData?.getData("text/plain") ?? "";
    if (event.target !== this.element || (text === "" && copied.cells.length === 0)) return;
    event.preventDefault();
    if (text === copied.text) {
      const { cells } = copied;
      this.put((down, across) => (cells[down][across].type === "default" ? null : cells[down][across]), cells.length, cells[0].length);
      return;
    }
    const bare = text.replace(/\r?\n$/, ""), texts = bare.includes("\t") ? bare.split(/\r?\n/).map((line) => line.split("\t")) : [[bare]];
    this.put((down, across, row, column) => {
      const own = texts[down][across];
      if (own === undefined) return null;
      return parsed(guessedType(own, this.result.columns[column].decltype ?? "", this.cells(row)[column].type), own) ?? { type: "text", value: own };
    }, texts.length, texts[0].length);
  }

  /** @param {ClipboardEvent} event */
  copy(event) {
    if (/** @type {Element} */ (event.target).closest(".edit") || !this.current) return;
    const { top, left, right } = this.selection(), cells = this.selectedRows.map((_, i) => this.cells(top + i).slice(left, right + 1));
    if (cells.flat().some(isPartial)) {
      this.does.refuse("Nothing was copied: a selected value is truncated. Press Space to load it.");
      return;
    }
    super.copy(event);
    copied = { text: event.clipboardData?.getData("text/plain") ?? "", cells };
  }

  /** Puts a field over the cell. Long texts are edited beside the table. @param {string} [typed] in place of what is there */
  edit(typed) {
    const { table, fields, changes } = this.sheet, { row, column } = this.at, own = this.current, place = this.place;
    if (!own) return;
    const cell = this.cells(row)[column], refusal = changes.refusal(table, own, fields[place]);
    const isLong = /^(text|blob)$/.test(cell.type) && (textOf(cell).length > LONG || /[\r\n\ufffd]/.test(textOf(cell)));
    if (refusal !== "" || isPartial(cell) || (typed === undefined && isLong)) {
      this.does.look(refusal === "");
      return;
    }
    const field = new ValueField(fields[place], cell, { typed });
    let isOpen = true;
    const end = (/** @type {boolean} */ keeps) => {
      if (!isOpen) return;
      isOpen = false;
      box.remove();
      if (keeps && field.isTouched && field.cell) changes.set(table, [{ row: own, place, cell: field.cell }]);
    };
    const box = h("div.edit", {
      onfocusout: (/** @type {FocusEvent} */ event) => box.contains(/** @type {Node | null} */ (event.relatedTarget)) || end(true),
      onkeydown: (/** @type {KeyboardEvent} */ event) => {
        if (event.isComposing || !/^(Enter|Tab|Escape)$/.test(event.key)) return;
        event.preventDefault();
        if (event.key !== "Escape" && field.checked() === null) return;
        end(event.key !== "Escape");
        this.element.focus();
        if (event.key === "Enter") this.go(row + 1, column, false);
        else if (event.key === "Tab") this.go(row, column + (event.shiftKey ? -1 : 1), false);
      },
    }, field.element);
    box.style.left = `${this.lefts()[column]}px`;
    box.style.top = `${row * ROW}px`;
    box.style.width = `${Math.max(FIELD, this.widths[column])}px`;
    this.body.append(box);
    field.text.focus();
    if (typed === undefined) field.text.select();
  }
}
