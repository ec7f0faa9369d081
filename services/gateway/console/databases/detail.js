// One database: its usage, its URL, and what the user may do with it.
import { h } from "../base/dom.js";
import { urlOf } from "../base/api.js";
import { copyField } from "../base/copy_field.js";
import { searchFor } from "../base/database.js";
import { timestamp } from "../base/format.js";
import { mayIn, session } from "../base/session.js";
import { mayManage } from "./client.js";
import { dropDatabase, forkDatabase, restoreDatabase, switchReadOnly } from "./forms.js";
import { METRICS, metricText, restrictions, usageNote } from "./usage.js";

/** @param {import("../access/client.js").Submit} submit @param {import("./client.js").Listing} listing @param {import("./client.js").Database} database */
export function databaseDetail(submit, listing, database) {
  const { name, created } = database, isDefault = name === "default";
  const url = urlOf(isDefault || session.database ? "/" : `/databases/${name}/`);
  const button = (/** @type {string} */ text, /** @type {() => void} */ onclick) => h("button", { onclick }, `${text} …`);
  return h("section.one-database", { "aria-label": name },
    h("h2", {}, name, restrictions(database)),
    created && h("p.quiet", {}, `Created ${timestamp(created)}`),
    h("div.toolbar", {}, h("a.button", { href: `./${searchFor(name)}#data` }, "Open"),
      mayManage() && button("Fork", () => forkDatabase(submit, database)),
      mayIn(name, "load") && mayIn(name, "past") && button("Restore", () => restoreDatabase(submit, name)),
      mayManage() && button(database.read_only ? "Allow writes" : "Make read-only", () => switchReadOnly(submit, database)),
      mayManage() && !isDefault && button("Drop", () => dropDatabase(submit, database))),
    h("h3", {}, "Connection URL"),
    h("div.toolbar", {}, copyField("Connection URL", url, "button")),
    h("p.quiet", {}, "For libSQL clients, the HTTP API, rqsql and rqctl. Keep the final slash."),
    h("h3", {}, "Usage"),
    h("dl", {}, METRICS.map((metric) => h("div", {}, h("dt", {}, metric.title), h("dd", {}, metricText(database, metric))))),
    usageNote(listing));
}
