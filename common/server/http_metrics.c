#include "server/http_metrics.h"

static const uint16_t statuses[METRICS_STATUS_COUNT] = { 200, 204, 301, 302, 400, 401, 403, 404, 405, 408, 409, 410,
                                                         413, 415, 421, 429, 431, 500, 501, 503, 504, 101, 201, 507 };

unsigned metrics_status_place(unsigned status) {
        unsigned place = 0;
        while (place + 1 < METRICS_STATUS_COUNT && statuses[place] != status)
                place++;
        return place;
}

unsigned metrics_status_at(unsigned place) { return statuses[place]; }
