/* The cost of reading a request's body, by body: CPU time per body and per byte, in pieces as they come from a socket.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "json/json_body.h"

enum { PIECE_BYTES = 64 * 1024, ROUNDS = 5, ROW_COUNT = 1000, LONG_BYTES = 16 << 20 };

static double cpu_ns(void) {
        struct timespec t;
        (void) clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
        return (double) t.tv_sec * 1e9 + (double) t.tv_nsec;
}

static void read_body(json_body *body, const rq_buf *text, rq_buf *out) {
        json_body_result result;
        out->size = 0;
        if (json_body_begin(body, out) < 0)
                abort();
        for (size_t at = 0; at < text->size; at += PIECE_BYTES)
                if (json_body_feed(body, rq_bytes_of(text->data + at, text->size - at < PIECE_BYTES ? text->size - at
                                                                                                    : PIECE_BYTES)) < 0)
                        abort();
        if (json_body_end(body, &result) < 0 || result.problem[0] != '\0')
                abort();
}

/* The fastest of some rounds: others use the machine, too. */
static void measure(json_body *body, const char *name, const rq_buf *text) {
        rq_buf out = {0};
        double best = 1e18;
        const size_t count = 1 + 4000000 / text->size;
        for (int round = 0; round < ROUNDS; round++) {
                const double start = cpu_ns();
                for (size_t i = 0; i < count; i++)
                        read_body(body, text, &out);
                const double each = (cpu_ns() - start) / (double) count;
                best = each < best ? each : best;
        }
        printf("%-28s %10zu B %12.2f us %8.2f ns/B\n", name, text->size, best / 1000, best / (double) text->size);
        rq_buf_done(&out);
}

int main(void) {
        json_body *body;
        rq_buf small = {0}, named = {0}, bulk = {0}, reals = {0}, plain = {0}, escaped = {0};
        if (json_body_new(&body) < 0)
                return 1;
        (void) rq_buf_append_text(&small, "[[\"INSERT INTO t(id, name, age) VALUES(?, ?, ?)\", 1234, \"fiona\", 20]]");
        (void) rq_buf_append_text(&named, "[[\"SELECT * FROM t WHERE id = :id AND name = :name\", {\"id\": 1234, "
                                          "\"name\": \"fiona\"}]]");
        for (int i = 0; i < ROW_COUNT; i++) {
                (void) rq_buf_printf(&bulk,
                                     "%s[\"INSERT INTO t(id, name, mail, age) VALUES(?, ?, ?, ?)\", %d, \"name %d\", "
                                     "\"user%d@example.org\", %d]",
                                     i == 0 ? "[" : ", ", i, i * 7, i, i % 90);
                (void) rq_buf_printf(&reals, "%s[\"INSERT INTO p VALUES(?, ?, ?)\", %.6f, %.6f, %.2f]",
                                     i == 0 ? "[" : ",", i * 0.013571, -i * 0.0711, i * 1.01);
        }
        (void) rq_buf_append_text(&bulk, "]");
        (void) rq_buf_append_text(&reals, "]");
        (void) rq_buf_append_text(&plain, "[[\"INSERT INTO t VALUES(?)\", \"");
        (void) rq_buf_append_text(&escaped, "[[\"INSERT INTO t VALUES(?)\", \"");
        while (plain.size < LONG_BYTES)
                (void) rq_buf_append_text(&plain, "It was a bright cold day in April. ");
        while (escaped.size < LONG_BYTES)
                (void) rq_buf_append_text(&escaped, "a line\\nand \\\"another\\\"\\u00e4\\n");
        (void) rq_buf_append_text(&plain, "\"]]");
        (void) rq_buf_append_text(&escaped, "\"]]");

        measure(body, "one statement", &small);
        measure(body, "one statement, names", &named);
        measure(body, "1000 rows", &bulk);
        measure(body, "1000 rows of REAL", &reals);
        measure(body, "a text of 16 MiB", &plain);
        measure(body, "the same with escapes", &escaped);
        (void) json_body_free(body);
        return 0;
}
