// The members of the cluster, and what this node says of itself.
import { h, fill, renew } from "../base/dom.js";
import { basePath, databaseName, searchFor } from "../base/database.js";
import { json, request } from "../base/api.js";
import { confirmed } from "../base/dialog.js";
import { bytes, count, counted, moment, seconds } from "../base/format.js";
import { poll } from "../base/poll.js";
import { grantedDatabases, may, mayOn, session } from "../base/session.js";
import { lastBackupText } from "./last_backup.js";

const LOOK_MS = 2000;

/** @param {any} n @param {any} more */
function roleOf(n, more) {
  if (n.leader) return "leader";
  if (n.witness) return "witness";
  return n.voter || more.suffrage === "voter" ? "follower" : "read replica";
}

/** "" if there are no read replicas. @param {any[]} nodes @param {Map<string, any>} told */
function replicaSummary(nodes, told) {
  const replicas = nodes.filter((n) => roleOf(n, told.get(n.id) ?? {}) === "read replica");
  const offline = replicas.filter((n) => !n.reachable).length;
  return replicas.length === 0 ? "" : `${counted(replicas.length, "read replica")}, ${offline === 0 ? "none" : count(offline)} offline.`;
}

/** Voters first, then the read replicas that are offline. @param {any} n */
const rankOf = (n) => (n.voter ? 0 : n.reachable ? 2 : 1);

/** The address of a node's own console. @param {string} address */
function consoleOf(address) {
  try {
    const url = new URL(`/console/${searchFor(databaseName)}`, address);
    return /^https?:$/.test(url.protocol) ? url.href : null;
  } catch {
    return null;
  }
}

/** When the history or the changes are deleted. @param {any} part @param {string} otherwise */
function expiryOf(part, otherwise) {
  if (!part?.last_expiry_timestamp) return part?.size ? otherwise : "";
  const [first, last] = [part.first_expiry_timestamp, part.last_expiry_timestamp].map(moment);
  return first === last ? last : `between ${first} and ${last}`;
}

/** @param {any} part @param {string} flag */
const atLimit = (part, flag) => (part?.size_limit ? `at ${bytes(part.size_limit)} (${flag})` : `at ${flag}`);

/** The sums over all databases have no times of expiry, only the retention that they share. @param {number | undefined} ms */
const afterRetention = (ms) => (ms ? `${seconds(ms / 1000).replace(/ 0 \w+$/, "")} after each write` : "after -history-time");

/** The state of a service, without its log index: that is refreshed only once a minute. @param {any} service */
const stateOf = (service) => (service.status || service.state).replace(/,? at (entry|index) \d+( of \d+)?/, "");

/** What takes the disk space of a node: name, bytes, and when it expires. @param {any} store @returns {[string, number, string][]} */
function diskUse(store) {
  const all = store.databases?.count + store.databases?.dropped > 0 ? store.all_databases : undefined;
  const space = (all ?? store).space ?? {}, aged = afterRetention(store.history?.time_limit_ms);
  return [
    [all ? "All databases" : "Database", space.database?.size ?? 0, ""],
    ["History", space.history?.size ?? 0, expiryOf(space.history, all ? aged : atLimit(store.history, "-history-limit"))],
    ["Changes", space.changes?.size ?? 0, expiryOf(space.changes, all ? `${aged}; change streams ${atLimit(all.change_streams, "-changes-limit")}` : atLimit(store.changes, "-changes-limit"))],
    ["Old pages", space.old_pages?.size ?? 0, space.old_pages?.size ? "when open transactions and reads end" : ""],
    ["Write-ahead log", space.wal?.size ?? 0, ""],
    ["Raft log", store.raft?.log_size ?? 0, ""],
  ];
}

/** @param {any} scrub */
function scrubText(scrub) {
  if (!scrub) return "–";
  if (scrub.interval_seconds === 0) return "turned off";
  if (!scrub.last_completed) return "none yet";
  return `${moment(scrub.last_completed)}${scrub.skipped_databases > 0 ? `, ${counted(scrub.skipped_databases, "database")} not checked` : ""}`;
}

/** A switch is a boolean, and a limit is in bytes. @param {boolean | number} value */
function settingText(value) {
  if (typeof value === "boolean") return value ? "on" : "off";
  return value > 0 ? bytes(value) : "none";
}

