// The SQL that reads a page of rows. The node finds it by the key of the row before it, so the last page of ten million rows
// comes as quickly as the first.
import { ApiError } from "../base/api.js";
import { cellsOf, run, tagged } from "../sql/run.js";
import { quoted } from "../sql/scan.js";
import { literalOf } from "../table/cell.js";
import { comparedAs } from "../table/value.js";

/** @typedef {import("../sql/run.js").Cell} Cell */
/** @typedef {import("../schema/catalog.js").Table} Table */
/** @typedef {import("./view.js").View} View */
/**
 * A row as it was read. id tells it from all others of all tables. sizes: of its values, in bytes.
 * @typedef {{id: string, key: Cell[], cells: Cell[], sizes: number[]}} Row
 * Where a page begins: behind a row, or before it if backward; without one at the first row, or the last.
 * skip: how many rows are before the page; NaN: nobody knows.
 * @typedef {{row: Row | null, backward: boolean, skip: number}} Place
 */

export const PAGE_ROWS = 200, FIRST = { row: null, backward: false, skip: 0 };
const BEGINNING = 200, ARGUMENTS = 100, TIMEOUT = "1h";

/** Of a longer value only the beginning comes. Without a key, nothing can fetch the rest. @param {Table} table */
const wholeBytes = (table) => (table.key.length > 0 ? 8192 : 256 * 1024);

/** @param {string} text */
const like = (text) => literalOf({ type: "text", value: `%${text.replace(/[\\%_]/g, "\\$&")}%` });
/** @param {string} text */
const glob = (text) => literalOf({ type: "text", value: `${text.replace(/[*?[]/g, "[$&]")}*` });

/** How a column can be compared: what the address calls it, and the condition. @type {Record<string, (name: string, value: string, typed: string) => string>} */
export const COMPARISONS = {
  "=": (name, value) => `${name} = ${value}`,
  "≠": (name, value) => `${name} <> ${value}`,
  "<": (name, value) => `${name} < ${value}`,
  "≤": (name, value) => `${name} <= ${value}`,
  ">": (name, value) => `${name} > ${value}`,
  "≥": (name, value) => `${name} >= ${value}`,
  "contains": (name, _, typed) => `${name} LIKE ${like(typed)} ESCAPE '\\'`,
  "begins with": (name, _, typed) => `${name} GLOB ${glob(typed)}`,
  "is empty": (name) => `${name} = ''`,
  "is NULL": (name) => `${name} IS NULL`,
  "isn't NULL": (name) => `${name} IS NOT NULL`,
};

/** Whether a comparison needs something to compare with. @param {string} is */
export const takesValue = (is) => !is.startsWith("is");

/** Whether it finds a range of values, as an index can. @param {string} is */
export const isRange = (is) => /^([<>≤≥]|begins with)$/.test(is);

/** The columns that a SELECT * has. @param {Table} table */
export function fieldsOf(table) {
  return table.columns.filter((c) => c.hidden !== 1);
}

/** @param {Table} table @param {View} view */
function conditions(table, view) {
  return view.filters.map(({ column, is, value }) => {
    const type = table.columns.find((c) => c.name === column)?.type ?? "";
    return COMPARISONS[is](quoted(column), literalOf(comparedAs(value, type)), value);
  });
}

/** @param {string[]} parts */
const tuple = (parts) => (parts.length === 1 ? parts[0] : `(${parts.join(", ")})`);

/** @param {string[]} all */
const where = (all) => (all.length > 0 ? ` WHERE ${all.join(" AND ")}` : "");

/** @param {Table} table @param {View} view @param {boolean} down */
function order(table, view, down) {
  const names = [...(view.sort === "" ? [] : [view.sort]), ...table.key.filter((name) => name !== view.sort)];
  return names.length > 0 ? ` ORDER BY ${names.map((name) => `${quoted(name)}${down ? " DESC" : ""}`).join(", ")}` : "";
}

/**
 * The conditions of the rows behind a row, to be read one after the other. The rows with the same value in the sorted column come first:
 * SQLite finds them in an index, but doesn't with (a, b) > (1, 2). NULL is before everything, and no comparison finds it.
 * @param {Table} table
 * @param {View} view
 * @param {Row} row
 * @param {boolean} down
 */
function behind(table, view, row, down) {
  const sign = down ? "<" : ">", beyond = `${tuple(table.key.map(quoted))} ${sign} ${tuple(row.key.map(literalOf))}`;
  if (view.sort === "" || (table.key.length === 1 && table.key[0] === view.sort)) return [beyond];
  const cell = row.cells[fieldsOf(table).findIndex((c) => c.name === view.sort)], name = quoted(view.sort), value = literalOf(cell);
  const same = `${name} IS ${value} AND ${beyond}`;
  if (cell.type === "null") return down ? [same] : [same, `${name} IS NOT NULL`];
  return down ? [same, `${name} < ${value}`, `${name} IS NULL`] : [same, `${name} > ${value}`];
}

