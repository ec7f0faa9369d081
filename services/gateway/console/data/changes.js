// Changes of rows that are gathered, of all tables, until they are written together or dropped.
import { ApiError, newKey } from "../base/api.js";
import { lacking, mayOn } from "../base/session.js";
import { remember } from "../sql/history.js";
import { run, tagged } from "../sql/run.js";
import { quoted } from "../sql/scan.js";
import { literalOf } from "../table/cell.js";
import { columnsAtFault, mayBreakForeignKey } from "./fault.js";
import { asItWas, fieldsOf, isPartial, readChanged } from "./query.js";

/** @typedef {import("../sql/run.js").Cell} Cell */
/** @typedef {import("../schema/catalog.js").Table} Table */
/** @typedef {import("../schema/catalog.js").TableColumn} TableColumn */
/** @typedef {import("./query.js").Row} Row */
/**
 * values: by the names of their columns, whose places may change meanwhile.
 * failure: why the last commit failed at this change, and the columns to mark.
 * @typedef {{table: Table, row: Row, kind: "update" | "delete" | "insert", values: Map<string, Cell>, failure?: {error: string, columns: string[]}}} Change
 * now: null if somebody has deleted the row.
 * @typedef {{change: Change, now: Row | null}} Conflict
 */

/** Ends the request, and with it the transaction, unless the statement before it has changed its row. */
const GUARD = tagged("SELECT iif(changes() = 1, 1, json_extract('{}', 'changed'))");

/** @param {Cell} a @param {Cell} b */
const same = (a, b) => a.type === b.type && a.value === b.value && a.base64?.replace(/=+$/, "") === b.base64?.replace(/=+$/, "");

/** Why a table can't be changed in this way; "": it can. @param {Table} table @param {Change["kind"]} kind @param {TableColumn} [column] */
export function refusalOf(table, kind, column) {
  if (!mayOn(table, kind)) return `Editing requires ${lacking("execute", kind)}.`;
  if (table.kind === "view") return "Views are read-only. Edit the underlying tables.";
  if (table.key.length === 0) return "This table is read-only: its columns hide rowid, _rowid_ and oid.";
  return column && column.hidden > 1 ? `${column.name} is a generated column.` : "";
}

/** What a column of a new row gets if nothing is typed. @param {Table} table @param {TableColumn} column @returns {Cell} */
function unset(table, column) {
  return { type: "default", value: column.hidden > 1 ? "generated" : column.name === table.numbered ? "auto" : column.initial ?? (column.notNull ? "Required" : "NULL") };
}

export class Changes {
  /** @param {() => void} onchange */
  constructor(onchange) {
    this.onchange = onchange;
    /** @type {Map<string, Change>} by the ids of the rows, in their order */
    this.all = new Map();
    this.added = 0;
    /** @type {{key: string, isLost: boolean} | null} a commit without an answer yet. isLost: an attempt has ended without one */
    this.sent = null;
    this.isSending = false;
  }

  /**
   * Why a row, or a value of it, can't be changed now; "": it can. Nothing can while a commit has no answer: the same
   * request must be sent again, or new rows might be written twice.
   * @param {Table} table
   * @param {Row} [row]
   * @param {TableColumn} [column]
   */
  refusal(table, row, column) {
    const kind = row && this.all.get(row.id)?.kind;
    if (this.sent) return "Editing is blocked until the outcome of the commit is known.";
    return kind === "delete" ? "This row is marked for deletion." : refusalOf(table, kind ?? "update", column);
  }

  /** Whether a change of this kind can be staged now. @param {Table} table @param {Change["kind"]} kind */
  accepts(table, kind) {
    return this.sent === null && refusalOf(table, kind) === "";
  }

  /** New rows of a table. @param {Table} table */
  newRows(table) {
    return [...this.all.values()].filter((c) => c.kind === "insert" && c.table.name === table.name).map((c) => ({ ...c.row, cells: fieldsOf(table).map((column) => unset(table, column)) }));
  }

  /** What was typed over a value. @param {Row} row @param {TableColumn} column */
  typed(row, column) {
    return this.all.get(row.id)?.values.get(column.name);
  }

  /** Gives values to cells, as far as they can be changed. @param {Table} table @param {{row: Row, place: number, cell: Cell}[]} cells */
  set(table, cells) {
    const fields = fieldsOf(table);
    for (const { row, place, cell } of cells) {
      const { name } = fields[place], change = this.all.get(row.id) ?? { table, row, kind: "update", values: new Map() };
      if (this.refusal(table, row, fields[place]) !== "") continue;
      change.values.set(name, cell);
      Object.assign(change, { failure: undefined });
      if (change.kind === "update") {
        // The page may have been read again since the row was first changed. What was seen first is what must still be there.
        const first = fieldsOf(change.table).findIndex((c) => c.name === name), { cells: seen } = change.row;
        if (first >= 0 && isPartial(seen[first]) && !isPartial(row.cells[place])) seen[first] = row.cells[place];
        if (!isPartial(row.cells[place]) && same(row.cells[place], cell)) change.values.delete(name);
      }
      if (change.kind === "update" && change.values.size === 0) this.all.delete(row.id);
      else this.all.set(row.id, change);
    }
    this.onchange();
  }

  /** Deletes rows; once more, and they stay. @param {Table} table @param {Row[]} rows */
  remove(table, rows) {
    for (const row of this.accepts(table, "delete") ? rows : []) {
      const kind = this.all.get(row.id)?.kind;
      this.all.delete(row.id);
      if (kind !== "insert" && kind !== "delete") this.all.set(row.id, { table, row, kind: "delete", values: new Map() });
    }
    this.onchange();
  }

