#include "disk/pace.h"

#include <unistd.h>

enum { PIECE_BYTES = 256 * 1024, PAUSE_US = 1000, READ_FRAMES = 128, READ_PAUSE_US = 20 };

void pace_read(const write_pace *p, pace_state *s) {
        if (p != NULL && ++s->frames % READ_FRAMES == 0 && !atomic_load(p->hurry))
                (void) usleep(READ_PAUSE_US);
}

void pace_wrote(const write_pace *p, pace_state *s, const files_io *io, int fd, uint64_t offset, size_t size) {
        if (p == NULL)
                return;
        if (s->bytes == 0 || offset < s->first)
                s->first = offset;
        if (s->bytes == 0 || offset + size > s->end)
                s->end = offset + size;
        s->bytes += size;
        if (s->bytes < PIECE_BYTES || atomic_load(p->hurry))
                return;
        if (io->write_out != NULL)
                io->write_out(io->context, fd, (off_t) s->first, (off_t) (s->end - s->first));
        s->bytes = 0;
        (void) usleep(PAUSE_US);
}
