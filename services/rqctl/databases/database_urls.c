/* rqctl database urls: a list for scripts that run another tool on each database. */
#include "base/cleanup.h"
#include "databases/tasks.h"
#include "task/documents.h"

void control_database_urls(control *c, int count, char **words) {
        RQ_CLEANUP(selection_done) selection chosen = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0}, row = {0};
        (void) count, (void) words;
        if (!selection_read(&c->s, c->fleet.patterns ?: "*", 0, &chosen))
                return;
        http_client http = c->s.http;
        if (http.socket != NULL) {
                session_error(&c->s, "the socket %s has no URL. Pass the address of a node or of rq-proxy with --host",
                              http.socket);
                return;
        }
        (void) rq_buf_append_text(&row, "[");
        for (size_t i = 0; i < chosen.count; i++) {
                char place[HTTP_PLACE_BYTES], url[HTTP_PLACE_BYTES + 1];
                http.database = chosen.databases[i];
                (void) snprintf(url, sizeof url, "%s/", http_place(&http, place, sizeof place));
                cell_put_text(&row, http.database.name);
                cell_put_text(&row, url);
                row_end(&rows, &row);
        }
        if (c->s.style.form != ROWS_JSON)
                c->s.style = (row_style) { .form = ROWS_LIST, .separator = " ", .without_names = true };
        table_show(c, "[\"name\",\"url\"]", rq_buf_bytes(&rows));
}
