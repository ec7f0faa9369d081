#include "database/regexp.h"

#include <pcre2.h>
#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "database/sql_watch.h"

/* Charges the running statement. Returns the steps that the progress handler has yet to see. */
extern unsigned long long rq_sqlite_add_steps(unsigned long long steps);

/* The outcome of a write depends on all of these. */
enum {
        PATTERN_BYTES_MAX       = 8192,
        STEPS_MAX               = 50 * 1000 * 1000, /* without a call of the progress handler: about a second */
        BACKTRACK_BYTES_MAX     = 16 * 1024 * 1024,
        FRAME_BYTES             = 144, /* of one backtracking point, */
        GROUP_BYTES             = 16,  /* plus this for each capture group */
        REPEAT_MAX              = 65535,
        STEPS_PER_PATTERN_BYTE  = 8,
        STEPS_PER_UNICODE_RANGE = 200 * 1000, /* PCRE2 looks up the other case of each character */
        STEPS_PER_REPETITION    = 16,         /* PCRE2 compiles a copy of the group for each */
        CHARACTERS_PER_STEP     = 4,
        CLASS_BYTES_PER_STEP    = 16,
};

enum { WORK_PER_STEP = 4 };

typedef struct regexp {
        pcre2_general_context *memory;
        pcre2_code *code;
        pcre2_match_context *limits;
        bool is_legacy;       /* read once, because PCRE2's two passes over a pattern must agree */
        bool is_affected;     /* is_legacy has made a difference */
        uint32_t groups, lookbehind, last_backreference;
        uint64_t widest_item; /* in bytes of the pattern: a large class is slow for each character */
        const char *pattern;  /* borrowed during a call */
        size_t offset;        /* in the pattern, of the current item */
        size_t position;      /* in the text, at the previous callout */
        uint16_t repeats[];   /* by offset in the pattern: the n of that item's {n} or {n,m}; 0: not inspected */
} regexp;

static const char unsupported[] = "recursion, \\X and (*...) are not supported";

static const char rules_name[] = "rq:regexp rules";

int regexp_set_rules(sqlite3 *db, regexp_rules *rules) { return sqlite3_set_clientdata(db, rules_name, rules, NULL); }
regexp_rules *regexp_rules_of(sqlite3 *db) { return sqlite3_get_clientdata(db, rules_name); }

int regexp_keep_legacy(sqlite3 *db) {
        regexp_rules *rules = sqlite3_malloc64(sizeof *rules);
        if (rules == NULL)
                return SQLITE_NOMEM;
        *rules = (regexp_rules) { .is_legacy = true };
        return sqlite3_set_clientdata(db, rules_name, rules, sqlite3_free);
}

int rq_pcre2_corrects_class(void *compiling) {
        regexp *re = compiling;
        re->is_affected = true;
        return !re->is_legacy;
}

static void *allocate(size_t size, void *unused) {
        (void) unused;
        return sqlite3_malloc64(size);
}

static void release(void *memory, void *unused) {
        (void) unused;
        sqlite3_free(memory);
}

static void regexp_free(void *arg) {
        regexp *re = arg;
        pcre2_match_context_free(re->limits);
        pcre2_code_free(re->code);
        pcre2_general_context_free(re->memory);
        sqlite3_free(re);
}

static bool charge(uint64_t steps) {
        return rq_sqlite_add_steps(steps) <= STEPS_MAX && !rq_sqlite_stops((unsigned) steps * WORK_PER_STEP);
}

static void fail_too_complex(sqlite3_context *context) {
        sqlite3_result_error(context, "REGEXP pattern too complex: avoid nested repetition, anchor the pattern, or "
                                      "match a shorter text", -1);
}

static void fail_pattern(sqlite3_context *context, size_t offset, const char *cause) {
        char text[256];
        (void) snprintf(text, sizeof text, "invalid REGEXP pattern at offset %zu: %s", offset, cause);
        sqlite3_result_error(context, text, -1);
}

/* --- matching --------------------------------------------------------------------- */

static bool is_digit(char c) { return c >= '0' && c <= '9'; }

/* The callouts can't measure the work of these constructs. */
static bool is_unsupported(const char *item) {
        static const char *const starts[] = { "\\X", "\\g<", "\\g'", "(*", "(?R", "(?&", "(?P>", "(?+" };
        for (size_t i = 0; i < sizeof starts / sizeof starts[0]; i++)
                if (strncmp(item, starts[i], strlen(starts[i])) == 0)
                        return true;
        return strncmp(item, "(?", 2) == 0 && is_digit(item[item[2] == '-' ? 3 : 2]);
}

