// Where a row leads: to the rows that its foreign keys name, and to those whose foreign keys name it.
import { visible } from "../base/format.js";
import { mayOn } from "../base/session.js";
import { catalog, tableNamed } from "../schema/catalog.js";
import { sameName } from "../sql/scan.js";
import { textToFind } from "../table/value.js";
import { addressOf } from "./view.js";
import { fieldsOf, isPartial } from "./query.js";

/** @typedef {import("../schema/catalog.js").Table} Table */
/** @typedef {import("./query.js").Row} Row */
/** @typedef {{text: string, href: string}} Link */

/**
 * A link to the rows of a table whose columns have the values that a row has in others; null: one of them is NULL, or the user can't read the table.
 * @param {string} text
 * @param {Table} table
 * @param {string[]} columns
 * @param {Table} from
 * @param {Row} row
 * @param {string[]} others
 * @returns {Link | null}
 */
function link(text, table, columns, from, row, others) {
  const filters = columns.map((name, i) => {
    const cell = row.cells[fieldsOf(from).findIndex((c) => i < others.length && sameName(c.name, others[i]))];
    const column = table.columns.find((c) => sameName(c.name, name));
    return !cell || !column || /^(null|default)$/.test(cell.type) || cell.size ? null : { column: column.name, is: "=", value: textToFind(cell, column.type) };
  });
  return mayOn(table, "select") && filters.every((f) => f !== null) ? { text, href: addressOf(table.name, { filters }) } : null;
}

/** The columns that a foreign key means. @param {import("../schema/catalog.js").Reference} reference @param {Table} target */
function meant(reference, target) {
  return reference.to.length > 0 ? reference.to : target.columns.filter((c) => c.key > 0).sort((a, b) => a.key - b.key).map((c) => c.name);
}

/** The tables that a column's foreign keys point to. @param {Table} table @param {string} column */
export function referencedBy(table, column) {
  return [...new Set(table.references.filter((r) => r.from.some((name) => sameName(name, column))).map((r) => r.table))];
}

/** The address that shows a row: by its primary key, or else by its values. @param {Table} table @param {Row} row */
export function addressOfRow(table, row) {
  const known = fieldsOf(table).filter((_, i) => row.cells[i] && row.cells[i].type !== "null" && !isPartial(row.cells[i]));
  const primary = known.filter((c) => c.key > 0), names = (primary.length > 0 ? primary : known).map((c) => c.name);
  return link("", table, names, table, row, names)?.href ?? addressOf(table.name);
}

/** To the row that a column refers to. @param {Table} table @param {Row} row @param {string} column */
export function outOf(table, row, column) {
  const reference = table.references.find((r) => r.from.some((name) => sameName(name, column))), target = reference && tableNamed(reference.table);
  return target ? link(`Go to the referenced row in ${visible(target.name)}`, target, meant(reference, target), table, row, reference.from) : null;
}

/** All links of a row. @param {Table} table @param {Row} row @returns {Link[]} */
export function linksOf(table, row) {
  const out = table.references.map((r) => {
    const target = tableNamed(r.table);
    return target ? link(`${r.from.map(visible).join(", ")} → ${visible(target.name)}`, target, meant(r, target), table, row, r.from) : null;
  });
  const into = catalog.flatMap((t) => t.references.filter((r) => sameName(r.table, table.name))
    .map((r) => link(`${visible(t.name)} with this ${r.from.map(visible).join(", ")}`, t, r.from, table, row, meant(r, table))));
  return [...out, ...into].filter((l) => l !== null);
}
