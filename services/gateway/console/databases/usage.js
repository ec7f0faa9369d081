// How a database's usage and state are shown.
import { h } from "../base/dom.js";
import { bytes, count, seconds } from "../base/format.js";

/** @typedef {import("./client.js").Database} Database */
/** @typedef {{key: "bytes" | "reads" | "writes" | "seconds" | "refusals", title: string, format: (n: number) => string}} Metric */

/** @type {Metric[]} */
export const METRICS = [
  { key: "bytes", title: "Size", format: bytes },
  { key: "reads", title: "Reads", format: count },
  { key: "writes", title: "Writes", format: count },
  { key: "seconds", title: "Time", format: (n) => (n === 0 ? "0" : seconds(n)) },
  { key: "refusals", title: "Refusals", format: count },
];

/** @param {Database} database @param {Metric} metric */
export function metricText(database, { key, format }) {
  const value = database[key];
  return value === undefined ? "–" : format(value) + (key === "bytes" && database.size_limit ? ` of ${bytes(database.size_limit)}` : "");
}

/** What keeps it from taking writes. @param {Database} database */
export function restrictions({ read_only: isReadOnly, bytes: size = 0, size_limit: limit }) {
  return [isReadOnly ? h("small.restriction", {}, "read-only") : null, limit && size > limit ? h("small.restriction", {}, "over its limit") : null];
}

/** @param {import("./client.js").Listing} listing */
export const usageNote = ({ note, isPartial }) => h(isPartial ? "p.error" : "p.quiet", {}, note);
