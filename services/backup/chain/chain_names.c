#include "chain/chain_names.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define BASE_FORMAT    "%s-%020" PRIu64 "-%" PRIu64 "-%s"
#define SEGMENT_FORMAT "%s-%020" PRIu64 "-%020" PRIu64 "-%" PRIu64

enum { NAME_BYTES_MAX = 192, SECOND_US = 1000000 };

char *chain_time(uint64_t clock_us, char text[static CHAIN_TIME_BYTES]) {
        const time_t seconds = (time_t) (clock_us / SECOND_US);
        struct tm tm = {0};
        (void) gmtime_r(&seconds, &tm);
        const size_t size = strftime(text, CHAIN_TIME_BYTES, "%Y%m%dT%H%M%S", &tm);
        (void) snprintf(text + size, CHAIN_TIME_BYTES - size, ".%06u", (unsigned) (clock_us % SECOND_US));
        return text;
}

uint64_t chain_time_us(const char *text) {
        struct tm tm = {0};
        const char *fraction = strptime(text, "%Y%m%dT%H%M%S.", &tm);
        const time_t seconds = fraction != NULL ? timegm(&tm) : -1;
        return seconds >= 0 ? (uint64_t) seconds * SECOND_US + strtoull(fraction, NULL, 10) : 0;
}

uint64_t chain_date_us(const chain_name *name) {
        const uint64_t time_us = chain_time_us(name->time);
        return name->stored_us != 0 && name->stored_us < time_us ? name->stored_us : time_us;
}

/* The NUL isn't counted: more may follow in its place. */
static rq_err ended(rq_err r, rq_buf *out) {
        if (r >= 0)
                r = rq_buf_append(out, "", 1);
        if (r >= 0)
                out->size--;
        return r;
}

rq_err chain_base_prefix(const char *key, rq_buf *out) {
        return ended(rq_buf_printf(out, "%s.continuous/base/", key), out);
}

rq_err chain_segment_prefix(const char *key, const char *chain, const char *time, rq_buf *out) {
        return ended(rq_buf_printf(out, "%s.continuous/log/%s/%s", key, chain, time), out);
}

rq_err chain_base_key(const char *key, const chain_name *name, rq_buf *out) {
        const rq_err r = chain_base_prefix(key, out);
        if (r < 0)
                return r;
        return ended(rq_buf_printf(out, BASE_FORMAT, name->time, name->last, name->term, name->chain), out);
}

rq_err chain_segment_key(const char *key, const chain_name *name, rq_buf *out) {
        const rq_err r = chain_segment_prefix(key, name->chain, "", out);
        return r < 0 ? r
                     : ended(rq_buf_printf(out, SEGMENT_FORMAT, name->time, name->first, name->last, name->term), out);
}

static const char *last_part(const char *key) {
        const char *slash = strrchr(key, '/');
        return slash != NULL ? slash + 1 : key;
}

static bool is_chain(const char *text) {
        const size_t size = strlen(text);
        return strcspn(text, ".") == RQ_UUID_TEXT_BYTES - 1 &&
               (size == RQ_UUID_TEXT_BYTES - 1 || size == CHAIN_ID_BYTES - 2);
}

/* A parsed name must print as the same text: nothing else is one of our names. */
bool chain_parse_base(const char *object_key, chain_name *ret_name) {
        const char *part = last_part(object_key);
        char again[NAME_BYTES_MAX];
        chain_name n = {0};
        if (sscanf(part, "%22[0-9T.]-%20" SCNu64 "-%20" SCNu64 "-%51[0-9a-f.-]", n.time, &n.last, &n.term,
                   n.chain) != 4)
                return false;
        n.first = n.last;
        (void) snprintf(again, sizeof again, BASE_FORMAT, n.time, n.last, n.term, n.chain);
        if (strcmp(again, part) != 0 || strlen(n.time) != CHAIN_TIME_BYTES - 1 ||
            !is_chain(n.chain))
                return false;
        *ret_name = n;
        return true;
}

bool chain_parse_segment(const char *object_key, chain_name *ret_name) {
        const char *part = last_part(object_key);
        char again[NAME_BYTES_MAX];
        chain_name n = {0};
        if (sscanf(part, "%22[0-9T.]-%20" SCNu64 "-%20" SCNu64 "-%20" SCNu64, n.time, &n.first, &n.last, &n.term) != 4)
                return false;
        (void) snprintf(again, sizeof again, SEGMENT_FORMAT, n.time, n.first, n.last, n.term);
        if (strcmp(again, part) != 0 || strlen(n.time) != CHAIN_TIME_BYTES - 1 || n.first == 0 || n.last < n.first)
                return false;
        *ret_name = n;
        return true;
}
