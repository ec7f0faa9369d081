// Mastra's LibSQLStore and LibSQLVector: threads, messages, embeddings, and a workflow that is suspended and resumed.
import { createClient } from "@libsql/client";
import { Mastra } from "@mastra/core/mastra";
import { createStep, createWorkflow } from "@mastra/core/workflows";
import { LibSQLStore, LibSQLVector } from "@mastra/libsql";
import { z } from "zod";

const order = z.object({ amount: z.number() });
const schemas = { inputSchema: order, outputSchema: order };
const approval = createWorkflow({ id: "approval", ...schemas })
    .then(createStep({ id: "double", ...schemas, execute: async ({ inputData }) => ({ amount: inputData.amount * 2 }) }))
    .then(createStep({
        id: "approve", ...schemas, resumeSchema: order,
        execute: async ({ inputData, resumeData, suspend }) => resumeData ? { amount: inputData.amount + resumeData.amount } : suspend({}),
    }))
    .commit();

export async function open(config, watch) {
    const db = createClient(config);
    await watch.libsql(db);
    const storage = new LibSQLStore({ id: "store", ...config });
    const vectors = new LibSQLVector({ id: "vectors", ...config });
    const indexName = "embeddings";
    const rows = (sql, ...args) => async () => (await db.execute({ sql, args })).rows.map((row) => ({ ...row }));
    let mastra;

    return {
        async migrate(step) {
            await step("tables", () => storage.init());
            await step("vector index", () => vectors.createIndex({ indexName, dimension: 3 }));
            mastra = new Mastra({ storage, workflows: { approval }, logger: false });
        },

        async round(step, user, number) {
            const memory = await storage.getStore("memory");
            const threadId = `thread-${user}-${number}`, resourceId = `user-${user}`;
            const at = (second) => new Date(Date.UTC(2025, 0, 1, 0, 0, second));
            const ids = [0, 1, 2].map((i) => `${threadId}-${i}`);
            const messages = rows("SELECT id, resourceId FROM mastra_messages WHERE thread_id = ? ORDER BY id", threadId);

            await step("save thread", () => memory.saveThread({ thread: { id: threadId, resourceId, title: "New", metadata: {}, createdAt: at(0), updatedAt: at(0) } }));
            await step("save messages", async () => (await memory.saveMessages({
                messages: ids.map((id, i) => ({ id, threadId, resourceId, role: i % 2 ? "assistant" : "user", createdAt: at(i),
                    content: { format: 2, parts: [{ type: "text", text: `Message ${i} ✓` }] } })),
            })).messages.length);
            await step("rename thread", async () => (await memory.updateThread({ id: threadId, title: "Renamed", metadata: { number } })).title);
            await step("embed", () => vectors.upsert({ indexName, ids, vectors: ids.map((_, i) => [1, i, user]), metadata: ids.map(() => ({ threadId })) }),
                rows(`SELECT vector_id FROM ${indexName} WHERE vector_id LIKE ? ORDER BY 1`, threadId + "-%"));
            await step("search", async () => (await vectors.query({ indexName, queryVector: [1, 2, user], topK: 2, filter: { threadId } })).map((found) => found.id));
            await step("delete a message", () => memory.deleteMessages([ids[1]]), messages);
            await step("transfer thread", async () => (await memory.updateThreadResourceId({ threadId, resourceId: resourceId + "-archive" })).resourceId, messages);
            await step("list messages", async () => (await memory.listMessages({ threadId })).messages.map((message) => [message.id, message.content.parts[0].text]));

            const workflow = mastra.getWorkflow("approval");
            await step("start workflow", async () => (await (await workflow.createRun({ runId: threadId })).start({ inputData: { amount: number } })).status);
            await step("resume workflow", async () => (await (await workflow.createRun({ runId: threadId })).resume({ step: "approve", resumeData: { amount: user } })).result);
            if (number % 2 === 0)
                await step("delete thread", () => memory.deleteThread({ threadId }));
            await step("state", messages);
        },
    };
}
