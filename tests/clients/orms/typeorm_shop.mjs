// The shop in TypeORM. database.mjs and retry.mjs come from the manual.
import { DataSource, EntitySchema, In } from "typeorm";
import { exclusively, options } from "./database.mjs";
import { serve, SoldOut } from "./driver.mjs";
import { runTransaction } from "./retry.mjs";

const integer = { type: Number }, unique = { type: String, unique: true };
const entity = (name, columns) => new EntitySchema({ name, columns: { id: { type: Number, primary: true, generated: true }, ...columns } });
const Product = entity("products", { price: integer, stock: integer, views: integer });
const Customer = entity("customers", { email: unique, checkouts: { type: Number, default: 0 } });
const Order = entity("orders", { label: unique, customer_id: integer, total: integer });
const Line = entity("lines", { order_id: integer, product_id: integer, quantity: integer });
const db = await new DataSource({ ...options, entities: [Product, Customer, Order, Line] }).initialize();

const run = (request, work) => request.retry ? runTransaction(db, work) : exclusively(db, () => db.transaction(work));
const customerFor = async (tx, email) => await tx.findOneBy(Customer, { email }) ?? await tx.save(Customer, { email });

await serve({
    checkout: (request) => run(request, async (tx) => {
        const customer = await customerFor(tx, request.email);
        const found = await tx.findBy(Product, { id: In(request.cart.map(([id]) => id)) });
        const cart = request.cart.map(([id, quantity]) => ({ product: found.find((product) => product.id === id), quantity }));
        const total = cart.reduce((sum, { product, quantity }) => sum + product.price * quantity, 0);
        const order = await tx.save(Order, { label: request.label, customer_id: customer.id, total });
        await request.reached("insert");
        for (const { product, quantity } of cart) {
            if (product.stock < quantity)
                throw new SoldOut(product.id);
            product.stock -= quantity;
        }
        await tx.save(Product, found);
        const lines = await tx.save(Line, cart.map(({ product, quantity }) => ({ order_id: order.id, product_id: product.id, quantity })));
        await tx.update(Customer, customer.id, { checkouts: customer.checkouts + 1 });
        await request.reached("commit");
        return [customer.id, order.id, ...lines.map((line) => line.id)];
    }),

    cancel: (request) => run(request, async (tx) => {
        const order = await tx.findOneBy(Order, { label: request.label });
        if (!order)
            return false;
        for (const line of await tx.findBy(Line, { order_id: order.id }))
            await tx.increment(Product, { id: line.product_id }, "stock", line.quantity);
        await tx.remove(Order, order);
        return true;
    }),

    register: (request) => run(request, async (tx) => (await customerFor(tx, request.email)).id),

    view: ({ product }) => exclusively(db, async () => {
        await db.manager.increment(Product, { id: product }, "views", 1);
        return (await db.manager.findOneByOrFail(Product, { id: product })).views;
    }),
});
