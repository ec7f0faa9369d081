#include "hints.h"

#include <fnmatch.h>
#include <stdio.h>

#include "base/sql_scan.h"

enum { MESSAGE_BYTES_MAX = 512 };

typedef struct hint {
        const char *pattern, *text;
        const char *for_tools; /* NULL: the same text */
} hint;

/* For a code that identifies the case. These have no pattern. */
static const hint codes[ERROR_CODE_COUNT] = {
        [ERROR_NO_DATABASE] = {
                .text = "check the name: GET /databases lists those that you can use. Only an administrator can "
                        "create one",
                .for_tools = "rqctl database list shows those that you can use. An administrator creates one with "
                             "rqctl database create" },
        [ERROR_DATABASE_EXISTS] = {
                .text = "choose another name: GET /databases lists those in use",
                .for_tools = "choose another name (see rqctl database list). To get a new token for its owner, run "
                             "rqctl token create" },
        [ERROR_WRITE_IN_QUERY] = {
                .text = "send writes to /db/execute or /db/request. /db/query, past states and read-only transactions "
                        "only read",
                .for_tools = "" },
};

/* For causes that share a code. The pattern is a glob that ignores case, and the first match wins.
 * tests/system/cli/mistakes.py provokes each row on a real node, so a reworded error cannot lose its hint unnoticed. It
 * tells the rows apart by their texts. */
static const hint messages[] = {
        { "* lacks any privilege in the database default*",
          "address your database by its base URL, /databases/NAME/. GET /databases lists yours",
          "select your database with --database NAME, or with a URL that ends in /databases/NAME/" },
        { "* lacks any privilege in the database *",
          "check the database's name. An administrator gives access with rqctl --database NAME grant ROLE select",
          NULL },
        { "* lacks the privilege* on the database default*",
          "if you meant another database, use its base URL, /databases/NAME/. Otherwise ask for rqctl grant",
          "if you meant another database, pass --database NAME. Otherwise ask an administrator for rqctl grant" },
        { "* lacks *privilege*",
          "an administrator gives it with rqctl --database NAME grant ROLE PRIVILEGE. That covers all tables, unless "
          "--table names some", NULL },
        { "* lacks the permission all*", "only an administrator can do this: send an administrator's credentials",
          "only an administrator can do this: pass --profile cluster/admin.profile or --user admin" },
        { "* lacks the permission *",
          "an administrator can do this, or give you the permission: with rqctl grant ROLE PERMISSION, or in the -auth "
          "file if you are listed there", NULL },

        { "there is no dropped database *", "GET /databases lists the dropped databases",
          "rqctl database list shows the dropped databases" },
        { "there is no role *", "GET /access/roles lists the roles",
          "rqctl role list shows the roles, and rqctl role create adds one" },
        { "there is no user *", "GET /access/users lists the users",
          "rqctl user list shows the users, and rqctl user create adds one" },
        { "there is no token *", "GET /access/tokens lists the ids of the tokens",
          "rqctl token list shows the ids of the tokens" },
        { "no such request: *", "each node has its own requests: ask the one whose GET /requests lists it",
          "each node has its own requests: pass the same -H as to rqctl queries" },
        { "there is no *key \"*", "GET /access/jwt-keys lists the keys", "rqctl jwt-key list shows the keys" },
        { "the role * already exists*", "choose another name, or change that role",
          "choose another name (see rqctl role list), or change that role with rqctl grant" },
        { "the user * already exists*", "choose another name, or change that user",
          "choose another name (see rqctl user list), or change that user with rqctl user roles or user password" },

        { "unknown value * of parameter 'level'*", "the levels are none, weak, linearizable, strong and auto", NULL },
        { "* is not a valid duration*", "add a unit, as in 500ms, 5s or 2m", NULL },
        { "no statements*", "send an array with at least one statement: [\"SELECT 1\"]", "" },

        { "not enough args to execute query*",
          "put the values after the statement, without a list of their own: [[\"SELECT ?, ?\", 1, 2]]. A list of "
          "numbers is one BLOB",
          "set the values with .parameter set" },
        { "no such table: information_schema.*", "SQLite's catalog is sqlite_schema and pragma_table_info('TABLE')",
          NULL },
        { "* is not available in a write: its * may differ between nodes",
          "select it in a separate request, outside of a transaction, and pass the value as a parameter", NULL },
        { "no such table: dbstat", "read dbstat in a separate request, without writes and outside of a transaction",
          NULL },
        { "no such function: now", "SQLite has datetime('now'), unixepoch() and CURRENT_TIMESTAMP", NULL },
        { "near *AUTO_INCREMENT*: syntax error", "in SQLite, an INTEGER PRIMARY KEY column numbers its rows", NULL },
        { "near *ILIKE*: syntax error", "SQLite's LIKE already ignores the case of ASCII letters", NULL },
        { "near *MODIFY*: syntax error", "to change a column's type, copy the rows into a new table", NULL },
        { "unrecognized token: *\":*", "SQLite has no :: operator: use CAST(VALUE AS TYPE)", NULL },
        { "near *DUPLICATE*: syntax error", "SQLite has ON CONFLICT (COLUMN) DO UPDATE SET ...", NULL },

        { "Client sent an HTTP request to an HTTPS server*", "use a URL with https://, or --scheme https", NULL },
        { "*; no node listens there*",
          "check the host and port (-H, -p). On the node's machine, rqd doctor shows why it is not running", NULL },
};

