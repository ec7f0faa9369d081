#include "core/params.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/duration.h"
#include "core/percent.h"
#include "server/fields.h"

typedef enum kind { FLAG, TEXT, FILLED /* text that must not be empty */, DURATION, INTEGER, INDEX, UNUSED } kind;

/* `present`: the offset of a bool, or 0. */
static const struct param {
        const char *name;
        kind kind;
        size_t value, present;
} table[PARAM_COUNT] = {
#define AT(member) offsetof(params, member)
        [PARAM_TIMEOUT] = { "timeout", DURATION, AT(timeout_ns), AT(has_timeout) },
        [PARAM_FRESHNESS] = { "freshness", DURATION, AT(freshness_ns), AT(has_freshness) },
        [PARAM_DB_TIMEOUT] = { "db_timeout", DURATION, AT(db_timeout_ns) },
        [PARAM_LINEARIZABLE_TIMEOUT] = { "linearizable_timeout", DURATION, AT(linearizable_timeout_ns),
                                         AT(has_linearizable_timeout) },
        [PARAM_KEY_TIMEOUT] = { "key_timeout", DURATION, AT(key_timeout_ns) },
        [PARAM_RETRIES] = { "retries", INTEGER, AT(retries) },
        [PARAM_TRAILING_LOGS] = { "trailing_logs", INTEGER, AT(trailing_logs) },
        [PARAM_MIN_INDEX] = { "min_index", INDEX, AT(min_index) },
        [PARAM_Q] = { "q", TEXT, AT(q), AT(has_q) },
        [PARAM_LEVEL] = { "level", TEXT, AT(level) },
        [PARAM_KEY] = { "key", TEXT, AT(key), AT(has_key) },
        [PARAM_VER] = { "ver", TEXT, AT(ver) },
        [PARAM_SESSION] = { "session", TEXT, AT(session), AT(has_session) },
        [PARAM_FMT] = { "fmt", TEXT, AT(fmt) },
        [PARAM_TABLES] = { "tables", FILLED, AT(tables) },
        [PARAM_DATABASES] = { "databases", TEXT, AT(databases), AT(has_databases) },
        [PARAM_ENCODING] = { "encoding", TEXT, AT(encoding) },
        [PARAM_TABLE] = { "table", FILLED, AT(table) },
        [PARAM_SEPARATOR] = { "separator", TEXT, AT(separator) },
        [PARAM_HEADER] = { "header", TEXT, AT(header) },
        [PARAM_DECIMAL] = { "decimal", TEXT, AT(decimal) },
        [PARAM_NUMBERS] = { "numbers", TEXT, AT(numbers) },
        [PARAM_ESCAPE] = { "escape", TEXT, AT(escape) },
        [PARAM_NULL] = { "null", TEXT, AT(null), AT(has_null) },
        [PARAM_ON_ERROR] = { "on-error", TEXT, AT(on_error) },
        [PARAM_ASK] = { "ask", TEXT, AT(ask) },
        [PARAM_PREVIEW] = { "preview", TEXT, AT(preview) },
        [PARAM_FOR] = { "for", TEXT, AT(reader) },
        [PARAM_FROM] = { "from", TEXT, AT(from) },
        [PARAM_TO] = { "to", FILLED, AT(to) },
        [PARAM_AS_OF] = { "as_of", TEXT, AT(as_of), AT(has_as_of) },
        [PARAM_BRANCH] = { "branch", TEXT, AT(branch), AT(has_branch) },
        [PARAM_ONCE] = { "once", FLAG, AT(once) },
        [PARAM_ROW_IDS_ONLY] = { "row_ids_only", FLAG, AT(row_ids_only) },
        [PARAM_PRETTY] = { "pretty", FLAG, AT(pretty) },
        [PARAM_TIMINGS] = { "timings", FLAG, AT(timings) },
        [PARAM_TRANSACTION] = { "transaction", FLAG, AT(transaction) },
        [PARAM_ATOMIC] = { "atomic", FLAG, AT(atomic) },
        [PARAM_ASSOCIATIVE] = { "associative", FLAG, AT(associative) },
        [PARAM_BLOB_ARRAY] = { "blob_array", FLAG, AT(blob_array) },
        [PARAM_TYPED] = { "typed", FLAG, AT(typed) },
        [PARAM_QUALIFY_COLUMNS] = { "qualify_columns", FLAG, AT(qualify_columns) },
        [PARAM_RAFT_INDEX] = { "raft_index", FLAG, AT(raft_index) },
        [PARAM_TOKEN] = { "token", FLAG, AT(token) },
        [PARAM_FRESHNESS_STRICT] = { "freshness_strict", FLAG, AT(freshness_strict) },
        [PARAM_NOLEADER] = { "noleader", FLAG, AT(noleader) },
        [PARAM_LOCAL] = { "local", FLAG, AT(local) },
        [PARAM_NOPROBE] = { "noprobe", FLAG, AT(noprobe) },
        [PARAM_QUEUE] = { "queue", FLAG, AT(queue) },
        [PARAM_WAIT] = { "wait", FLAG, AT(wait) },
        [PARAM_WRITE] = { "write", FLAG, AT(write) },
        [PARAM_CONCURRENT] = { "concurrent", FLAG, AT(concurrent) },
        [PARAM_EXCLUSIVE] = { "exclusive", FLAG, AT(exclusive) },
        [PARAM_FORCE] = { "force", FLAG, AT(force) },
        [PARAM_REDIRECT] = { "redirect", FLAG, AT(redirect) },
        [PARAM_SYNC] = { "sync", FLAG, AT(sync) },
        [PARAM_NONVOTERS] = { "nonvoters", FLAG, AT(nonvoters) },
        [PARAM_VACUUM] = { "vacuum", FLAG, AT(vacuum) },
        [PARAM_COMPRESS] = { "compress", FLAG, AT(compress) },
        [PARAM_ONLY] = { "only", FLAG, AT(only) },
        [PARAM_STRICT] = { "strict", FLAG, AT(strict) },
        [PARAM_PLAN] = { "plan", FLAG, AT(plan) },
        [PARAM_COMPLETE] = { "complete", FLAG, AT(complete) },
        [PARAM_PRESERVE_ROW_IDS] = { "preserve_row_ids", FLAG, AT(preserve_row_ids) },
        [PARAM_MIRROR] = { "mirror", TEXT, AT(mirror) },
        /* rqlite's clients send these. They need no effect here. */
        [PARAM_ERRORS] = { "errors", UNUSED },
        [PARAM_NOPARSE] = { "noparse", UNUSED },
        [PARAM_NORWRANDOM] = { "norwrandom", UNUSED },
        [PARAM_NORWTIME] = { "norwtime", UNUSED },
        [PARAM_BYPASS] = { "bypass", UNUSED },
        [PARAM_CHUNK_KB] = { "chunk_kb", UNUSED },
        [PARAM_JS_OPTION] = { "q[", UNUSED }, /* a prefix: status() of rqlite-js sends q[useLeader] and the like */
#undef AT
};

