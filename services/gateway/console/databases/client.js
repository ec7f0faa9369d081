// Reads the databases with their usage, and changes them.
import { json } from "../base/api.js";
import { timestamp } from "../base/format.js";
import { may, session } from "../base/session.js";

/**
 * The counts are absent if the user may not see them, or if they could not be read.
 * @typedef {{name: string, id: number, state: string, bytes?: number, size_limit?: number, read_only?: boolean, created?: string,
 *   dropped?: string, expires?: string, reads?: number, writes?: number, seconds?: number, refusals?: number}} Database
 * note: what the usage covers. isPartial: it is incomplete.
 * @typedef {{live: Database[], dropped: Database[], note: string, isPartial: boolean}} Listing
 * path: below /databases.
 * @typedef {import("../access/client.js").Change & {query?: Record<string, string>}} Change
 * @typedef {{owner?: {token: string}, warnings?: string[], removed?: {users: string[], roles: string[]}, exact?: boolean,
 *   name?: string, state?: string, as_of?: number, previous?: number | null}} Outcome
 */

/** An address that serves only one database manages no others. */
export const mayManage = () => may("all") && !session.database;

/** @returns {Promise<{databases: Database[], note: string, isPartial: boolean}>} */
async function readUsage() {
  try {
    /** @type {{databases: Database[], nodes: {since: string}[], missing: string[]}} */
    const { databases, nodes, missing } = await json("/usage");
    const since = timestamp(Math.max(...nodes.map((node) => Date.parse(node.since))));
    const note = missing.length > 0 ? `Usage is incomplete: no response from ${missing.join(", ")}.` : `Each node counts requests since its start. The latest start was at ${since}.`;
    return { databases, note, isPartial: missing.length > 0 };
  } catch (error) {
    return { databases: [], note: `Cannot read the usage: ${/** @type {Error} */ (error).message}`, isPartial: true };
  }
}

/** @returns {Promise<Listing>} */
export async function readDatabases() {
  /** @type {Promise<{databases: Database[], dropped: Database[]}>} */
  const listed = session.database ? json(`/databases/${session.database}`).then((only) => ({ databases: [only], dropped: [] })) : json("/databases");
  const [{ databases, dropped }, usage] = await Promise.all([listed, readUsage()]);
  const counts = new Map(usage.databases.map((d) => [d.id, d]));
  return {
    live: databases.map((d) => ({ ...d, ...counts.get(d.id) })),
    dropped: dropped.filter((d) => d.state === "dropped").sort((a, b) => Date.parse(b.dropped ?? "") - Date.parse(a.dropped ?? "")),
    note: usage.note,
    isPartial: usage.isPartial,
  };
}

/** A restore takes no idempotency key. @param {Change} change @param {string} [key] @returns {Promise<Outcome>} */
export function send({ method, path, query, body }, key) {
  const isRestore = path[1] === "db" && path[2] === "restore";
  const headers = { "Content-Type": "application/json", ...(key && !isRestore ? { "Idempotency-Key": key } : {}) };
  return json(`/databases/${path.join("/")}?${new URLSearchParams(query)}`, { method, headers, body: body && JSON.stringify(body) });
}
