// Sends a file to /db/load.
import { h } from "../base/dom.js";
import { inDatabase, theDatabase } from "../base/database.js";
import { FILE_TYPE, urlOf } from "../base/api.js";
import { confirmed } from "../base/dialog.js";
import { bytes, counted, seconds } from "../base/format.js";
import { readCatalog } from "../schema/catalog.js";
import { run } from "../sql/run.js";
import { quoted } from "../sql/scan.js";
import { kindOf, tableOf } from "./kind.js";
import { Preview } from "./preview.js";
import { Progress } from "./progress.js";

const KINDS = {
  sqlite: "a SQLite file: it replaces the whole database",
  sql: "SQL: it runs in one transaction", csv: "CSV: its rows are inserted into a table", json: "JSON: its rows are inserted into a table",
  packed: "a compressed file: enter a table for CSV or JSON, or none for SQL or a SQLite file",
};

/** The codes of errors after which the load may have been applied (docs/reference/errors.md). A proxy's response has no code. */
const MAY_BE_LOADED = new Set(["", "INTERNAL", "OUTCOME_UNKNOWN", "ALREADY_APPLIED", "RESULT_LOST"]);

/** A load in which a statement has failed has status 400, and its error in the results. @param {XMLHttpRequest} sent */
const hasResults = (sent) => sent.status === 200 || (sent.status === 400 && sent.responseText.startsWith('{"results":['));

/** The browser joins repeated headers with commas, so this reads the body. @param {XMLHttpRequest} sent @returns {string[]} */
function warningsOf(sent) {
  return hasResults(sent) && sent.getResponseHeader("X-Rq-Warning") !== null ? JSON.parse(sent.responseText).warnings ?? [] : [];
}

/**
 * The result of a load in words. isRefused: it is certain that nothing was loaded.
 * @param {XMLHttpRequest} sent
 * @returns {{text: string, isError: boolean, isRefused?: boolean}}
 */
function outcome(sent) {
  const { status, responseText: text } = sent;
  if (status === 0) return { text: "The connection was lost. Check the data before you load the file again.", isError: true };
  if (!hasResults(sent)) {
    const isRefused = status < 500 || !MAY_BE_LOADED.has(sent.getResponseHeader("X-Rq-Error") ?? "");
    return { text: text.trim() || `The node responded with status ${status}.`, isError: true, isRefused };
  }
  const { results, error, code } = JSON.parse(text), failed = error ?? results?.find((/** @type {any} */ r) => r.error)?.error;
  if (failed) return { text: failed, isError: true, isRefused: !MAY_BE_LOADED.has(code) };
  const rows = results?.[0]?.rows_affected;
  return { text: `Loaded${rows === undefined ? "" : ` ${counted(rows, "row")}`}${inDatabase("into")}.`, isError: false };
}

export class Load {
  constructor() {
    this.input = h("input", { type: "file", id: "load-file", onchange: () => this.take(this.input.files[0]),
      onclick: () => (this.input.value = "") }); // else a file that was repaired can't be chosen again
    this.place = h("label.drop", { for: "load-file", ondragover: (/** @type {Event} */ e) => this.over(e, true), ondragleave: (/** @type {Event} */ e) => this.over(e, false),
      ondrop: (/** @type {DragEvent} */ e) => { this.over(e, false); if (e.dataTransfer?.files[0]) this.take(e.dataTransfer.files[0]); },
    }, h("b", {}, "Choose a file"), " or drop it here", h("small", {}, "SQLite, SQL, CSV or JSON of any size, optionally compressed with gzip or zstd"));
    this.what = h("p", { role: "status" });
    this.table = h("input", { spellcheck: "false", autocomplete: "off", oninput: () => this.preview.soon() });
    this.tableLabel = h("label", {}, "Table ", this.table);
    this.preview = new Preview(() => this.table.value.trim());
    this.made = ""; // a table that was made for this load
    this.button = h("button.primary", { onclick: () => this.start() }, "Load");
    this.form = h("div.choice", { hidden: true }, this.what, this.tableLabel, this.button, this.preview.element);
    this.progress = new Progress();
    this.element = h("section", {}, h("h2", {}, "Load"), this.input, this.place, this.form, this.progress.element);
  }

