// What the node works on, with a button that ends it.
import { h } from "../base/dom.js";
import { json, request } from "../base/api.js";
import { databaseName } from "../base/database.js";
import { seconds } from "../base/format.js";
import { may } from "../base/session.js";
import { openSql } from "../sql/page.js";
import { showPlan } from "../sql/plan.js";

const SHORTEST_S = 0.2; // what is shorter would only flicker
const TRANSFERS = ["/db/load", "/boot", "/db/backup", "/dump", "/backup", "/db/undo", "/db/branches/", "/db/changes"]; // these have no statement
const NOTHING = `Nothing has been running for more than ${SHORTEST_S} s.`;
const BEHIND_PROXY = "This address is an rq-proxy. To see the running requests, open the console at a node's own address.";

export class Running {
  /** @param {(sql: string) => boolean} isListed */
  constructor(isListed) {
    this.isListed = isListed;
    this.isBehindProxy = false;
    this.rows = h("tbody");
    this.message = h("p.message", { role: "status", hidden: true });
    this.table = h("table.statements.stacked", {}, h("thead", {}, h("tr", {}, ["Duration", "Statement", "Database", "User", "Client", "State"].map((t) => h("th", {}, t)), h("td"))), this.rows);
    this.none = h("p.quiet", {}, NOTHING);
    this.element = h("div", {}, this.message, this.none, h("div.wide", {}, this.table));
    /** @type {Map<string, HTMLElement>} */
    this.shown = new Map();
  }

  /** Hides the outcome of the last attempt to stop a request. */
  quiet() {
    this.message.hidden = true;
  }

  async look() {
    if (this.isBehindProxy) return;
    const { requests } = await json("/requests").catch((e) => {
      this.isBehindProxy = e.code === "UNSUPPORTED";
      this.none.textContent = this.isBehindProxy ? BEHIND_PROXY : `Cannot list the running requests: ${e.message}`;
      this.none.hidden = false;
      this.table.hidden = true;
      throw e;
    }), ids = new Set();
    this.none.textContent = NOTHING;
    for (const r of requests) {
      if (r.seconds < SHORTEST_S || !(r.sql === undefined ? TRANSFERS.includes(r.path) : this.isListed(r.sql))) continue;
      ids.add(r.id);
      const row = this.shown.get(r.id) ?? this.row(r);
      row.children[0].textContent = seconds(r.seconds);
      row.children[5].textContent = r.state === "answering" ? "responding" : r.state;
    }
    for (const [id, row] of this.shown) {
      if (ids.has(id)) continue;
      row.remove();
      this.shown.delete(id);
    }
    this.none.hidden = ids.size > 0;
    this.table.hidden = ids.size === 0;
  }

  /** @param {any} r */
  row(r) {
    const more = r.statements > 1 ? h("small", {}, ` and ${r.statements - 1} more`) : null;
    // The editor and the plan use this page's database.
    const isHere = r.sql !== undefined && (r.database ?? "default") === (databaseName || "default"), text = h("code", {}, r.sql ?? r.path);
    const what = isHere ? h("button.link", { title: "Open in SQL editor", onclick: () => openSql(r.sql) }, text) : text;
    const row = h("tr", {}, h("td.numeric"), h("td.text", {}, what, more),
      h("td", {}, r.database ?? ""), h("td", {}, r.user ?? ""), h("td", {}, r.client), h("td"), h("td.actions", {}, may("query") && isHere ? h("button", { onclick: () => showPlan(r.sql) }, "Plan") : null, h("button", { onclick: () => this.end(r.id) }, r.writes ? "Try to stop" : "Stop")));
    this.shown.set(r.id, row);
    this.rows.append(row);
    return row;
  }

  /** @param {string} id */
  async end(id) {
    this.quiet();
    let text = "Stopped. The client received an error.";
    try {
      await request(`/requests/${id}`, { method: "DELETE" });
    } catch (error) {
      text = /** @type {Error} */ (error).message;
    }
    this.message.hidden = false;
    this.message.textContent = text;
    await this.look();
  }
}
