#include "cluster/lock_messages.h"

#include "consensus.pb-c.h"

enum { BODY_BYTES_MAX = 64, NAMED_BYTES = LOCK_MESSAGE_BYTES + sizeof(uint64_t) };

rq_err lock_message_read(rq_bytes text, lock_message *ret_message) {
        if (text.size != LOCK_MESSAGE_BYTES && text.size != NAMED_BYTES)
                return RQ_EPROTO;
        ret_message->type = (lock_message_type) text.data[0];
        memcpy(ret_message->transaction.bytes, text.data + 1, RQ_UUID_BYTES);
        ret_message->database = text.size == NAMED_BYTES ? rq_get_u64(text.data + LOCK_MESSAGE_BYTES) : 0;
        return RQ_OK;
}

static bool tell(ipc_link *link, uint64_t request_id, const Rq__Turn *to, lock_message message) {
        uint8_t body[BODY_BYTES_MAX], text[NAMED_BYTES] = { (uint8_t) message.type };
        if (link == NULL || ipc_link_protocol_minor(link) < IPC_MINOR_TURN)
                return false;
        memcpy(text + 1, message.transaction.bytes, RQ_UUID_BYTES);
        rq_put_u64(text + LOCK_MESSAGE_BYTES, message.database);
        return ipc_link_send(link, IPC_TURN, request_id, rq_bytes_of(body, rq__turn__pack(to, body)),
                             rq_bytes_of(text, message.database != 0 ? NAMED_BYTES : LOCK_MESSAGE_BYTES)) >= 0;
}

bool lock_tell_leader(ipc_link *link, lock_message message) {
        const Rq__Turn to = RQ__TURN__INIT;
        return tell(link, 0, &to, message);
}

bool lock_tell_member(ipc_link *link, uint64_t member, lock_message message) {
        Rq__Turn to = RQ__TURN__INIT;
        to.to = RQ__TURN__TO__MEMBER;
        to.member = member;
        return tell(link, 0, &to, message);
}

bool lock_tell_voters(ipc_link *link, uint64_t request_id, uint64_t holder, lock_message message) {
        Rq__Turn to = RQ__TURN__INIT;
        to.to = RQ__TURN__TO__ALL;
        to.voters_only = true;
        to.member = holder;
        to.database = message.database;
        return tell(link, request_id, &to, message);
}
