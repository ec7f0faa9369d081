/* The input as each short text that common/ and proto/ read for a client. An accepted value is written and read back
 * unchanged, and returned slices lie inside the input. */
#include <fnmatch.h>
#include <stdio.h>

#include "base/base64.h"
#include "base/cleanup.h"
#include "base/csv_number.h"
#include "base/duration.h"
#include "base/json_text.h"
#include "base/table_list.h"
#include "base/time_text.h"
#include "base/utf8.h"
#include "database_mark.h"
#include "database_pattern.h"
#include "fuzz.h"
#include "json/json_tree.h"
#include "server/encoding.h"
#include "server/fields.h"
#include "server/namespace.h"
#include "server/origin.h"
#include "session_notes.h"

static void check_base64(rq_bytes text) {
        uint8_t *encoded = malloc(BASE64_SIZE(text.size) + 1), *decoded = malloc(text.size + 1);
        size_t size;
        rq_assert(encoded != NULL && decoded != NULL);
        if (base64_decode(text, decoded, text.size, &size))
                rq_assert(size <= text.size * 3 / 4);
        rq_assert(base64_decode(rq_bytes_of(encoded, base64_encode(text, encoded)), decoded, text.size, &size));
        rq_assert(rq_bytes_equal(rq_bytes_of(decoded, size), text));
        free(encoded);
        free(decoded);
}

static void check_times(rq_bytes text, const char *string) {
        static const uint64_t year_9999_us = UINT64_C(253370764800000000);
        char written[TIME_TEXT_BYTES];
        time_text time, again;
        int64_t ns, ns_again;
        if (rq_duration_parse(text, &ns) == RQ_OK) {
                rq_duration_text(ns, written, sizeof written);
                rq_assert(rq_duration_parse(rq_bytes_text(written), &ns_again) == RQ_OK && ns_again == ns);
        }
        if (time_text_read(string, &time) && time.us < year_9999_us && time.us > UINT64_C(86400000000)) {
                rq_assert(time_text_read(time_text_write_local((int64_t) (time.us / 1000000), written), &again));
                rq_assert(again.has_zone && again.us == time.us - time.us % 1000000);
        }
        (void) time_text_from_local(string, written);
}

static void check_number(rq_bytes text, char decimal) {
        char number[CSV_NUMBER_BYTES], *end;
        if (!csv_number_read_padded(text, decimal, number))
                return;
        (void) strtod(number, &end);
        rq_assert(end > number && *end == '\0');
}

static void check_session_state(rq_bytes text) {
        char written[SESSION_NOTES_BYTES], again[SESSION_NOTES_BYTES];
        session_notes state;
        rq_bytes unmarked = text;
        rq_assert((database_mark_take(&unmarked) == 0) == (unmarked.size == text.size));
        if (!session_notes_read(text, &state))
                return;
        rq_assert(session_has_temporary(text) == (state.temporary != 0));
        session_notes_write(&state, written);
        rq_assert(session_notes_read(rq_bytes_text(written), &state));
        session_notes_write(&state, again);
        rq_assert(strcmp(written, again) == 0);
}

static void check_names(rq_bytes text, const char *string) {
        RQ_CLEANUP(rq_buf_done) rq_buf item = {0}, names = {0};
        rq_assert(table_list_put_item(&item, string) == RQ_OK && memchr(item.data, ',', item.size) == NULL);
        rq_assert(table_list_item_is(rq_buf_bytes(&item), rq_bytes_text(string)));
        (void) table_list_item_is(text, rq_bytes_text("a,b"));
        if (database_pattern_is_valid(text))
                rq_assert(strlen(string) == text.size && fnmatch(string, "../x", FNM_PATHNAME) != 0);

        rq_assert(namespace_add(&names, text, true) == RQ_OK);
        rq_assert(text.size == 0 || namespace_add_encoded(&names, text) == RQ_OK); /* a list is never empty */
        for (size_t i = 0; i < names.size; i++)
                rq_assert(names.data[i] >= ' ' && names.data[i] <= '~');
        rq_assert(fuzz_is_inside(namespace_of_host(text, "db.example.com"), text));
        (void) namespace_is_socket_path(text);
}

/* One field per line. Allowing an origin never makes a request foreign. */
static void check_headers(rq_bytes text) {
        origin_fields fields;
        (void) body_encoding_of(text);
        (void) accepts_gzip(text);
        (void) origin_skips_preflight(text);
        fields.origin = field_take(&text, '\n');
        fields.host = field_take(&text, '\n');
        fields.fetch_site = field_take(&text, '\n');
        fields.forwarded_host = text;
        rq_assert(origin_is_foreign(&fields, "") || !origin_is_foreign(&fields, "https://app.example.com"));
}

static void check_json_string(rq_bytes text) {
        RQ_CLEANUP(rq_buf_done) rq_buf json = {0};
        char problem[JSON_TREE_PROBLEM_BYTES];
        rq_arena *arena = rq_arena_new();
        const json_node *root;
        rq_assert(arena != NULL && json_text_append(&json, text) == RQ_OK);
        rq_assert(json_tree_read(arena, rq_buf_bytes(&json), &root, problem) == RQ_OK && problem[0] == '\0');
        rq_assert(root->type == JSON_IS_STRING && utf8_valid_prefix(root->text) == root->text.size);
        rq_assert(rq_bytes_equal(root->text, text) == (utf8_valid_prefix(text) == text.size));
        (void) rq_arena_free(arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        const rq_bytes text = rq_bytes_of(data, size);
        char *string = fuzz_string(text);
        check_base64(text);
        check_times(text, string);
        check_number(text, '.');
        check_number(text, ',');
        check_session_state(text);
        check_names(text, string);
        check_headers(text);
        check_json_string(text);
        free(string);
        return 0;
}
