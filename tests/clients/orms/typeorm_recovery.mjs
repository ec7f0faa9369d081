// A DataSource stays usable, and atomic, after each way in which a transaction can fail. database.mjs comes from the manual.
import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { DataSource, EntitySchema } from "typeorm";
import { exclusively, migrationOptions, options } from "./database.mjs";
import { cause } from "./faults.mjs";
import { runTransaction } from "./retry.mjs";

const Item = new EntitySchema({
    name: "items",
    columns: { id: { type: Number, primary: true, generated: true }, name: { type: String, unique: true }, stock: { type: Number, default: 0 } },
});
const open = (more) => new DataSource({ ...options, entities: [Item], ...more }).initialize();
await (await open({ ...await migrationOptions(), synchronize: true })).destroy();
const db = await open(), other = await open();
await db.manager.save(Item, { name: "pen" });
const exists = (name) => other.manager.existsBy(Item, { name });

async function stillWorks(after) {
    await assert.rejects(db.manager.save(Item, [{ name: `good ${after}` }, { name: "pen" }]), /UNIQUE/);
    assert.ok(!await exists(`good ${after}`), `save() is atomic after ${after}`);
    await db.transaction((tx) => tx.save(Item, { name: after }));
    assert.ok(await exists(after), `a transaction commits after ${after}`);
    assert.ok(!await exists("lost"), `nothing remains of ${after}`);
}

// These three must work without exclusively().
await assert.rejects(db.transaction(async (tx) => {
    await tx.findOneByOrFail(Item, { name: "pen" });
    await other.manager.increment(Item, { name: "pen" }, "stock", 1);
    await tx.insert(Item, { name: "lost" });
}), /SQLITE_BUSY/);
await stillWorks("a conflict");

await assert.rejects(db.transaction(async (tx) => {
    await tx.insert(Item, { name: "lost" });
    await cause("kill the leader");
}), /SQLITE_(BUSY|ABORT)/);
await stillWorks("a failover before COMMIT");

await assert.rejects(db.transaction(async (tx) => {
    await tx.insert(Item, { name: "lost" });
    await cause("kill the leader");
    await tx.find(Item);
}), /SQLITE_(BUSY|ABORT)/);
await stillWorks("a failover before a statement");

await assert.rejects(exclusively(db, () => db.transaction((outer) => outer.transaction(async (tx) => {
    await tx.insert(Item, { name: "lost" });
    await cause("kill the leader");
}))), /SQLITE_(BUSY|ABORT)/);
await stillWorks("a lost savepoint");

await cause("stop the proxy");
await assert.rejects(exclusively(db, () => db.transaction((tx) => tx.insert(Item, { name: "lost" }))));
await cause("start the proxy");
await stillWorks("a failed BEGIN");

// The application ignores an error. The first attempt must keep nothing, and the second everything.
const ignore = () => {};
const save = (tx, name) => tx.save(Item, { name });
const failures = {
    "a failed SAVEPOINT": async (tx, name, fault) => {
        await fault();
        await tx.transaction((nested) => save(nested, name)).catch(ignore);
    },
    "a failed nested statement": (tx, name, fault) => tx.transaction((nested) => fault().then(() => save(nested, name))).catch(ignore),
    "a failed statement": (tx, name, fault) => fault().then(() => save(tx, name)).catch(ignore),
};
for (const [failure, step] of Object.entries(failures)) {
    let attempt = 0;
    await runTransaction(db, async (tx) => {
        await save(tx, `${failure}: a${++attempt}`);
        await step(tx, `${failure}: b${attempt}`, async () => attempt === 1 && await cause("kill the leader"));
        await save(tx, `${failure}: c${attempt}`);
    });
    const rows = await other.query("SELECT substr(name, -2) AS step FROM items WHERE name LIKE ? ORDER BY 1", [`${failure}:%`]);
    assert.deepEqual(rows.map((row) => row.step), ["a2", "b2", "c2"], failure);
}
await stillWorks("ignored errors");

await assert.rejects(exclusively(db, () => db.transaction(async (tx) => {
    await cause("stop the proxy");
    await save(tx, "unsent").catch(ignore);
    await cause("start the proxy");
    await save(tx, "lost");
})));
await stillWorks("an ignored network error");

// One request rolls back while another writes.
const outcomes = await Promise.allSettled([
    exclusively(db, () => db.transaction(async (tx) => {
        await tx.insert(Item, { name: "lost" });
        await setImmediate();
        await setImmediate();
        throw new Error("declined");
    })),
    setImmediate().then(() => exclusively(db, () => db.manager.save(Item, { name: "bystander" }))),
]);
assert.deepEqual(outcomes.map(({ status }) => status), ["rejected", "fulfilled"]);
assert.ok(await exists("bystander"), "a rollback doesn't take another request's write with it");
await stillWorks("overlapping requests");
process.exit(0);