  /** @param {Table} table @param {Map<string, Cell>[]} rows the values of each */
  add(table, rows) {
    for (const values of this.accepts(table, "insert") ? rows : []) {
      const row = { id: `new ${++this.added}`, key: [], cells: [], sizes: [] };
      this.all.set(row.id, { table, row, kind: "insert", values });
    }
    this.onchange();
  }

  /** Takes back what was changed in rows. @param {Row[]} rows */
  undo(rows) {
    for (const row of this.sent ? [] : rows) this.all.delete(row.id);
    this.onchange();
  }

  clear() {
    this.all.clear();
    this.sent = null;
    this.onchange();
  }

  /** @param {Change} change */
  sqlOf({ table, row, kind, values }) {
    const name = quoted(table.name), literals = [...values.values()].map(literalOf), names = [...values.keys()].map(quoted);
    const or = /\bON\s+CONFLICT\b/i.test(table.sql) ? " OR ABORT" : ""; // the table's own rule might replace another row
    if (kind === "delete") return `DELETE FROM ${name} WHERE ${asItWas(table, row)}`;
    if (kind === "update") return `UPDATE${or} ${name} SET ${names.map((n, i) => `${n} = ${literals[i]}`).join(", ")} WHERE ${asItWas(table, row)}`;
    return `INSERT${or} INTO ${name}${names.length === 0 ? " DEFAULT VALUES" : `(${names.join(", ")}) VALUES(${literals.join(", ")})`}`;
  }

  get statements() {
    return [...this.all.values()].map((change) => this.sqlOf(change));
  }

  /** One attempt. Until one has an answer, all have the same key. @param {string[]} statements */
  async send(statements) {
    const sent = this.sent ??= { key: newKey(), isLost: false };
    this.isSending = true;
    this.onchange();
    try {
      const answer = await run(JSON.stringify(statements), { transaction: true, key: sent.key });
      if (!answer.error && !answer.results.some((r) => r.error) && answer.results.length < statements.length) throw new Error("The response was truncated.");
      this.sent = null;
      return answer;
    } catch (failure) {
      sent.isLost ||= !(failure instanceof ApiError && (failure.status === 503 || (failure.status >= 400 && failure.status < 500)));
      if (sent.isLost) throw new Error(`The outcome of the commit is unknown. Commit again: the changes won't be applied twice. (${/** @type {Error} */ (failure).message})`);
      this.sent = null;
      throw failure;
    } finally {
      this.isSending = false;
      this.onchange();
    }
  }

  /**
   * Writes all of them, or none. Returns those that met a row which isn't as it was, or throws what SQLite says.
   * @returns {Promise<Conflict[]>}
   */
  async write() {
    for (const change of this.all.values()) delete change.failure;
    const { statements } = this, isAgain = this.sent !== null, { results, error, code } = await this.send(statements.flatMap((sql) => [sql, GUARD]));
    const failed = results.findIndex((r) => r.error);
    if (isAgain && results.length === 0 && code === "RESULT_LOST") {
      await remember(statements.join(";\n"));
      this.clear();
      throw new Error("This commit has already run, but its result was too large to keep. It applied all changes or none: check the rows. The statements are under History on the SQL page.");
    }
    if (failed < 0 && !error) {
      this.clear();
      return [];
    }
    const all = [...this.all.values()], change = all[Math.floor(failed / 2)], why = results[failed]?.error ?? error, whyCode = results[failed]?.code ?? code;
    if (!change) {
      // A deferred foreign key fails at COMMIT, and SQLite doesn't say for which row.
      if (whyCode !== "SQLITE_CONSTRAINT_FOREIGNKEY") throw new Error(why);
      this.mark(all.filter(mayBreakForeignKey), why, whyCode);
      throw new Error(`${why}. Nothing was committed. The changes that may have caused it are marked.`);
    }
    const conflicts = failed % 2 === 0 ? [] : await this.conflicts();
    if (conflicts.length > 0) {
      this.mark(conflicts.map((conflict) => conflict.change), "This row has changed since you loaded it");
      return conflicts;
    }
    const cause = failed % 2 === 0 ? why : "A trigger ignored this change, or an earlier change modified its row through a trigger or foreign key";
    this.mark([change], cause, failed % 2 === 0 ? whyCode : "");
    throw new Error(`${cause}. Nothing was committed. Failed statement: ${this.sqlOf(change).slice(0, 300)}`);
  }

  /** @param {Change[]} changes @param {string} error @param {string} [code] */
  mark(changes, error, code = "") {
    for (const change of changes) change.failure = { error, columns: columnsAtFault(change, error, code) };
    this.onchange();
  }

  /** The first change at which the last commit failed. */
  get failed() {
    return [...this.all.values()].find((change) => change.failure);
  }

  /** The changed rows that somebody else has changed, too. */
  async conflicts() {
    const own = [...this.all.values()].filter((c) => c.kind !== "insert"), rows = own.length > 0 ? await readChanged(own) : [];
    return rows.flatMap((now, i) => (now === undefined ? [] : [{ change: own[i], now }]));
  }

  /** Puts own changes over what the rows have now, or gives them up. @param {Conflict[]} conflicts @param {boolean} own */
  settle(conflicts, own) {
    for (const { change, now } of conflicts) {
      if (own && now !== null) Object.assign(change, { row: now, failure: undefined });
      else this.all.delete(change.row.id);
    }
    this.onchange();
  }
}
