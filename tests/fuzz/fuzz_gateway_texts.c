/* The input as each short text that the gateway reads: an Authorization header, a path, a size, a point in time, a
 * number, a query string and a baton. Numbers are compared with the C library's. */
#include <errno.h>
#include <jansson.h>

#include "core/basic_auth.h"
#include "core/byte_size.h"
#include "core/database_path.h"
#include "core/moment.h"
#include "core/numeral.h"
#include "core/param_check.h"
#include "core/short_real.h"
#include "fuzz.h"
#include "hrana/streams.h"
#include "server/fields.h"

static void check_authorization(rq_bytes text) {
        basic_auth auth;
        rq_assert(fuzz_is_inside(basic_auth_bearer_token(text), text));
        if (!basic_auth_parse(text, &auth))
                return;
        const rq_bytes decoded = rq_bytes_of(auth.text, sizeof auth.text);
        rq_assert(basic_auth_scheme(text) != SCHEME_OTHER);
        rq_assert(fuzz_is_inside(auth.user, decoded) && fuzz_is_inside(auth.password, decoded));
        rq_assert(auth.user.size == 0 || memchr(auth.user.data, ':', auth.user.size) == NULL);
}

/* The path, then the list of namespaces on a second line. */
static void check_database(rq_bytes text, bool is_socket) {
        const rq_bytes path = field_take(&text, '\n');
        database_path found;
        database_name name;
        if (database_path_read(path, text, is_socket, &found) == NULL)
                rq_assert(found.base_bytes <= path.size &&
                          (found.name.size == 0 || database_name_read(found.name, &name)));
}

static bool is_json_number(rq_bytes text, const char *string) {
        json_auto_t *json = json_loads(string, JSON_DECODE_ANY, NULL);
        return json_is_number(json) && strspn(string, "0123456789+-.eE") == text.size;
}

static void check_numbers(rq_bytes text, const char *string) {
        const numeral kind = numeral_of(text);
        char *end;
        const double real = strtod(string, &end);
        double quick;
        uint64_t bytes;
        moment when;
        rq_assert(kind == NUMERAL_NONE || end == string + text.size);
        if (kind == NUMERAL_INTEGER || kind == NUMERAL_LONG_INTEGER) {
                errno = 0;
                const long long integer = strtoll(string, &end, 10);
                rq_assert(errno == 0 && *end == '\0' && (kind != NUMERAL_INTEGER || (long long) real == integer));
        }
        if (is_json_number(text, string) && short_real_read((const char *) text.data, text.size, &quick))
                rq_assert(quick == real && __builtin_signbit(quick) == __builtin_signbit(real));
        rq_assert(!byte_size_read(string, &bytes) || bytes > 0);
        if (moment_read(text, UINT64_C(1800000000000000), &when) && when.index != 0)
                rq_assert(when.index == strtoull(string, NULL, 10));
}

static void check_query(rq_bytes text) {
        char problem[PARAMS_PROBLEM_BYTES], *query = fuzz_string(text);
        params p;
        if (params_parse(query, text.size, &p, problem) == RQ_OK &&
            !params_check(&p, PARAM_BIT(PARAM_COUNT) - 1, problem))
                for (const char *c = problem; *c != '\0'; c++)
                        rq_assert(*c >= ' ' && *c <= '~');
        free(query);
}

/* This gateway has given out no baton, so none can continue an open transaction. */
static void check_baton(rq_bytes baton) {
        static gateway gw;
        static exchange client = { .gw = &gw };
        hrana_stream stream;
        session_notes state;
        gw.hrana = hrana_streams_new();
        rq_assert(gw.hrana != NULL);
        (void) hrana_streams_take(&client, baton, &stream);
        const session *s = &stream.session;
        rq_assert(s->phase == PHASE_IDLE || s->phase == PHASE_COMMIT_FAILED || s->phase == PHASE_IN_DOUBT);
        rq_assert(s->state[0] == '\0' || session_notes_read(rq_bytes_text(s->state), &state));
        rq_assert(s->database == database_mark_of(baton));
        gw.hrana = hrana_streams_free(gw.hrana);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        const rq_bytes text = rq_bytes_of(data, size);
        char *string = fuzz_string(text);
        check_authorization(text);
        check_database(text, false);
        check_database(text, true);
        check_numbers(text, string);
        if (size > 0 && data[0] == '?') /* the search for similar names would slow down all other inputs */
                check_query(rq_bytes_of(data + 1, size - 1));
        check_baton(text);
        free(string);
        return 0;
}
