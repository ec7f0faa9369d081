// The protocol of tests/system/client_libraries/orm_programs.py, for the shops in JavaScript. Requests overlap, as in a web server.
import { createInterface } from "node:readline";

/** Rolls a checkout back. */
export class SoldOut extends Error {
    constructor(product) {
        super("sold out");
        this.product = product;
    }
}

export async function serve(handlers) {
    const paused = new Map();
    const send = (message) => console.log(JSON.stringify(message));
    for await (const line of createInterface({ input: process.stdin })) {
        const request = JSON.parse(line), { id } = request;
        if (request.resume) {
            paused.get(id)();
            continue;
        }
        let attempts = 0;
        // Lets the test stop a checkout's first attempt. Otherwise it yields to other requests, as a call to another service would.
        request.reached = (point) => new Promise((resume) => {
            attempts += point === "insert";
            if (attempts === 1 && request.pause === point) {
                paused.set(id, resume);
                send({ id, paused: true });
            } else {
                setImmediate(resume);
            }
        });
        handlers[request.action](request)
            .then((result) => ({ result }), (e) => e instanceof SoldOut ? { sold_out: e.product } : { error: `${e} (${e.cause ?? e.parent})` })
            .then((outcome) => send({ ...outcome, id, attempts }));
    }
}
