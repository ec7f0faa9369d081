// The database that this page works on. It is in the page's URL, and switching loads a new page. So nothing in memory,
// such as a session or a staged edit, can reach another database.

const asked = new URLSearchParams(window.location.search).get("database");

/** "": the default database. */
export const databaseName = asked === null || asked === "default" ? "" : asked;

/** The path of its base URL, without the final slash. Only a URL that names the default database can write to an unused one. */
export const basePath = asked === null ? "" : `/databases/${asked}`;

let mayHaveNamed = true;

/** Records the cluster's named databases. Until then, or for a user who can't list them, there may be some. @param {string[]} names */
export function noteNamedDatabases(names) {
  mayHaveNamed = names.some((name) => name !== "default");
}

/** What a prompt or a result calls the database that it changes: "the database shop", or "the database" if it is the only one. */
export const theDatabase = () => (databaseName !== "" || mayHaveNamed ? `the database ${databaseName || "default"}` : "the database");

/** " in the database shop", to end a phrase; "" if it is the only one. */
export const inDatabase = (preposition = "in") => (databaseName !== "" || mayHaveNamed ? ` ${preposition} ${theDatabase()}` : "");

/** Throws unless the URL names no database, or has a valid name. */
export function checkDatabaseName() {
  if (asked !== null && !/^[a-z0-9][a-z0-9_-]{0,62}$/.test(asked)) throw new Error(`"${asked}" is not a database name.`);
}

/** The query string of the console's URL for a database. @param {string} name */
export const searchFor = (name) => (name === "" ? "" : `?${new URLSearchParams({ database: name })}`);

/** The key under which the browser stores something for this database. @param {string} key */
export const storageKey = (key) => (databaseName === "" ? key : `${databaseName}/${key}`);

/** Adds the database to the commands that a text suggests. @param {string} text */
export function withDatabase(text) {
  return databaseName === "" ? text : text.replace(/\b(rqctl|rqsql) (?!\w+ --all)(?=backup|dump|foreign-keys|history|load|undo|--as-of)/g, `$1 --database ${databaseName} `);
}
