// The tables and views that the user has a privilege on, and their columns: for the pages of data and schema, and for completion.
import { may, mayUse } from "../base/session.js";
import { rowsOfAll } from "../sql/run.js";
import { sameName } from "../sql/scan.js";
import { literalOf } from "../table/cell.js";

/**
 * hidden: 1 of a virtual table, 2 and 3 computed. key: its place in the primary key; 0: it isn't in it.
 * @typedef {{name: string, type: string, notNull: boolean, initial: string | null, key: number, hidden: number}} TableColumn
 * A foreign key. to is empty where the other table's primary key is meant.
 * @typedef {{from: string[], table: string, to: string[]}} Reference
 * columns: "" stands for an expression.
 * @typedef {{name: string, isUnique: boolean, origin: string, sql: string, columns: string[]}} Index
 * key: the columns that tell its rows apart; none: nothing does. numbered: the column that numbers new rows by itself, if there is one.
 * @typedef {{name: string, kind: string, sql: string, columns: TableColumn[], key: string[], numbered?: string, references: Reference[], indexes: Index[], triggers: {name: string, sql: string}[]}} Table
 */

const OWN = `name NOT LIKE 'sqlite\\_%' ESCAPE '\\'`;
const OBJECTS = `SELECT type, name, tbl_name, sql FROM sqlite_schema WHERE type IN ('index', 'trigger') ORDER BY name COLLATE NOCASE`;
// Shadow tables are the inside of virtual ones, such as a full-text index.
const TABLES = `SELECT s.name, l.type, l.wr, s.sql FROM sqlite_schema AS s JOIN pragma_table_list AS l ON l.schema = 'main' AND l.name = s.name
 WHERE s.type IN ('table', 'view') AND l.type <> 'shadow' AND s.${OWN} ORDER BY s.name COLLATE NOCASE`;
const COLUMNS = `SELECT m.name, c.name, c.type, c."notnull", c.dflt_value, c.pk, c.hidden FROM sqlite_schema AS m, pragma_table_xinfo(m.name) AS c`;
const REFERENCES = `SELECT m.name, f.id, f."table", f."from", f."to"
 FROM sqlite_schema AS m, pragma_foreign_key_list(m.name) AS f WHERE m.type = 'table' ORDER BY m.name, f.id, f.seq`;
const INDEXES = `SELECT m.name, i.name, i."unique", i.origin, c.name
 FROM sqlite_schema AS m, pragma_index_list(m.name) AS i, pragma_index_info(i.name) AS c WHERE m.type = 'table' ORDER BY i.name COLLATE NOCASE, c.seqno`;

/** @type {Table[]} */
export let catalog = [];
let definitions = ""; // of what it was read from

/** @param {string} name of a table or view, in any case */
export function tableNamed(name) {
  return catalog.find((t) => sameName(t.name, name));
}

/** Whether a table is without rowid stands in withoutRowid. @param {Table} table @param {boolean} withoutRowid */
function keyOf(table, withoutRowid) {
  const primary = table.columns.filter((c) => c.key > 0).sort((a, b) => a.key - b.key).map((c) => c.name);
  const isRowid = primary.length === 1 && !table.indexes.some((i) => i.origin === "pk") && /^integer$/i.test(table.columns.find((c) => c.key > 0)?.type ?? "");
  if (table.kind === "view") return [];
  if (withoutRowid || isRowid) return primary;
  const names = new Set(table.columns.map((c) => c.name.toLowerCase()));
  return ["rowid", "_rowid_", "oid"].filter((name) => !names.has(name)).slice(0, 1);
}

/**
 * Reads it anew. A view that is broken has no columns.
 * @param {string} [level] "weak" after a write: this node may not have applied it yet
 */
export async function readCatalog(level = "none") {
  if (!may("query")) return catalog;
  const [listed, objects, references, indexes] = await rowsOfAll([TABLES, OBJECTS, REFERENCES, INDEXES], { level });
  const found = listed.filter(([name]) => mayUse(name));
  const now = JSON.stringify([found, objects]);
  if (now === definitions) return catalog;
  // Views and virtual tables each have a statement of their own: one that is broken has no columns, and the others have theirs.
  const alone = found.filter(([, kind]) => kind !== "table").map(([name]) => `${COLUMNS} WHERE m.name = ${literalOf({ type: "text", value: name })} ORDER BY c.cid`);
  const columns = await rowsOfAll([`${COLUMNS} WHERE m.type = 'table' AND m.sql NOT LIKE 'CREATE VIRTUAL%' ORDER BY m.name, c.cid`, ...alone], { isLenient: true, level });
  /** @type {Map<string, Table>} */
  const tables = new Map();
  for (const [name, kind, , sql] of found) tables.set(name, { name, kind, sql: sql ?? "", columns: [], key: [], references: [], indexes: [], triggers: [] });
  for (const [table, name, type, notNull, initial, key, hidden] of columns.flat())
    tables.get(table)?.columns.push({ name, type, notNull: notNull === 1, initial, key, hidden });
  const texts = new Map(objects.map(([, name, , sql]) => [name, sql ?? ""]));
  for (const [table, name, isUnique, origin, column] of indexes) {
    const own = tables.get(table)?.indexes, last = own?.at(-1);
    if (last?.name === name) last?.columns.push(column ?? "");
    else own?.push({ name, isUnique: isUnique === 1, origin, sql: texts.get(name) ?? "", columns: [column ?? ""] });
  }
  for (const [kind, name, table, sql] of objects) if (kind === "trigger") tables.get(table)?.triggers.push({ name, sql });
  let last = "";
  for (const [table, id, target, from, to] of references) {
    const own = tables.get(table)?.references;
    if (`${id} ${table}` !== last) own?.push({ from: [], table: target, to: [] });
    last = `${id} ${table}`;
    own?.at(-1)?.from.push(from);
    if (to !== null) own?.at(-1)?.to.push(to);
  }
  for (const [name, , withoutRowid] of found) {
    const table = /** @type {Table} */ (tables.get(name));
    table.key = keyOf(table, withoutRowid === 1);
    if (withoutRowid !== 1) table.numbered = table.columns.find((c) => c.name === table.key[0])?.name;
  }
  catalog = [...tables.values()];
  definitions = now;
  return catalog;
}
