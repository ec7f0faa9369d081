// What was run in this browser, and what gave way to other text in the editor; the newest first.
import { keep, kept } from "../base/keep.js";
import { databaseName } from "../base/database.js";

const KEPT = 2000;

/** @returns {Promise<{key: string, at: number}[]>} key: the text */
export const history = () => kept("history");

/** @param {string} sql @param {number} [at] */
export async function remember(sql, at = Date.now()) {
  await keep("history", (store) => {
    const all = store.count();
    all.onsuccess = () => {
      if (all.result < KEPT) return;
      const oldest = store.index("at").openCursor();
      oldest.onsuccess = () => oldest.result?.delete();
    };
    return store.put({ key: sql, at });
  }).catch(() => {}); // a browser that keeps nothing
}

export async function forget() {
  await keep("history", (store) => store.clear());
}

/** Takes over what older versions of the console had kept. Returns the text that was being written. */
export async function takeOver() {
  if (databaseName !== "") return "";
  const draft = localStorage.getItem("rq.draft") ?? "";
  try {
    for (const { sql, at } of JSON.parse(localStorage.getItem("rq.history") ?? "[]")) await remember(sql, at);
  } catch {
    // not ours
  }
  for (const key of ["rq.draft", "rq.history"]) localStorage.removeItem(key);
  return draft;
}
