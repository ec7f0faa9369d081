// The protocol of tests/system/client_libraries/retries.py, for the programs in JavaScript.
import { createInterface } from "node:readline";

/** place(product, label, pause) returns the ids of the order and its lines. It calls pause() after each insert of the order. */
export async function serve(place) {
    const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
    for await (const line of lines) {
        const request = JSON.parse(line);
        let attempts = 0;
        const pause = async () => {
            if (++attempts === 1 && request.waits) {
                console.log("{}");
                await lines.next();
            }
        };
        const outcome = await place(request.product, request.label, pause).then((ids) => ({ ids }), (e) => ({ error: `${e} (${e.cause})` }));
        console.log(JSON.stringify({ ...outcome, attempts }));
    }
}
