#include "core/param_check.h"

#include <stdio.h>

#include "base/edit_distance.h"
#include "server/fields.h"

enum { SHOWN_BYTES_MAX = 32, ESCAPED_BYTES = 3 * SHOWN_BYTES_MAX + 4 };

static bool is_letter(uint8_t c) { return (c | 0x20) >= 'a' && (c | 0x20) <= 'z'; }

/* Percent-encodes the client's text, so that it is safe in a header, in JSON and in the log. */
static const char *escape(rq_bytes text, char out[static ESCAPED_BYTES]) {
        size_t used = 0;
        for (size_t i = 0; i < text.size && i < SHOWN_BYTES_MAX; i++) {
                const uint8_t c = text.data[i];
                if (is_letter(c) || (c >= '0' && c <= '9') || c == '_' || c == '-' || c == '.')
                        out[used++] = (char) c;
                else
                        used += (size_t) snprintf(out + used, ESCAPED_BYTES - used, "%%%02X", c);
        }
        (void) snprintf(out + used, ESCAPED_BYTES - used, "%s", text.size > SHOWN_BYTES_MAX ? "..." : "");
        return out;
}

/* Finds the known word that is closest to a mistyped one. */
typedef struct suggestion {
        uint8_t lower[RQ_EDIT_WORD_BYTES_MAX];
        size_t size, distance;
        const char *best; /* NULL: no word is close */
} suggestion;

static suggestion suggestion_for(rq_bytes word) {
        suggestion s = { .size = word.size <= RQ_EDIT_WORD_BYTES_MAX ? word.size : 0 };
        for (size_t i = 0; i < s.size; i++)
                s.lower[i] = is_letter(word.data[i]) ? (uint8_t) (word.data[i] | 0x20) : word.data[i];
        return s;
}

static void consider(suggestion *s, const char *known) {
        const rq_bytes word = rq_bytes_of(s->lower, s->size), meant = rq_bytes_text(known);
        size_t distance = 1;
        const bool is_close = rq_is_swap(word, meant) || rq_is_mistyped(word, meant, &distance);
        if (is_close && distance < word.size && (s->best == NULL || distance < s->distance)) {
                s->best = known;
                s->distance = distance;
        }
}

static bool means_database(rq_bytes key) {
        static const char *const keys[] = { "database", "database_name", "databasename", "db", "db_name", "dbname",
                                            "namespace", "x-namespace", "ns" };
        for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
                if (field_equals_ignoring_case(key, rq_bytes_text(keys[i])))
                        return true;
        return false;
}

static void explain_unknown(rq_bytes key, param_set taken, char problem[static PARAMS_PROBLEM_BYTES]) {
        char shown[ESCAPED_BYTES], hint[48] = "";
        suggestion s = suggestion_for(key);
        for (; taken != 0; taken &= taken - 1)
                consider(&s, param_name(param_set_first(taken)));
        if (means_database(key) && (s.best == NULL || strcmp(s.best, "databases") != 0))
                (void) snprintf(hint, sizeof hint, "; use the base URL /databases/NAME/");
        else if (s.best != NULL)
                (void) snprintf(hint, sizeof hint, "; did you mean '%s'?", s.best);
        (void) snprintf(problem, PARAMS_PROBLEM_BYTES, "unknown parameter '%s'%s", escape(key, shown), hint);
}

static bool is_level(rq_bytes text) {
        return field_equals_ignoring_case(text, rq_bytes_text(read_level_name(read_level_of(text))));
}

static bool is_version(rq_bytes text) { return text.size == 1 && (text.data[0] == '1' || text.data[0] == '2'); }

static void explain_value(const char *name, rq_bytes value, const char *choices,
                          char problem[static PARAMS_PROBLEM_BYTES]) {
        char shown[ESCAPED_BYTES];
        (void) snprintf(problem, PARAMS_PROBLEM_BYTES, "unknown value '%s' of parameter '%s'; use %s",
                        escape(value, shown), name, choices);
}

/* Without `table`, a load reads SQL or replaces the database. */
static param_set lacking_table(const params *p, param_set taken) {
        constexpr param_set of_rows = PARAM_BIT(PARAM_SEPARATOR) | PARAM_BIT(PARAM_HEADER) | PARAM_BIT(PARAM_DECIMAL) |
                                      PARAM_BIT(PARAM_NUMBERS) | PARAM_BIT(PARAM_ESCAPE) | PARAM_BIT(PARAM_NULL) |
                                      PARAM_BIT(PARAM_ON_ERROR) | PARAM_BIT(PARAM_ASK);
        return (taken & ~p->given & PARAM_BIT(PARAM_TABLE)) != 0 ? p->given & of_rows : 0;
}

bool params_check(const params *p, param_set taken, char problem[static PARAMS_PROBLEM_BYTES]) {
        const param_set other = p->given & ~taken;
        if (taken == PARAM_ANY)
                return true;
        if (p->unknown.data != NULL)
                explain_unknown(p->unknown, taken, problem);
        else if (other != 0)
                (void) snprintf(problem, PARAMS_PROBLEM_BYTES, "this request does not take the parameter '%s'%s",
                                param_name(param_set_first(other)),
                                param_set_first(other) == PARAM_DATABASES
                                        ? "; use the base URL /databases/NAME/, or /changes?databases=PATTERN" : "");
        else if (p->repeated != NULL)
                (void) snprintf(problem, PARAMS_PROBLEM_BYTES, "parameter '%s' has several values; give it once",
                                p->repeated);
        else if (p->level.size > 0 && !is_level(p->level))
                explain_value("level", p->level, "none, weak, linearizable, strong or auto", problem);
        else if (p->ver.size > 0 && !is_version(p->ver))
                explain_value("ver", p->ver, "1 or 2", problem);
        else if (lacking_table(p, taken) != 0)
                (void) snprintf(problem, PARAMS_PROBLEM_BYTES,
                                "parameter '%s' applies only to rows of CSV or JSON: add table=NAME, or omit it",
                                param_name(param_set_first(lacking_table(p, taken))));
        else
                return true;
        return false;
}
