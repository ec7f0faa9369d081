// The shop in Sequelize. database.mjs and retry.mjs come from the manual.
import { DataTypes, Sequelize } from "sequelize";
import options from "./database.mjs";
import { serve, SoldOut } from "./driver.mjs";
import { runTransaction } from "./retry.mjs";

const { INTEGER, TEXT } = DataTypes;
const sequelize = new Sequelize({ ...options, define: { timestamps: false } });
const Product = sequelize.define("product", { price: INTEGER, stock: INTEGER, views: INTEGER });
const Customer = sequelize.define("customer", { email: { type: TEXT, unique: true }, checkouts: { type: INTEGER, defaultValue: 0 } });
const Order = sequelize.define("order", { label: { type: TEXT, unique: true }, customer_id: INTEGER, total: INTEGER });
const Line = sequelize.define("line", { product_id: INTEGER, quantity: INTEGER });
Order.hasMany(Line, { foreignKey: "order_id", onDelete: "CASCADE" });

const run = (request, work) => request.retry ? runTransaction(sequelize, work) : sequelize.transaction(work);
const customerFor = async (email, transaction) => (await Customer.findOrCreate({ where: { email }, transaction }))[0];

await serve({
    checkout: (request) => run(request, async (transaction) => {
        const customer = await customerFor(request.email, transaction);
        const found = await Product.findAll({ where: { id: request.cart.map(([id]) => id) }, transaction });
        const cart = request.cart.map(([id, quantity]) => ({ product: found.find((product) => product.id === id), quantity }));
        const total = cart.reduce((sum, { product, quantity }) => sum + product.price * quantity, 0);
        const order = await Order.create({ label: request.label, customer_id: customer.id, total }, { transaction });
        await request.reached("insert");
        for (const { product, quantity } of cart) {
            if (product.stock < quantity)
                throw new SoldOut(product.id);
            await product.update({ stock: product.stock - quantity }, { transaction });
        }
        const lines = await Line.bulkCreate(cart.map(({ product, quantity }) => ({ order_id: order.id, product_id: product.id, quantity })), { transaction });
        await customer.update({ checkouts: customer.checkouts + 1 }, { transaction });
        await request.reached("commit");
        return [customer.id, order.id, ...lines.map((line) => line.id)];
    }),

    cancel: (request) => run(request, async (transaction) => {
        const order = await Order.findOne({ where: { label: request.label }, include: Line, transaction });
        if (!order)
            return false;
        for (const line of order.lines)
            await Product.increment({ stock: line.quantity }, { where: { id: line.product_id }, transaction });
        await order.destroy({ transaction });
        return true;
    }),

    // findOrCreate() begins a transaction of its own.
    register: async ({ email, retry }) => (await (retry ? runTransaction(sequelize, (tx) => customerFor(email, tx)) : customerFor(email))).id,

    async view({ product }) {
        await Product.increment("views", { where: { id: product } });
        return (await Product.findByPk(product)).views;
    },
});
