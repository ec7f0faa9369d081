// What is wrong in the cluster, above every page: the list that this node has of all, and what to do about each.
import { h, fill } from "../base/dom.js";
import { databaseName, withDatabase } from "../base/database.js";
import { json } from "../base/api.js";
import { may } from "../base/session.js";

const UNENFORCED_KEYS = { level: "warning", text: "foreign keys are declared but not enforced", remedy: withDatabase("to enforce them, run rqctl foreign-keys on") };

/** Capitalizes the text, unless it begins with the name of a node or a program. @param {string} text @param {string[]} nodes */
function sentence(text, nodes) {
  const [first] = text.split(/[ ,:']/, 1);
  return nodes.includes(first) || first.startsWith("rq") ? `${text}.` : `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}

/** Merges the alarms that differ only in their node. @param {any[]} alarms */
function merged(alarms) {
  const found = new Map();
  for (const alarm of alarms) {
    const key = JSON.stringify([alarm.name, alarm.level, alarm.text, alarm.remedy]), nodes = found.get(key)?.nodes ?? new Set();
    if (alarm.node) nodes.add(alarm.node);
    found.set(key, { ...alarm, nodes });
  }
  return [...found.values()];
}

/** @param {any} alarm @param {string[]} nodes */
function line(alarm, nodes) {
  const more = alarm.name === "no_leader" ? " To query this node anyway, set Consistency to none on the SQL page." : "";
  return h("p", { "data-level": alarm.level }, h("strong", {}, alarm.nodes.size > 0 ? `${[...alarm.nodes].sort().join(", ")}: ${alarm.text}.` : sentence(alarm.text, nodes)), " ", sentence(alarm.remedy, nodes), more);
}

/** Of the chosen database. The status of a named one needs a privilege on all of its tables. */
async function foreignKeys() {
  if (databaseName === "") return json("/status?key=store.foreign_keys");
  return may("query") ? json("/db/foreign-keys?level=none") : undefined;
}

/** Shows the alarms of now in place, which is hidden while there are none. @param {HTMLElement} place @param {string[]} nodes */
export async function showAlarms(place, nodes) {
  let alarms, keys;
  try {
    [alarms, keys] = await Promise.all([json("/status?key=cluster_alarms"), foreignKeys().catch(() => undefined)]);
  } catch {
    return; // the frame says that the node can't be asked
  }
  if (keys?.tables > 0 && !keys.enforced) alarms.push(UNENFORCED_KEYS);
  const lines = h("div", {}, merged(alarms).map((alarm) => line(alarm, nodes)));
  if (lines.isEqualNode(place.firstElementChild)) return; // a screen reader would say it again
  fill(place, lines);
  place.hidden = alarms.length === 0;
}
