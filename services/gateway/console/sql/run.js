// Sends statements and reads their results. Rows stay the lines of JSON that they came as: a row is taken apart when it is
// shown, so a hundred thousand of them cost little (docs/http-api.md, typed).
import { hintOf, request } from "../base/api.js";
import { may } from "../base/session.js";
import { blobOf, hex } from "../table/cell.js";

/**
 * size: in bytes, of a value of which only the beginning is here. bytes: in hex, of a text that isn't UTF-8.
 * @typedef {{type: string, value?: any, base64?: string, size?: number, bytes?: string}} Cell
 * references: the tables that the column's foreign keys point to.
 * @typedef {{name: string, decltype: string | null, isKey?: boolean, references?: string[]}} Column
 */

export const ROWS_MAX = 500_000; // more are too high for a page
const TEXT_MAX = 512 * 1024 * 1024;

const TAG = " /* rq console */ "; // the node keeps this comment in its statistics (services/store/base/sql_shape.h)

/** Tags a statement as the console's own, not the user's. The node would drop a comment before the first word. @param {string} sql */
export const tagged = (sql) => sql.replace(" ", TAG);

/** @param {string} sql */
export const isTagged = (sql) => sql.startsWith(TAG, sql.indexOf(" "));

/** @param {string} line @returns {Cell[]} */
export const cellsOf = (line) => JSON.parse(line.endsWith(",") ? line.slice(0, -1) : line).map((/** @type {any} */ cell) => (cell.is_text ? textOfBytes(cell) : cell));

/** Text that isn't UTF-8 comes as bytes. @param {Cell} cell @returns {Cell} */
function textOfBytes(cell) {
  const data = blobOf(cell);
  return { type: "text", value: new TextDecoder("utf-8", { ignoreBOM: true }).decode(data), bytes: hex(data), base64: cell.base64 };
}

/** During an upgrade from version 0.3, errors may have only their primary code. @param {{code?: string, extended_code?: string}} failed */
const codeOf = (failed) => failed.extended_code ?? failed.code ?? "";

/** What came of one statement. */
export class Result {
  /** @param {Column[]} columns @param {string} [error] @param {number} [offset] the byte of the statement where the mistake is; -1: nobody knows */
  constructor(columns, error = "", offset = -1) {
    this.columns = columns;
    this.error = error;
    this.code = ""; // of the error (docs/reference/errors.md)
    this.hint = ""; // only the first failed statement of a request has one
    this.offset = offset;
    this.line = 0; // of the editor, where the mistake is
    this.changes = 0;
    this.cut = this.undone = false; // cut: there were more rows
    /** @type {string | null} */
    this.lastId = null;
    /** @type {string[]} */
    this.lines = [];
  }

  get length() {
    return this.lines.length;
  }

  /** @param {number} row */
  cells(row) {
    return cellsOf(this.lines[row]);
  }
}

class Reader {
  constructor() {
    /** @type {Result[]} */
    this.results = [];
    /** @type {Result | null} */
    this.open = null;
    this.error = this.code = "";
    this.session = "";
    this.rows = 0;
  }

  /** @param {string} line */
  take(line) {
    if (this.open !== null && line.startsWith("[")) {
      this.open.lines.push(line);
      this.rows++;
    } else if (this.open !== null) {
      const end = JSON.parse(`{${line.replace(/^\],/, "").replace(/,$/, "")}`);
      Object.assign(this.open, { changes: end.affected_row_count ?? 0, lastId: end.last_insert_rowid ?? null, error: end.error ?? "", code: codeOf(end) });
      this.open = null;
    } else if (line.startsWith('{"cols"')) {
      const head = JSON.parse(`${line}]}`);
      this.open = new Result(head.cols);
      this.results.push(this.open);
    } else if (line.startsWith('{"error"')) {
      const failed = JSON.parse(line.replace(/,$/, ""));
      this.results.push(Object.assign(new Result([], failed.error, failed.offset), { code: codeOf(failed) }));
    } else if (line.startsWith("],")) {
      this.end(JSON.parse(`{${line.slice(2)}`));
    } else if (line.startsWith('{"results":[]')) {
      this.end(JSON.parse(line)); // the request as a whole was refused
    }
  }

