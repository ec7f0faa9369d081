// With concurrent transactions, the manual's test recognizes a duplicate key, from the commit as well as from a statement.
import assert from "node:assert/strict";
import { DataSource } from "typeorm";
import { exclusively, options } from "./database.mjs";

const db = await new DataSource(options).initialize(), other = await new DataSource(options).initialize();
const register = (manager) => manager.query("INSERT INTO customers(email) VALUES('a@example.com')");

await assert.rejects(exclusively(db, () => db.transaction(async (tx) => {
    await register(tx);
    await register(other);
})), { query: "COMMIT", message: /UNIQUE constraint failed/ });
await assert.rejects(exclusively(db, () => db.transaction(register)), { query: /^INSERT/, message: /UNIQUE constraint failed/ });
