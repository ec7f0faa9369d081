/* What a process learns from its machine and its build, and where its log lines go: base/clock.h, rq_random_bytes(),
 * base/process_limits.h, peer_build_level() and log/log.h. */
#include <stdarg.h>

#include "base/clock.h"
#include "base/process_limits.h"
#include "log/log.h"
#include "ports/ports.h"

/* The simulator itself also uses production's code for files, outside of any process. */
static const sim_node *machine(void) { return node_current() ?: process_current() ?: world_running()->nodes[0]; }

uint64_t rq_clock_mono_us(void) { return node_now_us(world_running(), machine()); }
uint64_t rq_clock_mono_ns(void) { return rq_clock_mono_us() * 1000; }
uint64_t rq_clock_wall_us(void) { return node_wall_us(world_running(), machine()); }

/* Nothing waits, since there are no threads. */
struct timespec rq_clock_wait_time(uint64_t until_us) {
        (void) until_us;
        return (struct timespec) {0};
}

void rq_random_bytes(void *data, size_t size) {
        for (size_t i = 0; i < size; i++)
                ((uint8_t *) data)[i] = (uint8_t) rq_rng_next(&world_running()->rng);
}

memory_mapped memory_mapped_now(void) { return (memory_mapped) {0}; }

uint64_t memory_limit_bytes(const memory_mapped *idle) {
        (void) idle;
        return UINT64_C(1) << 30;
}

uint32_t peer_build_level(void) { return machine()->level; }

/* --- log lines: the trace keeps the format, and --trace prints the line ------ */

__attribute__((format(printf, 2, 0))) static void log_line(rq_err err, const char *format, va_list args) {
        world *w = world_running();
        if (w->o.trace_out == NULL) {
                world_trace(w, (trace_record) { .event = TRACE_SAYS, .node = (uint8_t) machine()->number,
                                                .peer = TRACE_NOBODY, .note = format });
                return;
        }
        world_trace(w, (trace_record) { .event = TRACE_SAYS, .node = (uint8_t) machine()->number,
                                        .peer = TRACE_NOBODY });
        (void) fprintf(w->o.trace_out, "# %lu node %u: ", (unsigned long) w->now_us, machine()->number);
        (void) vfprintf(w->o.trace_out, format, args);
        (void) fprintf(w->o.trace_out, "%s%s\n", err < 0 ? ": " : "", err < 0 ? rq_err_text(err) : "");
}

void rq_log_write(int priority, const char *const *fields, const char *format, ...) {
        va_list args;
        (void) priority;
        (void) fields;
        va_start(args, format);
        log_line(RQ_OK, format, args);
        va_end(args);
}

void rq_log_always(int priority, const char *const *fields, const char *format, ...) {
        va_list args;
        (void) priority;
        (void) fields;
        va_start(args, format);
        log_line(RQ_OK, format, args);
        va_end(args);
}

bool rq_log_is_shown(int priority) {
        (void) priority;
        return true;
}

rq_err rq_log_error_(rq_err err, const char *const *fields, const char *format, ...) {
        va_list args;
        (void) fields;
        va_start(args, format);
        log_line(err, format, args);
        va_end(args);
        return err;
}

void rq_log_set_node(const char *node_id) { (void) node_id; }

int rq_log_allowed(rq_log_limit *limit, uint32_t *ret_suppressed) {
        (void) limit;
        *ret_suppressed = 0;
        return 1;
}

char *rq_log_field_u64(char *buf, size_t size, const char *name, uint64_t value) {
        (void) snprintf(buf, size, "%s=%lu", name, (unsigned long) value);
        return buf;
}

char *rq_log_field_text(char *buf, size_t size, const char *name, const char *value) {
        (void) snprintf(buf, size, "%s=%s", name, value);
        return buf;
}
