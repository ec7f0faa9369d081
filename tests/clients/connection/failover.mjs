// Uses @libsql/client from several loops, without retrying, until stdin ends. Loop i inserts (i, 0), (i, 1), ... into t.
// Prints a line after each successful operation, and at the end what the client was told, as JSON.
import { createClient } from "@libsql/client";

const told = { written: [], refused: [], errors: [] };
const INSERT = "INSERT INTO t(loop, n) VALUES(?, ?)";

const insert = (loop, n) => ({ sql: INSERT, args: [loop, n] });
const literal = (loop, n) => `INSERT INTO t(loop, n) VALUES(${loop}, ${n})`;

async function transaction(db, loop, n) {
  const open = await db.transaction("write");
  try {
    await open.batch([insert(loop, n)]);
    await open.batch([insert(loop, n + 1)]);
    await open.commit();
  } finally {
    open.close();
  }
}

const AUTOCOMMIT = [
  async (db, loop, n) => {
    await db.execute(insert(loop, n));
    await db.execute(insert(loop, n + 1));
  },
  (db, loop, n) => db.batch([insert(loop, n), insert(loop, n + 1)], "write"),
  (db, loop, n) => db.executeMultiple(`${literal(loop, n)}; ${literal(loop, n + 1)}`),
];

async function work(url, loop, operations) {
  const db = createClient({ url });
  for (let n = 0; !process.stdin.readableEnded; n += 2) {
    const operation = operations[(n / 2) % operations.length];
    try {
      await operation(db, loop, n);
      told.written.push([loop, n], [loop, n + 1]);
      const { rows } = await db.execute({ sql: "SELECT max(n) FROM t WHERE loop = ?", args: [loop] });
      if (rows[0][0] !== n + 1) told.errors.push(`loop ${loop} wrote ${n + 1} and then read ${rows[0][0]}`);
      console.log(loop);
    } catch (error) {
      if (operation === transaction && error.code === "SQLITE_BUSY") told.refused.push([loop, n]);
      else told.errors.push(`loop ${loop}, ${n}: ${error.code}: ${error.message}`);
    }
    await new Promise(resolve => { setTimeout(resolve, 40); });
  }
  db.close();
}

process.stdin.resume();
const urls = ["http", "ws"].map(scheme => `${scheme}://${process.argv[2]}`);
await Promise.all(urls.flatMap((url, i) => [work(url, 2 * i, AUTOCOMMIT), work(url, 2 * i + 1, [transaction])]));
console.log(JSON.stringify(told));
