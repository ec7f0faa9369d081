// Rows as a file: what is shown, in its order.
import { h } from "../base/dom.js";
import { quoted } from "../sql/scan.js";
import { literalOf } from "./cell.js";

/** @typedef {import("../sql/run.js").Cell} Cell */

const PIECE = 5000;

/** A text that a spreadsheet would take for a formula gets a ' before it, as with for=spreadsheet. @param {string} text */
const harmless = (text) => (/^[=+\-@\t\r]/.test(text) && !/^[+-][\d.]+$/.test(text) ? `'${text}` : text);

/** @param {Cell} cell */
function csv(cell) {
  if (cell.type === "null") return "";
  if (cell.bytes) return `x'${cell.bytes}'`;
  if (cell.type !== "text") return literalOf(cell);
  const text = harmless(cell.value);
  return /^(|NULL|\\N)$|[",;|]|[^ -\uffff]|^\s|\s$|^'|^x'/i.test(text) ? inQuotes(text) : text;
}

/** @param {string} text */
const inQuotes = (text) => `"${text.replaceAll('"', '""')}"`;

/** A load would take a leading # for a comment, and a bracket for JSON. @param {string} value */
const csvName = (value) => (/^[\p{L}_]/u.test(value) ? csv({ type: "text", value }) : inQuotes(harmless(value)));

/** A load skips a line without values, so a row of NULLs begins with \N. @param {Cell[]} cells */
const csvRow = (cells) => `${cells.every((cell) => cell.type === "null") ? "\\N" : ""}${cells.map(csv).join(",")}\r\n`;

/** Padded base64, marked as a BLOB like json_blob_append() does. @param {string} base64 */
function jsonBlob(base64) {
  if (base64 === "") return '""\t';
  return `"\\u00${base64.charCodeAt(0).toString(16)}${base64.slice(1)}${"=".repeat((4 - (base64.length % 4)) % 4)}"`;
}

/** @param {Cell} cell */
function json(cell) {
  if (cell.type === "null") return "null";
  if (cell.type === "blob" || cell.bytes) return jsonBlob(cell.base64 ?? "");
  return cell.type === "text" ? JSON.stringify(cell.value) : literalOf(cell);
}

/** Names, each once. @param {string[]} names */
function unique(names) {
  return names.map((name, i) => (names.indexOf(name) === i ? name : `${name}:${names.slice(0, i + 1).filter((n) => n === name).length}`));
}

/**
 * @param {string} format
 * @param {import("./grid.js").Grid} grid
 * @param {string} table for SQL
 */
export function fileOf(format, grid, table) {
  const names = grid.result.columns.map((c) => c.name), rows = grid.result.length, keys = unique(names).map((k) => JSON.stringify(k));
  const insert = `INSERT INTO ${quoted(table)}(${names.map(quoted).join(", ")}) VALUES(`;
  const forms = {
    csv: { begin: `\ufeff${names.map(csvName).join(",")}\r\n`, row: csvRow, end: "" },
    json: { begin: "[", row: (/** @type {Cell[]} */ c, /** @type {number} */ i) => `${i > 0 ? "," : ""}\n{${c.map((cell, k) => `${keys[k]}:${json(cell)}`).join(",")}}`, end: "\n]\n" },
    sql: { begin: "BEGIN;\n", row: (/** @type {Cell[]} */ c) => `${insert}${c.map(literalOf).join(",")});\n`, end: "COMMIT;\n" },
  };
  const form = forms[/** @type {"csv" | "json" | "sql"} */ (format)], parts = [form.begin];
  for (let at = 0; at < rows; at += PIECE) {
    let piece = "";
    for (let row = at; row < Math.min(rows, at + PIECE); row++) piece += form.row(grid.cells(row), row);
    parts.push(piece);
  }
  parts.push(form.end);
  return new Blob(parts, { type: "application/octet-stream" });
}

/** @param {Blob} blob @param {string} name */
export function save(blob, name) {
  const url = URL.createObjectURL(blob);
  h("a", { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}
