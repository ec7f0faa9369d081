// Values as people type them: which type a text has, and what it is in a column.
import { cellOfBlob, textOf } from "./cell.js";

/** @typedef {import("../sql/run.js").Cell} Cell */

export const TYPES = [["null", "NULL"], ["integer", "INTEGER"], ["float", "REAL"], ["text", "TEXT"], ["blob", "BLOB"]];

const INTEGER = /^[+-]?\d+$/, REAL = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i, INFINITY = /^[+-]?infinity$/i;
const BLOB = /^x'((?:[0-9a-f]{2})*)'$/i, HEX = /^(?:[0-9a-f]{2})*$/i, QUOTED = /^'(.*)'$/s;
const BEYOND = 2n ** 63n;

/**
 * What SQLite makes of values in a column, by its declared type.
 * @param {string} type
 * @returns {"integer" | "text" | "none" | "real" | "numeric"}
 */
export function affinityOf(type) {
  if (/int/i.test(type)) return "integer";
  if (/char|clob|text/i.test(type)) return "text";
  if (/^$|^any$|blob/i.test(type)) return "none";
  return /real|floa|doub/i.test(type) ? "real" : "numeric";
}

/**
 * The value of a type that a text stands for; null: it is none of this type.
 * @param {string} type
 * @param {string} text
 * @returns {Cell | null}
 */
export function parsed(type, text) {
  const bare = text.trim();
  if (type === "null") return { type };
  if (type === "text") return { type, value: text };
  if (type === "integer") {
    const value = INTEGER.test(bare) ? BigInt(bare) : BEYOND;
    return value < BEYOND && value >= -BEYOND ? { type, value: String(value) } : null;
  }
  if (type === "float") {
    const value = REAL.test(bare) ? Number(bare) : NaN;
    if (INFINITY.test(bare)) return { type, value: bare.startsWith("-") ? -Infinity : Infinity };
    return Number.isFinite(value) ? { type, value } : null;
  }
  const digits = BLOB.exec(bare)?.[1] ?? (HEX.test(bare) ? bare : null);
  return digits === null ? null : cellOfBlob(Uint8Array.from(digits.match(/../g) ?? [], (byte) => parseInt(byte, 16)));
}

/** The type of a text that is no word of SQL. @param {string} text */
function plainType(text) {
  return ["integer", "float"].find((type) => parsed(type, text) !== null) ?? (BLOB.test(text.trim()) ? "blob" : "text");
}

/**
 * The type that somebody means who types a text over a value.
 * @param {string} text
 * @param {string} declared the type of the column
 * @param {string} before the type of the value
 */
export function guessedType(text, declared, before) {
  const affinity = affinityOf(declared);
  if (text === "") return before === "text" || (affinity === "text" && before !== "null") ? "text" : "null";
  if (before === "blob" && parsed("blob", text) !== null) return "blob";
  if (affinity === "text" || (affinity === "none" && before === "text")) return "text";
  if (affinity === "real" && parsed("float", text) !== null) return "float";
  // An integer beyond 64 bits is refused: as a REAL it would lose digits.
  if (before !== "float" && INTEGER.test(text.trim())) return "integer";
  return /^(integer|float)$/.test(before) && parsed(before, text) !== null ? before : plainType(text);
}

/**
 * What a text of a filter is compared as: '12' is text where 12 is a number.
 * @param {string} text
 * @param {string} declared
 * @returns {Cell}
 */
export function comparedAs(text, declared) {
  const quoted = QUOTED.exec(text);
  if (affinityOf(declared) === "text") return { type: "text", value: text };
  if (quoted) return { type: "text", value: quoted[1].replaceAll("''", "'") };
  return /** @type {Cell} */ (parsed(plainType(text), text));
}

/** The text of a filter that finds a value. @param {Cell} cell @param {string} declared */
export function textToFind(cell, declared) {
  const text = textOf(cell);
  if (cell.type !== "text" || affinityOf(declared) === "text") return text;
  return plainType(text) === "text" && !QUOTED.test(text) ? text : `'${text.replaceAll("'", "''")}'`;
}
