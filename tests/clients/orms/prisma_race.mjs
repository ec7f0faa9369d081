// With concurrent transactions, the manual's test recognizes a duplicate key, from the commit as well as from a statement.
import assert from "node:assert/strict";
import { prisma } from "./connection.mjs";

const { prisma: other } = await import("./connection.mjs?other");
const register = (client) => client.customers.create({ data: { email: "a@example.com" } });

await assert.rejects(prisma.$transaction(async (tx) => {
    await register(tx);
    await register(other);
}), { name: "LibsqlError", code: "SQLITE_CONSTRAINT", message: /UNIQUE constraint failed/ });
await assert.rejects(prisma.$transaction(register), { code: "P2039", message: /UNIQUE constraint failed/ });
