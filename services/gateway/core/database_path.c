#include "core/database_path.h"

bool database_name_read(rq_bytes text, database_name *ret_name) {
        database_name name = {0};
        if (text.size == 0 || text.size >= sizeof name.text)
                return false;
        memcpy(name.text, text.data, text.size);
        if (strlen(name.text) != text.size || !database_name_is_valid(name.text))
                return false;
        *ret_name = name;
        return true;
}

bool database_name_is_default(rq_bytes text) { return rq_bytes_equal(text, rq_bytes_text(DEFAULT_DATABASE_NAME)); }

static rq_bytes skip(rq_bytes text, size_t count) { return rq_bytes_of(text.data + count, text.size - count); }

static bool begins_with(rq_bytes text, const char *prefix) {
        return text.size >= strlen(prefix) && memcmp(text.data, prefix, strlen(prefix)) == 0;
}

rq_bytes database_path_take_name(rq_bytes *path) {
        const uint8_t *slash = path->size > 0 ? memchr(path->data, '/', path->size) : NULL;
        const rq_bytes name = rq_bytes_of(path->data, slash != NULL ? (size_t) (slash - path->data) : path->size);
        if (name.size > 0)
                *path = skip(*path, name.size);
        return name;
}

static bool is_about_database(rq_bytes rest) {
        return rest.size == 0 || begins_with(rest, "/fork") || begins_with(rest, "/undrop") ||
               begins_with(rest, "/purge") || begins_with(rest, "/size-limit");
}

static rq_bytes value_of(rq_bytes namespaces) {
        rq_bytes value = skip(namespaces, 1);
        while (value.size > 0 && (value.data[value.size - 1] == ' ' || value.data[value.size - 1] == '\t'))
                value.size--;
        return value;
}

const char *database_path_read(rq_bytes path, rq_bytes namespaces, bool is_socket, database_path *ret_path) {
        database_path found = {0};
        database_name checked;
        rq_bytes rest = path;
        if (namespaces.size > 0) {
                found.name = value_of(namespaces);
                if (memchr(found.name.data, ',', found.name.size) != NULL)
                        return "X-Namespace must name one database: it is repeated, or " DATABASE_OTHER_SELECTORS
                               " names another one";
                if (!database_name_read(found.name, &checked))
                        return "X-Namespace must name one database: " DATABASE_NAME_RULE
                               ". The same applies to a host name, and to X-Namespace-Bin, which is in base64";
        }
        if (begins_with(path, DATABASES_PATH)) {
                rest = skip(path, strlen(DATABASES_PATH));
                const rq_bytes name = database_path_take_name(&rest);
                if (!database_name_read(name, &checked))
                        return DATABASE_NAME_RULE;
                if (found.name.size > 0 && !rq_bytes_equal(found.name, name))
                        return DATABASE_NAMES_DIFFER;
                found.name = name;
                found.is_catalog = !is_socket && is_about_database(rest);
                while (begins_with(rest, "//")) /* some clients add a slash to the base URL */
                        rest = skip(rest, 1);
                found.base_bytes = found.is_catalog ? 0 : path.size - rest.size;
        }
        if (is_socket && rest.size > 0 && memmem(rest.data, rest.size, DATABASES_PATH, strlen(DATABASES_PATH) - 1))
                return "the path of a WebSocket must begin with /databases/NAME/ to name a database";
        *ret_path = found;
        return NULL;
}