  /** @param {{error?: string, code?: string, extended_code?: string, session?: string}} members those that follow the results */
  end(members) {
    this.error = members.error ?? "";
    this.code = codeOf(members);
    this.session = members.session ?? "";
  }
}

/**
 * What a user may send a request to; "": nothing.
 * @returns {string}
 */
export function endpoint() {
  if (may("query")) return may("execute") ? "/db/request" : "/db/query";
  return may("execute") ? "/db/execute" : "";
}

/**
 * @param {string} body a JSON array of statements
 * @param {{level?: string, transaction?: boolean, session?: string, key?: string, timeout?: string, asOf?: string, signal?: AbortSignal, onRows?: (rows: number, results: Result[]) => void}} options
 * session: where the last request of a session ended, "" for a new one; without it each request stands for itself.
 * transaction: false runs the statements independently; without it a request that writes is atomic.
 * key: a second request with it does nothing, and gets the answer of the first
 * @returns {Promise<{results: Result[], error: string, code: string, session: string}>}
 */
export async function run(body, { level = "weak", transaction, session, key, timeout, asOf, signal, onRows } = {}) {
  const parameters = ["typed", `level=${level}`, transaction !== undefined && (transaction ? "transaction" : "transaction=false"), session !== undefined && `session=${session}`, timeout && `timeout=${timeout}`, asOf && `as_of=${asOf}`];
  const answer = await request(`${asOf ? "/db/query" : endpoint()}?${parameters.filter(Boolean).join("&")}`, {
    method: "POST", headers: { "Content-Type": "application/json", ...(key ? { "Idempotency-Key": key } : {}) }, body, signal,
  });
  const reader = new Reader(), decoder = new TextDecoder();
  const stream = /** @type {ReadableStream<Uint8Array>} */ (answer.body).getReader();
  let rest = "", size = 0;
  for (;;) {
    const { done, value } = await stream.read();
    const lines = (rest + decoder.decode(value, { stream: !done })).split("\n");
    rest = done ? "" : /** @type {string} */ (lines.pop());
    for (const line of lines) reader.take(line);
    size += value?.length ?? 0;
    onRows?.(reader.rows, reader.results);
    if (done) break;
    if (reader.open !== null && (reader.rows >= ROWS_MAX || size >= TEXT_MAX)) {
      reader.open.cut = true;
      await stream.cancel(); // ends the statement at the node, too
      break;
    }
  }
  for (const r of reader.results) if (r.code === "ROLLED_BACK") Object.assign(r, { error: "", undone: true });
  const failed = reader.results.find((r) => r.error);
  if (failed) failed.hint = hintOf(answer);
  if (transaction && (reader.error || failed)) for (const r of reader.results) r.undone = r.columns.length === 0 || r.changes > 0;
  return reader;
}

/**
 * The rows of each statement as arrays of texts, numbers, null. For what the console itself wants to know.
 * @param {string[]} statements
 * @param {{isLenient?: boolean, level?: string}} [options] isLenient: a statement that fails has no rows
 * @returns {Promise<any[][][]>}
 */
export async function rowsOfAll(statements, { isLenient = false, level = "none" } = {}) {
  const { results, error } = await run(JSON.stringify(statements.map(tagged)), { level });
  const failed = error || (!isLenient && results.find((r) => r.error)?.error);
  if (failed) throw new Error(failed);
  return results.map((r) => r.lines.map((line) => cellsOf(line).map((cell) => (cell.type === "integer" ? Number(cell.value) : cell.value ?? null))));
}

/** @param {string} sql */
export async function rowsOf(sql) {
  return (await rowsOfAll([sql]))[0];
}
