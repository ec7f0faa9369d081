// Usage: node balanced.mjs URL PREFIX ROUNDS
// Four clients write unique values, in transactions and in batches, without retrying. Prints a line for each attempt.
import process from "node:process";
import { createClient } from "@libsql/client";

const [url, prefix, rounds] = process.argv.slice(2);
const insert = (value) => ({ sql: "INSERT INTO t(v) VALUES(?)", args: [value] });

async function transact(db, value) {
    const transaction = await db.transaction("write");
    try {
        await transaction.execute(insert(value));
        await transaction.execute("SELECT count(*) FROM t");
        await transaction.commit();
    } finally {
        transaction.close();
    }
}

async function work(client) {
    const db = createClient({ url });
    for (let round = 0; round < Number(rounds); round++) {
        const value = `${prefix}-${client}-${round}`;
        try {
            await (round % 2 === 0 ? transact(db, value) : db.batch([insert(value)], "write"));
            process.stdout.write(`ok ${value}\n`);
        } catch (error) {
            process.stdout.write(`failed ${value} ${error}\n`);
        }
    }
    db.close();
}

await Promise.all([0, 1, 2, 3].map(work));
