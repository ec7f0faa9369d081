// What this node did in the last hours, and the statements that it works on.
import { h } from "../base/dom.js";
import { figure, seconds } from "../base/format.js";
import { poll } from "../base/poll.js";
import { grantedDatabases, may, mayOn, session } from "../base/session.js";
import { isTagged } from "../sql/run.js";
import { Chart } from "./chart.js";
import { Past } from "./past.js";
import { Running } from "./running.js";
import { Statistics } from "./statistics.js";

const LOOK_MS = 5000, RUNNING_MS = 1000, STATISTICS_MS = 10_000;
const SPANS = [["5 minutes", 300], ["1 hour", 3600], ["6 hours", 21_600]];

class ActivityPage {
  constructor() {
    const perSecond = (/** @type {number} */ n) => `${figure(n)}/s`;
    const line = (/** @type {string} */ name, /** @type {string} */ of, kind = "main") => ({ name, figure: of, kind });
    this.charts = [
      new Chart("Statements sent to this node", [line("reads", "reads"), line("writes", "writes", "second")], perSecond, 10),
      new Chart("Latency of data requests", [line("p99", "most"), line("median", "half", "second")], seconds, 0.001),
      new Chart("Requests", [line("all", "requests"), line("errors", "errors", "bad")], perSecond, 10),
      new Chart("Replication lag (log entries)", [line("this node", "behind"), line("others", "others_behind", "second")], figure, 10),
    ];
    this.past = new Past();
    this.span = h("select", { "aria-label": "Time range", onchange: () => this.draw() }, SPANS.map(([name, value]) => h("option", { value }, name)));
    this.withOwn = h("input", { type: "checkbox", onchange: () => this.statistics.look().catch(() => {}) });
    const isListed = (/** @type {string} */ sql) => this.withOwn.checked || !isTagged(sql);
    this.running = new Running(isListed);
    this.statistics = new Statistics(isListed);
    this.hasStatistics = grantedDatabases() === null || mayOn(null, "select");
    this.element = h("div.activity", {}, h("div.toolbar", {}, h("span.gap"), h("label.check", { hidden: !this.hasStatistics }, this.withOwn, "List the console's own queries"), h("label", {}, "Last ", this.span)),
      h("div.charts", {}, this.charts.map((c) => c.element)),
      may("all") ? [h("h2", {}, `Running on ${session.node}`), this.running.element] : null,
      this.hasStatistics ? this.statistics.element : null);
  }

  draw() {
    for (const chart of this.charts) chart.show(this.past, Number(this.span.value));
  }

  /** @param {AbortSignal} signal */
  shown(signal) {
    this.running.quiet();
    poll(() => this.past.look().then(() => this.draw(), () => {}), LOOK_MS, signal);
    if (this.hasStatistics) poll(() => this.statistics.look().catch(() => {}), STATISTICS_MS, signal);
    if (may("all")) poll(() => this.running.look().catch(() => {}), RUNNING_MS, signal);
  }
}

export const activityPage = {
  name: "activity",
  title: "Activity",
  needs: () => (may("status") ? "" : "status"),
  create: () => new ActivityPage(),
};