/** The columns that a page is sorted by. @param {Table} table @param {View} [view] */
const sortedBy = (table, view) => (view?.sort ? [...table.key, view.sort] : table.key);

/** What is read of a table: its key, its columns, and how long the values are. @param {Table} table @param {View} [view] @param {number} [limit] */
function selected(table, view, limit = wholeBytes(table)) {
  const whole = sortedBy(table, view), names = fieldsOf(table).map((c) => quoted(c.name));
  const values = fieldsOf(table).map((c, i) => (whole.includes(c.name) || limit === Infinity ? names[i] : `iif(octet_length(${names[i]}) > ${limit}, substr(${names[i]}, 1, ${BEGINNING}), ${names[i]})`));
  const sizes = [];
  for (let at = 0; at < names.length; at += ARGUMENTS) sizes.push(`json_array(${names.slice(at, at + ARGUMENTS).map((name) => `octet_length(${name})`).join(", ")})`);
  return `SELECT ${[...table.key.map(quoted), ...values, ...sizes].join(", ")} FROM ${quoted(table.name)}`;
}

/** @param {Table} table @param {string} line @param {View} [view] @param {number} [limit] as for selected() @returns {Row} */
export function rowOf(table, line, view, limit = wholeBytes(table)) {
  const all = cellsOf(line), fields = fieldsOf(table), whole = sortedBy(table, view);
  const key = all.splice(0, table.key.length), cells = all.splice(0, fields.length);
  /** @type {number[]} */
  const sizes = all.flatMap((cell) => JSON.parse(cell.value));
  cells.forEach((cell, i) => {
    if (!whole.includes(fields[i].name) && sizes[i] > limit) cell.size = sizes[i];
  });
  return { id: JSON.stringify([table.name, key]), key, cells, sizes };
}

/**
 * Reads at the node what the leader has, or, while nobody leads, what this node has.
 * @param {string} sql
 * @param {AbortSignal} [signal]
 * @param {string} [asOf] a past state
 */
export async function read(sql, signal, asOf) {
  const body = JSON.stringify([tagged(sql)]), options = { signal, timeout: TIMEOUT, asOf };
  const { results: [result], error } = await run(body, options).catch((failure) => {
    if (failure instanceof ApiError && failure.status === 503) return run(body, { ...options, level: "none" });
    throw failure;
  });
  if (error || result.error) throw new Error(error || result.error);
  return result;
}

/**
 * The statement of a page. condition: what behind() says. It stands first, so that SQLite begins there in an index, and not where a filter does.
 * @param {Table} table
 * @param {View} view
 * @param {Place} place
 * @param {string[]} condition
 * @param {number} rows
 */
export function pageSql(table, view, place, condition = [], rows = PAGE_ROWS) {
  const offset = table.key.length === 0 && place.skip > 0 ? ` OFFSET ${place.skip}` : "";
  return `${selected(table, view)}${where([...condition, ...conditions(table, view)])}${order(table, view, view.down !== place.backward)} LIMIT ${rows}${offset}`;
}

/**
 * A page of rows, in the order of the view.
 * @param {Table} table
 * @param {View} view
 * @param {Place} place
 * @param {AbortSignal} signal
 * @param {string} [asOf]
 * @returns {Promise<{rows: Row[], hasMore: boolean}>} hasMore: in the direction in which it was read
 */
export async function readPage(table, view, place, signal, asOf) {
  const parts = place.row === null ? [[]] : behind(table, view, place.row, view.down !== place.backward).map((part) => [part]), rows = [];
  for (const part of parts) {
    const { lines } = await read(pageSql(table, view, place, part, PAGE_ROWS + 1 - rows.length), signal, asOf);
    rows.push(...lines.map((line) => rowOf(table, line, view)));
    if (rows.length > PAGE_ROWS) break;
  }
  const hasMore = rows.length > PAGE_ROWS;
  if (hasMore) rows.pop();
  return { rows: place.backward ? rows.reverse() : rows, hasMore };
}

/** The number of rows, counted up to most. @param {Table} table @param {View} view @param {number} most @param {AbortSignal} signal */
export async function countRows(table, view, most, signal) {
  const rows = `FROM ${quoted(table.name)}${where(conditions(table, view))}`;
  const result = await read(Number.isFinite(most) ? `SELECT count(*) FROM (SELECT 1 ${rows} LIMIT ${most})` : `SELECT count(*) ${rows}`, signal);
  return Number(result.cells(0)[0].value);
}

/** All rows of a view as plain SQL, for people. @param {Table} table @param {View} view */
export function wholeSql(table, view) {
  return `SELECT * FROM ${quoted(table.name)}${where(conditions(table, view))}${view.sort === "" ? "" : ` ORDER BY ${quoted(view.sort)}${view.down ? " DESC" : ""}`}`;
}

