// Requests to the node that served this page. Failures are an ApiError whose message a person can read.
import { basePath, withDatabase } from "./database.js";

export class ApiError extends Error {
  /**
   * @param {string} message
   * @param {number} [status] 0: there was no answer
   * @param {string} [code] the header X-Rq-Error (docs/reference/errors.md); "": the response has none
   */
  constructor(message, status = 0, code = "") {
    super(message);
    this.status = status;
    this.code = code;
  }
}

/**
 * The whole URL of a path of the API. A proxy may have put the node below a path of its own. Name and password, which the
 * page's own URL may hold, are left out: browsers refuse them here. Paths about data get the chosen database's base URL.
 * @param {string} path
 */
export function urlOf(path) {
  const base = path.startsWith("/db/") ? basePath : "";
  return `${window.location.origin}${window.location.pathname.replace(/\/console\/[^/]*$/, "")}${base}${path}`;
}

/** @param {number} status */
function meaning(status) {
  if (status === 401) return "Permission denied.";
  if (status === 502) return "The proxy got no response from the node.";
  if (status === 404) return "The node doesn't serve this path (404).";
  return `The node responded with status ${status}.`;
}

/** The remedy that the node suggests for an error (docs/reference/errors.md); "": none. @param {Response} response */
export const hintOf = (response) => response.headers.get("X-Rq-Reason") ?? "";

/** @param {string} message @param {string} hint */
export const withHint = (message, hint) => (message.includes(hint) ? message : `${message.replace(/\.$/, "")}. Hint: ${hint}`);

/**
 * The Content-Type of uploads. Other sites cannot send it without a CORS preflight, so the node accepts it even if a proxy has
 * changed Host, which then no longer matches Origin. The node recognizes the format of a file by its content.
 */
export const FILE_TYPE = "application/octet-stream";

/**
 * The answer, which is 2xx.
 * @param {string} path
 * @param {RequestInit} [options]
 */
export async function request(path, options = {}) {
  let answer;
  try {
    answer = await fetch(urlOf(path), { cache: "no-store", ...options });
  } catch (error) {
    if (options.signal?.aborted) throw error;
    throw new ApiError("The node can't be reached.");
  }
  if (answer.ok) return answer;
  const text = (await answer.text()).trim();
  const message = /^($|[{<])/.test(text) ? meaning(answer.status) : withDatabase(text);
  throw new ApiError(withHint(message, hintOf(answer)), answer.status, answer.headers.get("X-Rq-Error") ?? "");
}

/**
 * @param {string} path
 * @param {RequestInit} [options]
 */
export async function json(path, options) {
  return (await request(path, options)).json();
}

/** A new idempotency key. crypto.randomUUID() needs HTTPS. */
export function newKey() {
  return `console-${Array.from(crypto.getRandomValues(new Uint32Array(4)), (n) => n.toString(36)).join("-")}`;
}
