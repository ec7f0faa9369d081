// The manual's replacement for the package sqlite3, in database.mjs, does what Sequelize expects of it.
import assert from "node:assert/strict";
import { DataTypes, ForeignKeyConstraintError, Sequelize, UniqueConstraintError } from "sequelize";
import options, { alterSchema } from "./database.mjs";
import { cause } from "./faults.mjs";

const sequelize = new Sequelize(options);
const Item = sequelize.define("item", {
    name: { type: DataTypes.STRING, unique: true }, length: DataTypes.INTEGER, weight: DataTypes.DOUBLE, sold: DataTypes.BOOLEAN,
    since: DataTypes.DATE, tags: DataTypes.JSON, picture: DataTypes.BLOB, note: DataTypes.TEXT,
});
const Review = sequelize.define("review", {});
Item.hasMany(Review);
await sequelize.sync();
await sequelize.sync();

const values = { name: "pen's $1", length: 14, weight: 0.5, sold: true, since: new Date(1e12), tags: { a: [1] }, picture: Buffer.from([0, 255]), note: null };
const pen = await Item.create(values);
assert.deepEqual((await Item.findByPk(pen.id, { attributes: Object.keys(values) })).get(), values);
assert.deepEqual((await Item.bulkCreate([{ name: "ink" }, { name: "nib" }])).map((item) => item.id), [pen.id + 1, pen.id + 2]);
assert.deepEqual(await Item.update({ length: 1 }, { where: { name: ["ink", "nib"] } }), [2]);
await Item.upsert({ name: "ink", length: 2 });
assert.equal(await Item.sum("length"), 17);
assert.equal(await Item.destroy({ where: { name: "nib" } }), 1);
assert.deepEqual(await sequelize.query("SELECT $2 AS a, $1 AS b", { bind: ["x", "y"], plain: true }), { a: "y", b: "x" });
await assert.rejects(Item.create({ name: "ink" }), (e) => e instanceof UniqueConstraintError && e.fields[0] === "name");
await assert.rejects(Review.create({ itemId: 99 }), ForeignKeyConstraintError);

await sequelize.transaction(async (transaction) => {
    await Item.create({ name: "outer" }, { transaction });
    await assert.rejects(sequelize.transaction({ transaction }, async (nested) => {
        await Item.create({ name: "lost" }, { transaction: nested });
        throw new Error("declined");
    }), /declined/);
});

// A broken connection is replaced, but a transaction doesn't continue on the new one.
await assert.rejects(sequelize.transaction(async (transaction) => {
    await Item.create({ name: "lost" }, { transaction });
    await cause("stop the proxy");
    await assert.rejects(Item.count());
    await assert.rejects(Item.count({ transaction }));
    await cause("start the proxy");
    await Item.create({ name: "also lost" }, { transaction });
}), /closed/);
assert.deepEqual((await Item.findAll({ order: ["id"] })).map((item) => item.name), [values.name, "ink", "outer"]);

// The shared connection also reconnects after alterSchema().
async function breakConnection() {
    await cause("stop the proxy");
    await assert.rejects(Item.count());
    await cause("start the proxy");
}
await alterSchema(sequelize, () => sequelize.sync());
await breakConnection();
assert.equal(await Item.count(), 3);

// But it doesn't between the pragma and BEGIN, where the change would then run with foreign keys on.
await Review.create({ itemId: pen.id });
sequelize.query = async (sql, ...more) => {
    if (sql === "BEGIN EXCLUSIVE")
        await breakConnection();
    return Sequelize.prototype.query.call(sequelize, sql, ...more);
};
await assert.rejects(alterSchema(sequelize, () => sequelize.query("DROP TABLE items")), /closed/);
assert.equal(await Review.count({ where: { itemId: pen.id } }), 1);
await assert.rejects(Review.create({ itemId: 99 }), ForeignKeyConstraintError);
await sequelize.close();
process.exit(0);
