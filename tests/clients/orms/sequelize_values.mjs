// Sequelize has the same results with the manual's database.mjs as on SQLite. To use SQLite, pass the path of sqlite3.
import assert from "node:assert/strict";
import { DataTypes, Sequelize } from "sequelize";
import options from "./database.mjs";

const sqlite = process.argv[2];
const sequelize = new Sequelize(sqlite ? { dialect: "sqlite", dialectModulePath: sqlite, storage: ":memory:", logging: false } : options);
const Tag = sequelize.define("tag", { name: DataTypes.STRING, uses: DataTypes.BIGINT }, { timestamps: false });
await sequelize.sync();

for (const isNew of [true, false])
    assert.equal((await Tag.findOrCreate({ where: { name: 4711 }, defaults: { uses: 2 ** 53 - 1 } }))[1], isNew);
assert.deepEqual(await Tag.findAll({ raw: true }), [{ id: 1, name: "4711", uses: 2 ** 53 - 1 }]);
assert.deepEqual(await sequelize.query("SELECT $1 / 2 AS whole, $2 / 2 AS fraction", { bind: [7, 7.5], plain: true }), { whole: 3, fraction: 3.75 });
assert.deepEqual(await sequelize.query("SELECT typeof($n) AS type", { bind: { n: -1 }, plain: true }), { type: "integer" });

const even = 2n ** 53n, odd = even + 1n;
await Tag.create({ id: even, name: "even" });
const created = await Tag.create({ name: "odd", uses: odd }), tag = await Tag.findOne({ where: { name: "odd" } });
assert.deepEqual([created.id, tag.id, tag.uses], Array(3).fill(sqlite ? Number(even) : odd), "only sqlite3 rounds");
if (!sqlite) {
    await tag.update({ name: "changed" });
    assert.deepEqual([(await Tag.findByPk(even)).name, (await Tag.findByPk(odd)).name], ["even", "changed"]);
    await assert.rejects(Tag.bulkCreate([{ name: "bulk" }]), /BigInt/);
}
await sequelize.close();
