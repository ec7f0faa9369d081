/* rqctl mirrors: lists the mirrors that the cluster has served lately. */
#include "base/cleanup.h"
#include "task/reply.h"
#include "task/tasks.h"

enum { DURATION_BYTES = 48 };

/* Such as "0 s", "3 min 20 s" or "2 d 5 h". */
static void put_duration(rq_buf *row, const json_value *seconds, const char *suffix) {
        static const struct { uint64_t seconds; const char *name; } units[] = {
                { 86400, "d" }, { 3600, "h" }, { 60, "min" }, { 1, "s" },
        };
        const uint64_t total = document_number(seconds);
        char text[DURATION_BYTES];
        size_t i = 0;
        while (units[i].seconds > 1 && total < units[i].seconds)
                i++;
        if (seconds == NULL || seconds->kind != JSON_NUMBER)
                (void) snprintf(text, sizeof text, "unknown");
        else if (units[i].seconds == 1)
                (void) snprintf(text, sizeof text, "%u s%s", (unsigned) total, suffix);
        else
                (void) snprintf(text, sizeof text, "%u %s %u %s%s", (unsigned) (total / units[i].seconds),
                                units[i].name, (unsigned) (total % units[i].seconds / units[i + 1].seconds),
                                units[i + 1].name, suffix);
        cell_put_text(row, text);
}

static void put_text(rq_buf *row, const json_value *text) {
        if (text != NULL && text->kind == JSON_STRING)
                cell_put(row, text);
        else
                cell_put_text(row, "");
}

static void show(control *c, const json_value *first) {
        static const char *const texts[] = { "database", "name", "user", "address", "node", "state" };
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0}, row = {0};
        size_t count = 0, current = 0;
        row_end(&rows, &row);
        for (const json_value *m = first; m != NULL; m = m->next, count++) {
                for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
                        put_text(&row, json_member(m, texts[i]));
                cell_put(&row, json_member(m, "index"));
                put_duration(&row, json_member(m, "lag_seconds"), "");
                put_duration(&row, json_member(m, "last_contact_seconds"), " ago");
                row_end(&rows, &row);
                current += document_is(json_member(m, "state"), "current");
        }
        if (count == 0) {
                control_done(c, "No mirrors. You see those of a database that you own, or may read and monitor.");
                return;
        }
        table_show(c, "[\"database\",\"name\",\"user\",\"address\",\"node\",\"state\",\"index\",\"lag\","
                      "\"last contact\"]", rq_buf_bytes(&rows));
        control_done(c, "%zu mirror%s, %zu current.", count, count == 1 ? "" : "s", current);
}

void control_mirrors(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        char path[sizeof "databases//mirrors" + sizeof c->s.http.database.name] = "mirrors";
        (void) count, (void) words;
        if (c->s.http.database.name[0] != '\0' && !c->s.database_is_implied)
                (void) snprintf(path, sizeof path, "databases/%s/mirrors", c->s.http.database.name);
        if (reply_ask(c, "GET", path, "", &r))
                show(c, document_first(r.root, "mirrors"));
        for (const json_value *node = document_first(r.root, "missing"); node != NULL; node = node->next)
                session_error(&c->s, "node %.*s is unreachable or older than 0.7, so its mirrors are missing",
                              TEXT_OF(node->text));
}
