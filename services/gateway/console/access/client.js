// Reads and changes the cluster's users, roles and tokens through /access.
import { json } from "../base/api.js";

/** @typedef {import("../base/session.js").Grant} Grant */
/**
 * @typedef {{name: string, permissions: string[], audit: boolean, grants: Grant[]}} Role
 * @typedef {{name: string, roles: string[], has_password: boolean}} User
 * @typedef {{id: string, user: string, comment?: string, created: string, expires?: string, expired: boolean}} Token
 * @typedef {{enabled: boolean, users: User[], roles: Role[], tokens: Token[], problems: {message: string}[]}} Access
 * One request that changes something. done: the message for its success.
 * @typedef {{method: string, path: string[], body?: object, done: string}} Change
 * token: the secret of a new token. unconfirmed: the nodes that may not have applied the change yet.
 * @typedef {{token?: string, unconfirmed?: string[], warnings?: string[]}} Outcome
 * Sends a change and shows its outcome. Rejects if it fails. Attempts with the same key take effect once.
 * @typedef {(change: Change, key?: string) => Promise<void>} Submit
 */

/** @returns {Promise<Access>} */
export async function readAccess() {
  const [{ enabled }, { users }, { roles }, { tokens }, { problems }] = await Promise.all(["", "/users", "/roles", "/tokens", "/check"].map((path) => json(`/access${path}`)));
  return { enabled, users, roles, tokens, problems };
}

/** @param {Change} change @param {string} [key] @returns {Promise<Outcome>} */
export function send({ method, path, body }, key) {
  const headers = { "Content-Type": "application/json", ...(key ? { "Idempotency-Key": key } : {}) };
  return json(["/access", ...path.map((part) => encodeURIComponent(part).replaceAll("%40", "@"))].join("/"), { method, headers, body: body && JSON.stringify(body) });
}
