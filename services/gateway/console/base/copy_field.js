// A text that the user is meant to copy.
import { announce, h } from "./dom.js";

/** The field and its button. @param {string} label @param {string} text @param {string} buttonTag as for h() @returns {HTMLElement[]} */
export function copyField(label, text, buttonTag) {
  const field = h("input.copied", { value: text, readonly: true, "aria-label": label, autocomplete: "off", onfocus: () => field.select() });
  const copy = h(buttonTag, { onclick: async () => {
    field.select();
    // The clipboard API needs HTTPS or localhost.
    const isCopied = await navigator.clipboard?.writeText(text).then(() => true, () => false);
    copy.textContent = isCopied ? "Copied" : "Press Ctrl-C";
    announce(copy.textContent);
  } }, "Copy");
  return [field, copy];
}
