// Better Auth with its organization plugin. Odd users have an instance with transactions.
import { LibsqlDialect, libsql } from "@libsql/kysely-libsql";
import { betterAuth } from "better-auth";
import { getMigrations } from "better-auth/db/migration";
import { organization } from "better-auth/plugins/organization";

const password = "correct horse battery";

export async function open(config, watch) {
    const db = libsql.createClient(config);
    await watch.libsql(db);
    const options = (transaction, plugins) => ({
        baseURL: "http://localhost",
        secret: "only for tests: 0123456789abcdefghijklmnopqrstuvwxyz",
        telemetry: { enabled: false },
        logger: { disabled: true },
        database: { dialect: new LibsqlDialect(config), type: "sqlite", transaction },
        // The default hash is salted, and costs 100 ms.
        emailAndPassword: { enabled: true, password: { hash: async (text) => "plain " + text, verify: async (given) => given.hash === "plain " + given.password } },
        user: { deleteUser: { enabled: true } },
        plugins,
    });
    const instances = [];
    const rows = (sql, ...args) => async () => (await db.execute({ sql, args })).rows.map((row) => ({ ...row }));
    const refusal = (promise) => promise.then(() => "accepted", (e) => e.body?.code ?? Promise.reject(e));

    return {
        async migrate(step) {
            for (const plugins of [[], [organization()]]) {
                await step(`with ${plugins.length} plugins`, async () => {
                    const migrations = await getMigrations(options(false, plugins));
                    await migrations.runMigrations();
                    return [migrations.toBeCreated, migrations.toBeAdded].map((changes) => changes.map((change) => change.table));
                });
            }
        },

        async round(step, user, number) {
            const { api } = instances[user] ??= betterAuth(options(user % 2 === 1, [organization()]));
            const slug = `team-${user}-${number}`;
            const state = rows(`SELECT (SELECT count(*) FROM user WHERE name LIKE ?1) AS users,
                (SELECT count(*) FROM session JOIN user ON user.id = userId WHERE name LIKE ?1) AS sessions,
                (SELECT count(*) FROM member JOIN user ON user.id = userId WHERE name LIKE ?1) AS members,
                (SELECT group_concat(status) FROM invitation WHERE email LIKE ?1 || '@example.com') AS invitations,
                (SELECT count(*) FROM organization WHERE slug = ?2) AS organizations`, `%.${slug}`, slug);
            const person = (role) => ({ name: `${role}.${slug}`, email: `${role}.${slug}@example.com`, password });
            const headers = {};
            const enter = (role, method) => step(`${method} ${role}`, async () => {
                const done = await api[method]({ body: person(role), returnHeaders: true });
                headers[role] = new Headers({ cookie: done.headers.getSetCookie().map((cookie) => cookie.split(";")[0]).join("; ") });
                return done.response.user.email;
            }, state);
            let organizationId, invitationId;
            const members = (name) => step(name, async () => {
                const whole = await api.getFullOrganization({ headers: headers.owner, query: { organizationId } });
                return [whole.members.map((member) => [member.user.name, member.role]).sort(), whole.invitations.map((invitation) => invitation.status)];
            });

            await enter("owner", "signUpEmail");
            await enter("guest", "signUpEmail");
            await step("wrong password", () => refusal(api.signInEmail({ body: { ...person("owner"), password: "wrong password" } })));
            await enter("owner", "signInEmail");
            await step("create organization", async () => {
                organizationId = (await api.createOrganization({ headers: headers.owner, body: { name: slug, slug } })).id;
            }, state);
            await step("same slug", () => refusal(api.createOrganization({ headers: headers.guest, body: { name: slug, slug } })));
            await step("invite", async () => {
                invitationId = (await api.createInvitation({ headers: headers.owner, body: { email: person("guest").email, role: "member", organizationId } })).id;
            }, state);
            await step("accept", async () => (await api.acceptInvitation({ headers: headers.guest, body: { invitationId } })).member.role, state);
            await members("members");
            if (number % 3 === 0) {
                // Only the foreign key's cascade removes the membership.
                await step("delete guest", async () => (await api.deleteUser({ headers: headers.guest, body: { password } })).success, state);
                await members("members without the guest");
            } else if (number % 3 === 1) {
                await step("delete organization", async () => (await api.deleteOrganization({ headers: headers.owner, body: { organizationId } })).slug, state);
            }
            await step("sign out", () => api.signOut({ headers: headers.owner }), state);
            await step("state", state);
        },
    };
}