  /** @param {Event} event @param {boolean} is */
  over(event, is) {
    event.preventDefault();
    this.place.classList.toggle("over", is);
  }

  /** @param {File | undefined} file */
  async take(file) {
    if (!file) return;
    this.file = file;
    this.kind = await kindOf(file);
    this.what.textContent = `${file.name}, ${bytes(file.size)}, is ${KINDS[this.kind]}.`;
    this.tableLabel.hidden = this.preview.element.hidden = this.kind === "sqlite" || this.kind === "sql";
    this.table.value = this.kind === "csv" || this.kind === "json" ? tableOf(file.name) : "";
    this.form.hidden = false;
    this.progress.element.hidden = true;
    this.button.focus();
    await readCatalog().catch(() => {});
    if (!this.tableLabel.hidden) await this.preview.show(file, this.kind !== "json");
  }

  async start() {
    const file = /** @type {File} */ (this.file), table = this.tableLabel.hidden ? "" : this.table.value.trim();
    const replaces = this.kind === "sqlite" || (this.kind === "packed" && table === "");
    if (replaces && !await confirmed(`Replace ${theDatabase()}?`, `A SQLite file replaces the whole database on all nodes. Back up first if you may need the current data. If a program has the file open, load a copy instead: commits in its -wal file are not uploaded.`, "Replace")) return;
    if (table !== "" && !await this.makeTable(table)) return;
    await fetch(urlOf("/db/load")); // so that the browser knows that it is to send its password, before it sends the file
    const sending = new XMLHttpRequest();
    sending.open("POST", urlOf(`/db/load${table ? `?${new URLSearchParams([["table", table], ...this.preview.options])}` : ""}`));
    sending.setRequestHeader("Content-Type", FILE_TYPE);
    sending.upload.onprogress = (event) => this.progress.at(event.loaded, file.size);
    let isUploaded = false;
    sending.upload.onload = () => {
      isUploaded = true;
      this.progress.wait("Uploaded. Applying …");
    };
    sending.onabort = () => this.end("Stopped. Nothing was loaded, unless the upload had finished.", true, !isUploaded);
    sending.onloadend = () => {
      if (sending.readyState !== XMLHttpRequest.DONE || this.button.disabled === false) return;
      const { text, isError, isRefused } = outcome(sending);
      const took = isError ? "" : ` It took ${seconds((performance.now() - this.progress.since) / 1000)}.`;
      const warnings = warningsOf(sending);
      this.end(text + took + warnings.map((warning) => ` Warning: ${warning}.`).join(""), isError, isRefused);
      if (!isError) readCatalog().catch(() => {});
    };
    this.button.disabled = true;
    this.progress.begin("Uploading …", () => sending.abort());
    sending.send(file);
  }

  /** Makes the table if somebody has chosen types for it. False: it can't be made. @param {string} table */
  async makeTable(table) {
    const sql = this.preview.tableSql;
    if (sql === "") return true;
    const { results, error } = await run(JSON.stringify([sql])).catch((failure) => ({ results: [], error: failure.message })), failed = error || results[0]?.error;
    this.made = failed ? "" : table;
    if (failed) this.end(failed, true);
    this.progress.element.hidden = !failed;
    return !failed;
  }

  /** @param {string} text @param {boolean} isError @param {boolean} [isRefused] drops the table that was made for the load */
  end(text, isError, isRefused = false) {
    if (isRefused && this.made !== "") run(JSON.stringify([`DROP TABLE ${quoted(this.made)}`])).catch(() => {});
    this.made = "";
    this.button.disabled = false;
    this.progress.end(text, isError);
  }
}
