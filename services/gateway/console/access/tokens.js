// The list of tokens, the forms that create and revoke one, and the box that shows a new token's secret.
import { h } from "../base/dom.js";
import { copyField } from "../base/copy_field.js";
import { timestamp, visible } from "../base/format.js";
import { labelled, text } from "../schema/forms.js";
import { changeForm, rowButton } from "./form.js";

/** @typedef {import("./client.js").Access} Access */
/** @typedef {import("./client.js").Submit} Submit */
/** @typedef {import("./client.js").Token} Token */

const LIFETIMES = [["1h", "in 1 hour"], ["1d", "in 1 day"], ["7d", "in 7 days"], ["30d", "in 30 days"], ["90d", "in 90 days"], ["365d", "in 1 year"], ["never", "never"]];

/** @param {string} proposed @returns {HTMLSelectElement} */
export const lifetimeField = (proposed) => h("select", { name: "expires" }, LIFETIMES.map(([value, label]) => h("option", { value, selected: value === proposed }, label)));

/** @param {Submit} submit @param {Access} access @param {string} [owner] */
export function newToken(submit, access, owner = "") {
  const user = h("select", { name: "user", required: true }, h("option", { value: "" }, "Choose a user"), access.users.map(({ name }) => h("option", { value: name, selected: name === owner }, name)));
  const expires = lifetimeField("30d");
  const comment = text("", "what the token is for");
  const fields = [labelled("User", user), labelled("Expires", expires), labelled("Comment", comment), h("p.quiet", {}, "A token has all the rights of its user.")];
  changeForm(submit, { title: "New token", action: "Create", fields }, () => ({
    method: "POST", path: ["tokens"], body: { user: user.value, expires: expires.value, comment: comment.value || undefined }, done: `Created a token for ${user.value}.`,
  }));
}

/** @param {Submit} submit @param {Token} token */
function revokeToken(submit, { id, user }) {
  const fields = [h("p", {}, "Clients that use the token ", h("code", {}, id), " lose access, including on open connections. This can't be undone.")];
  changeForm(submit, { title: `Revoke this token of ${user}?`, action: "Revoke", fields, isDangerous: true }, () => ({ method: "DELETE", path: ["tokens", id], done: `Revoked the token ${id}.` }));
}

/** Shows a secret until it is dismissed. The secret is kept nowhere else. @param {string} description @param {string} secret @returns {HTMLElement} */
export function secretBox(description, secret) {
  const box = h("div.message.secret", {}, h("strong", {}, `${description} Copy it now: it can't be shown again.`),
    h("div.toolbar", {}, copyField("New token", secret, "button.primary"), h("button", { onclick: () => box.remove() }, "Done")),
    h("small", {}, "Use it as a Bearer token, as libSQL's authToken, or as the user's password."));
  return box;
}

/** @param {Submit} submit @param {Access} access @returns {import("./page.js").List<Token>} */
export function tokenList(submit, access) {
  return {
    noun: "token",
    title: "Tokens",
    columns: ["User", "ID", "Comment", "Created", "Expires"],
    items: access.tokens.toSorted((a, b) => Date.parse(b.created) - Date.parse(a.created)),
    create: () => newToken(submit, access),
    words: (token) => [token.user, token.id, token.comment ?? ""],
    row: (token) => h("tr", { "data-key": token.id }, h("th", { scope: "row" }, token.user), h("td", {}, h("code", {}, token.id)), h("td.prose", {}, token.comment ? visible(token.comment) : null),
      h("td.numeric", { "data-title": "Created" }, timestamp(token.created)),
      h(token.expired ? "td.error" : "td.numeric", { "data-title": "Expires" }, token.expired ? "expired" : token.expires ? timestamp(token.expires) : "never"),
      h("td.actions", {}, rowButton("Revoke", token.id, () => revokeToken(submit, token)))),
  };
}
