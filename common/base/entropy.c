/* The only getrandom(). It has a file of its own, so that the simulator can link a seeded source instead. */
#include <errno.h>
#include <sys/random.h>

#include "base/assert.h"
#include "base/rng.h"

void rq_random_bytes(void *data, size_t size) {
        uint8_t *p = data;
        while (size > 0) {
                ssize_t n = getrandom(p, size, 0);
                if (n < 0 && errno == EINTR)
                        continue;
                rq_assert(n > 0);
                p += n;
                size -= (size_t) n;
        }
}
