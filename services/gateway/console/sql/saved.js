// Queries with a name: in this browser, or, if somebody wants it, in a table of the database, for all who may read it.
import { h } from "../base/dom.js";
import { inDatabase } from "../base/database.js";
import { confirmed, show } from "../base/dialog.js";
import { keep, kept } from "../base/keep.js";
import { mayOn } from "../base/session.js";
import { readCatalog, tableNamed } from "../schema/catalog.js";
import { literalOf } from "../table/cell.js";
import { rowsOf, run } from "./run.js";

const TABLE = "rq_saved_queries", BROWSER = "This browser", DATABASE = "The database (shared)";

/** @param {string} value */
const text = (value) => literalOf({ type: "text", value });

/** @returns {Promise<{name: string, sql: string, where: string}[]>} */
async function all() {
  const own = (await kept("saved")).map(({ key, sql }) => ({ name: key, sql, where: BROWSER }));
  const shared = mayOn({ name: TABLE }, "select") && await readCatalog().then(() => tableNamed(TABLE), () => null) ? await rowsOf(`SELECT name, sql FROM ${TABLE} ORDER BY name`).catch(() => []) : [];
  return [...own, ...shared.map(([name, sql]) => ({ name, sql, where: DATABASE }))];
}

/** REPLACE needs both privileges. */
const mayShare = () => (tableNamed(TABLE) ? ["insert", "delete"].every((privilege) => mayOn({ name: TABLE }, privilege)) : mayOn(null, "schema"));

/** @param {string[]} statements */
async function write(...statements) {
  const { results, error } = await run(JSON.stringify(statements), { transaction: true }), failed = error || results.find((r) => r.error)?.error;
  if (failed) throw new Error(failed);
  await readCatalog("weak");
}

/** @param {string} name @param {string} sql @param {string} where */
async function save(name, sql, where) {
  if (where === BROWSER) await keep("saved", (store) => store.put({ key: name, sql, at: Date.now() }));
  else await write(...(tableNamed(TABLE) ? [] : [`CREATE TABLE IF NOT EXISTS ${TABLE}(name TEXT PRIMARY KEY, sql TEXT NOT NULL)`]), `INSERT OR REPLACE INTO ${TABLE}(name, sql) VALUES(${text(name)}, ${text(sql)})`);
}

/** @param {string} name @param {string} where */
async function drop(name, where) {
  if (where === BROWSER) await keep("saved", (store) => store.delete(name));
  else await write(`DELETE FROM ${TABLE} WHERE name = ${text(name)}`);
}

/**
 * Lets somebody save a text, and choose one. Resolves with the chosen text; "": none.
 * @param {string} sql what is in the editor
 */
export async function savedQueries(sql) {
  const found = await all(), problem = h("p.error", { role: "alert" }), name = h("input", { placeholder: "Name", "aria-label": "Name", autocomplete: "off" });
  const where = h("select", { "aria-label": "Save in" }, [BROWSER, ...(mayShare() ? [DATABASE] : [])].map((value) => h("option", { value }, value === DATABASE && !tableNamed(TABLE) ? `${value}: creates the table ${TABLE}` : value)));
  const act = (/** @type {() => Promise<void>} */ work) => async (/** @type {Event} */ event) => {
    event.preventDefault();
    const dialog = /** @type {Element} */ (event.target).closest("dialog");
    try {
      await work();
      dialog?.close("");
    } catch (error) {
      problem.textContent = /** @type {Error} */ (error).message;
    }
  };
  const entries = found.map((entry, i) => h("div.saved", {}, h("button.entry", { value: String(i) }, h("b", {}, entry.name), h("code", {}, entry.sql), h("small", {}, entry.where)),
    entry.where === BROWSER || mayOn({ name: TABLE }, "delete") ? h("button.plain", { type: "button", "aria-label": `Delete ${entry.name}`, onclick: act(() => drop(entry.name, entry.where)) }, "×") : null));
  const saving = h("div.toolbar", { hidden: sql.trim() === "" }, name, where, h("button", { onclick: act(async () => {
    if (name.value.trim() === "") throw new Error("Enter a name.");
    const there = (await all()).find((entry) => entry.name === name.value.trim() && entry.where === where.value);
    if (there && there.sql !== sql && !await confirmed(`Replace ${there.name}${there.where === DATABASE ? inDatabase() : ""}?`, "A saved query with this name already exists.", "Replace")) throw new Error("Choose another name.");
    await save(name.value.trim(), sql, where.value);
  }) }, "Save current query"));
  const answer = await show("Saved queries", [saving, problem, found.length > 0 ? h("div.entries", {}, entries) : h("p.quiet", {}, "No saved queries.")], [h("button.primary", { value: "" }, "Close")]);
  return answer === "" ? "" : found[Number(answer)].sql;
}