/** @param {Table} table @param {Row} row */
function byKey(table, row) {
  return table.key.map((name, i) => `${quoted(name)} = ${literalOf(row.key[i])}`);
}

/**
 * The rows of a past state with a key after that of `after`, up to and including that of `last`, in key order and not yet parsed.
 * @param {Table} table
 * @param {View["filters"]} filters
 * @param {{after?: Row, last?: Row, limit: number}} range
 * @param {AbortSignal} signal
 * @param {string} asOf
 */
export async function readRange(table, filters, { after, last, limit }, signal, asOf) {
  const bound = (/** @type {string} */ sign, /** @type {Row | undefined} */ row) => (row ? [`${tuple(table.key.map(quoted))} ${sign} ${tuple(row.key.map(literalOf))}`] : []);
  const result = await read(pageSql(table, { filters, sort: "", down: false }, FIRST, [...bound(">", after), ...bound("<=", last)], limit), signal, asOf);
  if (result.cut) throw new Error("The rows of this table are too large to compare.");
  return result.lines;
}

/**
 * The rows of a past state that have the same keys, by their ids.
 * @param {Table} table
 * @param {Row[]} rows at most a page
 * @param {AbortSignal} signal
 * @param {string} asOf
 * @param {number} [limit] the size in bytes from which values are truncated
 */
export async function readSame(table, rows, signal, asOf, limit) {
  const { lines } = rows.length > 0 ? await read(`${selected(table, undefined, limit)} WHERE ${rows.map((row) => `(${byKey(table, row).join(" AND ")})`).join(" OR ")}`, signal, asOf) : { lines: [] };
  return new Map(lines.map((line) => rowOf(table, line, undefined, limit)).map((row) => [row.id, row]));
}

/**
 * A row that was read by another key of its table, as the table's own key identifies it.
 * @param {Table} table
 * @param {Table} keyed the table with that other key
 * @param {Row} row
 * @param {AbortSignal} signal
 * @param {string} asOf
 */
export async function readByOtherKey(table, keyed, row, signal, asOf) {
  const { lines: [line] } = await read(`${selected(table)}${where(byKey(keyed, row))}`, signal, asOf);
  return rowOf(table, line);
}

/**
 * The rows as they are now; null: it is gone; undefined: it is as it was.
 * @param {{table: Table, row: Row}[]} all
 * @returns {Promise<(Row | null | undefined)[]>}
 */
export async function readChanged(all) {
  const statements = all.flatMap(({ table, row }) => [`SELECT 1 FROM ${quoted(table.name)} WHERE ${asItWas(table, row)}`, `${selected(table)}${where(byKey(table, row))}`]);
  const { results, error } = await run(JSON.stringify(statements.map(tagged))), failed = error || results.find((r) => r.error)?.error;
  if (failed) throw new Error(failed);
  return all.map(({ table }, i) => {
    const same = results[2 * i], now = results[2 * i + 1];
    return same.length > 0 ? undefined : now.length > 0 ? rowOf(table, now.lines[0]) : null;
  });
}

/** Whether a value can't be written again as it was read. @param {Cell} cell */
export const isPartial = (cell) => cell.size !== undefined;

/** The whole of a value. @param {Table} table @param {Row} row @param {number} place of its column */
export async function readValue(table, row, place) {
  const { name } = fieldsOf(table)[place], from = `FROM ${quoted(table.name)}${where(byKey(table, row))}`;
  if (table.key.length === 0) throw new Error("This value is truncated, and its row has no key to load it by. Query it on the SQL page.");
  const result = await read(`SELECT ${quoted(name)} ${from}`);
  if (result.length === 0) throw new Error("This row has been deleted.");
  return result.cells(0)[0];
}

/**
 * A condition that holds for this row alone, and only while it is as it was read. Of a value that came in part, the size and that
 * part are compared.
 * @param {Table} table
 * @param {Row} row
 */
export function asItWas(table, row) {
  const exactly = /\bCOLLATE\b/i.test(table.sql) ? " COLLATE BINARY" : "";
  const values = fieldsOf(table).flatMap((c, i) => {
    const cell = row.cells[i], name = quoted(c.name);
    if (c.hidden !== 0 || (table.key.includes(c.name) && (exactly === "" || cell.type !== "text"))) return [];
    const sized = `octet_length(${name}) = ${row.sizes[i]}`;
    if (isPartial(cell)) return [sized, `substr(${name}, 1, ${BEGINNING}) IS ${literalOf(cell)}`];
    return [`${name} IS ${literalOf(cell)}${cell.type === "text" ? exactly : ""}`];
  });
  return [...byKey(table, row), ...values].join(" AND ");
}
