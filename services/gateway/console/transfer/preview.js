// The first rows of a file of CSV or JSON as they would be stored, and the choices of how it is read.
import { h, fill } from "../base/dom.js";
import { FILE_TYPE, request } from "../base/api.js";
import { visible } from "../base/format.js";
import { may } from "../base/session.js";
import { tableNamed } from "../schema/catalog.js";
import { quoted } from "../sql/scan.js";
import { shortOf } from "../table/cell.js";
import { affinityOf, parsed } from "../table/value.js";

/** @typedef {import("../sql/run.js").Cell} Cell */
/** empty: nothing stood there. missing: the object has no such key. number: the same as a number. @typedef {Cell & {empty?: boolean, missing?: boolean, number?: string}} ReadCell */
/** decimal: the detected notation. ambiguous: a number whose notation is unknown. @typedef {{name: string, type: string, decimal?: string, ambiguous?: string}} Column */

const BEGINNING = 256 * 1024, TYPES = ["INTEGER", "REAL", "TEXT", ""], WAIT_MS = 300;
/** What is found out unless somebody says so; the parameters of /db/load. */
const CHOICES = [
  ["header", "Header row", [["", "auto"], ["yes", "yes"], ["no", "no"]]],
  ["separator", "Delimiter", [["", "auto"], ["comma", ","], ["semicolon", ";"], ["tab", "tab"], ["pipe", "|"]]],
  ["decimal", "Decimal separator", [["", "auto"], ["point", "1,234.50"], ["comma", "1.234,50"]]],
  ["escape", "Escape character", [["", "auto"], ["backslash", "backslash"], ["none", "none"]]],
  ["null", "NULL value", [["", "auto"], ["NULL", "NULL"], ["N/A", "N/A"], ["-", "-"]]],
  ["encoding", "Encoding", [["", "Unicode"], ["latin1", "Western (latin1)"], ["windows-1250", "Central European"], ["windows-1251", "Cyrillic"], ["shift_jis", "Japanese"], ["gb18030", "Chinese"]]],
  ["ask", "Text among numbers", [["", "refuse"], ["no", "keep (ask=no)"]]],
];

/** Whether a load applies a detected notation to a column of this type, as in the store's rows_table.c. @param {string} type */
function isNumeric(type) {
  return !["text", "none"].includes(affinityOf(type)) && /int|real|floa|doub|num|dec|money/i.test(type) && !/point/i.test(type);
}

/** What a column makes of a value. @param {ReadCell} cell @param {string} type @param {boolean} notNull @returns {Cell} */
function storedAs(cell, type, notNull) {
  const affinity = affinityOf(type);
  if (cell.type === "null") return affinity === "text" && (cell.empty || notNull) ? { type: "text", value: "" } : cell;
  if (cell.type !== "text" || affinity === "text" || affinity === "none") return cell;
  if (/^bool/i.test(type) && /^(t|f|true|false)$/i.test(cell.value)) return { type: "integer", value: /^t/i.test(cell.value) ? "1" : "0" };
  const text = cell.number ?? cell.value, integer = parsed("integer", text), real = parsed("float", text);
  if (affinity === "real") return real ?? cell;
  return integer ?? (real && Number.isSafeInteger(real.value) ? { type: "integer", value: String(real.value) } : real) ?? cell;
}

export class Preview {
  /** @param {() => string} table the name that was given */
  constructor(table) {
    this.table = table;
    /** @type {[string, any][]} */
    this.choices = CHOICES.map(([name, , values]) => [/** @type {string} */ (name), h("select", { name, onchange: () => this.look() }, /** @type {string[][]} */ (values).map(([value, text]) => h("option", { value }, text)))]);
    this.labels = h("div.choices", {}, this.choices.map(([, select], i) => h("label", {}, /** @type {string} */ (CHOICES[i][1]), " ", select)));
    this.numbers = h("input", { name: "numbers", placeholder: "qty,price", onchange: () => this.look() });
    this.place = h("div.wide");
    this.element = h("div.preview", {}, this.labels, h("div.choices", {}, h("label", {}, "Columns to read as numbers ", this.numbers)), this.place);
    /** @type {Column[]} */
    this.columns = [];
    this.isTyped = false; // somebody has chosen a type
  }

