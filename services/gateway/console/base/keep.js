// Texts that this browser keeps, of any length: what is being written, what was run, queries that were saved.
import { storageKey } from "./database.js";

/** @type {Promise<IDBDatabase> | undefined} */
let opened;

function database() {
  return opened ??= new Promise((done, failed) => {
    const asked = indexedDB.open(storageKey("rq"), 1);
    asked.onupgradeneeded = () => {
      for (const name of ["tabs", "history", "saved"]) asked.result.createObjectStore(name, { keyPath: "key" }).createIndex("at", "at");
    };
    asked.onsuccess = () => done(asked.result);
    asked.onerror = () => failed(asked.error);
  });
}

/**
 * Works on one of the stores. Resolves once all of it is kept, with the result of the request that work returns.
 * @template T
 * @param {"tabs" | "history" | "saved"} name
 * @param {(store: IDBObjectStore) => IDBRequest<T>} work
 * @returns {Promise<T>}
 */
export async function keep(name, work) {
  const transaction = (await database()).transaction(name, "readwrite"), request = work(transaction.objectStore(name));
  return new Promise((done, failed) => {
    transaction.oncomplete = () => done(request.result);
    transaction.onabort = () => failed(transaction.error);
  });
}

/** All entries of a store, the newest first. Where the browser keeps nothing there are none. @param {"tabs" | "history" | "saved"} name @returns {Promise<any[]>} */
export async function kept(name) {
  const all = await keep(name, (store) => store.getAll()).catch(() => []);
  return all.sort((a, b) => b.at - a.at);
}
