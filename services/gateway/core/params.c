#include "core/params.h"

#include <stdio.h>
#include <strings.h>

#include "base/duration.h"
#include "core/database_path.h"
#include "core/percent.h"
#include "server/fields.h"

typedef enum kind { FLAG, TEXT, DURATION, INTEGER, INDEX } kind;

/* The parameters, in the order in which complaints are made, which is rqlite's. `present`: the
 * offset of a bool, or -1. */
static const struct param {
        const char *name;
        kind kind;
        int value, present;
} table[] = {
#define FIELD(name) (int) offsetof(params, name)
        { "timeout", DURATION, FIELD(timeout_ns), FIELD(has_timeout) },
        { "freshness", DURATION, FIELD(freshness_ns), FIELD(has_freshness) },
        { "db_timeout", DURATION, FIELD(db_timeout_ns), -1 },
        { "linearizable_timeout", DURATION, FIELD(linearizable_timeout_ns), FIELD(has_linearizable_timeout) },
        { "key_timeout", DURATION, FIELD(key_timeout_ns), -1 },
        { "retries", INTEGER, FIELD(retries), -1 },
        { "trailing_logs", INTEGER, FIELD(trailing_logs), -1 },
        { "min_index", INDEX, FIELD(min_index), -1 },
        { "q", TEXT, FIELD(q), FIELD(has_q) },
        { "level", TEXT, FIELD(level), -1 },
        { "key", TEXT, FIELD(key), FIELD(has_key) },
        { "ver", TEXT, FIELD(ver), -1 },
        { "session", TEXT, FIELD(session), FIELD(has_session) },
        { "fmt", TEXT, FIELD(fmt), -1 },
        { "tables", TEXT, FIELD(tables), -1 },
        { "databases", TEXT, FIELD(databases), FIELD(has_databases) },
        { "encoding", TEXT, FIELD(encoding), -1 },
        { "table", TEXT, FIELD(table), -1 },
        { "separator", TEXT, FIELD(separator), -1 },
        { "header", TEXT, FIELD(header), -1 },
        { "decimal", TEXT, FIELD(decimal), -1 },
        { "numbers", TEXT, FIELD(numbers), -1 },
        { "escape", TEXT, FIELD(escape), -1 },
        { "null", TEXT, FIELD(null), FIELD(has_null) },
        { "on-error", TEXT, FIELD(on_error), -1 },
        { "ask", TEXT, FIELD(ask), -1 },
        { "preview", TEXT, FIELD(preview), -1 },
        { "for", TEXT, FIELD(reader), -1 },
        { "from", TEXT, FIELD(from), -1 },
        { "to", TEXT, FIELD(to), -1 },
        { "as_of", TEXT, FIELD(as_of), FIELD(has_as_of) },
        { "branch", TEXT, FIELD(branch), FIELD(has_branch) },
        { "once", FLAG, FIELD(once), -1 },
        { "row_ids_only", FLAG, FIELD(row_ids_only), -1 },
        { "pretty", FLAG, FIELD(pretty), -1 },
        { "timings", FLAG, FIELD(timings), -1 },
        { "transaction", FLAG, FIELD(transaction), -1 },
        { "associative", FLAG, FIELD(associative), -1 },
        { "blob_array", FLAG, FIELD(blob_array), -1 },
        { "typed", FLAG, FIELD(typed), -1 },
        { "qualify_columns", FLAG, FIELD(qualify_columns), -1 },
        { "raft_index", FLAG, FIELD(raft_index), -1 },
        { "token", FLAG, FIELD(token), -1 },
        { "freshness_strict", FLAG, FIELD(freshness_strict), -1 },
        { "noleader", FLAG, FIELD(noleader), -1 },
        { "local", FLAG, FIELD(local), -1 },
        { "noprobe", FLAG, FIELD(noprobe), -1 },
        { "queue", FLAG, FIELD(queue), -1 },
        { "wait", FLAG, FIELD(wait), -1 },
        { "write", FLAG, FIELD(write), -1 },
        { "concurrent", FLAG, FIELD(concurrent), -1 },
        { "exclusive", FLAG, FIELD(exclusive), -1 },
        { "force", FLAG, FIELD(force), -1 },
        { "redirect", FLAG, FIELD(redirect), -1 },
        { "sync", FLAG, FIELD(sync), -1 },
        { "nonvoters", FLAG, FIELD(nonvoters), -1 },
        { "vacuum", FLAG, FIELD(vacuum), -1 },
        { "compress", FLAG, FIELD(compress), -1 },
        { "only", FLAG, FIELD(only), -1 },
        { "strict", FLAG, FIELD(strict), -1 },
        { "plan", FLAG, FIELD(plan), -1 },
        { "complete", FLAG, FIELD(complete), -1 },
        { "preserve_row_ids", TEXT, FIELD(preserve_row_ids), -1 },
        { "mirror", TEXT, FIELD(mirror), -1 },
#undef FIELD
};

enum { EPOCH_DIGITS = 16, TABLE_COUNT = sizeof table / sizeof table[0] };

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

