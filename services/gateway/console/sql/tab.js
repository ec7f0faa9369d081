// A text of SQL with what belongs to it: editor, parameters, results, and a connection to the node.
import { ApiError } from "../base/api.js";
import { h, fill } from "../base/dom.js";
import { inDatabase } from "../base/database.js";
import { counted, moment, seconds } from "../base/format.js";
import { confirmed, show } from "../base/dialog.js";
import { may } from "../base/session.js";
import { readCatalog } from "../schema/catalog.js";
import { Completion } from "./complete.js";
import { Editor } from "./editor.js";
import { forget, history, remember } from "./history.js";
import { ParameterFields, statementJson } from "./parameters.js";
import { Results } from "./results.js";
import { rowsOf, run } from "./run.js";
import { savedQueries } from "./saved.js";
import { allRowsOf, mayWrite, parameters, statements } from "./scan.js";

const LOOK_MS = 500;
const LEVELS = [
  ["weak", "weak (leader)"], ["linearizable", "linearizable (quorum)"], ["none", "none (this node)"],
];
const OWN_TRANSACTION = /^(BEGIN|COMMIT|END|ROLLBACK|SAVEPOINT|RELEASE)$/i;

/** Where in a text a byte of its UTF-8 is. @param {string} text @param {number} byte */
const placeOfByte = (text, byte) => new TextDecoder().decode(new TextEncoder().encode(text).subarray(0, byte)).length;

export class SqlTab {
  /** @param {string} text @param {() => void} onchange */
  constructor(text, onchange) {
    this.onchange = onchange;
    this.results = new Results();
    this.fields = new ParameterFields();
    this.editor = new Editor({ value: text, oninput: () => this.changed() });
    this.completion = new Completion(this.editor);
    this.editor.field.placeholder = "SELECT …  (Ctrl-Enter to run)";
    /** @type {string | undefined} what the node remembers of this page: a connection of SQLite. None while members are older */
    this.session = "";
    this.begun = h("span.quiet", { hidden: true }, "A transaction is open");
    this.editor.field.addEventListener("keydown", (event) => this.key(event));
    document.addEventListener("selectionchange", () => document.activeElement === this.editor.field && this.aim());
    this.button = h("button.primary", { onclick: () => this.start(false), title: "Ctrl-Enter" }, "Run");
    this.all = h("button", { onclick: () => this.start(true), title: "Ctrl-Shift-Enter" }, "Run all");
    this.stop = h("button", { hidden: true, onclick: () => this.running?.abort() }, "Stop");
    this.plan = h("button", { onclick: () => this.explain(), title: "Show the query plan and its slow steps" }, "Plan");
    this.target = h("span.quiet.target");
    this.whole = h("input", { type: "checkbox", checked: true });
    this.wholeLabel = h("label.check", { title: "If a statement fails, all are rolled back" }, this.whole, "Single transaction");
    this.level = h("select", {}, LEVELS.map(([value, text]) => h("option", { value }, text)));
    this.element = h("div.sql", {}, this.editor.element, this.completion.list, this.fields.element, h("div.toolbar", {}, this.button, this.all, this.plan, this.stop, this.target, this.begun,
      h("span.gap"), this.wholeLabel, h("label", {}, "Consistency ", this.level),
      h("button.plain", { onclick: () => savedQueries(this.editor.value).then((sql) => sql && this.replace(sql)) }, "Saved"),
      h("button.plain", { onclick: () => this.history() }, "History")), this.results.element);
    this.aim();
  }

  /** @param {AbortSignal} signal */
  shown(signal) {
    readCatalog().catch(() => {});
    if (window.matchMedia("(min-width: 60rem)").matches) this.editor.field.focus();
    signal.addEventListener("abort", () => this.completion.close());
  }

  /** Puts another text into the editor. What was there is in the history. @param {string} sql */
  replace(sql) {
    if (this.editor.value.trim() !== "") remember(this.editor.value.trim());
    this.editor.value = sql;
    this.completion.close();
  }

  changed() {
    this.onchange();
    this.aim();
    this.completion.look();
  }

  /** What would run: the selection, or the statement at the cursor. @param {boolean} [all] */
  chosen(all = false) {
    const { selectionStart: from, selectionEnd: to, value } = this.editor.field, found = this.editor.statements;
    if (all) return { found, text: "" };
    if (from !== to && value.slice(from, to).trim() !== "") {
      const selected = statements(value.slice(from, to)).map((s) => ({ ...s, from: s.from + from }));
      return { found: selected, text: `${counted(selected.length, "selected statement")}` };
    }
    const at = Math.max(0, found.findLastIndex((s) => s.from <= from));
    return { found: found.slice(at, at + 1), text: found.length > 1 ? `statement ${at + 1} of ${found.length}` : "" };
  }

  aim() {
    const { found, text } = this.chosen(), many = this.chosen(true).found.length > 1;
    this.target.textContent = text;
    this.all.hidden = !many;
    this.wholeLabel.hidden = !many || !may("execute");
    this.fields.show(found.flatMap((s) => parameters(s.tokens)));
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    this.completion.close();
    this.start(event.shiftKey);
  }

  /** Asks before all rows of a table are changed. @param {import("./scan.js").Statement[]} found */
  async meansAll(found) {
    for (const { tokens } of found) {
      const table = allRowsOf(tokens), deletes = tokens.some((t) => /^DELETE$/i.test(t.text));
      if (table === "") continue;
      const rows = may("query") ? await rowsOf(`SELECT count(*) FROM ${table}`).then(([[n]]) => counted(n, "row"), () => "all rows") : "all rows";
      if (!await confirmed(`${deletes ? "Delete" : "Update"} all rows of ${table}${inDatabase()}?`, `This ${deletes ? "DELETE" : "UPDATE"} has no WHERE clause. It affects ${rows}.`, deletes ? `Delete ${rows}` : `Update ${rows}`)) return false;
    }
    return true;
  }

