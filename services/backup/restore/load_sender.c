#include "restore/load_sender.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/checksum.h"
#include "base/whole_io.h"

/* All restores of a cluster are one group, so that the next can end the one before. Should two send at the same time,
 * then the checksum of the whole tells. */
#define GROUP UINT64_C(0x65726f7473657271)


rq_err load_sender_init(load_sender *l, node_requests *node, int fd, const archive_database *member) {
        *l = (load_sender) { .node = node, .fd = fd, .offset = member->offset, .bytes = member->bytes };
        l->piece = malloc(LOAD_CHUNK_DATA_BYTES);
        return l->piece != NULL ? RQ_OK : RQ_ENOMEM;
}

void load_sender_done(load_sender *l) {
        free(l->piece);
        l->piece = NULL;
}

rq_err load_sender_clear(node_requests *node) { return node_requests_abort_load(node, GROUP); }

rq_err load_sender_send(load_sender *l) {
        const uint64_t left = l->bytes - l->sent;
        const size_t size = left < LOAD_CHUNK_DATA_BYTES ? (size_t) left : LOAD_CHUNK_DATA_BYTES;
        if (rq_read_whole_at(l->fd, l->piece, size, l->offset + l->sent) < 0)
                return RQ_EIO;
        l->asks = size == 0 && !l->is_checked;
        l->last = size == 0 && l->is_checked;
        const uint32_t crc = rq_crc32c(l->crc, l->piece, size);
        const load_chunk chunk = {
                .group = GROUP, .number = l->number, .last = l->last, .only_new = true,
                .hash = l->last ? crc : 0, .bytes = l->last || l->number == 0 ? l->bytes : 0,
        };
        const rq_err r = node_requests_load(l->node, &chunk, rq_bytes_of(l->piece, size));
        if (r < 0)
                return r;
        l->crc = crc;
        l->sent += size;
        l->number++;
        return RQ_OK;
}

load_step load_sender_answer(load_sender *l, const node_answer *answer, char text[static LOAD_SENDER_TEXT_BYTES]) {
        if (answer->outcome != NODE_ANSWERED) {
                (void) snprintf(text, LOAD_SENDER_TEXT_BYTES, "%s", answer->text);
                return LOAD_STEP_FAILED;
        }
        /* A file that was loaded with warnings gets a result. This sender loads no SQL, which could fail in one. */
        if (answer->data.size == 0 || (l->last && answer->data.data[0] == LOAD_RAN)) {
                l->is_checked = l->is_checked || l->asks;
                return l->last ? LOAD_STEP_DONE : LOAD_STEP_NEXT;
        }
        if (answer->data.data[0] == LOAD_IS_CHECKED)
                return LOAD_STEP_LATER;
        (void) snprintf(text, LOAD_SENDER_TEXT_BYTES, "%.*s", (int) answer->data.size - 1,
                        (const char *) answer->data.data + 1);
        return answer->data.data[0] == LOAD_BAD ? LOAD_STEP_BAD : LOAD_STEP_FAILED;
}