static_assert(PARAM_COUNT <= 128, "a param_set has a bit for each");
static_assert(offsetof(params, given) == 0, "no bool has the offset 0");

enum { EPOCH_DIGITS = 16 };

uint32_t params_key_seconds(const params *p) {
        const int64_t second_ns = 1000000000, most_s = 24 * 3600;
        const int64_t seconds = p->key_timeout_ns / second_ns + (p->key_timeout_ns % second_ns > 0);
        return seconds <= 0 ? 0 : (uint32_t) (seconds < most_s ? seconds : most_s);
}

void params_use_read_default(params *p) {
        if (!p->read_default.is_set || p->transaction || p->has_as_of || p->has_branch)
                return;
        p->level = rq_bytes_text(read_level_name(p->read_default.level));
        if (!p->has_freshness) {
                p->freshness_ns = p->read_default.freshness_ns;
                p->has_freshness = p->freshness_ns > 0;
        }
}

const char *param_name(param_id id) { return table[id].name; }

bool params_is_off(const params *p, param_id flag) {
        rq_assert(table[flag].kind == FLAG);
        return params_has(p, flag) && !*(const bool *) (const void *) ((const char *) p + table[flag].value);
}

static param_id find_param(rq_bytes name) {
        param_id id = 0;
        while (id < PARAM_COUNT && !rq_bytes_equal(name, rq_bytes_text(table[id].name)))
                id++;
        return id == PARAM_COUNT && name.size > 2 && memcmp(name.data, "q[", 2) == 0 ? PARAM_JS_OPTION : id;
}