const char *params_name_at(size_t index) { return index < TABLE_COUNT ? table[index].name : NULL; }

const char *params_find_other(const params *p, const char *const *names) {
        for (uint64_t rest = p->given; rest != 0; rest &= rest - 1) {
                const char *given = table[__builtin_ctzll(rest)].name, *const *name = names;
                while (*name != NULL && strcmp(*name, given) != 0)
                        name++;
                if (*name == NULL)
                        return given;
        }
        return NULL;
}

bool params_key_means_database(rq_bytes key) {
        static const char *const keys[] = { "database", "database_name", "database-name", "databasename", "db",
                                            "db_name", "db-name", "dbname", "namespace", "x-namespace", "ns" };
        for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
                if (field_equals_ignoring_case(key, rq_bytes_text(keys[i])))
                        return true;
        return false;
}

static size_t find_param(rq_bytes name) {
        size_t i = 0;
        while (i < TABLE_COUNT && !rq_bytes_equal(name, rq_bytes_text(table[i].name)))
                i++;
        return i;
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

static void take_pair(rq_bytes key, rq_bytes value, rq_bytes values[static TABLE_COUNT], uint64_t *seen, params *out) {
        const size_t i = find_param(key);
        if (i == TABLE_COUNT) {
                if (out->unknown_count < PARAMS_UNKNOWN_MAX) {
                        out->unknown_values[out->unknown_count] = value;
                        out->unknown[out->unknown_count++] = key;
                }
                if (value.size > 0 && params_key_means_database(key) && !database_name_is_default(value) &&
                    (out->misplaced_name.size == 0 || !rq_bytes_equal(value, rq_bytes_text("main"))))
                        out->misplaced_name = value;
        } else if ((*seen & UINT64_C(1) << i) == 0) {
                *seen |= UINT64_C(1) << i;
                values[i] = value;
        } else if (table[i].kind != FLAG && !rq_bytes_equal(values[i], value)) {
                out->repeated = table[i].name;
        }
}

/* Takes one "key=value", "key" or "". False: problem is set. */
static bool split_pair(char *pair, size_t size, rq_bytes values[static TABLE_COUNT], uint64_t *seen, params *out,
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
                        take_pair(rq_bytes_of(pair, key_size), rq_bytes_of(value, value_size), values, seen, out);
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

/* Other flags are not checked: rqlite's JDBC driver sends wait=false and freshness_strict=false with each request. */
static bool changes_a_write(const struct param *flag) {
        return flag->value == (int) offsetof(params, transaction) || flag->value == (int) offsetof(params, queue) ||
               flag->value == (int) offsetof(params, write) || flag->value == (int) offsetof(params, concurrent) ||
               flag->value == (int) offsetof(params, exclusive) || flag->value == (int) offsetof(params, force);
}

static bool means_off(rq_bytes text) {
        static const char *const words[] = { "false", "0", "no", "off" };
        for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
                if (text.size == strlen(words[i]) && strncasecmp((const char *) text.data, words[i], text.size) == 0)
                        return true;
        return false;
}

static bool read_value(const struct param *p, rq_bytes text, params *out, char problem[static PARAMS_PROBLEM_BYTES]) {
        char *base = (char *) out;
        int64_t number;

        if (p->present >= 0)
                *(bool *) (void *) (base + p->present) = true;
        switch (p->kind) {
        case FLAG:
                if (changes_a_write(p) && means_off(text))
                        out->denied_flag = p->name;
                *(bool *) (void *) (base + p->value) = true;
                return true;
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

static bool is_given(uint64_t seen, size_t offset) {
        while (seen != 0 && table[__builtin_ctzll(seen)].value != (int) offset)
                seen &= seen - 1;
        return seen != 0;
}

rq_err params_parse(char *query, size_t size, params *ret_params, char problem[static PARAMS_PROBLEM_BYTES]) {
        params out = {0};
        rq_bytes values[TABLE_COUNT];
        uint64_t seen = 0;
        bool good = true;

        if (size == 0) {
                *ret_params = out;
                return RQ_OK;
        }
        _Static_assert(TABLE_COUNT <= 64, "seen has a bit for each");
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
                good &= split_pair(pair, pair_size, values, &seen, &out, good ? problem : ignored);
        }
        if (!good)
                return RQ_EINVAL;

        if (is_given(seen, offsetof(params, freshness_strict)) && !is_given(seen, offsetof(params, freshness_ns))) {
                (void) snprintf(problem, PARAMS_PROBLEM_BYTES, "freshness_strict requires freshness");
                return RQ_EINVAL;
        }
        for (out.given = seen; seen != 0; seen &= seen - 1)
                if (!read_value(&table[__builtin_ctzll(seen)], values[__builtin_ctzll(seen)], &out, problem))
                        return RQ_EINVAL;
        if (out.has_q && out.q.size == 0) {
                (void) snprintf(problem, PARAMS_PROBLEM_BYTES, "query parameter not set");
                return RQ_EINVAL;
        }
        *ret_params = out;
        return RQ_OK;
}
