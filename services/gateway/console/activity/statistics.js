// What statements have cost this node since it was started, and the last slow ones.
import { h, renew } from "../base/dom.js";
import { json, request } from "../base/api.js";
import { theDatabase } from "../base/database.js";
import { confirmed } from "../base/dialog.js";
import { count, moment, seconds, timestamp } from "../base/format.js";
import { may } from "../base/session.js";
import { openSql } from "../sql/page.js";
import { showPlan } from "../sql/plan.js";

const SHOWN = 20;

/** @param {string[]} titles @param {HTMLElement} rows */
function table(titles, rows) {
  return h("div.wide", {}, h("table.statements.stacked", {}, h("thead", {}, h("tr", {}, titles.map((t) => h("th", {}, t)), h("td"))), rows));
}

/** @param {string} sql */
const statement = (sql) => h("td.text", {}, h("button.link", { title: "Open in SQL editor", onclick: () => openSql(sql) }, h("code", {}, sql)));

/** @param {string} sql */
const plan = (sql) => h("td.actions", {}, may("query") ? h("button.plain", { onclick: () => showPlan(sql) }, "Plan") : null);

/** @param {string} text @param {string} [title] where columns have none, on a narrow screen */
const numeric = (text, title) => h("td.numeric", { "data-title": title }, text);

export class Statistics {
  /** @param {(sql: string) => boolean} isListed */
  constructor(isListed) {
    this.isListed = isListed;
    this.costly = h("tbody");
    this.slow = h("tbody");
    this.users = h("tbody");
    this.byUser = h("div", {}, h("h2", {}, "Users"), table(["Total", "User", "Requests", "Statements", "Errors"], this.users));
    this.none = h("p.quiet", {}, "No slow statements.");
    this.since = h("p.quiet");
    this.failure = h("p.message.error", { role: "alert", hidden: true });
    this.element = h("div.statistics", {}, h("h2", {}, "Slow statements"), this.none, table(["Ended", "Statement", "User", "Duration", "Wait", "Rows"], this.slow),
      h("h2", {}, "Top statements by total time"), this.since, table(["Total", "Statement", "Calls", "Mean", "Max", "Rows", "Errors"], this.costly), this.byUser,
      may("all") ? h("p", {}, h("button", { onclick: () => this.reset() }, "Reset statistics …")) : null, this.failure);
  }

  async look() {
    const all = await json("/db/stats"), { since } = all;
    const [statements, slow] = [all.statements, all.slow].map((list) => list.filter((/** @type {{sql: string}} */ s) => this.isListed(s.sql)));
    this.since.textContent = `Since ${timestamp(since)}, on this node. Literal values are omitted.`;
    this.none.hidden = slow.length > 0;
    /** @type {HTMLElement} */ (this.slow.parentElement).hidden = slow.length === 0;
    renew(this.slow, slow.slice(0, SHOWN).map((/** @type {any} */ s) => h("tr", { "data-key": s.sql }, numeric(moment(s.ended)), statement(s.sql), h("td", {}, s.user ?? ""),
      numeric(seconds(s.seconds), "Duration"), numeric(seconds(s.waited_seconds), "Wait"), numeric(count(s.rows), "Rows"), plan(s.sql))));
    renew(this.costly, statements.slice(0, SHOWN).map((/** @type {any} */ s) => h("tr", { "data-key": s.sql }, numeric(seconds(s.seconds)), statement(s.sql), numeric(count(s.calls), "Calls"),
      numeric(seconds(s.seconds / Math.max(1, s.calls)), "Mean"), numeric(seconds(s.max_seconds), "Max"), numeric(count(s.rows), "Rows"),
      numeric(s.errors > 0 ? count(s.errors) : "", "Errors"), plan(s.sql))));
    const users = all.users ?? [];
    this.byUser.hidden = !users.some((/** @type {any} */ u) => u.user !== null);
    renew(this.users, users.map((/** @type {any} */ u) => h("tr", { "data-key": u.user ?? "" }, numeric(seconds(u.seconds)), h("td.text", {}, u.user ?? "(others)"),
      numeric(count(u.requests), "Requests"), numeric(count(u.statements), "Statements"), numeric(u.errors > 0 ? count(u.errors) : "", "Errors"), h("td"))));
  }

  async reset() {
    if (!await confirmed("Reset statistics?", `This clears this node's statement statistics of ${theDatabase()}, for all users.`, "Reset")) return;
    this.failure.textContent = await request("/db/stats", { method: "DELETE" }).then(() => "", (error) => `Cannot reset the statistics: ${error.message}`);
    this.failure.hidden = this.failure.textContent === "";
    await this.look();
  }
}
