// Forms that write the SQL of a change of the schema, show it, and run it.
import { h } from "../base/dom.js";
import { inDatabase } from "../base/database.js";
import { show } from "../base/dialog.js";
import { visible } from "../base/format.js";
import { openSql } from "../sql/page.js";
import { run } from "../sql/run.js";
import { quoted } from "../sql/scan.js";
import { catalog, readCatalog } from "./catalog.js";

/** @typedef {import("./catalog.js").Table} Table */
/** @typedef {import("./catalog.js").TableColumn} TableColumn */

const TYPES = ["INTEGER", "TEXT", "REAL", "BLOB", "NUMERIC", "BOOLEAN", "DATE", "DATETIME"];
const TIMEOUT = "1h"; // an index on many rows takes its time

/** @param {string} title @param {any} field */
export const labelled = (title, field) => h("label.field", {}, h("span", {}, title), field);

/** @param {string} value @param {string} [hint] */
export const text = (value, hint) => h("input", { value, placeholder: hint, spellcheck: "false", autocomplete: "off" });

/**
 * Shows fields and the SQL that they make. It stays open while the node refuses that.
 * @param {string} title
 * @param {any[]} fields
 * @param {() => string[]} statements
 * @param {string} [note]
 * @returns {Promise<boolean>} whether it was done
 */
export async function form(title, fields, statements, note) {
  const sql = () => statements().map((statement) => `${statement};`).join("\n"), shown = h("pre", {}, sql()), problem = h("p.error", { role: "alert" });
  const close = (/** @type {string} */ value) => shown.closest("dialog")?.close(value);
  const begin = async (/** @type {Event} */ event) => {
    const button = /** @type {HTMLButtonElement} */ (event.currentTarget);
    event.preventDefault();
    if (!button.form?.reportValidity()) return;
    button.disabled = true;
    problem.textContent = "";
    try {
      const { results, error } = await run(JSON.stringify(statements()), { transaction: true, timeout: TIMEOUT }), failed = error || results.find((r) => r.error)?.error;
      if (failed) throw new Error(failed);
      await readCatalog("weak");
      close("done");
    } catch (error) {
      problem.textContent = /** @type {Error} */ (error).message;
      button.disabled = false;
    }
  };
  const content = h("div.form", { oninput: () => (shown.textContent = sql()) }, fields, shown, note ? h("p.quiet", {}, note) : null, problem);
  const answer = await show(`${title}${inDatabase()}`, [content], [
    h("button", { type: "button", onclick: () => close("") }, "Cancel"), h("button", { type: "button", onclick: () => close("sql") }, "Open in SQL editor"), h("button.primary", { onclick: begin }, "Run"),
  ]);
  if (answer === "sql") openSql(sql());
  return answer === "done";
}

/** A name for an index that nothing has. @param {Table} table @param {string} columns */
function freeName(table, columns) {
  const taken = new Set(catalog.flatMap((t) => [t.name, ...t.indexes.map((i) => i.name)]).map((name) => name.toLowerCase()));
  const name = `${table.name} ${columns}`.replace(/[^\w\u0080-\uffff]+/g, "_").replace(/_$/, "").replace(/^sqlite_/i, "_sqlite_");
  let free = name;
  for (let i = 2; taken.has(free.toLowerCase()); i++) free = `${name}_${i}`;
  return free;
}

/** @param {Table} table @param {string[]} [chosen] */
export function addIndex(table, chosen = []) {
  const columns = text(chosen.map(quoted).join(", "), "columns or expressions"), name = text("", "automatic"), condition = text("", "all rows"), isUnique = h("input", { type: "checkbox" });
  const add = (/** @type {string} */ column) => {
    columns.value += `${columns.value.trim() === "" ? "" : ", "}${quoted(column)}`;
    columns.dispatchEvent(new Event("input", { bubbles: true }));
  };
  return form(`New index on ${visible(table.name)}`, [
    labelled("Columns", columns), h("div.proposed", {}, table.columns.filter((c) => c.hidden !== 1).map((c) => h("button.plain", { type: "button", onclick: () => add(c.name) }, visible(c.name)))),
    labelled("Name", name), labelled("Where", condition), h("label.check", {}, isUnique, "Unique"),
  ], () => [`CREATE ${isUnique.checked ? "UNIQUE " : ""}INDEX ${quoted(name.value || freeName(table, columns.value))} ON ${quoted(table.name)}(${columns.value})${condition.value.trim() === "" ? "" : ` WHERE ${condition.value}`}`],
  "Writes wait while the index is built: a few seconds per million rows.");
}

/** @param {string} [type] */
export function typeField(type = "") {
  return [h("input", { value: type, list: "column-types", spellcheck: "false", autocomplete: "off" }), h("datalist", { id: "column-types" }, TYPES.map((value) => h("option", { value })))];
}

/** @param {Table} table */
export function addColumn(table) {
  const name = text("", "name"), [type, types] = typeField("TEXT"), initial = text("", "NULL"), notNull = h("input", { type: "checkbox" });
  return form(`New column in ${visible(table.name)}`, [
    labelled("Name", name), labelled("Type", type), types, labelled("Default (SQL)", initial), h("label.check", {}, notNull, "Required (NOT NULL)"),
  ], () => [`ALTER TABLE ${quoted(table.name)} ADD COLUMN ${[quoted(name.value), type.value, notNull.checked ? "NOT NULL" : "", initial.value ? `DEFAULT ${initial.value}` : ""].filter(Boolean).join(" ")}`]);
}

/** @param {Table} table @param {TableColumn} column */
export function changeColumn(table, column) {
  const name = text(column.name), before = [column.type, column.notNull ? "NOT NULL" : "", column.initial === null ? "" : `DEFAULT ${column.initial}`].filter(Boolean).join(" "), definition = text(before);
  return form(`Edit column ${visible(column.name)}`, [labelled("Name", name), labelled("Definition", definition)], () => [
    ...(definition.value === before ? [] : [`ALTER TABLE ${quoted(table.name)} ALTER COLUMN ${quoted(column.name)} TO ${quoted(column.name)} ${definition.value}`]),
    ...(name.value === column.name ? [] : [`ALTER TABLE ${quoted(table.name)} RENAME COLUMN ${quoted(column.name)} TO ${quoted(name.value)}`]),
  ], "If you change the definition, repeat the column's CHECK, COLLATE and REFERENCES clauses.");
}

/** @param {Table} table */
export function rename(table) {
  const name = text(table.name);
  return form(`Rename ${visible(table.name)}`, [labelled("Name", name)], () => [`ALTER TABLE ${quoted(table.name)} RENAME TO ${quoted(name.value)}`]);
}

/** @param {string} sql @param {string} name @param {string} lost */
export function drop(sql, name, lost) {
  return form(`Drop ${visible(name)}?`, [], () => [sql], lost);
}