/* The largest number that follows a brace, or 1. It may be too large: not every brace begins a quantifier. */
static uint16_t repeats_of(const char *item, size_t size) {
        unsigned largest = 1;
        for (size_t i = 0; i < size; i++) {
                unsigned number = 0;
                if (item[i] != '{' || (i >= 2 && item[i - 2] == '\\' && item[i - 1] == 'x' && item[0] == '['))
                        continue;
                for (const char *p = item + i + 1 + strspn(item + i + 1, " \t"); is_digit(*p) && number < REPEAT_MAX;)
                        number = number * 10 + (unsigned) (*p++ - '0');
                largest = number > largest ? number : largest;
        }
        return (uint16_t) (largest < REPEAT_MAX ? largest : REPEAT_MAX);
}

/* An item is inspected when a match first reaches it: pcre2_callout_enumerate() of PCRE2 10.46 can loop forever on a
 * pattern with a Unicode class. False: it is unsupported. */
static bool inspect(regexp *re, size_t offset, size_t size) {
        if (size > 1 && is_unsupported(re->pattern + offset))
                return false;
        re->repeats[offset] = repeats_of(re->pattern + offset, size);
        if (size > re->widest_item)
                re->widest_item = size;
        return true;
}

static uint64_t longest_capture(const pcre2_callout_block *b) {
        uint64_t longest = 0;
        for (size_t i = 1; i < b->capture_top; i++) {
                const size_t begin = b->offset_vector[2 * i], end = b->offset_vector[2 * i + 1];
                if (end > begin && end - begin > longest)
                        longest = end - begin;
        }
        return longest;
}

/* Runs before each item of the pattern. Charges for the text that the previous item has consumed, and for what this
 * one may read before it fails. */
static int on_callout(pcre2_callout_block *b, void *arg) {
        regexp *re = arg;
        const size_t at = b->current_position, left = b->subject_length - at;
        re->offset = b->pattern_position;
        if (re->repeats[re->offset] == 0 && !inspect(re, re->offset, b->next_item_length))
                return PCRE2_ERROR_BADOPTION;
        uint64_t ahead = re->repeats[re->offset];
        if (re->last_backreference > 0)
                ahead *= longest_capture(b) + 1;
        const uint64_t characters = (at > re->position ? at - re->position : re->position - at) +
                                    (ahead < left ? ahead : left) + re->lookbehind + re->groups;
        re->position = at;
        return charge((1 + characters / CHARACTERS_PER_STEP) * (1 + re->widest_item / CLASS_BYTES_PER_STEP))
                       ? 0 : PCRE2_ERROR_CALLOUT;
}

static void match(sqlite3_context *context, regexp *re, rq_bytes pattern, rq_bytes text) {
        pcre2_match_data *data = pcre2_match_data_create(1, re->memory);
        int code = data == NULL ? PCRE2_ERROR_NOMEMORY : PCRE2_ERROR_CALLOUT;
        re->pattern = (const char *) pattern.data;
        re->position = 0;
        if (data != NULL && charge(text.size / CLASS_BYTES_PER_STEP))
                code = pcre2_match(re->code, text.data, text.size, 0, 0, data, re->limits);
        pcre2_match_data_free(data);
        if (code >= 0 || code == PCRE2_ERROR_NOMATCH)
                sqlite3_result_int(context, code >= 0);
        else if (code == PCRE2_ERROR_NOMEMORY)
                sqlite3_result_error_nomem(context);
        else if (code == PCRE2_ERROR_BADOPTION)
                fail_pattern(context, re->offset, unsupported);
        else if (code <= PCRE2_ERROR_UTF8_ERR1 && code >= PCRE2_ERROR_UTF8_ERR21)
                sqlite3_result_error(context, "REGEXP: the text is not valid UTF-8; use hex() for binary data", -1);
        else
                fail_too_complex(context);
}

/* --- compiling -------------------------------------------------------------------- */

static uint64_t steps_to_compile(rq_bytes pattern) {
        const uint8_t *p = pattern.data;
        uint64_t steps = pattern.size * STEPS_PER_PATTERN_BYTE;
        bool may_ignore_case = false;
        for (size_t i = 0; i < pattern.size; i++) {
                const char *next = (const char *) p + i + 1;
                if (p[i] == '(' && next[0] == '?')
                        may_ignore_case |= next[1 + strspn(next + 1, "^amnrsxDJPSTUW")] == 'i';
                if (p[i] == ')' && next[0] == '{')
                        steps += (uint64_t) repeats_of(next, 1) * STEPS_PER_REPETITION;
                if (may_ignore_case && p[i] == '-' &&
                    (p[i + 1] >= 0xe0 || p[i + 1] <= ' ' || (next[0] == '\\' && strchr("-.dsw", next[1]) == NULL)))
                        steps += STEPS_PER_UNICODE_RANGE;
        }
        return steps;
}

