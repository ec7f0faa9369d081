// Places orders with Prisma, through the manual's retry helper.
import { PrismaLibSql } from "@prisma/adapter-libsql";
import { PrismaClient } from "@prisma/client";
import { serve } from "./driver.mjs";
import { runTransaction } from "./retry.mjs";

// By default, Prisma ends a transaction after 5 s, which a failover on a busy machine can exceed.
const transactionOptions = { maxWait: 60000, timeout: 60000 };
const prisma = new PrismaClient({ adapter: new PrismaLibSql({ url: process.argv[2] + "/", authToken: process.env.DATABASE_TOKEN }), transactionOptions });

await serve((id, label, pause) => runTransaction(prisma, async (tx) => {
    const product = await tx.products.findUniqueOrThrow({ where: { id } });
    const order = await tx.orders.create({ data: { label } });
    await pause();
    const lines = await tx.lines.createManyAndReturn({ data: [{ order_id: order.id }, { order_id: order.id }] });
    await tx.products.update({ where: { id }, data: { stock: product.stock - 2 } });
    return [order.id, ...lines.map((line) => line.id)];
}));
