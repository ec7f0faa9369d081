#include "context/waiters.h"

#include "base/clock.h"

int waiters_add(waiters *w, uint32_t gateway, uint64_t request_id, uint64_t deadline_us) {
        for (int i = 0; i < WAITERS_MAX; i++) {
                if (w->v[i].waits)
                        continue;
                w->v[i] = (waiter) {
                        .gateway = gateway,
                        .request_id = request_id,
                        .number = ++w->last_number,
                        .deadline_us = deadline_us,
                        .look_us = deadline_us,
                        .waits = true,
                };
                return i;
        }
        return -1;
}

uint64_t waiters_look_us(const waiters *w) {
        uint64_t look_us = UINT64_MAX;
        for (int i = 0; i < WAITERS_MAX; i++)
                if (w->v[i].waits && w->v[i].look_us < look_us)
                        look_us = w->v[i].look_us;
        return look_us;
}

uint64_t request_deadline_us(uint64_t timeout_us) {
        uint64_t now_us = rq_clock_mono_us();
        return timeout_us == 0 || timeout_us > UINT64_MAX - now_us ? UINT64_MAX : now_us + timeout_us;
}
