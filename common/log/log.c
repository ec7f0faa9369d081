#include <stddef.h>

#include "log/log.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "log/log_fields.h"
#include "log/log_flood.h"
#include "log/log_journal.h"
#include "log/log_offer.h"
#include "log/log_sink.h"

enum {
        /* PIPE_BUF: one write(2) of that many bytes is not torn apart by those
         * of the sibling services that share the pipe. */
        LINE_BYTES_MAX    = 4096,
        MESSAGE_BYTES_MAX = 3072,
        FIELDS_MAX        = 24,
        TAIL_BYTES        = 8, /* kept free for what closes a line */
        NODE_BYTES_MAX    = 320,
};

static struct {
        const char *program;
        rq_log_format format;
        _Atomic int level; /* may change while other threads log */
        bool to_journal;
        char node_field[NODE_BYTES_MAX]; /* "RQ_NODE=n1"; "": not known */
        pthread_mutex_t flood_mutex;
        log_flood flood;
        pthread_mutex_t sink_mutex;
        log_sink sink;
        log_journal journal;
} log_state = { .program = "rq",
                .format = RQ_LOG_PLAIN,
                .level = LOG_INFO,
                .flood_mutex = PTHREAD_MUTEX_INITIALIZER,
                .sink_mutex = PTHREAD_MUTEX_INITIALIZER,
                .sink = { .fd = STDERR_FILENO },
                .journal = { .path = LOG_JOURNAL_SOCKET, .fd = -1 } };

/* Whether standard error is the journal. JOURNAL_STREAM is device:inode of the stream that systemd
 * connected; stderr may have been redirected since (systemd.exec(5)). */
static bool stderr_is_journal(void) {
        const char *stream = getenv("JOURNAL_STREAM");
        unsigned long long device, inode;
        struct stat st;
        char rest;
        if (stream == NULL || sscanf(stream, "%llu:%llu%c", &device, &inode, &rest) != 2)
                return false;
        if (fstat(STDERR_FILENO, &st) < 0 || st.st_dev != device || st.st_ino != inode)
                return false;
        return access(LOG_JOURNAL_SOCKET, W_OK) == 0; /* in a chroot the stream may be there, and this not */
}

void rq_log_open(const char *program, rq_log_format format, int level) {
        log_state.program = program;
        log_state.format = format;
        log_state.level = level;
        log_state.to_journal = stderr_is_journal();
        (void) pthread_mutex_lock(&log_state.flood_mutex); /* also when the level is read again */
        log_state.flood = (log_flood) {0};
        (void) pthread_mutex_unlock(&log_state.flood_mutex);
        (void) pthread_mutex_lock(&log_state.sink_mutex);
        log_sink_close(&log_state.sink);
        log_sink_open(&log_state.sink, STDERR_FILENO);
        (void) pthread_mutex_unlock(&log_state.sink_mutex);
}

void rq_log_set_level(int level) { log_state.level = level; }
bool rq_log_is_shown(int priority) { return priority <= log_state.level; }

void rq_log_set_node(const char *node_id) {
        (void) snprintf(log_state.node_field, sizeof log_state.node_field, "%s=%s", RQ_FIELD_NODE, node_id);
}

static const char *level_name(int priority) {
        static const char *const names[] = { "emergency", "alert",  "critical", "error",
                                             "warning",   "notice", "info",     "debug" };
        return priority >= 0 && priority < 8 ? names[priority] : "info";
}

/* --- one line -------------------------------------------------------------- */

typedef struct line {
        char text[LINE_BYTES_MAX];
        size_t size;
} line;

/* Adds text to the line, all or nothing, so that an escape is never cut in two. */
static bool put(line *l, const char *text, size_t size) {
        if (size > sizeof l->text - TAIL_BYTES - l->size)
                return false;
        memcpy(l->text + l->size, text, size);
        l->size += size;
        return true;
}

static bool put_text(line *l, const char *text) { return put(l, text, strlen(text)); }

/* Adds what closes the line: TAIL_BYTES are there for it. */
static void put_tail(line *l, const char *text) {
        size_t size = strlen(text);
        memcpy(l->text + l->size, text, size);
        l->size += size;
}

/* Returns the size of the valid UTF-8 character at p. 0: there is none (also for overlong forms and
 * surrogates). Sets *ret_code. */
