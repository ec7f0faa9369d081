// SQL as SQLite reads it, as far as an editor needs it: tokens, statements, parameters.

/** @typedef {{kind: string, text: string, at: number}} Token */

const KINDS = [
  ["space", /\s+/y],
  ["comment", /--[^\n]*|\/\*[^]*?(?:\*\/|$)/y],
  ["blob", /[xX]'[^']*(?:'|$)/y],
  ["string", /'(?:[^']|'')*(?:'|$)/y],
  ["name", /"(?:[^"]|"")*(?:"|$)|`(?:[^`]|``)*(?:`|$)|\[[^\]]*(?:\]|$)/y],
  ["number", /0[xX][0-9a-fA-F]+|(?:\d[\d_]*\.?\d*|\.\d+)(?:[eE][+-]?\d+)?/y],
  ["parameter", /\?\d*|[:@$][\w\u0080-\uffff]+/y],
  ["word", /[A-Za-z_\u0080-\uffff][\w$\u0080-\uffff]*/y],
  ["sign", /[^]/y],
];

/** The longest beginning of a token that is others as long as its end isn't typed: 1e+ is three. */
const UNDECIDED = 3;

/**
 * The token at a place of a text. It depends on nothing before that place.
 * @param {string} text
 * @param {number} at
 * @returns {Token}
 */
function tokenAt(text, at) {
  for (const [kind, pattern] of /** @type {[string, RegExp][]} */ (KINDS)) {
    pattern.lastIndex = at;
    const match = pattern.exec(text);
    if (match !== null) return { kind, text: match[0], at };
  }
  throw new Error("the last kind takes everything");
}

/** A text that is edited. Of each new one only what has changed is read. */
export class Scan {
  constructor() {
    this.text = "";
    /** @type {Token[]} */
    this.tokens = [];
    /** @type {Statement[] | null} */
    this.found = null;
  }

  /** @param {string} text */
  read(text) {
    const old = this.text, all = this.tokens, most = Math.min(old.length, text.length), moved = text.length - old.length;
    if (text === old) return this;
    let same = 0, sameEnd = 0;
    while (same < most && old.charCodeAt(same) === text.charCodeAt(same)) same++;
    while (sameEnd < most - same && old.charCodeAt(old.length - 1 - sameEnd) === text.charCodeAt(text.length - 1 - sameEnd)) sameEnd++;
    const kept = this.placeOf(same - UNDECIDED), read = [];
    let at = kept > 0 ? all[kept - 1].at + all[kept - 1].text.length : 0, next = kept;
    while (at < text.length) {
      while (next < all.length && all[next].at + moved < at) next++;
      if (at >= text.length - sameEnd && next < all.length && all[next].at + moved === at) break;
      const token = tokenAt(text, at);
      read.push(token);
      at += token.text.length;
    }
    if (at === text.length) next = all.length;
    for (let i = next; moved !== 0 && i < all.length; i++) all[i].at += moved;
    this.tokens = [...all.slice(0, kept), ...read, ...all.slice(next)];
    this.text = text;
    this.found = null;
    return this;
  }

  /** Which token is at a place of the text. @param {number} at */
  placeOf(at) {
    let low = 0, high = this.tokens.length;
    while (low < high) {
      const middle = (low + high) >> 1, { at: begin, text } = this.tokens[middle];
      if (begin + text.length <= at) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The statements. from and to hold the place of each, without what is between them. */
  get statements() {
    return (this.found ??= split(this.text, this.tokens));
  }
}

/** @param {Token} token */
const counts = (token) => token.kind !== "space" && token.kind !== "comment";

const TRIGGER_WORDS = 6; // EXPLAIN QUERY PLAN CREATE TEMP TRIGGER

/**
 * Whether the statement so far is a trigger, which has semicolons of its own.
 * @param {Token[]} own
 */
function isTrigger(own) {
  if (!/^(CREATE|EXPLAIN)$/i.test(own[0]?.text ?? "")) return false;
  return /^(EXPLAIN (QUERY PLAN )?)?CREATE (TEMP |TEMPORARY )?TRIGGER\b/i.test(own.slice(0, TRIGGER_WORDS).map((t) => t.text).join(" "));
}

/** @typedef {{sql: string, from: number, to: number, tokens: Token[]}} Statement */

/** @param {string} text */
export function statements(text) {
  return new Scan().read(text).statements;
}

/** @param {string} text @param {Token[]} all */
function split(text, all) {
  /** @type {Statement[]} */
  const found = [];
  /** @type {Token[]} */
  let own = [];
  let hasOwn = false; // semicolons
  const end = () => {
    const last = own.at(-1);
    if (last) {
      const from = own[0].at, to = last.at + last.text.length;
      found.push({ sql: text.slice(from, to), from, to, tokens: own });
    }
    own = [];
  };
  for (const token of all) {
    if (!counts(token)) continue;
    if (own.length <= TRIGGER_WORDS) hasOwn = isTrigger(own);
    if (token.text === ";" && !(hasOwn && !(/^END$/i.test(own.at(-1)?.text ?? "") && own.at(-2)?.text === ";"))) {
      end();
      continue;
    }
    own.push(token);
  }
  end();
  return found;
}

/**
 * Names of the parameters, each once, as they are written; "?" stands for itself as often as it comes.
 * @param {Token[]} all
 */
export function parameters(all) {
  const names = all.filter((token) => token.kind === "parameter").map((token) => token.text);
  return names.filter((name, i) => name === "?" || names.indexOf(name) === i);
}

const READS = new Set(["SELECT", "VALUES", "WITH", "EXPLAIN", "PRAGMA"]);

/** @param {Token[]} own */
export function mayWrite(own) {
  const first = own[0]?.text.toUpperCase() ?? "";
  return !READS.has(first) || (first === "WITH" && own.some((t) => /^(INSERT|UPDATE|DELETE|REPLACE)$/i.test(t.text)));
}

/**
 * The table of which a statement deletes or changes all rows, as it is written there; "": it does no such thing.
 * @param {Token[]} own
 */
export function allRowsOf(own) {
  let depth = 0;
  const outer = own.filter((token) => {
    if (token.text === ")") depth--;
    const isOuter = depth === 0;
    if (token.text === "(") depth++;
    return isOuter;
  }).map((token) => token.text), upper = outer.map((text) => text.toUpperCase());
  const verb = upper.findIndex((text) => text === "DELETE" || text === "UPDATE");
  if (verb < 0 || !/^(DELETE|UPDATE|WITH)$/.test(upper[0]) || upper.includes("WHERE") || upper.includes("LIMIT") || upper.includes("SELECT") || upper.includes("INSERT")) return "";
  const at = upper[verb] === "DELETE" ? verb + 2 : upper[verb + 1] === "OR" ? verb + 3 : verb + 1;
  return outer[at + 1] === "." ? outer.slice(at, at + 3).join("") : outer[at] ?? "";
}

/** A query without the LIMIT that ends it; "": it has none. @param {string} sql */
export function beforeLimit(sql) {
  const [own] = statements(sql);
  let depth = 0, limit = -1;
  for (const token of own?.tokens ?? []) {
    depth += token.text === "(" ? 1 : token.text === ")" ? -1 : 0;
    if (depth === 0 && /^LIMIT$/i.test(token.text)) limit = token.at;
  }
  return limit > 0 && /^(SELECT|WITH|VALUES)$/i.test(own.tokens[0].text) ? sql.slice(own.from, limit) : "";
}

/** @param {string} name @returns {string} as it is written in SQL */
export function quoted(name) {
  return /^[A-Za-z_][A-Za-z0-9_]*$/.test(name) && !KEYWORDS.has(name.toUpperCase()) ? name : `"${name.replaceAll('"', '""')}"`;
}

export const KEYWORDS = new Set((
  "ABORT ACTION ADD AFTER ALL ALTER ALWAYS ANALYZE AND AS ASC AUTOINCREMENT BEFORE BEGIN BETWEEN BY CASCADE CASE CAST CHECK COLLATE " +
  "COLUMN COMMIT CONFLICT CONSTRAINT CREATE CROSS CURRENT CURRENT_DATE CURRENT_TIME CURRENT_TIMESTAMP DEFAULT DEFERRABLE DEFERRED " +
  "DELETE DESC DISTINCT DO DROP EACH ELSE END ESCAPE EXCEPT EXCLUDE EXISTS EXPLAIN FAIL FILTER FIRST FOLLOWING FOR FOREIGN FROM FULL " +
  "GENERATED GLOB GROUP GROUPS HAVING IF IGNORE IMMEDIATE IN INDEX INDEXED INITIALLY INNER INSERT INSTEAD INTERSECT INTO IS ISNULL " +
  "JOIN KEY LAST LEFT LIKE LIMIT MATCH MATERIALIZED NATURAL NO NOT NOTHING NOTNULL NULL NULLS OF OFFSET ON OR ORDER OTHERS OUTER OVER " +
  "PARTITION PLAN PRAGMA PRECEDING PRIMARY QUERY RAISE RANGE RECURSIVE REFERENCES REGEXP REINDEX RELEASE RENAME REPLACE RESTRICT " +
  "RETURNING RIGHT ROLLBACK ROW ROWS SAVEPOINT SELECT SET TABLE TEMP TEMPORARY THEN TIES TO TRANSACTION TRIGGER UNBOUNDED UNION UNIQUE " +
  "UPDATE USING VACUUM VALUES VIEW VIRTUAL WHEN WHERE WINDOW WITH WITHOUT").split(" "));

/** Whether SQLite takes two names for the same: it knows no capitals but A to Z. @param {string} a @param {string} b */
export function sameName(a, b) {
  const small = (/** @type {string} */ name) => name.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  return a.length === b.length && small(a) === small(b);
}
