// Makes book.title NOT NULL with Knex's migrator.
import knex from "knex";
import Libsql from "@libsql/knex-libsql";

const filename = `${process.env.DATABASE_URL}/?authToken=${process.env.DATABASE_TOKEN}`;
const db = knex({ client: Libsql, connection: { filename }, useNullAsDefault: true });
const migration = { up: (tx) => tx.schema.alterTable("book", (t) => t.text("title").notNullable().alter()), down: async () => {} };
await db.migrate.latest({ migrationSource: { getMigrations: async () => ["title"], getMigrationName: String, getMigration: async () => migration } });
await db.destroy();
