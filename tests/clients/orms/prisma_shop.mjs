// The shop in Prisma. connection.mjs and retry.mjs come from the manual.
import { prisma } from "./connection.mjs";
import { serve, SoldOut } from "./driver.mjs";
import { runTransaction } from "./retry.mjs";

const run = (request, work) => request.retry ? runTransaction(prisma, work) : prisma.$transaction(work);
const customerFor = (tx, email) => tx.customers.upsert({ where: { email }, create: { email }, update: {} });

await serve({
    checkout: (request) => run(request, async (tx) => {
        const customer = await customerFor(tx, request.email);
        const found = await tx.products.findMany({ where: { id: { in: request.cart.map(([id]) => id) } } });
        const cart = request.cart.map(([id, quantity]) => ({ ...found.find((product) => product.id === id), quantity }));
        const total = cart.reduce((sum, item) => sum + item.price * item.quantity, 0);
        const order = await tx.orders.create({ data: { label: request.label, customer_id: customer.id, total } });
        await request.reached("insert");
        for (const { id, stock, quantity } of cart) {
            if (stock < quantity)
                throw new SoldOut(id);
            await tx.products.update({ where: { id }, data: { stock: stock - quantity } });
        }
        const lines = await tx.lines.createManyAndReturn({ data: cart.map(({ id, quantity }) => ({ order_id: order.id, product_id: id, quantity })) });
        await tx.customers.update({ where: { id: customer.id }, data: { checkouts: customer.checkouts + 1 } });
        await request.reached("commit");
        return [customer.id, order.id, ...lines.map((line) => line.id)];
    }),

    cancel: (request) => run(request, async (tx) => {
        const order = await tx.orders.findUnique({ where: { label: request.label }, include: { lines: true } });
        if (!order)
            return false;
        for (const line of order.lines)
            await tx.products.update({ where: { id: line.product_id }, data: { stock: { increment: line.quantity } } });
        await tx.orders.delete({ where: { id: order.id } });
        return true;
    }),

    // This upsert begins a transaction of its own.
    register: async ({ email, retry }) => (await (retry ? runTransaction(prisma, (tx) => customerFor(tx, email)) : customerFor(prisma, email))).id,

    view: async ({ product }) => (await prisma.products.update({ where: { id: product }, data: { views: { increment: 1 } } })).views,
});
