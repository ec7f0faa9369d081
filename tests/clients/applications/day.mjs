// Runs an application's working day: node day.mjs URL USERS, in a directory that has the application's app.mjs and packages.
//
// Each line of input starts one round of every user. Except on a file, the migration also waits halfway for a line.
// Each line of output is a JSON event for tests/system/client_libraries/applications.py.
//
// app.mjs exports open(config, watch), which returns { migrate(step), round(step, user, number), hidesFailedCommits }.
// Users must not depend on each other's progress, so that any interleaving gives the same results.
import { AsyncLocalStorage } from "node:async_hooks";
import { createInterface } from "node:readline";
import { isDeepStrictEqual } from "node:util";
import { open } from "./app.mjs";

const url = process.argv[2];
const users = [...Array(Number(process.argv[3])).keys()];
const concurrent = !url.startsWith("file:");    // on a file, concurrent users would fail with SQLITE_BUSY
const input = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const attempts = new AsyncLocalStorage();
const say = (event) => process.stdout.write("\n" + JSON.stringify(event) + "\n");
const describe = (e) => `${e?.code ?? ""} ${e?.stack ?? e} ${e?.cause ? describe(e.cause) : ""}`;
let schemaChanges = 0;

/** Reports the driver's errors, which an application may hide or retry. Errors in the SQL itself are the application's business. */
function watchMethods(prototype, names, inTransaction) {
    for (const name of names) {
        const original = prototype[name];
        prototype[name] = async function (...args) {
            if (concurrent && schemaChanges < 3 && /create table/i.test(JSON.stringify(args)) && ++schemaChanges === 3) {
                say({ event: "migrating" });
                await input.next();
            }
            try {
                return await original.apply(this, args);
            } catch (e) {
                const attempt = attempts.getStore();
                if (inTransaction && e.code === "SQLITE_BUSY") {
                    attempt.lost = true;
                    say({ event: "busy" });
                } else if (!/^SQLITE_(CONSTRAINT|ERROR)/.test(e.code) && !(attempt?.lost && e.code === "TRANSACTION_CLOSED")) {
                    say({ event: "failed", what: `${inTransaction ? "in a transaction" : "autocommit"}: ${name}`, error: describe(e) });
                }
                throw e;
            }
        };
    }
}

const watch = {
    autocommit: (prototype, names) => watchMethods(prototype, names, false),
    transaction: (prototype, names) => watchMethods(prototype, names, true),
    /** Watches every client of the application's own copy of @libsql/client. */
    async libsql(client) {
        const transaction = await client.transaction("deferred");
        transaction.close();
        this.autocommit(Object.getPrototypeOf(client), ["execute", "batch", "executeMultiple"]);
        this.transaction(Object.getPrototypeOf(transaction), ["execute", "batch", "executeMultiple", "commit", "rollback"]);
    },
};

const app = await open({ url, authToken: process.env.DATABASE_TOKEN || undefined }, watch);

/**
 * step(name, work, state) reports what work() returns. If work() uses a transaction, state() reads what that would change:
 * after SQLITE_BUSY the state must be as before, and the step is repeated.
 */
const steps = (prefix) => async (name, work, state) => {
    const what = `${prefix} ${name}`;
    const before = await state?.();
    for (;;) {
        const attempt = { lost: false };
        const outcome = await attempts.run(attempt, async () => work()).then((value) => ({ value }), (error) => ({ error }));
        const unchanged = attempt.lost && state && isDeepStrictEqual(await state(), before);
        if ("value" in outcome && !unchanged) {
            say({ event: "result", what, value: outcome.value ?? null });
            return outcome.value;
        }
        if (!unchanged)
            throw new Error(`${what}${attempt.lost ? " lost a transaction, and may have left changes" : " failed"}`, { cause: outcome.error });
        if ("value" in outcome && !app.hidesFailedCommits)
            throw new Error(`${what} reported success, but changed nothing`);
        say({ event: "value" in outcome ? "hidden" : "repeated", what });
    }
};

const round = (user, number) => app.round(steps(`user ${user} round ${number}`), user, number);

try {
    await app.migrate(steps("migration"));
    say({ event: "idle" });
    for (let number = 0; !(await input.next()).done; number++) {
        if (concurrent) {
            await Promise.all(users.map((user) => round(user, number)));
        } else {
            for (const user of users)
                await round(user, number);
        }
        say({ event: "idle" });
    }
    say({ event: "done" });
} catch (e) {
    say({ event: "failed", what: "the day", error: describe(e) });
}
process.stdout.write("", () => process.exit());
