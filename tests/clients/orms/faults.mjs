// Asks tests/system/client_libraries/orm_recipes.py for a fault, and waits until it has happened.
import { once } from "node:events";

export async function cause(fault) {
    console.log(`fault: ${fault}`);
    await once(process.stdin, "data");
}
