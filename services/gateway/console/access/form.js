// The dialog and the fields that the forms of the pages Access and Databases share.
import { h } from "../base/dom.js";
import { newKey } from "../base/api.js";
import { show } from "../base/dialog.js";

/** @typedef {import("./client.js").Change} Change */

/**
 * Shows a form that makes one change. It stays open if the change fails, and sending it again unchanged is safe.
 * @param {import("./client.js").Submit} submit
 * @param {{title: string, action: string, fields: any[], isDangerous?: boolean}} form action: the label of its button
 * @param {() => Change} changeOf throws if the fields are incomplete
 */
export async function changeForm(submit, { title, action, fields, isDangerous = false }, changeOf) {
  const problem = h("p.error", { role: "alert" }), close = () => problem.closest("dialog")?.close();
  let last = { text: "", key: "" };
  const button = h(isDangerous ? "button.danger" : "button.primary", { onclick: async (/** @type {Event} */ event) => {
    event.preventDefault();
    if (!button.form.reportValidity()) return;
    button.disabled = true;
    problem.textContent = "";
    try {
      const change = changeOf(), text = JSON.stringify(change);
      if (text !== last.text) last = { text, key: newKey() };
      await submit(change, last.key);
      close();
    } catch (error) {
      problem.textContent = /** @type {Error} */ (error).message;
      button.disabled = false;
    }
  } }, action);
  await show(title, [h("div.form", {}, fields, problem)], [h("button", { type: "button", onclick: close, autofocus: isDangerous }, "Cancel"), button]);
}

/** The name of a new user or role. @returns {HTMLInputElement} */
export function nameField() {
  return h("input", { name: "name", required: true, maxlength: 64, pattern: "[A-Za-z0-9][\\w.@\\-]*", spellcheck: "false", autocomplete: "off",
    title: "Letters, digits and _ . @ -, starting with a letter or a digit" });
}

/**
 * A group of checkboxes.
 * @param {string} title
 * @param {string[][]} options each a name and, optionally, a description
 * @param {string[]} [checked]
 * @returns {{element: HTMLElement, chosen: () => string[]}}
 */
export function checkboxes(title, options, checked = []) {
  const boxes = options.map(([name]) => h("input", { type: "checkbox", name, checked: checked.includes(name) }));
  const labels = options.map(([name, description], i) => h("label.check", {}, boxes[i], name, description ? h("small", {}, description) : null));
  return {
    element: h("div.field.checkboxes", { role: "group", "aria-label": title }, h("span", {}, title), h("div", {}, labels.length > 0 ? labels : h("small", {}, "None yet."))),
    chosen: () => boxes.filter((box) => box.checked).map((box) => box.name),
  };
}

/** A button in a row of a list. @param {string} text @param {string} subject names the row for screen readers @param {() => void} onclick */
export const rowButton = (text, subject, onclick) => h("button", { onclick, "aria-label": `${text}: ${subject}` }, `${text} …`);
