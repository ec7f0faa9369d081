// Which cells of a staged change caused a commit to fail, judging by the error's code and the names in its message.
import { catalog } from "../schema/catalog.js";
import { sameName } from "../sql/scan.js";
import { fieldsOf } from "./query.js";

/** @typedef {import("./changes.js").Change} Change */

/** The columns whose new values may violate a foreign key, as its child or as its parent. @param {Change} change */
function foreignKeyColumns({ table, kind, values }) {
  const children = table.references.flatMap((reference) => reference.from);
  const primary = table.columns.filter((column) => column.key > 0).map((column) => column.name);
  const parents = catalog.flatMap((other) => other.references).filter((reference) => sameName(reference.table, table.name))
    .flatMap((reference) => (reference.to.length > 0 ? reference.to : primary));
  const involved = { insert: children, update: [...children, ...parents], delete: parents }[kind];
  return fieldsOf(table).map((column) => column.name).filter((name) => involved.some((other) => sameName(name, other)) && (kind !== "update" || values.has(name)));
}

/** @param {Change} change */
export function mayBreakForeignKey(change) {
  return foreignKeyColumns(change).length > 0;
}

/** The columns that the error names. @param {Change} change @param {string} error @param {string} code @returns {string[]} */
function namedColumns(change, error, code) {
  const { table } = change, names = fieldsOf(table).map((column) => column.name);
  if (code === "SQLITE_CONSTRAINT_FOREIGNKEY") return foreignKeyColumns(change);
  if (code === "SQLITE_MISMATCH") return table.numbered === undefined ? [] : [table.numbered];
  if (code === "SQLITE_CONSTRAINT_CHECK") {
    const words = error.slice(error.indexOf(":")).split(/[^\w\u0080-\uffff]+/);
    return names.filter((name) => words.some((word) => sameName(word, name)) || error.includes(`"${name}"`));
  }
  // "UNIQUE constraint failed: t.a, t.b", "cannot store TEXT value in INTEGER column t.a"
  return names.filter((name) => `${error},`.includes(` ${table.name}.${name},`));
}

/**
 * The columns to mark: those that the error names, or else the edited ones, or else the whole row.
 * @param {Change} change
 * @param {string} error
 * @param {string} code
 */
export function columnsAtFault(change, error, code) {
  const named = change.kind === "delete" ? [] : namedColumns(change, error, code);
  if (named.length > 0) return named;
  return change.values.size > 0 ? [...change.values.keys()] : fieldsOf(change.table).map((column) => column.name);
}
