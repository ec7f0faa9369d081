// Payload's local API: drafts, versions, locales, arrays, blocks and relationships. Odd users have an instance with transactions.
import { createClient } from "@libsql/client";
import { sqliteAdapter } from "@payloadcms/db-sqlite";
import { buildConfig, getPayload } from "payload";

const text = (name, more) => ({ name, type: "text", ...more });
const collections = (authorFields) => [
    { slug: "authors", fields: authorFields.map((name) => text(name)) },
    { slug: "tags", fields: [text("name")] },
    {
        slug: "posts",
        versions: { drafts: true },
        fields: [
            text("slug", { unique: true }),
            text("title", { localized: true }),
            { name: "author", type: "relationship", relationTo: "authors" },
            { name: "tags", type: "relationship", relationTo: "tags", hasMany: true },
            { name: "links", type: "array", fields: [text("url")] },
            { name: "layout", type: "blocks", blocks: [{ slug: "quote", fields: [text("words")] }] },
        ],
    },
];

const shown = (post) => ({
    slug: post.slug, title: post.title, status: post._status, author: post.author?.name, tags: post.tags?.map((tag) => tag.name),
    links: post.links?.map((link) => link.url), layout: post.layout?.map((block) => block.words),
});

export async function open(config, watch) {
    const db = createClient(config);
    await watch.libsql(db);
    const start = (key, authorFields, options) => getPayload({
        key,
        config: buildConfig({
            secret: "only for tests",
            telemetry: false,
            typescript: { autoGenerate: false },
            admin: { disable: true, importMap: { autoGenerate: false } },
            logger: { options: { level: "silent" } },
            localization: { locales: ["en", "de"], defaultLocale: "en" },
            collections: collections(authorFields),
            db: sqliteAdapter({ client: config, ...options }),
        }),
    });
    const instances = [];

    return {
        hidesFailedCommits: true,    // its beginTransaction() discards the error of COMMIT

        async migrate(step) {
            await step("push", async () => { await start("first version", ["name"], {}); });
            await step("push a new field", async () => { instances.push(await start("plain", ["name", "city"], {})); });
            instances.push(await start("transactions", ["name", "city"], { push: false, transactionOptions: {} }));
        },

        async round(step, user, number) {
            const payload = instances[user % 2];
            const slug = `post-${user}-${number}`;
            const state = async () => ({ ...(await db.execute({ args: [slug + ".%"], sql: `SELECT
                (SELECT count(*) FROM authors WHERE name LIKE ?1) AS authors, (SELECT count(*) FROM tags WHERE name LIKE ?1) AS tags,
                (SELECT count(*) FROM posts WHERE slug LIKE ?1) AS posts, (SELECT count(*) FROM _posts_v WHERE version_slug LIKE ?1) AS versions` })).rows[0] });
            const ids = {};
            const create = (name, collection, data) => step("create " + name, async () => {
                const made = await payload.create({ collection, data });
                ids[name] = made.id;
                return collection === "posts" ? shown(made) : made.name;
            }, state);
            const update = (name, options) => step(name, async () => shown(await payload.update({ collection: "posts", id: ids.post, ...options })), state);
            const read = (name, options) => step(name, async () => shown(await payload.findByID({ collection: "posts", id: ids.post, ...options })));
            const remove = (name, collection) => step("delete " + name, async () => { await payload.delete({ collection, id: ids[name] }); }, state);

            await create("author", "authors", { name: slug + ".author" });
            await create("tag", "tags", { name: slug + ".tag" });
            await create("post", "posts", { slug: slug + ".a", title: "One", author: ids.author, tags: [ids.tag], _status: "published",
                links: [{ url: "/a" }, { url: "/b" }], layout: [{ blockType: "quote", words: slug }] });
            await update("translate", { locale: "de", data: { title: "Eins" } });
            await update("draft", { draft: true, data: { title: "Two", links: [{ url: "/c" }] } });
            await read("read published", { locale: "all" });
            await read("read draft", { draft: true });
            if (number % 2 === 0) {
                // Without cascades, a new post with the same id would inherit the old post's content.
                await remove("post", "posts");
                await create("post", "posts", { slug: slug + ".b", _status: "published" });
            } else {
                await remove("author", "authors");
                await remove("tag", "tags");
            }
            await read("read again", { locale: "all" });
            await step("state", state);
        },
    };
}
