// The mirrors of this page's database, as all nodes have seen them. Those that lag the most come first.
import { json } from "../base/api.js";
import { basePath, databaseName, inDatabase } from "../base/database.js";
import { h, renew } from "../base/dom.js";
import { count, counted, seconds, visible } from "../base/format.js";
import { poll } from "../base/poll.js";
import { grantedDatabases, may, mayOn } from "../base/session.js";

const SHOWN_MAX = 200, LOOK_MS = 5000;
const COLUMNS = ["Name", "User", "Address", "Node", "State", "Lag", "Last contact"];
const STATES = ["current", "catching_up", "first_copy", "silent"];

const stateText = (/** @type {string} */ state) => state.replace("_", " ");
const duration = (/** @type {number} */ s) => (s < 60 ? `${Math.floor(s)} s` : seconds(s));
const text = (/** @type {string | null} */ label) => (label === null ? "" : visible(label));
const lagOf = (/** @type {any} */ mirror) => Math.floor(mirror.lag_seconds ?? Number.MAX_SAFE_INTEGER);

class MirrorsPage {
  constructor() {
    this.summary = h("p.quiet");
    this.filter = h("input", { type: "search", placeholder: "Filter", "aria-label": "Filter mirrors", oninput: () => this.draw() });
    this.rows = h("tbody");
    this.table = h("table.stacked", { hidden: true }, h("thead", {}, h("tr", {}, COLUMNS.map((name) => h("th", {}, name)))), this.rows);
    this.element = h("div.activity", {}, h("div.toolbar", {}, h("h2", {}, `Mirrors${inDatabase("of")}`), h("span.gap"), this.filter),
      this.summary, h("div.wide", {}, this.table));
    /** @type {any[]} */
    this.mirrors = [];
    /** @type {string[]} */
    this.missing = [];
  }

  /** @param {AbortSignal} signal */
  shown(signal) {
    poll(() => this.look().catch(() => {}), LOOK_MS, signal);
  }

  async look() {
    const { mirrors, missing } = await json(`${basePath}/mirrors`).catch((error) => {
      this.summary.textContent = `Cannot list the mirrors: ${error.message}`;
      throw error;
    });
    this.mirrors = mirrors.filter((/** @type {any} */ m) => m.database === (databaseName || "default"));
    this.mirrors.sort((a, b) => lagOf(b) - lagOf(a));
    this.missing = missing;
    this.draw();
  }

  draw() {
    const wanted = this.filter.value.toLowerCase();
    const found = this.mirrors.filter((m) => [m.name, m.user, m.address, m.node, stateText(m.state)].some((label) => label?.toLowerCase().includes(wanted)));
    const states = STATES.map((state) => ({ state, n: this.mirrors.filter((m) => m.state === state).length })).filter(({ n }) => n > 0);
    this.table.hidden = found.length === 0;
    this.summary.textContent = (states.length === 0 ? "No mirror has connected in the last 7 days. rqctl mirror FILE starts one."
      : `${counted(this.mirrors.length, "mirror")}: ${states.map(({ state, n }) => `${count(n)} ${stateText(state)}`).join(", ")}.`)
      + (found.length > SHOWN_MAX ? ` The ${SHOWN_MAX} with the longest lag are listed.` : "")
      + (this.missing.length > 0 ? ` No response from ${this.missing.join(", ")}.` : "");
    renew(this.rows, found.slice(0, SHOWN_MAX).map((m) => h("tr", {},
      h("td", {}, text(m.name)), h("td", { title: m.token_id && `Token ${m.token_id}` }, text(m.user)),
      h("td", { title: m.via && `Reported by ${m.via}` }, text(m.address)), h("td", {}, m.node), h("td", {}, stateText(m.state)),
      h("td.numeric", {}, m.lag_seconds === null ? "unknown" : duration(m.lag_seconds)), h("td.numeric", {}, `${duration(m.last_contact_seconds)} ago`))));
  }
}

const isOwner = () => grantedDatabases() !== null && mayOn(null, "schema") && mayOn(null, "backup");

export const mirrorsPage = {
  name: "mirrors",
  title: "Mirrors",
  needs: () => (isOwner() ? "" : !may("status") ? "status" : mayOn(null, "select") ? "" : "query"),
  create: () => new MirrorsPage(),
};
