// Fetches a copy of the database from /db/backup.
import { h } from "../base/dom.js";
import { basePath, databaseName } from "../base/database.js";
import { json, request } from "../base/api.js";
import { bytes, seconds } from "../base/format.js";
import { grantedDatabases, may, session } from "../base/session.js";
import { save } from "../table/export.js";
import { Progress } from "./progress.js";

const FORMS = [
  ["sqlite", "", "SQLite file", "opens in any SQLite tool"],
  ["vacuumed.sqlite", "vacuum", "SQLite file, vacuumed", "smaller, but takes longer"],
  ["sql", "fmt=sql", "SQL dump", "like .dump in the sqlite3 shell"],
];
const PIECE = 32 * 1024 * 1024;

export class Backup {
  constructor() {
    this.forms = FORMS.map(([, , name, what], i) => h("label.option", {}, h("input", { type: "radio", name: "backup", value: i, checked: i === 0 }), h("span", {}, name, h("small", {}, what))));
    this.packed = h("input", { type: "checkbox" });
    this.button = h("button.primary", { onclick: () => this.start() }, "Back up");
    this.progress = new Progress();
    this.element = h("section", {}, h("h2", {}, "Backup"),
      h("p", {}, `Saves only the database ${databaseName || "default"}.`,
        grantedDatabases() === null ? [" To save all databases, run ", h("code", {}, "rqctl backup --all FILE"), "."] : null),
      h("fieldset", {}, h("legend.hidden", {}, "Format"), this.forms),
      h("label.check", {}, this.packed, "Compress with gzip"), h("div.choice", {}, this.button), this.progress.element);
  }

  /** How large it will be, as far as that is known. @param {number} form */
  async size(form) {
    if (form !== 0 || this.packed.checked || !may("status")) return 0;
    return json(`${basePath}/status?key=store.sqlite3.db_size`).then((size) => Number(size) || 0, () => 0);
  }

  async start() {
    const chosen = this.forms.findIndex((label) => label.querySelector("input")?.checked), [ending, query] = FORMS[chosen];
    const stop = new AbortController(), packed = this.packed.checked;
    this.button.disabled = true;
    this.progress.begin(() => stop.abort());
    this.progress.wait("Preparing the backup …");
    try {
      const all = await this.size(chosen);
      const answer = await request(`/db/backup?${[query, packed ? "compress" : ""].filter(Boolean).join("&")}`, { signal: stop.signal });
      const file = await this.receive(/** @type {ReadableStream<Uint8Array>} */ (answer.body), all);
      save(file, `${databaseName || session.node}-${new Date().toISOString().slice(0, 16).replace(/\D/g, "")}.${ending}${packed ? ".gz" : ""}`);
      this.progress.end(`Saved ${bytes(file.size)} in ${seconds((performance.now() - this.progress.since) / 1000)}.`);
    } catch (error) {
      this.progress.end(stop.signal.aborted ? "Stopped. No file was saved." : `The backup failed: ${/** @type {Error} */ (error).message}`, true);
    } finally {
      this.button.disabled = false;
    }
  }

  /** Gathers it in pieces that the browser may put on disk. @param {ReadableStream<Uint8Array>} body @param {number} all */
  async receive(body, all) {
    const stream = body.getReader();
    /** @type {any[]} */
    let pieces = [];
    let file = new Blob([]), size = 0, kept = 0;
    for (;;) {
      const { done, value } = await stream.read();
      if (value) pieces.push(value);
      size += value?.length ?? 0;
      if (done || size - kept >= PIECE) {
        file = new Blob([file, ...pieces]);
        pieces = [];
        kept = size;
      }
      if (done) return file;
      this.progress.at(size, all);
    }
  }
}
