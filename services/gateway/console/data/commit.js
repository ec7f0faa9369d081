// Writes the changes that were gathered. They are shown as SQL before, and where somebody else was quicker, what he has changed.
import { h } from "../base/dom.js";
import { inDatabase } from "../base/database.js";
import { show } from "../base/dialog.js";
import { counted, visible } from "../base/format.js";
import { shortOf } from "../table/cell.js";
import { fieldsOf } from "./query.js";

/** @typedef {import("./changes.js").Conflict} Conflict */

const SHOWN = 100_000;

/** @param {Conflict} conflict */
function conflictOf({ change: { table, row, kind, values }, now }) {
  const key = table.key.map((name, i) => `${visible(name)} ${shortOf(row.key[i])}`).join(", "), title = h("h3", {}, `${visible(table.name)}, ${key}`);
  if (now === null) return [title, h("p", {}, "This row has been deleted.")];
  const rows = fieldsOf(table).map((column, i) => {
    const own = values.get(column.name), was = shortOf(row.cells[i]), is = shortOf(now.cells[i]);
    return was === is && row.sizes[i] === now.sizes[i] && !own ? null : h("tr", {}, h("th", { scope: "row" }, visible(column.name)), h("td", {}, was), h("td", {}, is), h("td", {}, kind === "delete" ? "deleted" : own ? shortOf(own) : ""));
  });
  return [title, h("div.wide", {}, h("table", {}, h("thead", {}, h("tr", {}, ["Column", "Original", "Current", "Yours"].map((t) => h("th", {}, t)))), h("tbody", {}, rows)))];
}

/**
 * What came of it, in words; "": it wasn't begun.
 * @param {import("./changes.js").Changes} changes
 */
export async function commit(changes) {
  const text = changes.statements.map((sql) => `${sql};`).join("\n\n");
  const begins = await show(`Commit ${counted(changes.all.size, "change")}${inDatabase("to")}?`, [
    h("pre.value", { tabindex: "0" }, text.slice(0, SHOWN)), text.length > SHOWN ? h("p", {}, `${counted(text.length - SHOWN, "more character")} not shown.`) : null,
    h("p.quiet", {}, "The changes run in one transaction. If a row has changed since you loaded it, nothing is committed."),
  ], [h("button", { value: "" }, "Cancel"), h("button.primary", { value: "yes", autofocus: true }, "Commit")]);
  if (begins === "") return "";
  for (;;) {
    const { size } = changes.all, conflicts = await changes.write();
    if (conflicts.length === 0) return `${counted(size, "change")} committed${inDatabase("to")}.`;
    const whose = await show("Conflict: rows have changed since you loaded them", [h("div.conflicts", {}, conflicts.map(conflictOf)),
      size > conflicts.length ? h("p.quiet", {}, `With either choice, your ${counted(size - conflicts.length, "other change")} will be committed.`) : null], [
      h("button", { value: "" }, "Cancel"), h("button", { value: "theirs" }, "Keep theirs"), h("button.danger", { value: "mine", hidden: conflicts.every((c) => c.now === null) }, "Overwrite with mine"),
    ]);
    if (whose === "") return "Nothing was committed.";
    changes.settle(conflicts, whose === "mine");
    if (changes.all.size === 0) return "Nothing was committed. The rows keep their current values.";
  }
}