static size_t utf8_char(const uint8_t *p, uint32_t *ret_code) {
        static const uint32_t least[] = { 0, 0, 0x80, 0x800, 0x10000 };
        size_t size = p[0] < 0x80 ? 1 : p[0] >> 5 == 6 ? 2 : p[0] >> 4 == 14 ? 3 : p[0] >> 3 == 30 ? 4 : 0;
        if (size == 0)
                return 0;
        uint32_t code = size == 1 ? p[0] : p[0] & (0xffu >> (size + 1));
        for (size_t i = 1; i < size; i++) {
                if (p[i] >> 6 != 2) /* also at the NUL that ends the text */
                        return 0;
                code = code << 6 | (p[i] & 0x3f);
        }
        if (code < least[size] || code > 0x10ffff || (code >= 0xd800 && code < 0xe000))
                return 0;
        *ret_code = code;
        return size;
}

static bool is_control(uint32_t code) {
        return code < 0x20 || (code >= 0x7f && code < 0xa0);
}

static bool put_escape(line *l, uint32_t code, bool json) {
        char escape[16];
        int size = code == '\n' ? snprintf(escape, sizeof escape, "\\n")
                 : code == '\t' ? snprintf(escape, sizeof escape, "\\t")
                 : json         ? snprintf(escape, sizeof escape, "\\u%04x", code)
                                : snprintf(escape, sizeof escape, "\\x%02x", code);
        return put(l, escape, (size_t) size);
}

/* Adds text of others (SQL, names, errors). It never ends a line, hides one from a terminal, or
 * closes a quotation. quoted: inside "...". */
static void put_escaped(line *l, const char *text, bool quoted) {
        bool json = log_state.format == RQ_LOG_JSON;
        const uint8_t *p = (const uint8_t *) text;
        bool fits = true;
        while (*p != '\0' && fits) {
                uint32_t code = *p;
                size_t size = utf8_char(p, &code);
                if (size == 0) {
                        fits = json ? put_text(l, "\\ufffd") : put_escape(l, *p, false);
                        size = 1;
                } else if (is_control(code)) {
                        fits = put_escape(l, code, json);
                } else if (quoted && (code == '"' || code == '\\')) {
                        const char escape[2] = { '\\', (char) code };
                        fits = put(l, escape, 2);
                } else {
                        fits = put(l, (const char *) p, size);
                }
                p += size;
        }
}

static void put_time(line *l) {
        uint64_t now_us = rq_clock_wall_us();
        time_t seconds = (time_t) (now_us / 1000000);
        struct tm tm;
        char text[64];
        (void) gmtime_r(&seconds, &tm);
        size_t used = strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &tm);
        (void) snprintf(text + used, sizeof text - used, ".%03uZ", (unsigned) (now_us / 1000 % 1000));
        (void) put_text(l, text);
}

static bool is_message_id(const char *field) { return strncmp(field, "MESSAGE_ID=", 11) == 0; }

static void put_plain(line *l, int priority, const char *message, const char *const *fields) {
        put_time(l);
        (void) put_text(l, " ");
        (void) put_text(l, log_state.program);
        (void) put_text(l, " ");
        (void) put_text(l, level_name(priority));
        (void) put_text(l, ": ");
        put_escaped(l, message, false);
        for (; fields != NULL && *fields != NULL; fields++) {
                const char *equals = strchr(*fields, '=');
                if (equals == NULL || is_message_id(*fields)) /* an id is for programs */
                        continue;
                bool quoted = equals[1] == '\0' || strpbrk(equals + 1, " \"\\=") != NULL;
                if (!put_text(l, " ") || !put(l, *fields, (size_t) (equals + 1 - *fields)))
                        break;
                if (quoted && !put_text(l, "\""))
                        break;
                put_escaped(l, equals + 1, quoted);
                if (quoted && !put_text(l, "\"")) {
                        put_tail(l, "\"");
                        break;
                }
        }
        put_tail(l, "\n");
}

static void put_json(line *l, int priority, const char *message, const char *const *fields) {
        char pid[32];
        (void) snprintf(pid, sizeof pid, "\",\"pid\":%ld", (long) getpid());
        (void) put_text(l, "{\"time\":\"");
        put_time(l);
        (void) put_text(l, "\",\"level\":\"");
        (void) put_text(l, level_name(priority));
        (void) put_text(l, "\",\"program\":\"");
        put_escaped(l, log_state.program, true);
        (void) put_text(l, pid);
        (void) put_text(l, ",\"message\":\"");
        put_escaped(l, message, true);
        for (; fields != NULL && *fields != NULL; fields++) {
                const char *equals = strchr(*fields, '=');
                size_t before = l->size;
                if (equals == NULL)
                        continue;
                if (!put_text(l, "\",\"") || !put(l, *fields, (size_t) (equals - *fields)) || !put_text(l, "\":\"")) {
                        l->size = before; /* no half field: the line stays JSON */
                        break;
                }
                put_escaped(l, equals + 1, true);
        }
        put_tail(l, "\"}\n");
}

