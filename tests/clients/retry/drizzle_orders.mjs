// Places orders with Drizzle, through the manual's retry helper.
import { eq } from "drizzle-orm";
import { drizzle } from "drizzle-orm/libsql";
import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core";
import { serve } from "./driver.mjs";
import { runTransaction } from "./retry.mjs";

const products = sqliteTable("products", { id: integer().primaryKey(), stock: integer() });
const orders = sqliteTable("orders", { id: integer().primaryKey(), label: text() });
const lines = sqliteTable("lines", { id: integer().primaryKey(), order_id: integer() });
const db = drizzle({ connection: { url: process.argv[2] + "/", authToken: process.env.DATABASE_TOKEN } });

await serve((id, label, pause) => runTransaction(db, async (tx) => {
    const [product] = await tx.select().from(products).where(eq(products.id, id));
    const [order] = await tx.insert(orders).values({ label }).returning();
    await pause();
    const own = await tx.insert(lines).values([{ order_id: order.id }, { order_id: order.id }]).returning();
    await tx.update(products).set({ stock: product.stock - 2 }).where(eq(products.id, id));
    return [order.id, ...own.map((line) => line.id)];
}));
