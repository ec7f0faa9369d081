// Changes the schema with Sequelize, in the way that the argument names. database.mjs comes from the manual.
import { DataTypes, Sequelize } from "sequelize";
import { SequelizeStorage, Umzug } from "umzug";
import options, { alterSchema } from "./database.mjs";

const sequelize = new Sequelize({ ...options, define: { timestamps: false } });
const queryInterface = sequelize.getQueryInterface();
const Item = sequelize.define("item", { name: DataTypes.TEXT, stock: DataTypes.INTEGER, ...process.argv[2] === "alter" && { color: DataTypes.TEXT } });
Item.hasMany(sequelize.define("review", {}), { onDelete: "CASCADE" });

await {
    sync: () => sequelize.sync(),
    alter: () => alterSchema(sequelize, () => sequelize.sync({ alter: true })),
    umzug: () => new Umzug({
        storage: new SequelizeStorage({ sequelize }),
        migrations: [{ name: "rename", up: () => alterSchema(sequelize, () => queryInterface.renameColumn("items", "name", "title")) }],
    }).up(),
    fail: () => alterSchema(sequelize, () => queryInterface.changeColumn("items", "name", { type: DataTypes.TEXT, allowNull: false })),
}[process.argv[2]]();
await sequelize.close();