/* --- one record ------------------------------------------------------------ */

_Static_assert((int) LOG_JOURNAL_FIELDS_MAX >= (int) FIELDS_MAX + 3, "no field is left out");

/* Called under the sink's mutex. */
static log_journal_result send_to_journal(int priority, const char *message, const char *const *fields) {
        const char *all[FIELDS_MAX + 3]; /* with ours: all_fields() */
        char priority_field[16], program_field[64], message_field[MESSAGE_BYTES_MAX + 8];
        size_t count = 0;

        (void) snprintf(message_field, sizeof message_field, "MESSAGE=%s", message);
        (void) snprintf(priority_field, sizeof priority_field, "PRIORITY=%i", priority);
        (void) snprintf(program_field, sizeof program_field, "SYSLOG_IDENTIFIER=%s", log_state.program);
        all[count++] = message_field;
        all[count++] = priority_field;
        all[count++] = program_field;
        for (size_t i = 0; fields != NULL && fields[i] != NULL && i < FIELDS_MAX; i++)
                all[count++] = fields[i];
        return log_journal_send(&log_state.journal, all, count);
}

/* Joins the caller's fields with those that every record has. */
static void all_fields(const char *const *fields, const char *suppressed, const char *all[static FIELDS_MAX + 1]) {
        size_t count = 0;
        for (; fields != NULL && fields[count] != NULL && count < FIELDS_MAX - 2; count++)
                all[count] = fields[count];
        if (log_state.node_field[0] != '\0' && (log_state.to_journal || log_state.format == RQ_LOG_JSON))
                all[count++] = log_state.node_field;
        if (suppressed != NULL)
                all[count++] = suppressed;
        all[count] = NULL;
}

static void put_record(line *l, int priority, const char *message, const char *const *fields) {
        l->size = 0;
        if (log_state.format == RQ_LOG_JSON)
                put_json(l, priority, message, fields);
        else
                put_plain(l, priority, message, fields);
}

/* Called under the sink's mutex. */
static bool put_to_sink(int priority, const char *message, const char *const *fields) {
        line l;
        put_record(&l, priority, message, fields);
        return log_sink_write(&log_state.sink, l.text, l.size);
}

/* Tells how many records were lost, before the first one that gets through again. */
static log_journal_result tell_lost(bool journal, uint64_t lost, const char *why) {
        char message[128], field[48];
        const char *fields[FIELDS_MAX + 1];
        (void) snprintf(message, sizeof message, "%llu records are missing here: %s", (unsigned long long) lost, why);
        all_fields(NULL, rq_log_field_u64(field, sizeof field, RQ_FIELD_SUPPRESSED, lost), fields);
        if (journal)
                return send_to_journal(LOG_WARNING, message, fields);
        return put_to_sink(LOG_WARNING, message, fields) ? LOG_JOURNAL_SENT : LOG_JOURNAL_LOST;
}

/* Called under the sink's mutex. False: there is no journal for the record. Before a record, the
 * lost ones are told of. If even that isn't taken, this record is lost, too, and was counted. */
static bool write_to_journal(int priority, const char *message, const char *const *fields) {
        log_journal *j = &log_state.journal;
        if (!log_state.to_journal)
                return false;
        log_journal_result result = j->lost == 0 ? LOG_JOURNAL_SENT : tell_lost(true, j->lost, "journald took none");
        if (result == LOG_JOURNAL_SENT) {
                j->lost = 0;
                result = send_to_journal(priority, message, fields);
        }
        return result != LOG_JOURNAL_NONE;
}

/* Called under the sink's mutex. Lost records are told of first here, too. */
static void write_to_sink(int priority, const char *message, const char *const *fields) {
        log_sink *sink = &log_state.sink;
        if (sink->lost > 0 && tell_lost(false, sink->lost, "nobody read standard error") != LOG_JOURNAL_SENT)
                return;
        sink->lost = 0;
        (void) put_to_sink(priority, message, fields);
}

/* Writes a record with one write, so that lines stay whole beside those of other processes. A log
 * that nobody takes any more must not stop the service. */
static void write_record(int priority, const char *const *callers_fields, uint32_t suppressed, const char *message) {
        const char *fields[FIELDS_MAX + 1];
        char suppressed_field[32];
        all_fields(callers_fields,
                   suppressed == 0 ? NULL
                                   : rq_log_field_u64(suppressed_field, sizeof suppressed_field, RQ_FIELD_SUPPRESSED,
                                                      suppressed),
                   fields);
        (void) pthread_mutex_lock(&log_state.sink_mutex);
        if (!write_to_journal(priority, message, fields))
                write_to_sink(priority, message, fields);
        (void) pthread_mutex_unlock(&log_state.sink_mutex);
}

