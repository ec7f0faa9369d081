// TypeORM has the same results with the manual's database.mjs as on SQLite. To use SQLite, pass the path of better-sqlite3.
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { DataSource, EntitySchema } from "typeorm";
import { exclusively, migrationOptions } from "./database.mjs";

const id = { type: Number, primary: true, generated: true }, optional = (type) => ({ type, nullable: true });
const Item = new EntitySchema({ name: "items", columns: { id, name: { type: String, unique: true }, stock: optional(Number), picture: optional("blob") } });
const Post = new EntitySchema({ name: "posts", columns: { id: { type: "bigint", primary: true }, text: { type: String } } });
const sqlite = process.argv[2];
const options = sqlite ? { type: "better-sqlite3", database: ":memory:", driver: createRequire(import.meta.url)(sqlite) } : await migrationOptions();
const db = await new DataSource({ ...options, entities: [Item, Post], synchronize: true }).initialize(), { manager } = db;
const pen = () => manager.findOneByOrFail(Item, { name: "pen" });

assert.equal((await manager.save(Item, { name: "pen", stock: 3 })).id, 1);
await manager.save(Item, { ...await pen(), stock: null });
const picture = Buffer.from([0, 255]);
assert.equal((await manager.update(Item, 1, { picture })).affected, 1);
assert.deepEqual(await pen(), { id: 1, name: "pen", stock: null, picture });
await manager.save(Item, { ...await pen(), stock: 2 ** 53 - 1 });
assert.deepEqual(await manager.findBy(Item, { picture }), [{ id: 1, name: "pen", stock: 2 ** 53 - 1, picture }]);

assert.equal((await manager.save(Item, { name: 4711 })).id, 2);
assert.equal((await manager.findOneByOrFail(Item, { name: 4711 })).name, "4711");
assert.deepEqual(await db.query("SELECT ? / 2 AS number, ? / 2 AS bigint", [7, 7n]), [{ number: 3.5, bigint: 3 }]);

for (const level of ["SERIALIZABLE", "READ UNCOMMITTED"])
    await exclusively(db, () => db.transaction(level, (tx) => tx.save(Item, { name: level })));

// A transaction continues after a constraint error.
await exclusively(db, () => db.transaction(async (tx) => {
    await assert.rejects(tx.transaction((nested) => nested.save(Item, [{ name: "lost" }, { name: "pen" }])), /UNIQUE constraint failed/);
    await assert.rejects(tx.insert(Item, { name: null }), /NOT NULL constraint failed/);
    await tx.save(Item, { name: "ink" });
}));
assert.deepEqual((await manager.find(Item, { order: { id: "ASC" } })).map((item) => item.name), ["pen", "4711", "SERIALIZABLE", "READ UNCOMMITTED", "ink"]);

const even = 2n ** 53n, odd = even + 1n;
await manager.insert(Post, [{ id: even, text: "even" }, { id: odd, text: "odd" }]);
const post = await manager.findOneByOrFail(Post, { text: "odd" });
assert.equal(post.id, sqlite ? Number(even) : odd, "only better-sqlite3 rounds");
if (!sqlite) {
    await manager.save(Post, { ...post, text: "changed" });
    assert.deepEqual(await manager.find(Post, { order: { id: "ASC" } }), [{ id: even, text: "even" }, { id: odd, text: "changed" }]);
    await manager.update(Item, 1, { stock: odd });
    await assert.rejects(pen(), /BigInt/, "a column of the type Number");
    await manager.query("INSERT INTO items(id, name) VALUES(?, 'large')", [even]);
    assert.equal((await manager.save(Item, { name: "generated" })).id, undefined, "a rounded id would be that of the previous row");
}