/* Complains as in: invalid URL escape "%zz". The escape is quoted as Go quotes a string. */
static void complain_escape(rq_bytes text, size_t at, char problem[static PARAMS_PROBLEM_BYTES]) {
        size_t used = (size_t) snprintf(problem, PARAMS_PROBLEM_BYTES, "invalid URL escape \"");
        for (size_t i = at; i < text.size && i < at + 3; i++) {
                uint8_t c = text.data[i];
                const char *form = c == '"' || c == '\\' ? "\\%c" : c >= ' ' && c < 0x7f ? "%c" : "\\x%02x";
                used += (size_t) snprintf(problem + used, PARAMS_PROBLEM_BYTES - used, form, c);
        }
        (void) snprintf(problem + used, PARAMS_PROBLEM_BYTES - used, "\"");
}

static bool agree(kind k, rq_bytes a, rq_bytes b) {
        return k == UNUSED || rq_bytes_equal(a, b) || (k == FLAG && field_flag(a) == field_flag(b));
}

static void take_pair(rq_bytes key, rq_bytes value, rq_bytes values[static PARAM_COUNT], params *out) {
        const param_id id = find_param(key);
        if (id == PARAM_COUNT) {
                if (out->unknown.data == NULL)
                        out->unknown = key;
        } else if (!params_has(out, id)) {
                out->given |= PARAM_BIT(id);
                values[id] = value;
        } else if (!agree(table[id].kind, values[id], value)) {
                out->repeated = table[id].name;
        }
}

/* Takes one "key=value", "key" or "". False: problem is set. */
static bool split_pair(char *pair, size_t size, rq_bytes values[static PARAM_COUNT], params *out,
                       char problem[static PARAMS_PROBLEM_BYTES]) {
        const char *equals = memchr(pair, '=', size);
        size_t key_size = equals != NULL ? (size_t) (equals - pair) : size;
        size_t value_at = equals != NULL ? key_size + 1 : size, value_size = size - value_at, bad;
        char *value = pair + value_at;

        if (size == 0)
                return true;
        rq_bytes raw = rq_bytes_of(pair, key_size);
        if (percent_decode(pair, &key_size, true, &bad)) {
                raw = rq_bytes_of(value, value_size);
                if (percent_decode(value, &value_size, true, &bad)) {
                        take_pair(rq_bytes_of(pair, key_size), rq_bytes_of(value, value_size), values, out);
                        return true;
                }
        }
        complain_escape(raw, bad, problem);
        return false;
}

/* Reads a decimal number with an optional sign. False: it isn't all of the text, or doesn't fit
 * int64. */
static bool read_integer(rq_bytes text, int64_t *ret_value) {
        size_t i = text.size > 0 && (text.data[0] == '-' || text.data[0] == '+');
        bool negative = i == 1 && text.data[0] == '-';
        int64_t value = 0;
        if (i == text.size)
                return false;
        for (; i < text.size; i++) {
                int digit = text.data[i] - '0';
                if (digit < 0 || digit > 9 || __builtin_mul_overflow(value, 10, &value) ||
                    (negative ? __builtin_sub_overflow(value, digit, &value)
                              : __builtin_add_overflow(value, digit, &value)))
                        return false;
        }
        *ret_value = value;
        return true;
}

