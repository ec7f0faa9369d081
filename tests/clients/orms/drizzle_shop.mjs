// The shop in Drizzle. connection.mjs and retry.mjs come from the manual.
import { eq, inArray, sql } from "drizzle-orm";
import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core";
import { db } from "./connection.mjs";
import { serve, SoldOut } from "./driver.mjs";
import { runTransaction } from "./retry.mjs";

const products = sqliteTable("products", { id: integer().primaryKey(), price: integer(), stock: integer(), views: integer() });
const customers = sqliteTable("customers", { id: integer().primaryKey(), email: text().unique(), checkouts: integer().default(0) });
const orders = sqliteTable("orders", { id: integer().primaryKey(), label: text().unique(), customer_id: integer(), total: integer() });
const lines = sqliteTable("lines", { id: integer().primaryKey(), order_id: integer(), product_id: integer(), quantity: integer() });

const run = (request, work) => request.retry ? runTransaction(db, work) : db.transaction(work);

async function customerFor(tx, email) {
    const find = () => tx.select().from(customers).where(eq(customers.email, email)).get();
    return await find() ?? (await tx.insert(customers).values({ email }).onConflictDoNothing().returning())[0] ?? await find();
}

await serve({
    checkout: (request) => run(request, async (tx) => {
        const customer = await customerFor(tx, request.email);
        const found = await tx.select().from(products).where(inArray(products.id, request.cart.map(([id]) => id)));
        const cart = request.cart.map(([id, quantity]) => ({ ...found.find((product) => product.id === id), quantity }));
        const total = cart.reduce((sum, item) => sum + item.price * item.quantity, 0);
        const [order] = await tx.insert(orders).values({ label: request.label, customer_id: customer.id, total }).returning();
        await request.reached("insert");
        for (const { id, stock, quantity } of cart) {
            if (stock < quantity)
                throw new SoldOut(id);
            await tx.update(products).set({ stock: stock - quantity }).where(eq(products.id, id));
        }
        const own = await tx.insert(lines).values(cart.map(({ id, quantity }) => ({ order_id: order.id, product_id: id, quantity }))).returning();
        await tx.update(customers).set({ checkouts: customer.checkouts + 1 }).where(eq(customers.id, customer.id));
        await request.reached("commit");
        return [customer.id, order.id, ...own.map((line) => line.id)];
    }),

    cancel: (request) => run(request, async (tx) => {
        const [order] = await tx.select().from(orders).where(eq(orders.label, request.label));
        if (!order)
            return false;
        for (const line of await tx.select().from(lines).where(eq(lines.order_id, order.id)))
            await tx.update(products).set({ stock: sql`${products.stock} + ${line.quantity}` }).where(eq(products.id, line.product_id));
        await tx.delete(orders).where(eq(orders.id, order.id));
        return true;
    }),

    register: async ({ email }) => (await customerFor(db, email)).id,

    async view({ product }) {
        const [row] = await db.update(products).set({ views: sql`${products.views} + 1` }).where(eq(products.id, product)).returning();
        return row.views;
    },
});