  /** Shows the plans of what would run. */
  explain() {
    const { found } = this.chosen();
    this.start(false, found.map((s) => ({ ...s, sql: /^EXPLAIN$/i.test(s.tokens[0].text) ? s.sql : `EXPLAIN QUERY PLAN ${s.sql}` })));
  }

  /** @param {boolean} all @param {import("./scan.js").Statement[]} [found] */
  async start(all, found = this.chosen(all).found) {
    if (found.length === 0 || this.running) return;
    const isPlan = found.every((s) => /^EXPLAIN/i.test(s.sql));
    if ((!isPlan && !await this.meansAll(found)) || this.running) return;
    const writes = !isPlan && found.some((s) => mayWrite(s.tokens));
    const names = found.map((s) => parameters(s.tokens)), typed = names.flat();
    if (all) this.fields.show(typed);
    let place = 0;
    const body = found.map((s, i) => statementJson(s.sql, names[i], (name) => this.fields.typed(name, place++)));
    const transaction = found.length > 1 && may("execute") && this.whole.checked && !this.inTransaction && !found.some((s) => OWN_TRANSACTION.test(s.tokens[0].text));
    const begin = performance.now(), took = () => (performance.now() - begin) / 1000;
    this.running = new AbortController();
    this.busy(true);
    this.results.clear();
    this.results.say("Running …");
    let rows = 0;
    /** @type {import("./run.js").Result | undefined} */
    let growing;
    const clock = setInterval(() => {
      this.results.say(`Running for ${seconds(took())}${rows > 0 ? `, ${counted(rows, "row")}` : ""} …`);
      if (growing && growing.lines.length > 0) this.results.rows(growing);
    }, LOOK_MS);
    try {
      if (!isPlan) remember(found.map((s) => s.sql).join(";\n"));
      const { results, error } = await this.runInSession(`[${body.join(",")}]`, writes, {
        level: this.level.value, transaction: transaction || (this.whole.checked ? undefined : false), signal: this.running.signal, onRows: (all, results) => {
          rows = all;
          growing = results.at(-1);
        },
      });
      this.point(results, found);
      this.results.show(results, found.map((s) => s.sql), error, took());
      if (writes) readCatalog("weak").catch(() => {});
    } catch (error) {
      const stopped = this.running.signal.aborted;
      const text = stopped ? (writes ? "Stopped waiting. A write that was already submitted may still be applied." : "Stopped.") : /** @type {Error} */ (error).message;
      this.results.clear();
      fill(this.results.place, h(`div.message${stopped ? "" : ".error"}`, { role: "alert" }, h("strong", {}, text)));
      this.results.say(`${stopped ? "stopped" : "failed"} after ${seconds(took())}`, !stopped);
    } finally {
      clearInterval(clock);
      this.running = undefined;
      this.busy(false);
    }
  }

  /** Marks in the text where a statement is wrong, unless it was changed meanwhile. @param {import("./run.js").Result[]} results @param {import("./scan.js").Statement[]} found */
  point(results, found) {
    const failed = results.findIndex((r) => r.error !== "" && r.offset >= 0), own = found[failed];
    if (!own || !this.editor.value.startsWith(own.sql, own.from)) return;
    results[failed].line = this.editor.point(own.from + placeOfByte(own.sql, results[failed].offset));
  }

  get inTransaction() {
    return this.session?.startsWith("t") ?? false;
  }

  /**
   * What is run here belongs together, as in rqsql: settings, temporary tables, a transaction from BEGIN to COMMIT.
   * @param {string} body
   * @param {boolean} writes
   * @param {Parameters<typeof run>[1]} options
   * @returns {ReturnType<typeof run>}
   */
  async runInSession(body, writes, options) {
    try {
      const answer = await run(body, { ...options, session: this.session });
      this.session = answer.session || this.session;
      return answer;
    } catch (error) {
      if (this.session !== undefined && error instanceof ApiError && error.code === "UPGRADE_PENDING") {
        this.session = undefined; // nothing was done
        return this.runInSession(body, writes, options);
      }
      // Nobody knows what a write has inserted: the eighth number says that last_insert_rowid() is lost.
      if (writes && this.session !== undefined && !this.inTransaction)
        this.session = (this.session || "-0-0-0-0-0-0-0-0").split("-").map((part, i) => (i === 8 ? "7" : part)).join("-");
      throw error;
    } finally {
      this.begun.hidden = !this.inTransaction;
    }
  }

  /** @param {boolean} is */
  busy(is) {
    this.button.disabled = this.all.disabled = is;
    this.stop.hidden = !is;
    this.element.classList.toggle("busy", is);
  }

  async history() {
    const all = await history();
    const entries = all.map(({ key: sql, at }, i) => h("button.entry", { value: String(i) }, h("code", {}, sql), h("small", {}, moment(at))));
    const answer = await show("History", [all.length > 0 ? h("div.entries", {}, entries) : h("p", {}, "No queries have been run in this browser yet.")],
      [h("button", { value: "forget", hidden: all.length === 0 }, "Clear history"), h("button.primary", { value: "" }, "Close")]);
    if (answer === "forget") forget();
    else if (answer !== "") this.replace(all[Number(answer)].key);
  }
}
