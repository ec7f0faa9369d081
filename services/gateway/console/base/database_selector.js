// The list from which a user chooses the database.
import { h, fill } from "./dom.js";
import { json } from "./api.js";
import { databaseName, noteNamedDatabases, searchFor } from "./database.js";
import { grantedDatabases, may, session } from "./session.js";

const BEFORE_LOGIN = "rq.login.database";

const current = databaseName || "default";
let offered = "";

const select = h("select.database", { "aria-label": "Database", onchange: () => {
  const chosen = select.value, [page] = window.location.hash.split("/"); // the rest names a table of this database
  select.value = current; // the user may decline to leave staged edits
  window.location.assign(`${window.location.pathname}${searchFor(chosen)}${page}`);
} });

/** Offers those that the user has a grant on. The selector is hidden if that leaves just the default one. @param {string[]} listed */
function offer(listed) {
  const usable = session.database ? [] : grantedDatabases() ?? ["default", ...listed];
  const names = [...new Set([...usable.filter((name) => name === "default"), ...[...usable, current].sort()])];
  if (names.join() === offered) return; // thousands of options are slow to draw
  offered = names.join();
  fill(select, names.map((name) => h("option", { value: name }, name)));
  select.value = current;
  select.hidden = offered === "default";
}

/** @param {string[]} listed by the node */
export function offerDatabases(listed) {
  if (grantedDatabases() === null) noteNamedDatabases(listed);
  offer(listed);
}

export function databaseSelector() {
  offer([]);
  if (!session.database && grantedDatabases() === null && may("query")) {
    json("/databases?level=none").then(({ databases }) => offerDatabases(databases.map((/** @type {any} */ d) => d.name)), () => {});
  }
  return select;
}

/** Goes from /databases/NAME/console/ to the console's own URL for that database. Returns whether the page is being replaced. */
export function leaveBaseUrl() {
  const found = /^(.*)\/databases\/([^/]+)\/+console\/$/.exec(window.location.pathname);
  if (found) window.location.replace(`${window.location.origin}${found[1]}/console/${searchFor(found[2])}${window.location.hash}`);
  return found !== null;
}

/**
 * Opens the only database that this address serves, or sends a user without grants on the default database to another one.
 * Returns whether the page is being replaced.
 */
export function openGrantedDatabase() {
  const granted = grantedDatabases();
  const wanted = session.database ?? (current === "default" && granted?.length && !granted.includes(current) ? granted[0] : current);
  if (wanted === current) return false;
  window.location.replace(`${window.location.pathname}${searchFor(wanted)}${window.location.hash}`);
  return true;
}

/** A login returns to the console's plain URL, so the database is remembered across it. */
export function rememberForLogin() {
  sessionStorage.setItem(BEFORE_LOGIN, databaseName);
}

/** Returns whether the page is being replaced by that of the database that was chosen before a login. */
export function resumeAfterLogin() {
  const name = sessionStorage.getItem(BEFORE_LOGIN);
  sessionStorage.removeItem(BEFORE_LOGIN);
  if (!name || window.location.search !== "") return false;
  window.location.replace(`${window.location.pathname}${searchFor(name)}`);
  return true;
}
