/* The input as a value that rq's own code interprets: a vector, a UUID, a pattern of REGEXP and a time in a DATETIME
 * column. Vectors and UUIDs survive a round trip, and a time is written in ASCII within its buffer. */
#include <sqlite3.h>

#include "core/json_time.h"
#include "core/vector.h"
#include "database/function_table.h"
#include "fuzz.h"

static void check_encoding(vector_type type, const double *elements, uint32_t count) {
        const size_t size = vector_size(type, count);
        uint8_t *blob = malloc(size + 1);
        vector_view view;
        rq_assert(blob != NULL);
        vector_encode(type, elements, count, blob);
        rq_assert(vector_view_of(rq_bytes_of(blob, size), &view) == NULL && view.type == type && view.count == count);
        free(blob);
}

static void check_vector_text(const char *text) {
        const uint32_t count_max = vector_text_count(text);
        uint32_t count;
        (void) vector_shape_of(text);
        if (count_max > VECTOR_ELEMENTS_MAX)
                return;
        double *elements = malloc(count_max * sizeof *elements + 1);
        rq_assert(elements != NULL);
        if (vector_parse(text, elements, &count) == NULL)
                for (vector_type type = VECTOR_FLOAT32; type <= VECTOR_BFLOAT16; type++)
                        check_encoding(type, elements, count);
        free(elements);
}

static void check_vector_blob(rq_bytes blob) {
        char text[VECTOR_ELEMENT_TEXT_BYTES];
        vector_view view;
        if (vector_view_of(blob, &view) != NULL)
                return;
        double *elements = malloc(view.count * sizeof *elements + 1);
        rq_assert(elements != NULL);
        vector_decode(&view, elements);
        for (uint32_t i = 0; i < view.count; i++)
                rq_assert(vector_put_element(elements[i], text) < sizeof text);
        const vector_query query = vector_query_of(VECTOR_COSINE, view.type, elements, view.count);
        (void) vector_distance(&query, &view);
        check_encoding(view.type, elements, view.count);
        free(elements);
}

static void check_time(rq_bytes text) {
        uint8_t written[JSON_TIME_ROOM];
        const uint8_t *end = json_time_put_text(written, text, true);
        if (end == NULL && text.size == sizeof(int64_t))
                end = json_time_put_integer(written, (int64_t) rq_get_u64(text.data));
        for (const uint8_t *p = written; end != NULL && p < end; p++)
                rq_assert(*p != '\0' && strchr("0123456789-+:.TZ", *p) != NULL);
}

/* The query must be true, or fail with an error of the argument. */
static void check_query(const char *sql, rq_bytes text) {
        static sqlite3 *db;
        sqlite3_stmt *statement;
        if (db == NULL)
                rq_assert(sqlite3_open(":memory:", &db) == SQLITE_OK && function_table_install(db, NULL, NULL) == 0);
        rq_assert(sqlite3_prepare_v2(db, sql, -1, &statement, NULL) == SQLITE_OK);
        rq_assert(sqlite3_bind_text(statement, 1, (const char *) text.data, (int) text.size, SQLITE_STATIC) == 0);
        rq_assert(sqlite3_step(statement) != SQLITE_ROW || sqlite3_column_int(statement, 0) == 1);
        (void) sqlite3_finalize(statement);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        const rq_bytes text = rq_bytes_of(data, size);
        char *string = fuzz_string(text);
        check_vector_text(string);
        check_vector_blob(text);
        check_time(text);
        check_query("SELECT uuid_blob(uuid_str(?1)) IS uuid_blob(?1)", text);
        check_query("SELECT ('ab 12 \xc3\xa4' REGEXP ?1) IS regexp_like('ab 12 \xc3\xa4', ?1)", text);
        free(string);
        return 0;
}
