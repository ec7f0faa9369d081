// The requests that changed a table in a period, and the dialogs that undo one of them (docs/undo.md).
import { ApiError, FILE_TYPE, json, newKey } from "../base/api.js";
import { inDatabase, withDatabase } from "../base/database.js";
import { show } from "../base/dialog.js";
import { h, fill } from "../base/dom.js";
import { count, counted, timestamp, visible } from "../base/format.js";
import { may } from "../base/session.js";

/**
 * Parts of the response to GET /db/undo.
 * @typedef {{table: string, within_virtual?: boolean, inserted?: number, updated?: number, deleted?: number}} TableChanges
 * @typedef {{index: number, commit_timestamp: number, tables: TableChanges[]}} WriteRequest
 * @typedef {{kind: string, name: string | null, why: string}} Omission
 * @typedef {{requests: number, tables: TableChanges[], largest: WriteRequest[], schema: {sql?: string}[], omitted?: Omission[]}} Summary
 */

const KINDS = /** @type {const} */ (["inserted", "updated", "deleted"]);

/** @param {string[]} headings @param {any[][]} rows */
function tableOf(headings, rows) {
  return h("table", {}, h("thead", {}, h("tr", {}, headings.map((heading) => h("th", {}, heading)))),
    h("tbody", {}, rows.map((cells) => h("tr", {}, cells.map((cell) => h("td", {}, cell))))));
}

/** "orders: 3 updated, 10 deleted" @param {TableChanges} changes */
function describe(changes) {
  return `${visible(changes.table)}: ${KINDS.filter((kind) => changes[kind]).map((kind) => `${count(changes[kind] ?? 0)} ${kind}`).join(", ")}`;
}

/** @param {string} heading @param {Omission[]} omitted */
function listOmitted(heading, omitted) {
  if (omitted.length === 0) return [];
  return [h("p", {}, heading), tableOf(["Kind", "Name", "Reason"], omitted.map(({ kind, name, why }) => [kind, visible(name ?? ""), withDatabase(why)]))];
}

/** Shows what the undo would do in all tables, and asks. @param {number} index */
async function confirmUndo(index) {
  /** @type {Summary} */
  const { tables, schema, omitted = [] } = await json(`/db/undo?from=${index}`);
  const rows = tables.filter((t) => !t.within_virtual).map((t) => [visible(t.table), ...[t.deleted, t.updated, t.inserted].map((n) => count(n ?? 0))]);
  const statements = schema.flatMap(({ sql }) => sql ?? []);
  const content = h("div.undo", {}, tableOf(["Table", "Rows to restore", "Rows to revert", "Rows to delete"], rows),
    tables.some((t) => t.within_virtual) ? h("p", {}, "Virtual tables, such as full-text indexes, are reverted too, or listed afterwards.") : null,
    statements.length > 0 ? [h("p", {}, "These schema changes are not reverted. To restore a dropped table, run ", h("code", {}, withDatabase(`rqctl undo ${index}`)), " instead."), h("pre.value", {}, statements.join(";\n"))] : null,
    listOmitted("These changes will not be undone:", omitted),
    h("p.quiet", {}, "The undo is one transaction. It doesn't overwrite later writes: such rows are left out and listed."));
  return await show(`Undo request ${index}${inDatabase()}?`, [content], [h("button", { value: "", autofocus: true }, "Cancel"), h("button.danger", { value: "yes" }, "Undo")]) === "yes";
}

