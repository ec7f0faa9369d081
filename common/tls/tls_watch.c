#include "tls/tls_watch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "tls/validity.h"

enum {
        LOOK_INTERVAL_US   = 1000000,
        EXPIRY_NOTICE_S    = 14 * 24 * 3600, /* before the end; of a short life its last quarter */
        EXPIRY_INTERVAL_S  = 24 * 3600,
};

/* The last warning about a certificate's dates. */
typedef struct warning {
        uint64_t at_us; /* monotonic; 0: none */
        bool was_valid;
} warning;

struct rq_tls_watch {
        rq_tls *tls;
        const char *what;
        void (*on_change)(void *arg);
        void *arg;
        rq_timer timer;
        warning of_own, of_ca;
};

/* Says how to renew a certificate. A file that systemd hands over with LoadCredential= stays as it was
 * when the service started. */
static const char *remedy(const rq_tls_watch *watch) {
        return strncmp(rq_tls_cert_file(watch->tls), "/run/credentials/", 17) == 0
                       ? "replace its source and restart the service"
                       : VALIDITY_RENEW_REMEDY;
}

static void warn(const rq_tls_watch *watch, const char *whose, const char *path, validity v, warning *last) {
        const uint64_t now_us = rq_clock_mono_us();
        const int64_t now_s = (int64_t) (rq_clock_wall_us() / 1000000), quarter_s = (v.until_s - v.from_s) / 4;
        const bool is_valid = validity_covers(v, now_s);
        char file[1024], state[VALIDITY_TEXT_BYTES];
        if ((is_valid && v.until_s - now_s > (quarter_s < EXPIRY_NOTICE_S ? quarter_s : EXPIRY_NOTICE_S)) ||
            (last->at_us != 0 && is_valid == last->was_valid &&
             now_us - last->at_us < (uint64_t) EXPIRY_INTERVAL_S * 1000000))
                return;
        *last = (warning) { .at_us = now_us, .was_valid = is_valid };
        const char *fields[] = { RQ_MSG_CERTIFICATE_EXPIRES, rq_log_field_text(file, sizeof file, RQ_FIELD_FILE, path),
                                 NULL };
        rq_log_write(LOG_WARNING, fields, "%s: the certificate %s%s %s%s: %s", watch->what, whose, path,
                     validity_text(v, now_s, state), is_valid ? "" : ", so new connections that depend on it fail",
                     now_s < v.from_s ? VALIDITY_CLOCK_REMEDY : remedy(watch));
}

static void tell_expiry(rq_tls_watch *watch) {
        const rq_tls *tls = watch->tls;
        const rq_tls_authority *ca = rq_tls_worst_authority(tls, (int64_t) (rq_clock_wall_us() / 1000000));
        char whose[sizeof ca->name + 32];
        warn(watch, "", rq_tls_cert_file(tls), (validity) { rq_tls_valid_from_s(tls), rq_tls_expires_s(tls) },
             &watch->of_own);
        if (ca == NULL)
                return;
        (void) snprintf(whose, sizeof whose, "of the CA \"%s\" in ", ca->name);
        warn(watch, whose, ca->file, (validity) { ca->valid_from_s, ca->expires_s }, &watch->of_ca);
}

static void look(rq_tls_watch *watch, bool forced) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        char file[1024], day[VALIDITY_DATE_BYTES];
        const char *fields[] = { RQ_MSG_RELOADED,
                                 rq_log_field_text(file, sizeof file, RQ_FIELD_FILE, rq_tls_cert_file(watch->tls)),
                                 NULL };
        rq_err r = rq_tls_refresh(watch->tls, forced, &problem);
        if (r >= 0) {
                rq_log_write(LOG_NOTICE, fields,
                             "%s: read the certificate %s anew (valid until %s); new connections use it", watch->what,
                             rq_tls_cert_file(watch->tls), validity_date(rq_tls_expires_s(watch->tls), day));
                watch->of_own = watch->of_ca = (warning) {0};
                if (watch->on_change != NULL)
                        watch->on_change(watch->arg);
        } else if (r != RQ_EAGAIN) {
                fields[0] = RQ_MSG_RELOAD_FAILED;
                rq_log_write(LOG_WARNING, fields,
                             "%s: the new files can't be used, those read before stay in use: %.*s", watch->what,
                             (int) problem.size, problem.size > 0 ? (const char *) problem.data : "");
        }
        tell_expiry(watch);
}

static void on_timer(void *arg) {
        rq_tls_watch *watch = arg;
        look(watch, false);
        rq_timer_set(&watch->timer, LOOK_INTERVAL_US);
}

void rq_tls_watch_now(rq_tls_watch *watch) { look(watch, true); }

rq_err rq_tls_watch_new(rq_loop *loop, rq_tls *tls, const char *what, void (*on_change)(void *arg), void *arg,
                        rq_tls_watch **ret_watch) {
        rq_tls_watch *watch = calloc(1, sizeof *watch);
        if (watch == NULL)
                return RQ_ENOMEM;
        *watch = (rq_tls_watch) { .tls = tls, .what = what, .on_change = on_change, .arg = arg };
        rq_err r = rq_timer_init(&watch->timer, loop, on_timer, watch);
        if (r < 0) {
                free(watch);
                return r;
        }
        tell_expiry(watch);
        rq_timer_set(&watch->timer, LOOK_INTERVAL_US);
        *ret_watch = watch;
        return RQ_OK;
}

rq_tls_watch *rq_tls_watch_free(rq_tls_watch *watch) {
        if (watch == NULL)
                return NULL;
        rq_timer_done(&watch->timer);
        free(watch);
        return NULL;
}
