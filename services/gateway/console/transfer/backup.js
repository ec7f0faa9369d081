// Fetches a copy of the database from /db/backup.
import { h } from "../base/dom.js";
import { basePath, databaseName } from "../base/database.js";
import { json } from "../base/api.js";
import { grantedDatabases, may, session } from "../base/session.js";
import { lastBackupText } from "../cluster/last_backup.js";
import { Download } from "./download.js";

const FORMS = [
  ["sqlite", "", "SQLite file", "opens in any SQLite tool"],
  ["vacuumed.sqlite", "vacuum", "SQLite file, vacuumed", "smaller, but takes longer"],
  ["sql", "fmt=sql", "SQL dump", "like .dump in the sqlite3 shell"],
];

export class Backup {
  constructor() {
    this.forms = FORMS.map(([, , name, what], i) => h("label.option", {}, h("input", { type: "radio", name: "backup", value: i, checked: i === 0 }), h("span", {}, name, h("small", {}, what))));
    this.packed = h("input", { type: "checkbox" });
    this.download = new Download(h("button.primary", { onclick: () => this.start() }, "Back up"));
    this.lastBackup = h("p.quiet.last-backup");
    this.element = h("section", {}, h("h2", {}, "Backup"),
      h("p", {}, `Saves only the database ${databaseName || "default"}.`,
        grantedDatabases() === null ? [" To save all databases, run ", h("code", {}, "rqctl backup --all FILE"), "."] : null),
      h("fieldset", {}, h("legend.hidden", {}, "Format"), this.forms),
      h("label.check", {}, this.packed, "Compress with gzip"), h("div.choice", {}, this.download.button), this.download.progress.element, this.lastBackup);
  }

  async showLastBackup() {
    if (may("status")) this.lastBackup.textContent = await json("/status").then(lastBackupText, () => "");
  }

  /** How large it will be, as far as that is known. @param {number} form */
  async size(form) {
    if (form !== 0 || this.packed.checked || !may("status")) return 0;
    return json(`${basePath}/status?key=store.sqlite3.db_size`).then((size) => Number(size) || 0, () => 0);
  }

  start() {
    const chosen = this.forms.findIndex((label) => label.querySelector("input")?.checked), [ending, query] = FORMS[chosen];
    const packed = this.packed.checked;
    const path = `/db/backup?${[query, packed ? "compress" : ""].filter(Boolean).join("&")}`;
    this.download.start(path, databaseName || session.node, `${ending}${packed ? ".gz" : ""}`, this.size(chosen));
  }
}
