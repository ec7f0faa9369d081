// The list of users, and the forms that create, edit and delete one.
import { h } from "../base/dom.js";
import { counted } from "../base/format.js";
import { labelled } from "../schema/forms.js";
import { changeForm, checkboxes, nameField, rowButton } from "./form.js";
import { newToken } from "./tokens.js";

/** @typedef {import("./client.js").Access} Access */
/** @typedef {import("./client.js").Submit} Submit */
/** @typedef {import("./client.js").User} User */

/** @param {string} placeholder @returns {HTMLInputElement} */
const passwordField = (placeholder) => h("input", { type: "password", name: "password", autocomplete: "new-password", placeholder });

/** @param {Access} access @param {string[]} [held] */
const roleBoxes = (access, held) => checkboxes("Roles", access.roles.map((role) => [role.name]), held);

/** @param {Submit} submit @param {Access} access */
function newUser(submit, access) {
  const name = nameField(), password = passwordField("none: the user logs in with tokens"), roles = roleBoxes(access);
  changeForm(submit, { title: "New user", action: "Create", fields: [labelled("Name", name), labelled("Password", password), roles.element] }, () => ({
    method: "PUT", path: ["users", name.value], body: { roles: roles.chosen(), password: password.value || undefined }, done: `Created the user ${name.value}.`,
  }));
}

/** Sends only what was edited, so that a new password doesn't revert another administrator's change of roles. @param {Submit} submit @param {Access} access @param {User} user */
function editUser(submit, access, user) {
  const password = passwordField(user.has_password ? "unchanged" : "none"), roles = roleBoxes(access, user.roles);
  const removes = h("input", { type: "checkbox", name: "remove-password", onchange: () => (password.disabled = removes.checked) });
  const fields = [labelled("New password", password), user.has_password ? h("label.check.indented", {}, removes, "Remove the password") : null, roles.element];
  changeForm(submit, { title: `Edit the user ${user.name}`, action: "Save", fields }, () => {
    const chosen = roles.chosen(), isSame = chosen.length === user.roles.length && chosen.every((role) => user.roles.includes(role));
    const body = { roles: isSame ? undefined : chosen, password: removes.checked ? null : password.value || undefined };
    if (body.roles === undefined && body.password === undefined) throw new Error("Nothing was changed.");
    return { method: "POST", path: ["users", user.name], body, done: `Saved the user ${user.name}.` };
  });
}

/** @param {Submit} submit @param {Access} access @param {User} user */
function deleteUser(submit, access, { name }) {
  const tokens = access.tokens.filter((token) => token.user === name).length;
  const fields = [h("p", {}, "The user can no longer log in.", tokens > 0 ? ` This also revokes ${counted(tokens, "token")}.` : "")];
  changeForm(submit, { title: `Delete the user ${name}?`, action: "Delete", fields, isDangerous: true }, () => ({ method: "DELETE", path: ["users", name], done: `Deleted the user ${name}.` }));
}

/** @param {Submit} submit @param {Access} access @returns {import("./page.js").List<User>} */
export function userList(submit, access) {
  return {
    noun: "user",
    title: "Users",
    columns: ["Name", "Roles", "Password"],
    items: access.users,
    create: () => newUser(submit, access),
    words: (user) => [user.name, ...user.roles],
    row: (user) => h("tr", { "data-key": user.name }, h("th", { scope: "row" }, user.name), h("td", { "data-title": "Roles" }, user.roles.join(", ") || "none"),
      h("td", { "data-title": "Password" }, user.has_password ? "set" : "none"),
      h("td.actions", {}, rowButton("New token", user.name, () => newToken(submit, access, user.name)), rowButton("Edit", user.name, () => editUser(submit, access, user)),
        rowButton("Delete", user.name, () => deleteUser(submit, access, user)))),
  };
}