/** The settings of a named database; undefined: the user may not see them, or it doesn't exist. */
async function namedSettings() {
  if (grantedDatabases() !== null && !mayOn(null, "select")) return undefined;
  return json(`${basePath}/status?key=store.settings`).catch(() => undefined);
}

class ClusterPage {
  constructor() {
    this.members = h("tbody");
    this.replicas = h("p.replicas", { hidden: true });
    this.preference = h("p.preference", { hidden: true });
    this.writes = h("p.writes", { hidden: true });
    this.lastBackup = h("p.last-backup");
    this.own = h("dl.figures");
    this.settingList = h("dl.figures.settings");
    this.settingsTitle = h("h2", { hidden: true }, `Settings of the database ${databaseName || "default"}`);
    this.disk = h("tbody");
    this.services = h("tbody");
    this.message = h("p.message", { role: "status", hidden: true });
    this.blind = false; // the message says that the node can't be asked
    this.element = h("div.cluster", {}, h("h2", {}, "Members"), this.message, this.replicas,
      h("div.wide", {}, h("table.stacked", {}, h("thead", {}, h("tr", {}, ["Node", "Role", "Address", "Round trip", "Lag", "SQLite"].map((t) => h("th", {}, t)), h("td"))), this.members)),
      this.preference, this.writes, this.lastBackup, h("h2", {}, `This node, ${session.node}`), this.own,
      h("div.wide", {}, h("table.stacked", {}, h("thead", {}, h("tr", {}, ["Service", "State", "Since", "Restarts"].map((t) => h("th", {}, t)))), this.services)),
      h("h2", {}, "Disk usage"),
      h("div.wide", {}, h("table.stacked.disk", {}, h("thead", {}, h("tr", {}, ["Data", "Size", "Expires"].map((t) => h("th", {}, t)))), this.disk)),
      this.settingsTitle, this.settingList);
  }

  /** @param {AbortSignal} signal */
  shown(signal) {
    this.say("");
    poll(() => this.look(), LOOK_MS, signal);
  }

  async look() {
    try {
      const direct = { headers: { "X-Rq-Addresses": "direct" } }; // rq-proxy would list its own address
      const [{ nodes }, status] = await Promise.all([json("/nodes?ver=2&nonvoters", direct), json("/status")]);
      const told = new Map((status.store?.nodes ?? []).map((/** @type {any} */ n) => [n.id, n]));
      this.replicas.textContent = replicaSummary(nodes, told);
      this.replicas.hidden = this.replicas.textContent === "";
      nodes.sort((/** @type {any} */ a, /** @type {any} */ b) => rankOf(a) - rankOf(b));
      renew(this.members, nodes.map((/** @type {any} */ n) => this.member(n, told.get(n.id) ?? {}, nodes.length)));
      this.show(status);
      this.showSettings(databaseName === "" ? status.store?.settings : await namedSettings());
      if (this.blind) this.say("");
    } catch (error) {
      this.say(/** @type {Error} */ (error).message, true);
      this.blind = true;
    }
  }

  /** @param {any} n @param {any} more @param {number} size */
  member(n, more, size) {
    const role = roleOf(n, more), url = n.id !== session.node && n.reachable && !n.witness ? consoleOf(n.api_addr) : null;
    const lead = n.leader || n.witness || role === "read replica" || !n.reachable ? null
      : h("button", { hidden: !may("leader-ops"), onclick: () => this.lead(n.id) }, "Make leader");
    const remove = h("button", { hidden: !may("remove"), disabled: size < 2, onclick: () => this.remove(n, size) }, "Remove …");
    return h("tr", { "data-key": `${n.id} ${size}` }, h("th", { scope: "row" }, url ? h("a", { href: url }, n.id) : n.id, n.id === session.node ? h("small", {}, " this node") : null),
      h("td", {}, h(`span.role${n.leader ? ".leads" : ""}`, {}, role), more.priority ? h("small", {}, ` priority ${more.priority}`) : null), h("td", {}, h("code", {}, n.addr)),
      n.reachable ? h("td.numeric", { "data-title": n.id === session.node ? null : "Round trip" }, n.id === session.node ? "" : seconds(n.time)) : role === "read replica" ? h("td", { title: n.error }, "offline") : h("td.error", { title: n.error }, "unreachable"),
      h("td.numeric", { title: "Log entries behind the leader", "data-title": "Lag" }, n.lag === undefined && !n.leader ? "–" : counted(n.lag ?? 0, "entry", "entries"), more.lagging && n.reachable ? h("small", {}, " lagging") : null),
      h("td", { "data-title": "SQLite" }, more.sqlite_version ?? ""), h("td.actions", {}, lead, remove));
  }