/* Reads an index, or a token: sixteen hexadecimal digits and a point before an index. */
static bool read_index(rq_bytes text, params *out, int64_t *ret_index) {
        uint64_t epoch = 0;
        if (text.size > EPOCH_DIGITS && text.data[EPOCH_DIGITS] == '.') {
                for (size_t i = 0; i < EPOCH_DIGITS; i++) {
                        const char c = (char) text.data[i];
                        const bool is_digit = c >= '0' && c <= '9';
                        if (!is_digit && (c < 'a' || c > 'f'))
                                return false;
                        epoch = epoch << 4 | (uint64_t) (is_digit ? c - '0' : c - 'a' + 10);
                }
                out->min_epoch = epoch;
                out->has_min_epoch = true;
                text = rq_bytes_of(text.data + EPOCH_DIGITS + 1, text.size - EPOCH_DIGITS - 1);
        }
        return read_integer(text, ret_index) && *ret_index >= 0;
}

static bool read_value(const struct param *p, rq_bytes text, params *out, char problem[static PARAMS_PROBLEM_BYTES]) {
        char *base = (char *) out;
        int64_t number;

        if (p->present != 0)
                *(bool *) (void *) (base + p->present) = true;
        switch (p->kind) {
        case UNUSED:
                return true;
        case FLAG:
                *(bool *) (void *) (base + p->value) = field_flag(text) == FLAG_ON;
                if (field_flag(text) != FLAG_INVALID)
                        return true;
                (void) snprintf(problem, PARAMS_PROBLEM_BYTES, "%s must be true or false", p->name);
                return false;
        case FILLED:
                if (text.size == 0) {
                        (void) snprintf(problem, PARAMS_PROBLEM_BYTES, "%s is empty: give it a value, or omit it",
                                        p->name);
                        return false;
                }
                [[fallthrough]];
        case TEXT:
                *(rq_bytes *) (void *) (base + p->value) = text;
                return true;
        case DURATION:
                if (rq_duration_parse(text, (int64_t *) (void *) (base + p->value)) == RQ_OK)
                        return true;
                (void) snprintf(problem, PARAMS_PROBLEM_BYTES, "%s is not a valid duration", p->name);
                return false;
        case INTEGER:
        case INDEX:
                if (p->kind == INTEGER ? read_integer(text, &number) : read_index(text, out, &number)) {
                        *(int64_t *) (void *) (base + p->value) = number;
                        return true;
                }
                (void) snprintf(problem, PARAMS_PROBLEM_BYTES, "%s is not a valid integer", p->name);
                return false;
        }
        return false;
}

rq_err params_parse(char *query, size_t size, params *ret_params, char problem[static PARAMS_PROBLEM_BYTES]) {
        params out = {0};
        rq_bytes values[PARAM_COUNT];
        bool good = true;

        if (size == 0) {
                *ret_params = out;
                return RQ_OK;
        }
        for (size_t at = 0; at < size;) {
                char *pair = query + at;
                const char *end = memchr(pair, '&', size - at);
                size_t pair_size = end != NULL ? (size_t) (end - pair) : size - at;
                at += pair_size + 1;
                /* A semicolon is complained of before any bad escape, and the first bad escape
                 * before later ones. */
                if (memchr(pair, ';', pair_size) != NULL) {
                        (void) snprintf(problem, PARAMS_PROBLEM_BYTES, "invalid semicolon separator in query");
                        return RQ_EINVAL;
                }
                char ignored[PARAMS_PROBLEM_BYTES];
                good &= split_pair(pair, pair_size, values, &out, good ? problem : ignored);
        }
        if (!good)
                return RQ_EINVAL;

        if (params_has(&out, PARAM_FRESHNESS_STRICT) && field_flag(values[PARAM_FRESHNESS_STRICT]) != FLAG_OFF &&
            !params_has(&out, PARAM_FRESHNESS)) {
                (void) snprintf(problem, PARAMS_PROBLEM_BYTES, "freshness_strict requires freshness");
                return RQ_EINVAL;
        }
        for (param_set rest = out.given; rest != 0; rest &= rest - 1)
                if (!read_value(&table[param_set_first(rest)], values[param_set_first(rest)], &out, problem))
                        return RQ_EINVAL;
        if (out.has_q && out.q.size == 0) {
                (void) snprintf(problem, PARAMS_PROBLEM_BYTES, "query parameter not set");
                return RQ_EINVAL;
        }
        *ret_params = out;
        return RQ_OK;
}
