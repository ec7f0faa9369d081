// The forms that create, copy, restore, lock and drop a database.
import { h } from "../base/dom.js";
import { json } from "../base/api.js";
import { changeForm, nameField } from "../access/form.js";
import { lifetimeField } from "../access/tokens.js";
import { asOfText, TIME_FORMATS } from "../data/time_field.js";
import { labelled } from "../schema/forms.js";

/** @typedef {import("./client.js").Database} Database */
/** @typedef {import("../access/client.js").Submit} Submit */

const hasAccessControl = () => json("/access").then(({ enabled }) => enabled === true, () => true); // if in doubt, the node decides

function databaseField() {
  return h("input", { name: "database", required: true, maxlength: 63, pattern: "[a-z0-9][a-z0-9_\\-]*", spellcheck: "false", autocomplete: "off", autocapitalize: "none",
    title: "Lowercase letters, digits, - and _, starting with a letter or a digit" });
}

/** @param {Record<string, any>} properties */
const timeField = (properties) => h("input", { name: "time", spellcheck: "false", autocomplete: "off", ...properties });
const timeHelp = () => h("p.quiet.indented", {}, `For example ${TIME_FORMATS}.`);

/** Throws if the time is invalid or in the future. @param {HTMLInputElement} field */
function asOf(field) {
  const text = asOfText(field.value);
  if (text === undefined) throw new Error(`This is not a valid time. Enter ${TIME_FORMATS}.`);
  if (text.includes("T") && Date.parse(text) > Date.now()) throw new Error("This time is in the future. Enter an earlier time, or include the date.");
  return text;
}

/** @param {Submit} submit */
export async function createDatabase(submit) {
  const name = databaseField(), owner = Object.assign(nameField(), { name: "owner", required: false, placeholder: "none" }), expires = lifetimeField("never");
  const limit = h("input", { name: "limit", type: "number", min: 1, max: 1e9, placeholder: "none" }), hasOwner = await hasAccessControl();
  if (hasOwner) name.addEventListener("input", () => (owner.defaultValue = name.value)); // shown until the user edits the owner
  const fields = [labelled("Name", name), labelled("Size limit in MB", limit), hasOwner
    ? [labelled("Owner", owner), labelled("Token expires", expires), h("p.quiet", {}, "The owner is a new user with all privileges in this database only.")]
    : h("p.quiet", {}, "To give a database an owner, first enable access control on the Access page.")];
  changeForm(submit, { title: "New database", action: "Create", fields }, () => ({
    method: "PUT", path: [name.value], body: { size_limit: Number(limit.value) * 1e6, ...(owner.value ? { owner: owner.value, expires: expires.value } : {}) },
    done: `Created the database ${name.value}${owner.value ? `, and a token for its owner ${owner.value}` : ""}.`,
  }));
}

/** @param {Submit} submit @param {Database} database */
export function forkDatabase(submit, { name }) {
  const copy = databaseField(), time = timeField({ placeholder: "now" });
  const fields = [labelled("New name", copy), labelled("As of", time), timeHelp(), h("p.quiet", {}, "A fork is a full copy on every node. It has no grants and no owner.")];
  changeForm(submit, { title: `Fork ${name}`, action: "Fork", fields }, () => ({
    method: "POST", path: [name, "fork", copy.value], query: asOf(time) === asOfText("now") ? {} : { as_of: asOf(time) }, done: `Forked ${name} as ${copy.value}.`,
  }));
}

/** @param {Submit} submit @param {string} name @param {string} [proposed] the point in time */
export function restoreDatabase(submit, name, proposed = "") {
  const time = timeField({ required: true, autofocus: true, value: proposed }), force = h("input", { type: "checkbox", name: "force" });
  const fields = [h("p", {}, "This replaces all its content with a past state. Its name, settings, grants and tokens stay."), labelled("As of", time), timeHelp(),
    h("label.check", {}, force, "Force: accept an earlier state than that, or a restore that can't be reversed")];
  changeForm(submit, { title: `Restore ${name}?`, action: "Restore", fields, isDangerous: true }, () => ({
    method: "POST", path: [name, "db", "restore"], query: { as_of: asOf(time), ...(force.checked ? { force: "" } : {}) }, done: `Restored ${name}.`,
  }));
}

/** @param {Submit} submit @param {Database} database */
export function switchReadOnly(submit, { name, read_only: isOn }) {
  const form = isOn
    ? { title: `Allow writes to ${name}?`, action: "Allow writes", fields: [h("p", {}, "Its users can write again.")] }
    : { title: `Make ${name} read-only?`, action: "Make read-only", isDangerous: true, fields: [h("p", {}, "Writes then fail for every user. Reads, backups and forks still work.")] };
  changeForm(submit, form, () => ({ method: isOn ? "DELETE" : "PUT", path: [name, "db", "read-only"], done: `${name} ${isOn ? "accepts writes" : "is read-only"}.` }));
}

/** The id keeps an outdated page from dropping a later database of that name. @param {Submit} submit @param {Database} database */
export async function dropDatabase(submit, { name, id }) {
  const withOwner = h("input", { type: "checkbox", name: "with-owner" });
  const fields = [h("p", {}, "Its clients lose access at once. You can undrop it for 24 hours."),
    await hasAccessControl() && h("label.check", {}, withOwner, "Also remove the users, tokens and roles that exist only for it. An undrop doesn't bring them back.")];
  changeForm(submit, { title: `Drop ${name}?`, action: "Drop", fields, isDangerous: true }, () => ({
    method: "DELETE", path: [name], body: { id, with_owner: withOwner.checked || undefined }, done: `Dropped ${name}.`,
  }));
}

/** @param {Submit} submit @param {Database} database */
export function undropDatabase(submit, { name, id }) {
  const fields = [h("p", {}, "It returns with its content. Its remaining grants apply again.")];
  changeForm(submit, { title: `Undrop ${name}?`, action: "Undrop", fields }, () => ({ method: "POST", path: [name, "undrop"], body: { id }, done: `Undropped ${name}.` }));
}
