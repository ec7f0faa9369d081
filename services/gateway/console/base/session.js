// The user who is logged in, and what that user may do. The console sends no request that would be denied: a browser would
// ask for the password again. The node enforces all rights itself, so they only decide what is shown here.
import { json } from "./api.js";
import { databaseName } from "./database.js";
import { sameName } from "../sql/scan.js";

/**
 * Without table: the whole database. dropped: the database no longer exists, and database_id identifies it.
 * @typedef {{database: string | null, table?: string, privileges: string[], database_id?: number, dropped?: boolean}} Grant
 */

const WRITES = ["insert", "update", "delete"];

/** @type {{node: string, version: string, users: boolean, pending: boolean, user?: string, database?: string, may: Record<string, boolean>}} */
export const session = { node: "", version: "", users: false, pending: false, may: {} };

/** @type {Grant[] | null} null: grants don't restrict this user, whose permissions apply to all databases */
let grants = null;

const grantsHere = () => (grants ?? []).filter((grant) => grant.database === (databaseName || "default"));

/** @param {Grant} grant @param {string} privilege */
function gives({ privileges }, privilege) {
  return privileges.includes(privilege) || (privileges.includes("schema") && (privilege === "select" || WRITES.includes(privilege)));
}

/** Translates a user's roles into the permissions that they amount to in the chosen database. */
async function readRights() {
  /** @type {{source: string, permissions: string[], grants: Grant[]}} */
  const me = await json("/console/rights");
  if (me.source !== "catalog" && me.source !== "jwt") return;
  session.may = Object.fromEntries(me.permissions.map((permission) => [permission, true]));
  grants = me.grants.filter((grant) => !grant.dropped);
  session.may.query = grantsHere().length > 0;
  session.may.execute = grantsHere().some((grant) => WRITES.some((privilege) => gives(grant, privilege)));
  for (const privilege of ["past", "backup", "load"]) session.may[privilege] = mayOn(null, privilege);
}

export async function openSession() {
  do {
    Object.assign(session, await json("/console/session"));
    if (session.pending) await new Promise((done) => setTimeout(done, 200));
  } while (session.pending);
  if (session.user && !may("all")) await readRights();
}

/** With grants, "query" means any privilege in the chosen database, and "execute" any that writes. @param {string} permission */
export function may(permission) {
  return session.may.all === true || session.may[permission] === true;
}

/**
 * Whether the user has a privilege in the chosen database.
 * @param {{name: string} | null} table null: on the whole database
 * @param {string} privilege
 */
export function mayOn(table, privilege) {
  if (grants === null) return may(privilege === "select" ? "query" : "execute");
  return grantsHere().some((grant) => gives(grant, privilege) && (grant.table === undefined || (table !== null && sameName(grant.table, table.name))));
}

/** Whether the user has a privilege on all of a database. @param {string} database @param {"select" | "past" | "load"} privilege */
export function mayIn(database, privilege) {
  if (grants === null) return may(privilege === "select" ? "query" : privilege);
  return grants.some((grant) => grant.database === database && grant.table === undefined && gives(grant, privilege));
}

/** Whether the user has any privilege on a table of the chosen database. @param {string} name */
export function mayUse(name) {
  return ["select", ...WRITES].some((privilege) => mayOn({ name }, privilege));
}

/** The databases in which the user has a privilege, sorted. null: grants don't restrict the user. */
export function grantedDatabases() {
  return grants && [...new Set(grants.map((grant) => String(grant.database)))].sort();
}

/** What the user lacks for an action, for a message. @param {string} permission of the users file @param {string} privilege of a grant */
export function lacking(permission, privilege) {
  return grants === null ? `the ${permission} permission` : `the ${privilege} privilege`;
}
