// One client of @libsql/client, which does what it reads: a line is begin, commit, rollback or SQL.
import { createInterface } from "node:readline";
import { createClient } from "@libsql/client";

const db = createClient({ url: process.argv[2], authToken: process.env.DATABASE_TOKEN });
let open = null;

async function run(line) {
  if (line === "begin") open = await db.transaction("deferred");
  else if (line === "commit") await open.commit();
  else if (line !== "rollback") return (await (open ?? db).execute(line)).rows[0]?.[0] ?? "";
  if (line !== "begin") {
    const ended = open;
    open = null;
    await ended?.rollback();
  }
  return "";
}

for await (const line of createInterface({ input: process.stdin })) {
  try {
    console.log(`ok ${await run(line)}`);
  } catch (error) {
    console.log(`error ${error}`.replaceAll("\n", " "));
  }
}
process.exit(0);
