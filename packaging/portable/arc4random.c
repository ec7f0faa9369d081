/* The functions that libevent takes from glibc 2.36, for systems with an older one. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>

__attribute__((visibility("hidden"))) void arc4random_buf(void *buffer, size_t size);
__attribute__((visibility("hidden"))) uint32_t arc4random(void);

void arc4random_buf(void *buffer, size_t size) {
        uint8_t *to = buffer;
        while (size > 0) {
                const size_t part = size < 256 ? size : 256; /* as much as comes whole, whatever interrupts */
                if (getrandom(to, part, 0) != (ssize_t) part)
                        abort();
                to += part;
                size -= part;
        }
}

uint32_t arc4random(void) {
        uint32_t number;
        arc4random_buf(&number, sizeof number);
        return number;
}
