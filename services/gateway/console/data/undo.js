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
 * @typedef {{requests: number, largest: WriteRequest[]}} Summary
 * @typedef {{table: string, virtual?: boolean, restores?: number, reverts?: number, deletes?: number}} TablePlan
 * @typedef {{results: {error?: string, values?: [string | null, string | null, string][]}[], plan?: TablePlan[], omitted?: Omission[], loses?: string}} Preview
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

/** @param {string} heading @param {[string | null, string | null, string][]} values */
function listSkipped(heading, values) {
  const rows = values.map(([table, row, why]) => (table === null ? ["", "", withDatabase(why)] : [visible(table), row ?? "(whole table)", withDatabase(why)]));
  return rows.length > 0 ? [h("p", {}, heading), tableOf(["Table", "Row", "Reason"], rows)] : [];
}

/** @param {number} index @param {boolean} isForced */
const pathOf = (index, isForced) => `/db/undo?from=${index}${isForced ? "&force" : ""}`;

/** Shows the result of the undo on a private copy, and asks. Throws if the undo would be refused. @param {number} index @returns {Promise<string | null>} the confirmed request's path */
async function confirmUndo(index) {
  /** @type {Preview} */
  let preview = await json(`${pathOf(index, false)}&plan`);
  if (!preview.plan) throw new Error("This node's version has no preview. Finish the upgrade, or use rqctl undo.");
  const loss = preview.loses ? preview.results[0].error : undefined, path = pathOf(index, Boolean(loss));
  if (loss) preview = await json(`${path}&plan`);
  const { results: [done, skipped], plan = [], omitted = [] } = preview;
  if (done.error) throw new Error(done.error);
  const rows = plan.filter((t) => !t.virtual).map((t) => [visible(t.table), ...[t.restores, t.reverts, t.deletes].map((n) => count(n ?? 0))]);
  const content = h("div.undo", {}, loss ? h("p.error", {}, `Warning: ${loss}`) : null,
    rows.length > 0 ? tableOf(["Table", "Rows to restore", "Rows to revert", "Rows to delete"], rows) : null,
    plan.length === 0 ? h("p", {}, "No row will be changed.") : null,
    plan.some((t) => t.virtual) ? h("p", {}, "Virtual tables, such as full-text indexes, are reverted too, or listed below.") : null,
    listSkipped("These will be skipped:", skipped?.values ?? []),
    listOmitted("These changes will not be undone:", omitted),
    omitted.some(({ name }) => /^DROP\s+TABLE/i.test(name ?? "")) ? h("p", {}, "To restore a dropped table, run ", h("code", {}, withDatabase(`rqctl undo ${index}`)), " instead.") : null,
    h("p.quiet", {}, "The undo is one transaction. Rows that are changed again before it runs are skipped and listed, too."));
  const buttons = [h("button", { value: "", autofocus: true }, "Cancel"), h("button.danger", { value: "yes" }, loss ? "Undo and lose these values" : "Undo")];
  return await show(`Undo request ${index}${inDatabase()}?`, [content], buttons) === "yes" ? path : null;
}

/** Runs the undo. @param {number} index @param {string} path @returns {Promise<{title: string, content: any[]}>} its outcome */
async function runUndo(index, path) {
  try {
    const { results: [done, leftOut] = [], error, omitted = [], virtual_only: virtualOnly } = await json(path, { method: "POST", headers: { "Content-Type": FILE_TYPE, "Idempotency-Key": newKey() } });
    if (error || done.error) return { title: "Nothing was undone", content: [h("p.error", {}, error || done.error)] };
    const reverted = h("p", {}, virtualOnly ? "Changes of virtual tables reverted." : `${counted(done.rows_affected ?? 0, "row change")} reverted.`);
    const skipped = listSkipped("These were left out. You can resolve the conflicts and undo the request again.", leftOut?.values ?? []);
    const isComplete = skipped.length === 0 && omitted.every((/** @type {Omission} */ { kind }) => kind === "autoincrement");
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
      const path = await confirmUndo(index);
      if (path === null) return;
      button.textContent = "Undoing …";
      const { title, content } = await runUndo(index, path);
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
