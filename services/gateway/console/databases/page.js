// The page that lists the databases, or at #databases/NAME shows one. A user who has only one sees no list.
import { fill, h } from "../base/dom.js";
import { offerDatabases } from "../base/database_selector.js";
import { grantedDatabases, may, mayIn } from "../base/session.js";
import { secretBox } from "../access/tokens.js";
import { mayManage, readDatabases, send } from "./client.js";
import { databaseDetail } from "./detail.js";
import { restoreDatabase } from "./forms.js";
import { DatabaseList } from "./list.js";

/** What the user should know besides the success. @param {import("./client.js").Outcome} outcome */
function notesOf({ warnings = [], removed, exact, as_of: asOf, previous }) {
  return [
    ...warnings.map((text) => `Note: ${text}.`),
    removed && `Removed users: ${removed.users.join(", ") || "none"}. Removed roles: ${removed.roles.join(", ") || "none"}.`,
    exact === false && `The history lacked that exact state, so this is the earlier one of request ${asOf}.`,
    previous === null && "This restore can't be reversed.",
    previous && `To reverse this, restore it as of request ${previous}.`,
  ].filter(Boolean);
}

class DatabasesPage {
  constructor() {
    /** @type {import("./client.js").Listing | undefined} */
    this.listing = undefined;
    this.chosen = "";
    this.isChoosing = false; // the page itself is changing the address
    this.reads = 0;
    /** @type {import("../access/client.js").Submit} */
    this.submit = (change, key) => this.change(change, key);
    this.list = new DatabaseList(this.submit);
    this.back = h("a", { href: "#databases", hidden: true }, "← All databases");
    this.messages = h("div", { role: "status" });
    this.failure = h("p.message.error", { role: "alert", hidden: true });
    this.content = h("div", {}, h("p.quiet", {}, "Loading …"));
    this.secrets = h("div");
    const toolbar = h("div.toolbar", {}, this.back, this.list.search, h("span.gap"), h("button", { onclick: () => this.read() }, "Reload"), this.list.buttons);
    this.element = h("div.databases", {}, toolbar, this.secrets, this.messages, this.failure, this.content);
  }

  /** @param {AbortSignal} signal @param {string} address */
  shown(signal, address) {
    signal.addEventListener("abort", () => {
      if (!window.location.hash.startsWith("#databases")) fill(this.secrets);
    });
    if (this.isChoosing) {
      this.isChoosing = false;
      return;
    }
    fill(this.messages);
    this.chosen = address;
    this.draw();
    this.read();
  }

  async read() {
    const turn = ++this.reads;
    try {
      const listing = await readDatabases();
      if (turn !== this.reads) return;
      this.listing = listing;
      this.failure.hidden = true;
      offerDatabases(listing.live.map((d) => d.name));
      this.draw();
    } catch (error) {
      if (turn !== this.reads) return;
      this.failure.hidden = false;
      this.failure.textContent = `Cannot read the current databases: ${/** @type {Error} */ (error).message}`;
      if (!this.listing) fill(this.content);
    }
  }

  /** @param {import("./client.js").Change} change @param {string} [key] */
  async change(change, key) {
    fill(this.messages, h("p.message", {}, "Working …"));
    let outcome;
    try {
      outcome = await send(change, key);
    } catch (error) {
      fill(this.messages, h("p.message.error", {}, /** @type {Error} */ (error).message)); // the form may have been closed meanwhile
      this.read(); // a change without a response may have been applied
      throw error;
    }
    const { owner, previous, name = change.path[0], state } = outcome;
    const text = [...(owner ? [] : [change.done]), ...notesOf(outcome)].join(" ");
    const message = h("p.message", { tabindex: "-1", hidden: text === "" }, text,
      previous ? h("button.plain", { onclick: () => restoreDatabase(this.submit, name, String(previous)) }, "Reverse …") : null);
    if (owner) this.secrets.prepend(secretBox(change.done, owner.token));
    fill(this.messages, message);
    this.choose(state === "dropped" ? "" : name);
    this.read().then(() => (owner ? this.secrets.querySelector("input") : message)?.focus());
  }

  /** Changes the address, but keeps the messages. @param {string} name */
  choose(name) {
    if (name === this.chosen || !this.element.isConnected) return;
    this.chosen = name;
    this.isChoosing = true;
    window.location.hash = name ? `databases/${name}` : "databases";
  }

  draw() {
    const { listing } = this;
    if (!listing) return;
    const only = listing.live.length === 1 && !mayManage() ? listing.live[0] : undefined;
    const database = this.chosen ? listing.live.find((d) => d.name === this.chosen) : only;
    this.back.hidden = !this.chosen || (only !== undefined && database === only);
    for (const tool of [this.list.search, ...this.list.buttons]) tool.hidden = database !== undefined || this.chosen !== "";
    if (database) {
      fill(this.content, databaseDetail(this.submit, listing, database));
    } else if (this.chosen) {
      fill(this.content, h("p", {}, `There is no database ${this.chosen}.`));
    } else {
      this.list.show(listing);
      if (this.content.firstChild !== this.list.element) fill(this.content, this.list.element); // what has the focus keeps it
    }
  }
}

/** The page is for those who may see the usage of some database. */
function needs() {
  const granted = grantedDatabases();
  if (granted !== null) return granted.some((name) => mayIn(name, "select")) ? "" : "query";
  return ["query", "status"].find((permission) => !may(permission)) ?? "";
}

export const databasesPage = { name: "databases", title: "Databases", needs, create: () => new DatabasesPage() };