/** Runs the undo. @param {number} index @returns {Promise<{title: string, content: any[]}>} its outcome */
async function runUndo(index) {
  try {
    const { results: [done, leftOut] = [], error, omitted = [], virtual_only: virtualOnly } = await json(`/db/undo?from=${index}`, { method: "POST", headers: { "Content-Type": FILE_TYPE, "Idempotency-Key": newKey() } });
    if (error || done.error) return { title: "Nothing was undone", content: [h("p.error", {}, error || done.error)] };
    const reverted = h("p", {}, virtualOnly ? "Changes of virtual tables reverted." : `${counted(done.rows_affected ?? 0, "row change")} reverted.`);
    /** @type {[string | null, string | null, string][]} */
    const values = leftOut?.values ?? [], rows = values.map(([table, row, why]) => (table === null ? ["", "", withDatabase(why)] : [visible(table), row ?? "(whole table)", withDatabase(why)]));
    const skipped = rows.length > 0 ? [h("p", {}, "These were left out. You can resolve the conflicts and undo the request again."), tableOf(["Table", "Row", "Reason"], rows)] : [];
    const isComplete = rows.length === 0 && omitted.every((/** @type {Omission} */ { kind }) => kind === "autoincrement");
    const extent = done.rows_affected || virtualOnly ? "partly undone" : "not undone";
    return { title: `Request ${index} was ${isComplete ? "undone" : extent}${inDatabase()}`, content: [reverted, ...skipped, ...listOmitted("These changes were not undone:", omitted)] };
  } catch (error) {
    const isRefused = error instanceof ApiError && (error.status === 503 || (error.status >= 400 && error.status < 500));
    return {
      title: isRefused ? "Nothing was undone" : "The outcome of the undo is unknown",
      content: [h("p.error", {}, /** @type {Error} */ (error).message), isRefused ? null : h("p", {}, "It is safe to repeat the undo: no change is reverted twice.")],
    };
  }
}

export class Requests {
  /** @param {() => void} onundone called after every attempt, which may have changed rows */
  constructor(onundone) {
    this.onundone = onundone;
    this.isUndoing = false;
    this.title = h("summary");
    this.list = h("div");
    this.element = h("details.requests", { open: true, hidden: true }, this.title, this.list);
  }

  clear() {
    this.element.hidden = true;
  }

  /** Lists the requests after index `from`, up to `to`. @param {string} table @param {number} from @param {number} to @param {AbortSignal} signal */
  async read(table, from, to, signal) {
    if (from >= to) return;
    const query = new URLSearchParams({ from: String(from + 1), to: String(to), tables: table.replace(/[,%]/g, encodeURIComponent) });
    try {
      /** @type {Summary} */
      const { requests, largest } = await json(`/db/undo?${query}`, { signal });
      const more = requests > largest.length ? `. These are the ${largest.length} largest: narrow the period to see others` : "";
      this.title.textContent = `${counted(requests, "request")} changed this table${more}`;
      fill(this.list, h("table", { "aria-label": "Requests" }, h("tbody", {}, largest.toSorted((a, b) => b.index - a.index).map((request) => this.row(request)))));
      this.element.hidden = requests === 0;
    } catch (error) {
      if (signal.aborted) return;
      this.title.textContent = "The requests of this period can't be listed";
      fill(this.list, h("p.quiet", {}, /** @type {Error} */ (error).message));
      this.element.hidden = false;
    }
  }

  /** @param {WriteRequest} request */
  row({ index, commit_timestamp: time, tables }) {
    const button = h("button", { hidden: !may("load"), onclick: () => this.undo(index, button) }, "Undo …");
    return h("tr", { "data-request": index }, h("td", {}, `Request ${index}`), h("td", {}, timestamp(time)), h("td", {}, tables.map(describe).join("; ")), h("td.actions", {}, button));
  }

  /** @param {number} index @param {HTMLElement} button */
  async undo(index, button) {
    if (this.isUndoing) return;
    const close = () => [h("button.primary", { autofocus: true }, "Close")];
    this.isUndoing = true;
    try {
      if (!await confirmUndo(index)) return;
      button.textContent = "Undoing …";
      const { title, content } = await runUndo(index);
      button.textContent = "Undo …";
      this.onundone();
      await show(title, [h("div.undo", {}, content)], close());
    } catch (error) {
      await show(`Request ${index} can't be undone`, [h("p.error", {}, /** @type {Error} */ (error).message)], close());
    } finally {
      this.isUndoing = false;
    }
  }
}
