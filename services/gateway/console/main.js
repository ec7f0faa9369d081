// The frame around the pages: who and where, and which page is shown.
import { h, fill } from "./base/dom.js";
import { checkDatabaseName, databaseName } from "./base/database.js";
import { ApiError, json } from "./base/api.js";
import { databaseSelector, leaveBaseUrl, openGrantedDatabase, rememberForLogin, resumeAfterLogin } from "./base/database_selector.js";
import { poll } from "./base/poll.js";
import { grantedDatabases, may, openSession, session } from "./base/session.js";
import { sqlPage } from "./sql/page.js";
import { dataPage } from "./data/page.js";
import { schemaPage } from "./schema/page.js";
import { clusterPage } from "./cluster/page.js";
import { showAlarms } from "./cluster/alarms.js";
import { activityPage } from "./activity/page.js";
import { mirrorsPage } from "./mirrors/page.js";
import { transferPage } from "./transfer/page.js";
import { databasesPage } from "./databases/page.js";
import { accessPage } from "./access/page.js";

/**
 * needs: the permission that the user lacks for it; "": none. address: what stands behind the name of the page and a slash.
 * @typedef {{element: HTMLElement, shown: (signal: AbortSignal, address: string) => void}} Page
 * @typedef {{name: string, title: string, needs: () => string, create: () => Page}} PageKind
 */

/** @type {PageKind[]} */
const KINDS = [dataPage, sqlPage, schemaPage, clusterPage, activityPage, mirrorsPage, transferPage, databasesPage, accessPage];
const STATE_MS = 3000;

/** @type {Map<string, Page>} */
const created = new Map();
let leaving = new AbortController();

/** @param {string} permission */
function refused(permission) {
  const needsGrant = grantedDatabases() !== null && ["query", "load"].includes(permission);
  const takes = needsGrant ? h("p", {}, `This page requires ${permission === "load" ? "the load or backup privilege" : "a grant"} on the database ${databaseName || "default"}.`)
    : h("p", {}, "This page requires the ", h("code", {}, permission), " permission.");
  return session.user ? h("div.empty", {}, h("h2", {}, `Permission denied for ${session.user}`), takes)
    : h("div.empty", {}, h("h2", {}, "Login required"), takes, h("p", {}, h("a.button", { href: "login", onclick: rememberForLogin }, "Log in")));
}

function route() {
  const [name, ...address] = window.location.hash.slice(1).split("/");
  const kind = KINDS.find((k) => k.name === name) ?? KINDS.find((k) => k.needs() === "") ?? KINDS[0];
  const main = /** @type {HTMLElement} */ (document.querySelector("main"));
  leaving.abort();
  leaving = new AbortController();
  document.title = [kind.title, databaseName, session.node, "rq"].filter(Boolean).join(" · ");
  for (const link of document.querySelectorAll("nav a")) {
    if (link.getAttribute("href") === `#${kind.name}`) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  const missing = kind.needs();
  if (missing !== "") {
    fill(main, refused(missing));
    return;
  }
  const page = created.get(kind.name) ?? kind.create();
  created.set(kind.name, page);
  if (main.firstChild !== page.element) fill(main, page.element); // what has the focus keeps it
  page.shown(leaving.signal, address.join("/"));
}

/** Shows whether the cluster has a leader. @param {HTMLElement} place @returns {Promise<string[]>} the ids of the members */
async function lookAtLeader(place) {
  try {
    const { nodes } = await json("/nodes?ver=2&nonvoters");
    const leader = nodes.find((/** @type {any} */ n) => n.leader), away = nodes.filter((/** @type {any} */ n) => !n.reachable).length;
    place.dataset.state = leader ? (away > 0 ? "warning" : "good") : "bad";
    place.textContent = !leader ? "no leader" : away > 0 ? `${away} of ${nodes.length} nodes down` : leader.id === session.node ? "leader" : `leader: ${leader.id}`;
    return nodes.map((/** @type {any} */ n) => n.id);
  } catch (error) {
    place.dataset.state = "bad";
    place.textContent = error instanceof ApiError && error.status !== 0 ? "state unknown" : "unreachable";
    return [];
  }
}

/** A file that misses its place would be opened instead of the console. @param {any} event */
function keepOut(event) {
  if (event.dataTransfer?.types.includes("Files")) event.preventDefault();
}

async function start() {
  const state = h("span.state", { role: "status" }), notice = h("div.notice", { role: "alert", hidden: true });
  if (leaveBaseUrl() || resumeAfterLogin()) return;
  checkDatabaseName();
  await openSession();
  if (openGrantedDatabase()) return;
  const offered = KINDS.filter((k) => !session.user || k.needs() === ""); // the others invite an anonymous user to log in
  fill(document.body,
    h("a.skip", { href: "#main", onclick: (/** @type {Event} */ e) => { e.preventDefault(); document.querySelector("main")?.focus(); } }, "Skip to content"),
    h("header", {}, h("div.node", {}, h("h1", {}, session.node), may("status") ? state : null), databaseSelector(),
      h("nav", { "aria-label": "Pages" }, offered.map((k) => h(`a${k.needs() ? ".closed" : ""}`, { href: `#${k.name}` }, k.title))),
      h("div.user", {}, session.user ? h("span", {}, session.user) : session.users ? h("a", { href: "login", onclick: rememberForLogin }, "Log in") : null,
        h("span.quiet", {}, `rq ${session.version}`))),
    notice,
    h("main", { id: "main", tabindex: "-1" }), h("div.spoken", { id: "spoken", "aria-live": "polite" }));
  for (const event of ["dragover", "drop"]) window.addEventListener(event, keepOut);
  window.addEventListener("hashchange", route);
  route();
  if (may("status")) poll(async () => showAlarms(notice, await lookAtLeader(state)), STATE_MS, new AbortController().signal);
}

start().catch((error) => fill(document.body, h("div.empty", {}, h("h2", {}, "The console can't start"), h("p", {}, error.message))));
