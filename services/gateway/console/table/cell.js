// How a value is shown, and in what order values are.

/** @typedef {import("../sql/run.js").Cell} Cell */

const SHOWN = 400, PIECE = 8192;

/** @param {Cell} cell */
export function blobOf(cell) {
  return Uint8Array.from(atob(cell.base64 ?? ""), (c) => c.charCodeAt(0));
}

/** @param {Uint8Array} data @returns {Cell} */
export function cellOfBlob(data) {
  let text = "";
  for (let at = 0; at < data.length; at += PIECE) text += String.fromCharCode(...data.subarray(at, at + PIECE));
  return { type: "blob", base64: btoa(text) };
}

/** @param {Uint8Array} data */
export function hex(data) {
  return Array.from(data, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** @param {number} value a REAL, which keeps its point */
export function real(value) {
  if (!Number.isFinite(value)) return value > 0 ? "Infinity" : "-Infinity";
  if (Object.is(value, -0)) return "-0.0";
  return Number.isInteger(value) && Math.abs(value) < 1e21 ? `${value}.0` : String(value);
}

/**
 * The whole value as text.
 * @param {Cell} cell
 * @returns {string}
 */
export function textOf(cell) {
  if (cell.type === "null") return "NULL";
  if (cell.type === "blob") return `x'${hex(blobOf(cell))}'`;
  return cell.type === "float" ? real(cell.value) : String(cell.value);
}

/**
 * The value as SQL has it.
 * @param {Cell} cell
 * @returns {string}
 */
export function literalOf(cell) {
  if (cell.type === "float" && !Number.isFinite(cell.value)) return cell.value > 0 ? "1e999" : "-1e999";
  if (cell.type !== "text") return textOf(cell);
  if (cell.bytes || cell.value.includes("\0")) return `CAST(x'${cell.bytes ?? hex(new TextEncoder().encode(cell.value))}' AS TEXT)`;
  return `'${cell.value.replaceAll("'", "''")}'`;
}

/**
 * The value in one short line.
 * @param {Cell} cell
 */
export function shortOf(cell) {
  if (cell.type === "text") return cell.value.slice(0, SHOWN).replace(/\r?\n/g, " ↵ ").replace(/\t/g, " → ").replace(/[\0-\x1f\x7f\u202d\u202e]/g, "·");
  if (cell.type !== "blob") return textOf(cell);
  const size = cell.size ?? Math.floor(((cell.base64 ?? "").length * 3) / 4);
  const begin = hex(blobOf({ type: "blob", base64: (cell.base64 ?? "").slice(0, 16) }));
  return size <= 12 ? `x'${begin}'` : `x'${begin}…' ${size.toLocaleString("en-GB")} bytes`;
}

/** @param {Cell} cell */
const rank = (cell) => ({ null: 0, integer: 1, float: 1, text: 2, blob: 3 })[cell.type] ?? 4;

/** @param {Cell} cell */
export function keyOf(cell) {
  const value = cell.type === "integer" ? BigInt(cell.value) : cell.type === "blob" ? hex(blobOf(cell)) : cell.value ?? 0;
  return { rank: rank(cell), value };
}

/**
 * SQLite's order: NULL, numbers, texts, BLOBs.
 * @param {{rank: number, value: any}} a
 * @param {{rank: number, value: any}} b
 */
export function compare(a, b) {
  if (a.rank !== b.rank) return a.rank - b.rank;
  return a.value < b.value ? -1 : a.value > b.value ? 1 : 0;
}
