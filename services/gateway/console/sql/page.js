// The page for SQL: tabs, whose texts this browser keeps.
import { h, fill } from "../base/dom.js";
import { storageKey } from "../base/database.js";
import { keep, kept } from "../base/keep.js";
import { remember, takeOver } from "./history.js";
import { endpoint } from "./run.js";
import { SqlTab } from "./tab.js";

/**
 * key: under which it is kept. saved: the text that is there, as far as this page knows. opened: what another page of the console put there.
 * @typedef {{key: string, text: string, saved: string | undefined, opened: string, tab: SqlTab | undefined}} Entry
 */

const SAVE_MS = 300, CHOSEN = storageKey("rq.tab"), LEFT = storageKey("rq.left."), TITLE = 24;
let made = 0;

/** Keys sort by their age. */
const newKey = () => `${Date.now().toString(36)}-${(++made).toString(36)}-${Math.random().toString(36).slice(2)}`;

class SqlPage {
  constructor() {
    /** @type {Entry[]} */
    this.entries = [];
    this.chosen = 0;
    /** @type {Entry[]} with a write in progress, which the end of the page would abort */
    this.saving = [];
    this.list = h("div.tabs", { role: "tablist", "aria-label": "Queries", onkeydown: (/** @type {KeyboardEvent} */ e) => this.key(e) });
    this.place = h("div.text-place");
    this.element = h("div.sql-page", {}, h("div.texts", {}, this.list, h("button.plain", { "aria-label": "New query", title: "New query", onclick: () => this.add("") }, "+")), this.place);
    this.ready = this.open();
    window.addEventListener("pagehide", () => this.leave());
  }

  /** Keeps what was typed last at once: nothing that takes a moment is done any more when a page ends. */
  leave() {
    for (const entry of this.entries) {
      const text = entry.tab?.editor.value ?? entry.text;
      if (text !== entry.saved || this.saving.includes(entry)) localStorage.setItem(LEFT + entry.key, text);
    }
  }

  async open() {
    const before = await takeOver(), all = (await kept("tabs")).sort((a, b) => (a.key < b.key ? -1 : 1));
    this.entries = all.map(({ key, text }) => ({ key, text, saved: text, opened: "", tab: undefined }));
    for (const key of Object.keys(localStorage).filter((name) => name.startsWith(LEFT))) {
      const text = localStorage.getItem(key) ?? "", own = this.entries.find((entry) => LEFT + entry.key === key);
      if (own) own.text = text;
      else this.entries.push({ key: key.slice(LEFT.length), text, saved: undefined, opened: "", tab: undefined });
    }
    if (before !== "" || this.entries.length === 0) this.entries.push({ key: newKey(), text: before, saved: undefined, opened: "", tab: undefined });
    this.choose(Math.max(0, this.entries.findIndex((entry) => entry.key === sessionStorage.getItem(CHOSEN))));
    await Promise.all(this.entries.map((entry) => this.save(entry).then(() => entry.saved === entry.text && localStorage.removeItem(LEFT + entry.key))));
  }

  /** @param {AbortSignal} signal */
  async shown(signal) {
    await this.ready;
    this.signal = signal;
    if (!signal.aborted) this.entries[this.chosen].tab?.shown(signal);
  }

  draw() {
    fill(this.list, this.entries.map((entry, i) => h("span.text-tab", { role: "presentation" }, h("button", {
      role: "tab", "aria-selected": String(i === this.chosen), tabindex: i === this.chosen ? "0" : "-1", onclick: () => this.choose(i),
    }, entry.text.trim().replace(/^-- */, "").split("\n", 1)[0].slice(0, TITLE) || "New"), this.entries.length > 1 ? h("button.close", { "aria-label": "Close", tabindex: "-1", onclick: () => this.close(i) }, "×") : null)));
  }

  /** @param {number} i */
  choose(i) {
    const entry = this.entries[i];
    this.chosen = i;
    entry.tab ??= new SqlTab(entry.text, () => this.changed(entry));
    sessionStorage.setItem(CHOSEN, entry.key);
    fill(this.place, entry.tab.element);
    this.draw();
    if (this.signal && !this.signal.aborted) entry.tab.shown(this.signal);
  }

  /** @param {string} text */
  add(text) {
    this.entries.push({ key: newKey(), text, saved: undefined, opened: text, tab: undefined });
    this.choose(this.entries.length - 1);
    this.save(this.entries[this.chosen]);
  }

  /** Its text stays in the history. @param {number} i */
  async close(i) {
    const [entry] = this.entries.splice(i, 1);
    if (entry.text.trim() !== "") await remember(entry.text.trim());
    this.choose(Math.min(this.chosen > i ? this.chosen - 1 : this.chosen, this.entries.length - 1));
    await keep("tabs", (store) => store.delete(entry.key)).catch(() => {});
  }

  /** @param {Entry} entry */
  changed(entry) {
    const title = entry.text;
    entry.text = /** @type {SqlTab} */ (entry.tab).editor.value;
    if (title.slice(0, TITLE) !== entry.text.slice(0, TITLE)) this.draw();
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.entries.forEach((e) => this.save(e)), SAVE_MS);
  }

  /** Another window may have the same tab: then both texts are kept. @param {Entry} entry */
  async save(entry) {
    if (entry.text === entry.saved) return;
    this.saving.push(entry);
    await keep("tabs", (store) => {
      const there = store.get(entry.key);
      there.onsuccess = () => {
        if (there.result && there.result.text !== entry.saved) entry.key = newKey();
        store.put({ key: entry.key, text: entry.text, at: Date.now() });
        entry.saved = entry.text;
      };
      return there;
    }).catch(() => {}); // a browser that keeps nothing
    this.saving.splice(this.saving.indexOf(entry), 1);
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const step = { ArrowRight: 1, ArrowLeft: -1 }[event.key];
    if (event.key === "Delete" && this.entries.length > 1) this.close(this.chosen);
    if (!step) return;
    this.choose((this.chosen + step + this.entries.length) % this.entries.length);
    /** @type {HTMLElement | null} */ (this.list.querySelector("[aria-selected=true]"))?.focus();
  }

  /** Shows a text of another page: in the tab of the last one, if it is as it was put there. @param {string} sql */
  async show(sql) {
    await this.ready;
    const free = this.entries.findIndex((entry) => entry.text === entry.opened || entry.text.trim() === "");
    if (free < 0) {
      this.add(sql);
      return;
    }
    this.choose(free);
    this.entries[free].opened = sql;
    /** @type {SqlTab} */ (this.entries[free].tab).editor.value = sql;
  }
}

/** @type {SqlPage | undefined} */
let page;

export const sqlPage = {
  name: "sql",
  title: "SQL",
  needs: () => (endpoint() === "" ? "query" : ""),
  create: () => (page = new SqlPage()),
};

/** Shows a statement on the page for SQL. @param {string} sql */
export function openSql(sql) {
  window.addEventListener("hashchange", () => setTimeout(() => page?.show(sql)), { once: true });
  window.location.hash = "sql";
}