/* Tells of records that were suppressed and never followed by another of their kind. */
static void tell_suppressed(uint64_t now_us) {
        int priority = LOG_INFO;
        uint32_t suppressed = 0;
        char message[512];
        (void) pthread_mutex_lock(&log_state.flood_mutex);
        const char *format = log_flood_owed(&log_state.flood, now_us, &priority, &suppressed);
        (void) pthread_mutex_unlock(&log_state.flood_mutex);
        if (format == NULL)
                return;
        (void) snprintf(message, sizeof message, "%u records were not shown of the kind: %s", suppressed, format);
        write_record(priority, NULL, suppressed, message);
}

/* Whether a record may be written. Somebody has asked for debug records; all others are bounded. */
static bool may_write(int priority, const char *format, uint32_t *ret_suppressed) {
        *ret_suppressed = 0;
        if (priority > log_state.level)
                return false;
        if (priority >= LOG_DEBUG)
                return true;
        uint64_t now_us = rq_clock_mono_us();
        (void) pthread_mutex_lock(&log_state.flood_mutex);
        bool allowed = log_flood_allows(&log_state.flood, format, priority, now_us, ret_suppressed);
        (void) pthread_mutex_unlock(&log_state.flood_mutex);
        if (allowed)
                tell_suppressed(now_us);
        return allowed;
}

void rq_log_write(int priority, const char *const *fields, const char *format, ...) {
        int saved_errno = errno;
        char message[MESSAGE_BYTES_MAX];
        uint32_t suppressed;
        va_list args;
        if (!may_write(priority, format, &suppressed))
                return;
        va_start(args, format);
        if (vsnprintf(message, sizeof message, format, args) < 0)
                message[0] = '\0';
        va_end(args);
        write_record(priority, fields, suppressed, message);
        errno = saved_errno;
}

void rq_log_always(int priority, const char *const *fields, const char *format, ...) {
        int saved_errno = errno;
        char message[MESSAGE_BYTES_MAX];
        va_list args;
        va_start(args, format);
        if (vsnprintf(message, sizeof message, format, args) < 0)
                message[0] = '\0';
        va_end(args);
        write_record(priority, fields, 0, message);
        errno = saved_errno;
}

bool rq_log_offer(int priority, const char *const *callers_fields, const char *message) {
        const char *fields[FIELDS_MAX + 1];
        all_fields(callers_fields, NULL, fields);
        (void) pthread_mutex_lock(&log_state.sink_mutex);
        const bool journaled = write_to_journal(priority, message, fields);
        if (!journaled)
                write_to_sink(priority, message, fields);
        uint64_t *lost = journaled ? &log_state.journal.lost : &log_state.sink.lost; /* 0 if it was taken */
        const bool is_taken = *lost == 0;
        *lost -= !is_taken;
        (void) pthread_mutex_unlock(&log_state.sink_mutex);
        return is_taken;
}

rq_err rq_log_error_(rq_err err, const char *const *fields, const char *format, ...) {
        static const char *const bad_config[] = { RQ_MSG_BAD_CONFIG, NULL };
        int saved_errno = errno;
        char message[MESSAGE_BYTES_MAX];
        uint32_t suppressed;
        va_list args;
        if (!may_write(LOG_ERR, format, &suppressed))
                return err;
        va_start(args, format);
        int size = vsnprintf(message, sizeof message, format, args);
        va_end(args);
        if (size < 0)
                size = 0;
        if ((size_t) size < sizeof message)
                (void) snprintf(message + size, sizeof message - (size_t) size, ": %s", rq_err_text(err));
        write_record(LOG_ERR, fields == NULL && err == RQ_ECONFIG ? bad_config : fields, suppressed, message);
        errno = saved_errno;
        return err;
}

char *rq_log_field_u64(char *buf, size_t size, const char *name, uint64_t value) {
        (void) snprintf(buf, size, "%s=%llu", name, (unsigned long long) value);
        return buf;
}

char *rq_log_field_text(char *buf, size_t size, const char *name, const char *value) {
        (void) snprintf(buf, size, "%s=%s", name, value);
        return buf;
}

int rq_log_allowed(rq_log_limit *limit, uint32_t *ret_suppressed) {
        uint64_t now_us = rq_clock_mono_us();
        if (limit->window_start_us == 0 || now_us - limit->window_start_us >= (uint64_t) limit->interval_ms * 1000) {
                limit->window_start_us = now_us;
                limit->used = 0;
        }
        if (limit->used >= limit->burst) {
                limit->suppressed++;
                return 0;
        }
        limit->used++;
        *ret_suppressed = RQ_TAKE(limit->suppressed, 0);
        return 1;
}
