#include "hrana/baton.h"

#include "base/hex.h"
#include "session_notes.h"

/* A sealed baton is 'p', the head in hexadecimal, and the node's baton. */
enum {
        NODE_AT     = 0,
        TEXTS_AT    = 4,
        MAC_AT      = 12,
        HEAD_BYTES  = 28,
        HEAD_DIGITS = 2 * HEAD_BYTES,
};

_Static_assert(1 + HEAD_DIGITS + BATON_BYTES <= BATON_SEALED_BYTES, "a sealed baton has space for any of a node");

bool baton_copy(rq_bytes text, char ret_baton[static BATON_BYTES]) {
        if (text.size >= BATON_BYTES)
                return false;
        for (size_t i = 0; i < text.size; i++)
                if (text.data[i] <= ' ' || text.data[i] > '~' || text.data[i] == '"' || text.data[i] == '\\')
                        return false;
        if (text.size > 0)
                memcpy(ret_baton, text.data, text.size);
        ret_baton[text.size] = '\0';
        return true;
}

bool baton_has_transaction(const char *baton) { return baton[0] == 't'; }

/* The session state is in "nSTATE.…" and in "t….STATE". It has only hexadecimal digits and minus signs, so it ends
 * before the mark of a named database. */
bool baton_has_temporary(const char *baton) {
        const char *dot = strchr(baton, '.');
        if (dot == NULL)
                return false;
        if (baton_has_transaction(baton))
                return session_has_temporary(rq_bytes_of(dot + 1, strspn(dot + 1, "-0123456789abcdefABCDEF")));
        return baton[0] == 'n' && session_has_temporary(rq_bytes_of(baton + 1, (size_t) (dot - baton - 1)));
}

bool baton_is_portable(const char *baton) {
        return baton[0] == '\0' || baton[0] == '-' || (baton[0] == 'n' && !baton_has_temporary(baton));
}

static rq_hash128 mac_of(const rq_hash_key *key, rq_hash128 owner, const uint8_t *head, const char *baton) {
        uint8_t message[sizeof owner + MAC_AT + BATON_BYTES];
        const size_t size = strlen(baton) + 1;
        memcpy(message, &owner, sizeof owner);
        memcpy(message + sizeof owner, head, MAC_AT);
        memcpy(message + sizeof owner + MAC_AT, baton, size);
        return rq_keyed_hash(key, rq_bytes_of(message, sizeof owner + MAC_AT + size));
}

void baton_seal(const rq_hash_key *key, rq_hash128 owner, const stream_position *position, uint64_t texts,
                char ret_sealed[static BATON_SEALED_BYTES]) {
        uint8_t head[HEAD_BYTES];
        rq_put_u32(head + NODE_AT, position->node);
        rq_put_u64(head + TEXTS_AT, texts);
        const rq_hash128 mac = mac_of(key, owner, head, position->baton);
        memcpy(head + MAC_AT, &mac, sizeof mac);
        ret_sealed[0] = 'p';
        rq_hex_write(head, sizeof head, ret_sealed + 1);
        memcpy(ret_sealed + 1 + HEAD_DIGITS, position->baton, strlen(position->baton) + 1);
}

static bool read_head(const uint8_t *digits, uint8_t ret_head[static HEAD_BYTES]) {
        for (size_t i = 0; i < HEAD_BYTES; i++) {
                const int high = rq_hex_digit(digits[2 * i]), low = rq_hex_digit(digits[2 * i + 1]);
                if (high < 0 || low < 0)
                        return false;
                ret_head[i] = (uint8_t) (high << 4 | low);
        }
        return true;
}

bool baton_open(const rq_hash_key *key, rq_hash128 owner, rq_bytes text, stream_position *ret_position,
                uint64_t *ret_texts) {
        stream_position position = {0};
        uint8_t head[HEAD_BYTES] = {0};
        rq_hash128 mac;
        if (text.size > 1 + HEAD_DIGITS && text.data[0] == 'p') {
                const rq_bytes inner = rq_bytes_of(text.data + 1 + HEAD_DIGITS, text.size - 1 - HEAD_DIGITS);
                if (!read_head(text.data + 1, head) || !baton_copy(inner, position.baton))
                        return false;
                memcpy(&mac, head + MAC_AT, sizeof mac);
                if (!rq_hash128_equal(mac, mac_of(key, owner, head, position.baton)))
                        return false;
        } else if (!baton_copy(text, position.baton) || !baton_is_portable(position.baton)) {
                return false;
        }
        position.node = rq_get_u32(head + NODE_AT);
        *ret_position = position;
        *ret_texts = rq_get_u64(head + TEXTS_AT);
        return true;
}
