#include "fleet/retry.h"

#include <unistd.h>

#include "base/clock.h"

enum { PAUSE_FIRST_US = 25 * 1000, PAUSE_MAX_US = 800 * 1000 };

bool retry_is_transient(const http_answer *answer) {
        if (answer->status == 0)
                return !answer->cancelled && !answer->failed_in_tls && !answer->not_http;
        if (answer->error == ERROR_NONE) /* from a load balancer */
                return answer->status >= 502 && answer->status <= 504;
        if (answer->status == 200 && answer->error == ERROR_DISK_FULL) /* skipped: it would fill every disk again */
                return false;
        const error_effect effect = error_code_effect(answer->error);
        return effect == EFFECT_RETRY || effect == EFFECT_UNKNOWN || effect == EFFECT_APPLIED;
}

bool retry_wait(retry *r, http_client *client) {
        const uint64_t now_us = rq_clock_mono_us();
        if (r->deadline_us == 0) {
                r->deadline_us = now_us + (r->patience_us ?: RETRY_PATIENCE_US);
                r->pause_us = PAUSE_FIRST_US;
        }
        if (http_cancelled || client->refusal != NULL || now_us >= r->deadline_us)
                return false;
        (void) usleep((useconds_t) r->pause_us);
        if (r->pause_us < PAUSE_MAX_US)
                r->pause_us *= 2;
        if (client->host_count > 1)
                client->host = (client->host + 1) % client->host_count;
        return !http_cancelled;
}
