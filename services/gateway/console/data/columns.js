// Which columns of a table are shown, and in what order. This browser remembers it.
import { h } from "../base/dom.js";
import { storageKey } from "../base/database.js";
import { show } from "../base/dialog.js";
import { visible } from "../base/format.js";
import { fieldsOf } from "./query.js";

/** @typedef {import("../schema/catalog.js").Table} Table */

const KEY = storageKey("rq.columns");

/** @returns {Record<string, {order: string[], hidden: string[]}>} by the names of tables */
function kept() {
  try {
    return JSON.parse(localStorage.getItem(KEY) ?? "{}");
  } catch {
    return {};
  }
}

/** The names of all columns in their order; those that came later are at the end. @param {Table} table */
function ordered(table) {
  const names = fieldsOf(table).map((c) => c.name), order = (kept()[table.name]?.order ?? []).filter((name) => names.includes(name));
  return [...order, ...names.filter((name) => !order.includes(name))];
}

/** The shown columns, as places among all. @param {Table} table */
export function shownPlaces(table) {
  const hidden = kept()[table.name]?.hidden ?? [], names = fieldsOf(table).map((c) => c.name);
  const shown = ordered(table).filter((name) => !hidden.includes(name));
  return (shown.length > 0 ? shown : names).map((name) => names.indexOf(name));
}

/** Asks for them. True: something may have changed. @param {Table} table */
export async function chooseColumns(table) {
  const hidden = kept()[table.name]?.hidden ?? [];
  const list = h("ul.columns", {}, ordered(table).map((name) => {
    const move = (/** @type {number} */ step) => {
      const other = step < 0 ? item.previousElementSibling : item.nextElementSibling;
      if (step < 0) other?.before(item);
      else other?.after(item);
    };
    const button = (/** @type {number} */ step, /** @type {string} */ sign, /** @type {string} */ where) => {
      const element = h("button", { type: "button", "aria-label": `Move ${visible(name)} ${where}`, onclick: () => {
        move(step);
        element.focus();
      } }, sign);
      return element;
    };
    const item = h("li", { "data-name": name }, h("label.check", {}, h("input", { type: "checkbox", checked: !hidden.includes(name) }), visible(name)), h("span.gap"), button(-1, "↑", "up"), button(1, "↓", "down"));
    return item;
  }));
  const answer = await show(`Columns of ${visible(table.name)}`, [list], [h("button", { value: "" }, "Cancel"), h("button", { value: "all" }, "Reset"), h("button.primary", { value: "yes" }, "Apply")]);
  if (answer === "") return false;
  const items = /** @type {HTMLElement[]} */ ([...list.children]), { [table.name]: _, ...others } = kept();
  const own = { order: items.map((item) => item.dataset.name ?? ""), hidden: items.filter((item) => !item.querySelector("input")?.checked).map((item) => item.dataset.name ?? "") };
  localStorage.setItem(KEY, JSON.stringify(answer === "all" ? others : { ...others, [table.name]: own }));
  return true;
}
