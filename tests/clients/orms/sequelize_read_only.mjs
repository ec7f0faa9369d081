// In the mode `immediate`, the manual's read-only transaction keeps its snapshot and doesn't block a writer.
import assert from "node:assert/strict";
import { Sequelize } from "sequelize";
import options from "./database.mjs";

const sequelize = new Sequelize(options);
const count = async (transaction) => (await sequelize.query("SELECT count(*) AS n FROM customers", { transaction, plain: true })).n;
const insert = (transaction) => sequelize.query("INSERT INTO customers(email) VALUES(random())", { transaction });

await sequelize.transaction({ type: "READ ONLY" }, async (transaction) => {
    assert.equal(await count(transaction), 0);
    const start = Date.now();
    await insert();
    assert.ok(Date.now() - start < 4000, "the writer would wait 5 s for the lock");
    assert.deepEqual([await count(transaction), await count()], [0, 1]);
    await assert.rejects(insert(transaction), /read.?only/i);
});
await sequelize.close();
