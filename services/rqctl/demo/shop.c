#include "demo/shop.h"

#include <inttypes.h>

#include "base/cleanup.h"
#include "task/documents.h"

#define BASE "databases/" SHOP_DATABASE

/* The number of a write is not unique, so that a write applied twice would show. */
static const char sample[] =
        "[\"CREATE TABLE " SHOP_WRITES "(id INTEGER PRIMARY KEY, number INTEGER NOT NULL,"
        " written_at TEXT DEFAULT (datetime('now', 'subsec')))\","
        "\"CREATE TABLE products(id INTEGER PRIMARY KEY, name TEXT NOT NULL, price_cents INTEGER NOT NULL)\","
        "\"CREATE TABLE orders(id INTEGER PRIMARY KEY, product_id INTEGER NOT NULL REFERENCES products,"
        " quantity INTEGER NOT NULL, status TEXT NOT NULL, ordered_on TEXT NOT NULL)\","
        "\"INSERT INTO products(name, price_cents) VALUES('Kettle', 3900), ('Teapot', 2450), ('Mug', 850),"
        " ('Green tea', 620), ('Black tea', 540), ('Strainer', 390), ('Tray', 1800)\","
        "\"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200) INSERT INTO orders"
        " SELECT i, 1 + i * 3 % 7, 1 + i * i % 5, iif(i % 6 = 0, 'open', 'shipped'),"
        " date('now', (i / 7 - 29) || ' days') FROM n\"]";

/* row: if not NULL, receives the two numbers of the first row. */
static bool send_request(shop *app, http_client *http, const char *method, const char *path, const char *body,
                         uint64_t *row) {
        RQ_CLEANUP(http_answer_done) http_answer response = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL;
        http_send(http, &(http_request) { .method = method, .path = rq_bytes_text(path), .type = "application/json",
                                          .body = rq_bytes_text(body) }, &response);
        const rq_bytes text = response.body.size > 0 ? rq_buf_bytes(&response.body) : rq_bytes_text(response.problem);
        (void) snprintf(app->problem, sizeof app->problem, "%.*s", TEXT_OF(text));
        app->problem[strcspn(app->problem, "\n")] = '\0';
        if (response.status / 100 != 2 || answer_tree_read(&tree, &response.body, JSON_NO_BLOBS, &root) < 0 ||
            json_member(root, "error") != NULL)
                return false;
        const json_value *first = document_first(root, "results");
        for (const json_value *result = first; result != NULL; result = result->next)
                if (json_member(result, "error") != NULL) {
                        const rq_bytes error = document_text(result, "error");
                        (void) snprintf(app->problem, sizeof app->problem, "%.*s", TEXT_OF(error));
                        return false;
                }
        if (row == NULL)
                return true;
        const json_value *values = document_first(first, "values");
        if (values == NULL || values->count != 2)
                return false;
        row[0] = document_number(values->first);
        row[1] = document_number(values->first->next);
        return true;
}

bool shop_create(shop *app) {
        return send_request(app, &app->http, "PUT", BASE, "{}", NULL) &&
               send_request(app, &app->http, "POST", BASE "/db/execute?transaction", sample, NULL);
}

bool shop_write(shop *app) {
        char body[256];
        (void) snprintf(body, sizeof body, "[[\"INSERT INTO " SHOP_WRITES "(number) %s\", %" PRIu64 "]]",
                        app->has_failed ? "SELECT ? EXCEPT SELECT number FROM " SHOP_WRITES : "VALUES(?)",
                        app->acknowledged + 1);
        app->has_failed = !send_request(app, &app->http, "POST", BASE "/db/execute?timeout=10s", body, NULL);
        app->acknowledged += !app->has_failed;
        return !app->has_failed;
}

bool shop_check(shop *app, const char *node, shop_audit *ret_audit) {
        http_client http = node != NULL ? http_to_node(&app->http, node) : app->http;
        const char *path = node != NULL ? BASE "/db/query?level=none&timeout=1s"
                                        : BASE "/db/query?level=linearizable&timeout=10s";
        char body[256];
        uint64_t row[2];
        (void) snprintf(body, sizeof body, "[[\"SELECT count(*), count(DISTINCT number) FROM " SHOP_WRITES
                        " WHERE number BETWEEN 1 AND ? AND typeof(number) = 'integer'\", %" PRIu64 "]]",
                        app->acknowledged);
        if (!send_request(app, &http, "POST", path, body, row))
                return false;
        *ret_audit = (shop_audit) { .missing = app->acknowledged - row[1], .duplicated = row[0] - row[1] };
        return true;
}
