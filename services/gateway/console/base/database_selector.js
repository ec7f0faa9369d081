// The list from which a user chooses the database.
import { h, fill } from "./dom.js";
import { json } from "./api.js";
import { databaseName, searchFor } from "./database.js";
import { grantedDatabases, may } from "./session.js";

const BEFORE_LOGIN = "rq.login.database";

/** It offers only databases that the user has a grant on, and stays hidden if that leaves just the default one. */
export function databaseSelector() {
  const current = databaseName || "default", granted = grantedDatabases();
  const select = h("select.database", { "aria-label": "Database", onchange: () => {
    const chosen = select.value, [page] = window.location.hash.split("/"); // the rest names a table of this database
    select.value = current; // the user may decline to leave staged edits
    window.location.assign(`${window.location.pathname}${searchFor(chosen)}${page}`);
  } });
  const offer = (/** @type {string[]} */ listed) => {
    const names = new Set([...(granted && !granted.includes("default") ? [] : ["default"]), ...[...listed, current].sort()]);
    fill(select, [...names].map((name) => h("option", { value: name }, name)));
    select.value = current;
    select.hidden = names.size === 1 && current === "default";
  };
  offer(granted ?? []);
  if (granted === null && may("query")) json("/databases?level=none").then(({ databases }) => offer(databases.map((/** @type {any} */ d) => d.name)), () => {});
  return select;
}

/** Sends a user without grants on the default database to another one. Returns whether the page is being replaced. */
export function openGrantedDatabase() {
  const granted = grantedDatabases();
  if (databaseName !== "" || !granted?.length || granted.includes("default")) return false;
  window.location.replace(`${window.location.pathname}${searchFor(granted[0])}${window.location.hash}`);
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
