// A shop on @tursodatabase/serverless. That driver can't open a file, so the reference run uses @libsql/client.
// No write is idempotent: a doubled one changes the final content.
import { createClient } from "@libsql/client";
import { Connection, Statement, Transaction, connect } from "@tursodatabase/serverless";
import { createClient as createCompatClient } from "@tursodatabase/serverless/compat";

const values = (row) => Array.isArray(row) ? [...row] : Object.values(row);

function serverless(config) {
    const db = connect(config), compat = createCompatClient(config);
    const queries = (target) => ({
        run: async (sql, ...args) => (await target.run(sql, ...args)).changes,
        all: async (sql, ...args) => (await target.all(sql, ...args)).map(values),
    });
    return {
        ...queries(db),
        script: async (sql) => { await db.exec(sql); },
        batch: async (statements) => (await db.batch(statements, "immediate")).map((result) => result.rowsAffected),
        prepared: async (sql, ...args) => (await (await db.prepare(sql)).all(args)).map(values),
        compat: async (sql, ...args) => (await compat.execute({ sql, args })).rowsAffected,
        transaction: (work) => db.transactionAsync((tx) => work(queries(tx))).immediate(),
    };
}

function file(config) {
    const db = createClient(config);
    const queries = (target) => ({
        run: async (sql, ...args) => (await target.execute({ sql, args })).rowsAffected,
        all: async (sql, ...args) => (await target.execute({ sql, args })).rows.map(values),
    });
    return {
        ...queries(db),
        script: (sql) => db.executeMultiple(sql),
        batch: async (statements) => (await db.batch(statements, "write")).map((result) => result.rowsAffected),
        prepared: queries(db).all,
        compat: queries(db).run,
        async transaction(work) {
            const tx = await db.transaction("write");
            try {
                const result = await work(queries(tx));
                await tx.commit();
                return result;
            } finally {
                tx.close();
            }
        },
    };
}

export async function open(config, watch) {
    watch.autocommit(Connection.prototype, ["run", "all", "exec", "batch", "prepare"]);
    watch.autocommit(Statement.prototype, ["all"]);
    watch.transaction(Transaction.prototype, ["run", "all", "exec"]);
    const connections = [];
    const connection = (user) => connections[user] ??= (config.url.startsWith("file:") ? file : serverless)(config);

    return {
        async migrate(step) {
            for (const sql of [
                "CREATE TABLE totals(name TEXT PRIMARY KEY, count INTEGER); INSERT INTO totals VALUES('visits', 0), ('sold', 0)",
                "CREATE TABLE customers(id INTEGER PRIMARY KEY, name TEXT, credit INTEGER CHECK(credit >= 0))",
                "CREATE TABLE orders(id INTEGER PRIMARY KEY, customer INTEGER REFERENCES customers ON DELETE CASCADE, price REAL); CREATE INDEX by_customer ON orders(customer)",
                "ALTER TABLE orders ADD COLUMN label BLOB",
            ])
                await step(sql, () => connection(0).script(sql));
        },

        async round(step, user, number) {
            const db = connection(user), name = `customer ${user}-${number}`;
            const state = () => db.prepared("SELECT credit, count(orders.id), total(price) FROM customers LEFT JOIN orders ON customer = customers.id WHERE name = ?", name);
            const order = "INSERT INTO orders(customer, price, label) SELECT id, ?, ? FROM customers WHERE name = ?";
            const pay = "UPDATE customers SET credit = credit - ? WHERE name = ?";

            await step("register", () => db.all("INSERT INTO customers(name, credit) VALUES(?, 100) RETURNING name, credit", name));
            await step("visit", () => db.compat("UPDATE totals SET count = count + 1 WHERE name = 'visits'"));
            await step("order", () => db.batch([{ sql: order, args: [2.5, new Uint8Array([0, user, 255]), name] }, { sql: pay, args: [3, name] }]));
            await step("overdraw", () => db.batch([{ sql: order, args: [500.5, null, name] }, { sql: pay, args: [500, name] }])
                .catch((e) => /CHECK constraint failed/.test(e.message) ? "refused" : Promise.reject(e)));
            await step("buy", () => db.transaction(async (tx) => {
                const [[credit]] = await tx.all("SELECT credit FROM customers WHERE name = ?", name);
                await tx.run(order, credit / 2, null, name);
                await tx.run("UPDATE totals SET count = count + 1 WHERE name = 'sold'");
                return tx.run(pay, 49, name);
            }), state);
            await step("account", state);
            if (number % 2 === 0)
                await step("leave", () => db.run("DELETE FROM customers WHERE name = ?", name));
        },
    };
}
