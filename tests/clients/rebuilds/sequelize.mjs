// Makes book.title NOT NULL with Sequelize, in a transaction if there is an argument. database.mjs comes from the manual.
import { DataTypes, Sequelize } from "sequelize";
import options from "./database.mjs";

const sequelize = new Sequelize(options);
const change = (transaction) => sequelize.getQueryInterface().changeColumn("book", "title", { type: DataTypes.TEXT, allowNull: false }, { transaction });
await (process.argv[2] ? sequelize.transaction(change) : change());
await sequelize.close();