/* The pattern is the first words of the statement. */
static const hint statements[] = {
#define USERS "SQL does not manage users here: use rqctl user create, user password, user roles or user drop"
#define ROLES "SQL does not manage roles here: use rqctl role create, role drop, grant or revoke"
#define COLUMNS "use SELECT * FROM pragma_table_info('TABLE')", "use .schema TABLE"
        { "GRANT", "SQL does not manage privileges here: use rqctl --database NAME grant ROLE PRIVILEGE", NULL },
        { "REVOKE", "SQL does not manage privileges here: use rqctl --database NAME revoke ROLE PRIVILEGE", NULL },
        { "CREATE USER", USERS, NULL },
        { "ALTER USER", USERS, NULL },
        { "DROP USER", USERS, NULL },
        { "CREATE ROLE", ROLES, NULL },
        { "ALTER ROLE", ROLES, NULL },
        { "DROP ROLE", ROLES, NULL },
        { "CREATE DATABASE", "use rqctl database create NAME, or PUT /databases/NAME",
          "use rqctl database create NAME" },
        { "CREATE SCHEMA", "SQLite has no schemas. For a separate database, use rqctl database create NAME", NULL },
        { "DROP DATABASE", "use rqctl database drop NAME, or DELETE /databases/NAME", "use rqctl database drop NAME" },
        { "USE", "the base URL selects the database: /databases/NAME/", "start rqsql with --database NAME" },
        { "SHOW DATABASES", "use GET /databases", "use .databases" },
        { "SHOW TABLES", "use SELECT name FROM sqlite_schema WHERE type = 'table'", "use .tables" },
        { "SHOW CREATE", "use SELECT sql FROM sqlite_schema WHERE name = 'TABLE'", "use .schema TABLE" },
        { "SHOW GRANTS", "use GET /access/me", "use rqctl whoami" },
        { "SHOW COLUMNS", COLUMNS },
        { "DESCRIBE", COLUMNS },
        { "DESC", COLUMNS },
        { "TRUNCATE", "SQLite has no TRUNCATE: use DELETE FROM TABLE", NULL },
        { "START TRANSACTION", "use BEGIN", NULL },
        { "SET", "SQLite has no SET. Its settings are pragmas, and its text is UTF-8", NULL },
        { "CREATE EXTENSION", "an administrator loads extensions on every node, with -extensions-path", NULL },
        { "INSERT IGNORE", "use INSERT OR IGNORE", NULL },
};

/* An empty text means that this reader needs no hint. */
static const char *text_of(const hint *h, hint_reader reader) {
        const char *text = reader == HINT_FOR_TOOLS && h->for_tools != NULL ? h->for_tools : h->text;
        return text != NULL && text[0] != '\0' ? text : NULL;
}

static const char *hint_for_message(rq_bytes message, hint_reader reader) {
        char text[MESSAGE_BYTES_MAX];
        if (message.size == 0)
                return NULL;
        (void) snprintf(text, sizeof text, "%.*s", (int) (message.size < sizeof text ? message.size : sizeof text),
                        (const char *) message.data);
        for (size_t i = 0; i < sizeof messages / sizeof messages[0]; i++)
                if (fnmatch(messages[i].pattern, text, FNM_CASEFOLD) == 0)
                        return text_of(&messages[i], reader);
        return NULL;
}

const char *hint_for_error(error_code code, rq_bytes message, hint_reader reader) {
        return hint_for_message(message, reader) ?: text_of(&codes[code], reader);
}

static rq_bytes take_word(rq_bytes sql, size_t *at) {
        const size_t begin = sql_scan_skip_space(sql, *at);
        *at = sql_scan_skip_word(sql, begin);
        return rq_bytes_of(sql.data + begin, *at - begin);
}

const char *hint_for_statement(rq_bytes sql, hint_reader reader) {
        size_t at = 0;
        if (sql.size == 0)
                return NULL;
        const rq_bytes first = take_word(sql, &at), second = take_word(sql, &at);
        for (size_t i = 0; i < sizeof statements / sizeof statements[0]; i++) {
                const char *pattern = statements[i].pattern;
                const size_t size = strcspn(pattern, " ");
                if (first.size == size && strncasecmp((const char *) first.data, pattern, size) == 0 &&
                    (pattern[size] == '\0' || sql_word_is(second, pattern + size + 1)))
                        return text_of(&statements[i], reader);
        }
        return NULL;
}