  /** @param {File} file @param {boolean} isCsv */
  async show(file, isCsv) {
    this.file = file;
    for (const [name, select] of this.choices) select.parentElement.hidden = !isCsv && name !== "decimal" && name !== "ask";
    this.numbers.value = "";
    for (const [, select] of this.choices) select.value = "";
    await this.look();
  }

  /** The parameters that were chosen. */
  get options() {
    const chosen = [...this.choices.map(([name, select]) => [name, select.value]), ["numbers", this.numbers.value.trim()]];
    return chosen.filter(([, value]) => value !== "");
  }

  /** Soon, and once for several calls: the name of the table is being typed. */
  soon() {
    clearTimeout(this.waiting);
    this.waiting = setTimeout(() => this.look(), WAIT_MS);
  }

  async look() {
    const { file } = this, table = this.table(), look = (this.looks = (this.looks ?? 0) + 1);
    this.columns = [];
    this.isTyped = false;
    if (!file || table === "") {
      fill(this.place);
      return;
    }
    try {
      const query = new URLSearchParams([["table", table], ["preview", file.size > BEGINNING ? "part" : "whole"], ...this.options]);
      const found = JSON.parse(await (await request(`/db/load?${query}`, { method: "POST", headers: { "Content-Type": FILE_TYPE }, body: file.slice(0, BEGINNING) })).text());
      if (this.looks === look) this.draw(table, found);
    } catch (error) {
      if (this.looks === look) fill(this.place, h("p.message.error", { role: "alert" }, /** @type {Error} */ (error).message.replace("nothing was loaded: ", "")));
    }
  }

  /** @param {string} name @param {{columns: Column[], rows: ReadCell[][], named: boolean, unsure: boolean, problems: {line: number, error: string}[]}} found */
  draw(name, found) {
    const table = tableNamed(name), fields = table?.columns.filter((c) => c.hidden !== 1);
    this.columns = found.columns.map((c, i) => ({ name: c.name || `c${i + 1}`, type: c.type }));
    const targets = this.columns.map((c, i) => (found.named ? fields?.find((f) => f.name.toLowerCase() === c.name.toLowerCase()) : fields?.[i]));
    const type = (/** @type {number} */ i) => (table ? targets[i]?.type ?? "" : this.columns[i].type);
    const head = this.columns.map((c, i) => h("th", {}, visible(table && targets[i] ? targets[i].name : c.name), " ", !table && may("execute") ? this.choice(name, found, i)
      : table && !targets[i] ? h("span.error", {}, "no such column") : h("small", {}, type(i))));
    const rows = found.rows.map((row) => h("tr", {}, this.columns.map((_, i) => {
      const read = row[i] ?? { type: "null", missing: true }, initial = targets[i]?.initial ?? null;
      if (read.missing && initial !== null) return h("td.null", {}, `DEFAULT ${initial}`);
      const cell = storedAs(found.columns[i].decimal && !isNumeric(type(i)) ? { ...read, number: undefined } : read, type(i), targets[i]?.notNull ?? false);
      return h(`td.${cell.type}`, {}, shortOf(cell));
    })));
    const asks = found.unsure && !table && !this.options.some(([option]) => option === "header");
    const unclear = found.columns.find((c, i) => c.ambiguous !== undefined && isNumeric(type(i)));
    fill(this.place, unclear ? h("p.message", { role: "alert" }, `Numbers such as ${unclear.ambiguous} are ambiguous. Choose a decimal separator.`) : null, asks ? h("p.message", { role: "alert" }, "Is the first line a header? Set Header row to yes or no.") : null, h("table.first-rows", { "aria-label": "Preview of the first rows" }, h("thead", {}, h("tr", {}, head)), h("tbody", {}, rows)),
      found.problems.map((p) => h("p.error", {}, `Line ${p.line}: ${p.error}`)));
  }

  /** The type of a column that the load would make. @param {string} name @param {any} found @param {number} i */
  choice(name, found, i) {
    const select = h("select", { "aria-label": `Type of ${this.columns[i].name}`, onchange: () => {
      found.columns[i].type = select.value;
      this.isTyped = true;
      this.draw(name, found);
    } }, TYPES.map((value) => h("option", { value }, value || "any")));
    select.value = this.columns[i].type;
    return select;
  }

  /** The statement that makes the table as it was chosen; "": the load makes it. */
  get tableSql() {
    return this.isTyped ? `CREATE TABLE ${quoted(this.table())}(${this.columns.map((c) => `${quoted(c.name)} ${c.type}`.trim()).join(", ")})` : "";
  }
}