  /** @param {any} status */
  show(status) {
    const store = status.store ?? {}, sqlite = store.sqlite3 ?? {}, raft = store.raft ?? {};
    this.preference.hidden = !raft.preferred_leader;
    this.preference.textContent = raft.preferred_leader ? `Leadership has not returned to ${raft.preferred_leader.id}: ${raft.preferred_leader.reason}.` : "";
    this.writes.hidden = !raft.witness;
    this.writes.textContent = raft.witness ? `Writes are ${raft.witness.text}.` : "";
    this.writes.classList.toggle("error", Boolean(raft.witness?.one_disk_since_s));
    const figures = [
      ["Version", status.build?.version], ["Uptime", seconds((Date.parse(status.node?.current_time) - Date.parse(status.node?.start_time)) / 1000)],
      ["Free disk space", sqlite.disk ? `${bytes(sqlite.disk.free)} of ${bytes(sqlite.disk.size)}` : "–"],
      ["Applied", `${count(raft.applied_index ?? 0)} of ${count(raft.commit_index ?? 0)}`], ["Term", count(raft.term ?? 0)],
      ["Last fsync", seconds((raft.log?.fsync_us_last ?? NaN) / 1e6)], ["Last complete scrub", scrubText(store.scrub)],
    ];
    fill(this.own, figures.map(([name, value]) => h("div", {}, h("dt", {}, name), h("dd", {}, value ?? "–"))));
    this.lastBackup.textContent = lastBackupText(status);
    renew(this.disk, diskUse(store).map(([name, size, expiry]) => h("tr", { "data-key": name }, h("th", { scope: "row" }, name),
      h("td.numeric", {}, bytes(size)), h("td", { "data-title": expiry ? "Expires" : null }, expiry))));
    renew(this.services, (status.services?.children ?? []).map((/** @type {any} */ s) => h("tr", { "data-key": s.name }, h("th", { scope: "row" }, s.name),
      h("td", {}, stateOf(s)), h("td", { "data-title": "Since" }, moment(s.since)), h("td.numeric", { "data-title": "Restarts" }, count(s.restarts)))));
  }

  /** @param {Record<string, boolean | number> | undefined} settings */
  showSettings(settings) {
    this.settingsTitle.hidden = !settings;
    renew(this.settingList, Object.entries(settings ?? {}).map(([name, value]) => h("div", { "data-key": name }, h("dt", {}, name), h("dd", {}, settingText(value)))));
  }

  /** @param {string} text @param {boolean} [isError] */
  say(text, isError = false) {
    this.blind = false;
    this.message.hidden = text === "";
    this.message.textContent = text;
    this.message.classList.toggle("error", isError);
  }

  /** @param {string} id */
  async lead(id) {
    if (!await confirmed(`Transfer leadership to ${id}?`, "Writes pause briefly during the transfer. None are lost.", "Make leader")) return;
    await this.ask(`${id} is now the leader.`, "/leader?wait", { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify({ id }) });
  }

  /** @param {any} n @param {number} size */
  async remove(n, size) {
    const left = size - 1, text = `The cluster continues with ${counted(left, "node")}. ${n.id} stops receiving data. To use it again, set it up as a new node.`;
    if (!await confirmed(`Remove ${n.id} from the cluster?`, text, `Remove ${n.id}`)) return;
    await this.ask(`${n.id} was removed.`, "/remove", { method: "DELETE", body: JSON.stringify({ id: n.id }) });
  }

  /** @param {string} done @param {string} path @param {RequestInit} options */
  async ask(done, path, options) {
    this.say("Working …");
    try {
      await request(path, options);
      this.say(done);
    } catch (error) {
      this.say(/** @type {Error} */ (error).message, true);
    }
    await this.look();
  }
}

export const clusterPage = {
  name: "cluster",
  title: "Cluster",
  needs: () => (may("status") ? "" : "status"),
  create: () => new ClusterPage(),
};