static void set_limits(regexp *re) {
        (void) pcre2_pattern_info(re->code, PCRE2_INFO_CAPTURECOUNT, &re->groups);
        (void) pcre2_pattern_info(re->code, PCRE2_INFO_MAXLOOKBEHIND, &re->lookbehind);
        (void) pcre2_pattern_info(re->code, PCRE2_INFO_BACKREFMAX, &re->last_backreference);
        (void) pcre2_set_callout(re->limits, on_callout, re);
        (void) pcre2_set_match_limit(re->limits, STEPS_MAX);
        /* Unlike PCRE2's heap limit, this doesn't depend on the platform's sizes. */
        (void) pcre2_set_depth_limit(re->limits, BACKTRACK_BYTES_MAX / (FRAME_BYTES + GROUP_BYTES * re->groups));
}

/* pattern: followed by a NUL. False: the context has the error. */
static bool compile_into(regexp *re, sqlite3_context *context, rq_bytes pattern) {
        const uint32_t options = PCRE2_UTF | PCRE2_UCP | PCRE2_NEVER_BACKSLASH_C | PCRE2_AUTO_CALLOUT;
        size_t offset = 0;
        int code = PCRE2_ERROR_HEAP_FAILED;
        uint8_t cause[160];
        regexp_rules *rules = regexp_rules_of(sqlite3_context_db_handle(context));
        re->is_legacy = rules != NULL && atomic_load(&rules->is_legacy);
        re->memory = pcre2_general_context_create(allocate, release, re);
        re->limits = pcre2_match_context_create(re->memory);
        pcre2_compile_context *compiler = pcre2_compile_context_create(re->memory);
        if (re->memory != NULL && re->limits != NULL && compiler != NULL)
                re->code = pcre2_compile(pattern.data, pattern.size, options, &code, &offset, compiler);
        pcre2_compile_context_free(compiler);
        if (re->is_affected && rules != NULL)
                atomic_store(&rules->saw_affected, true);
        if (re->code == NULL && code == PCRE2_ERROR_HEAP_FAILED) {
                sqlite3_result_error_nomem(context);
        } else if (re->code == NULL) {
                (void) pcre2_get_error_message(code, cause, sizeof cause);
                fail_pattern(context, offset, (const char *) cause);
        } else if (is_unsupported((const char *) pattern.data)) { /* a leading (*OPTION) has no callout */
                fail_pattern(context, 0, unsupported);
        } else {
                set_limits(re);
                return true;
        }
        return false;
}

/* NULL: the context has the error. */
static regexp *compile(sqlite3_context *context, rq_bytes pattern) {
        if (pattern.size > PATTERN_BYTES_MAX) {
                fail_pattern(context, PATTERN_BYTES_MAX, "the pattern is too long");
                return NULL;
        }
        if (!charge(steps_to_compile(pattern))) {
                fail_too_complex(context);
                return NULL;
        }
        const size_t size = sizeof(regexp) + (pattern.size + 1) * sizeof(uint16_t);
        regexp *re = sqlite3_malloc64(size);
        if (re == NULL) {
                sqlite3_result_error_nomem(context);
                return NULL;
        }
        if (compile_into(memset(re, 0, size), context, pattern))
                return re;
        regexp_free(re);
        return NULL;
}

/* --- SQL -------------------------------------------------------------------------- */

static rq_bytes text_of(sqlite3_value *value) {
        const uint8_t *data = sqlite3_value_text(value);
        return rq_bytes_of(data, (size_t) sqlite3_value_bytes(value));
}

/* NULL is treated as in Turso, whose indexes may hold these results. */
static void call(sqlite3_context *context, sqlite3_value **values, int pattern_at) {
        if (sqlite3_value_type(values[1 - pattern_at]) == SQLITE_NULL) {
                sqlite3_result_int(context, 0);
                return;
        }
        if (sqlite3_value_type(values[pattern_at]) == SQLITE_NULL) {
                sqlite3_result_error(context, "the REGEXP pattern is NULL", -1);
                return;
        }
        const rq_bytes pattern = text_of(values[pattern_at]), text = text_of(values[1 - pattern_at]);
        if (pattern.data == NULL || text.data == NULL) {
                sqlite3_result_error_nomem(context);
                return;
        }
        regexp *cached = sqlite3_get_auxdata(context, pattern_at);
        regexp *re = cached != NULL ? cached : compile(context, pattern);
        if (re != NULL)
                match(context, re, pattern, text);
        if (re != cached)
                sqlite3_set_auxdata(context, pattern_at, re, regexp_free);
}

void regexp_operator(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        call(context, values, 0);
}

void regexp_like(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        call(context, values, 1);
}
