// The page that manages the cluster's roles, users and tokens.
import { fill, h } from "../base/dom.js";
import { count, counted } from "../base/format.js";
import { may } from "../base/session.js";
import { readAccess, send } from "./client.js";
import { changeForm } from "./form.js";
import { roleList } from "./roles.js";
import { secretBox, tokenList } from "./tokens.js";
import { userList } from "./users.js";

/**
 * words: what the filter searches in an item.
 * @template T
 * @typedef {{noun: string, title: string, columns: string[], items: T[], create: () => void, words: (item: T) => string[], row: (item: T) => HTMLElement}} List
 */

const ROWS_SHOWN = 100, PROBLEMS_SHOWN = 5;

/** @template T @param {List<T>} list @param {string} wanted in lower case */
function section(list, wanted) {
  const found = list.items.filter((item) => list.words(item).some((word) => word.toLowerCase().includes(wanted)));
  const head = h("thead", {}, h("tr", {}, list.columns.map((title) => h("th", {}, title)), h("td")));
  return h(`section.${list.noun}s`, { "aria-label": list.title },
    h("div.toolbar", {}, h("h2", {}, list.title), h("span.gap"), h("button", { onclick: list.create }, `New ${list.noun} …`)),
    found.length === 0 ? h("p.quiet", {}, list.items.length === 0 ? `No ${list.noun}s yet.` : `No matching ${list.noun}.`)
      : h("div.wide", {}, h("table.stacked", {}, head, h("tbody", {}, found.slice(0, ROWS_SHOWN).map(list.row)))),
    found.length > ROWS_SHOWN ? h("p.quiet", {}, `Showing ${ROWS_SHOWN} of ${count(found.length)}. Use the filter to find the others.`) : null);
}

class AccessPage {
  constructor() {
    /** @type {import("./client.js").Access | undefined} */
    this.access = undefined;
    this.reads = 0;
    this.filter = h("input", { type: "search", placeholder: "Filter", "aria-label": "Filter roles, users and tokens", oninput: () => this.draw() });
    this.state = h("div.toolbar");
    this.message = h("p.message", { role: "status", tabindex: "-1", hidden: true });
    this.failure = h("p.message.error", { role: "alert", hidden: true });
    this.secrets = h("div");
    this.lists = h("div");
    this.element = h("div.access", {}, h("div.toolbar", {}, this.state, h("span.gap"), this.filter, h("button", { onclick: () => this.read() }, "Reload")),
      this.message, this.failure, this.secrets, this.lists);
    /** @type {import("./client.js").Submit} */
    this.submit = (change, key) => this.change(change, key);
  }

  /** @param {AbortSignal} signal */
  shown(signal) {
    this.say("");
    signal.addEventListener("abort", () => fill(this.secrets));
    this.read();
  }

  /** @param {string} text @param {boolean} [isError] */
  say(text, isError = false) {
    this.message.hidden = text === "";
    this.message.textContent = text;
    this.message.classList.toggle("error", isError);
  }

  async read() {
    const turn = ++this.reads;
    try {
      const access = await readAccess();
      if (turn !== this.reads) return;
      this.access = access;
      this.failure.hidden = true;
      this.draw();
    } catch (error) {
      if (turn !== this.reads) return;
      this.failure.hidden = false;
      this.failure.textContent = `Cannot read the current roles, users and tokens: ${/** @type {Error} */ (error).message}`;
    }
  }

  /** @param {import("./client.js").Change} change @param {string} [key] */
  async change(change, key) {
    this.say("");
    let outcome;
    try {
      outcome = await send(change, key);
    } catch (error) {
      this.say(/** @type {Error} */ (error).message, true); // the form may have been closed meanwhile
      this.read(); // a change without a response may have been applied
      throw error;
    }
    const { token, unconfirmed = [], warnings = [] } = outcome, notes = warnings.map((text) => `Warning: ${text}.`);
    if (unconfirmed.length > 0) notes.push(`Not confirmed by ${unconfirmed.join(", ")}, which may briefly serve reads with the old rights.`);
    if (token) this.secrets.prepend(secretBox(change.done, token));
    else this.say([change.done, ...notes].join(" "), notes.length > 0);
    // The button that opened the form is drawn again, so the focus can't return to it.
    this.read().then(() => (token ? this.secrets.querySelector("input") : this.message)?.focus());
  }

  /** @param {boolean} enabled */
  switchTo(enabled) {
    const form = enabled
      ? { title: "Enable access control?", action: "Enable", fields: [h("p", {}, "Every node needs an -auth file that has a user with the all permission, and that gives * no access to data. The users of that file keep their rights.")] }
      : { title: "Disable access control?", action: "Disable", isDangerous: true, fields: [h("p", {}, "Only the users of the -auth file can then log in. Roles, users and tokens are kept.")] };
    changeForm(this.submit, form, () => ({ method: enabled ? "PUT" : "DELETE", path: [], done: `${form.action}d access control.` }));
  }

  draw() {
    const { access, submit } = this, wanted = this.filter.value.toLowerCase();
    if (!access) return;
    const { enabled, problems } = access, isUnused = !enabled && access.roles.length + access.users.length === 0;
    fill(this.state, h("span.state", { "data-state": enabled ? "good" : "off" }, `Access control is ${enabled ? "on" : "off"}`),
      h(enabled ? "button.plain" : "button.primary", { onclick: () => this.switchTo(!enabled) }, enabled ? "Disable …" : "Enable …"));
    this.filter.hidden = isUnused;
    fill(this.lists, isUnused ? h("p.quiet", {}, "Enable access control to keep users, roles and tokens in the cluster, with privileges per database and per table.") : [
      problems.length === 0 ? null : h("ul.problems", { "aria-label": "Problems" }, problems.slice(0, PROBLEMS_SHOWN).map((problem) => h("li", {}, problem.message)),
        problems.length > PROBLEMS_SHOWN ? h("li", {}, `${counted(problems.length - PROBLEMS_SHOWN, "more problem")}: run rqctl access check.`) : null),
      section(roleList(submit, access), wanted), section(userList(submit, access), wanted), section(tokenList(submit, access), wanted),
    ]);
  }
}

export const accessPage = {
  name: "access",
  title: "Access",
  needs: () => (may("access") ? "" : "access"),
  create: () => new AccessPage(),
};
