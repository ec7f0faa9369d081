#include "hrana/streams.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/hex.h"
#include "request/holding.h"
#include "request/shares.h"
#include "server/fields.h"
#include "session/named.h"
#include "state/gateway.h"

/* Its baton has this name in hex digits. Guessing one is as hard as guessing a key. A transaction's is its id, and
 * stays the same, so the baton has a number, too: else an older one would do. */
typedef struct kept_stream {
        rq_list kept;
        rq_uuid name;
        uint64_t since_us;
        uint64_t owner;          /* identity.owner; 0: no user of the catalog */
        quota_hold slot, texts;
        hrana_stream stream;
        holding holding;
} kept_stream;

enum {
        NAME_DIGITS   = SESSION_ID_DIGITS,
        COMMIT_FAILED = 0x80, /* among the settings of a baton: PHASE_COMMIT_FAILED */
};

hrana_streams *hrana_streams_new(void) {
        hrana_streams *streams = calloc(1, sizeof *streams);
        if (streams == NULL)
                return NULL;
        rq_list_init(&streams->kept);
        rq_list_init(&streams->claims);
        return streams;
}

/* Both halves count: session_id_for() changes only the second. */
static uint64_t place_of(const rq_uuid *name) { return rq_get_u64(name->bytes) ^ rq_get_u64(name->bytes + 8); }

static void remove_kept(hrana_streams *streams, kept_stream *k, hrana_stream *ret_stream) {
        (void) rq_table_remove(&streams->by_baton, place_of(&k->name));
        rq_list_remove(&k->kept);
        quota_release(&k->slot);
        quota_release(&k->texts);
        *ret_stream = k->stream;
        holding_return(&k->holding);
        free(k);
}

static kept_stream *kept_at(rq_list *node) { return RQ_LIST_ENTRY(node, kept_stream, kept); }

static void expire(hrana_streams *streams, kept_stream *k) {
        hrana_stream stream;
        remove_kept(streams, k, &stream);
        hrana_stream_end(&stream);
}

static void on_client_lost(gateway *gw, holding *h) { expire(gw->hrana, RQ_LIST_ENTRY(h, kept_stream, holding)); }

static const holding_kind of_stream = { .end = on_client_lost, .outlives_jwt = true };

hrana_streams *hrana_streams_free(hrana_streams *streams) {
        if (streams == NULL)
                return NULL;
        while (!rq_list_empty(&streams->kept))
                expire(streams, kept_at(streams->kept.next));
        rq_table_done(&streams->by_baton);
        free(streams);
        return NULL;
}

/* Those that nobody has asked for in a long time. */
static void look_through(hrana_streams *streams, uint64_t now_us) {
        while (!rq_list_empty(&streams->kept) &&
               now_us - kept_at(streams->kept.next)->since_us >= HRANA_KEPT_S * UINT64_C(1000000))
                expire(streams, kept_at(streams->kept.next));
}

static bool fits_share(const exchange *client, kept_stream *k) {
        return share_take(client, RESOURCE_KEPT_STREAMS, &k->slot, 1) &&
               share_take(client, RESOURCE_STORED_SQL_BYTES, &k->texts, k->stream.texts.bytes);
}

/* Expires the least recently used streams of its database that have a transaction, or those that have none.
 * True: the newest fits that database's share now, or has expired too. */
static bool make_space(const exchange *client, kept_stream *newest, bool in_transaction) {
        hrana_streams *streams = client->gw->hrana;
        for (rq_list *at = streams->kept.next, *next; at != &streams->kept; at = next) {
                kept_stream *k = kept_at(at);
                const bool is_last = k == newest;
                next = at->next;
                if (k->stream.session.database != client->params.database ||
                    session_in_transaction(&k->stream.session) != in_transaction)
                        continue;
                expire(streams, k);
                if (is_last || fits_share(client, newest))
                        return true;
        }
        return false;
}

static uint64_t owner_of(const exchange *client) { return client->identity != NULL ? client->identity->owner : 0; }

/* NULL: there is none of this name. */
static kept_stream *find(const hrana_streams *streams, uint64_t database, const rq_uuid *name) {
        kept_stream *k = rq_table_get(&streams->by_baton, place_of(name));
        return k != NULL && rq_uuid_equal(&k->name, name) && k->stream.session.database == database ? k : NULL;
}

/* "-SETTINGS-ON-COUNT", in hex digits, or "nNOTES.SETTINGS.ON.COUNT" if the session remembers something else. Versions
 * before 0.3 know the first form only, and the second isn't given before all members have that version. */
static bool take_idle(rq_bytes baton, hrana_stream *ret_stream) {
        char text[HRANA_BATON_BYTES];
        unsigned said, on;
        if (baton.size == 0)
                return true;
        if ((baton.data[0] != '-' && baton.data[0] != 'n') || baton.size >= sizeof text)
                return false;
        memcpy(text, baton.data, baton.size);
        text[baton.size] = '\0';
        const char *behind = text[0] == 'n' ? strchr(text, '.') : NULL;
        if (text[0] == '-' ? sscanf(text, "-%2x-%2x-", &said, &on) != 2
                           : behind == NULL || sscanf(behind, ".%2x.%2x.", &said, &on) != 2)
                return false;
        session *s = &ret_stream->session;
        if (behind != NULL &&
            (behind == text + 1 || !session_restore_state(s, rq_bytes_of(text + 1, (size_t) (behind - text - 1)))))
                return false;
        session_restore_settings(s, said & (COMMIT_FAILED - 1), on);
        s->phase = (said & COMMIT_FAILED) != 0 ? PHASE_COMMIT_FAILED : PHASE_IDLE;
        return true;
}

/* Follows ON in the baton of a transaction that has run no statement. Older versions skip it. */
static const struct {
        const char *text;
        session_phase phase;
        sql_begin_mode mode;
} pending_marks[] = {
        { "-p", PHASE_DEFERRED, SQL_BEGINS_DEFERRED },   { "-r", PHASE_DEFERRED, SQL_BEGINS_READ_ONLY },
        { "-i", PHASE_IMMEDIATE, SQL_BEGINS_IMMEDIATE }, { "-x", PHASE_IMMEDIATE, SQL_BEGINS_EXCLUSIVE },
        { "-c", PHASE_IMMEDIATE, SQL_BEGINS_CONCURRENT },
};
enum { PENDING_MARK_COUNT = sizeof pending_marks / sizeof pending_marks[0] };

static const char *pending_mark(const session *s) {
        for (size_t i = 0; i < PENDING_MARK_COUNT; i++)
                if (pending_marks[i].phase == s->phase && pending_marks[i].mode == s->mode)
                        return pending_marks[i].text;
        return "";
}

bool hrana_stream_begin_again(hrana_stream *stream, rq_bytes baton) {
        rq_bytes notes = baton;
        (void) database_mark_take(&notes);
        const rq_bytes head = field_take(&notes, '.');
        session *s = &stream->session;
        for (size_t i = 0; i < PENDING_MARK_COUNT && head.size >= 2; i++) {
                if (memcmp(head.data + head.size - 2, pending_marks[i].text, 2) != 0 ||
                    !session_restore_state(s, notes))
                        continue;
                session_restore_settings(s, s->settings, s->settings_on);
                s->phase = pending_marks[i].phase;
                s->mode = pending_marks[i].mode;
                s->transaction = session_transaction_id_new();
                return true;
        }
        return false;
}

static bool read_transaction(const exchange *client, rq_bytes baton, rq_uuid *ret_id) {
        rq_uuid shown;
        if (baton.size < 1 + NAME_DIGITS || !hrana_baton_has_transaction(baton) ||
            !session_id_parse(rq_bytes_of(baton.data + 1, NAME_DIGITS), &shown))
                return false;
        *ret_id = session_id_for(client, shown);
        return true;
}

bool hrana_transaction_of(const exchange *client, rq_bytes baton, rq_uuid *ret_id) {
        if (client->params.named.size > 0)
                return named_transaction(client->gw, client->params.named, ret_id);
        return read_transaction(client, baton, ret_id);
}

/* NULL: no request with a baton of this transaction can be superseded. */
static const hrana_claim *find_claim(const exchange *client, const rq_uuid *transaction) {
        const rq_list *claims = &client->gw->hrana->claims;
        for (rq_list *node = claims->next; node != claims; node = node->next) {
                const hrana_claim *claim = RQ_LIST_ENTRY(node, hrana_claim, node);
                const exchange *earlier = claim->work->client;
                const session_phase phase = claim->work->session->phase;
                if (rq_uuid_equal(&claim->transaction, transaction) && owner_of(earlier) == owner_of(client) &&
                    earlier->params.database == client->params.database && phase_is_active(phase) &&
                    phase != PHASE_COMMITTING && phase != PHASE_ROLLING_BACK)
                        return claim;
        }
        return NULL;
}

void hrana_claim_take(hrana_claim *claim, session_work *work, rq_bytes baton,
                      void (*supersede)(exchange *client, bool is_same)) {
        const exchange *client = work->client;
        hrana_streams *streams = client->gw->hrana;
        rq_uuid id;
        if (!read_transaction(client, baton, &id))
                return;
        const bool is_kept = find(streams, client->params.database, &id) != NULL;
        for (const hrana_claim *earlier; !is_kept && (earlier = find_claim(client, &id)) != NULL;)
                earlier->supersede(earlier->work->client, rq_uuid_equal(&earlier->work->session->transaction, &id));
        *claim = (hrana_claim) { .transaction = id, .work = work, .supersede = supersede };
        rq_list_append(&streams->claims, &claim->node);
}

void hrana_claim_release(hrana_claim *claim) {
        if (claim->work != NULL)
                rq_list_remove(&claim->node);
        claim->work = NULL;
}

/* "tID-NUMBER-SETTINGS-ON.NOTES". If the transaction isn't here any more, or has gone on without its client, nobody
 * knows what became of it: the last request may have been its COMMIT. The session then goes on with the baton's notes.
 * Without them it would forget its temporary tables, and their names would mean tables of the database. */
static bool take_transaction(const exchange *client, uint64_t database, rq_bytes baton, hrana_stream *ret_stream) {
        hrana_streams *streams = client->gw->hrana;
        char text[HRANA_BATON_BYTES];
        unsigned number, said, on;
        rq_uuid id;
        if (baton.size >= sizeof text || !read_transaction(client, baton, &id))
                return false;
        memcpy(text, baton.data, baton.size);
        text[baton.size] = '\0';
        if (sscanf(text + 1 + NAME_DIGITS, "-%8x-%2x-%2x", &number, &said, &on) != 3)
                return false;
        const char *dot = strchr(text, '.');
        session_notes notes = {0};
        if (dot != NULL && !session_notes_read(rq_bytes_text(dot + 1), &notes))
                return false;
        kept_stream *k = find(streams, database, &id);
        if (k != NULL && k->owner != owner_of(client))
                return false;
        if (k != NULL)
                remove_kept(streams, k, ret_stream);
        if (k != NULL && ret_stream->batons == number)
                return true;
        hrana_stream_end(ret_stream);
        session *s = &ret_stream->session;
        s->phase = PHASE_IN_DOUBT;
        s->database = database;
        s->transaction = id;
        ret_stream->batons = number;
        session_notes_write(&notes, s->state);
        session_lose_counters(s);
        session_restore_settings(s, said & (COMMIT_FAILED - 1), on);
        return true;
}

bool hrana_streams_take(const exchange *client, rq_bytes baton, hrana_stream *ret_stream) {
        gateway *gw = client->gw;
        const uint64_t database = database_mark_take(&baton);
        rq_uuid name;
        *ret_stream = (hrana_stream) { .session = { .gw = gw, .database = database } };
        if (take_idle(baton, ret_stream))
                return true;
        look_through(gw->hrana, rq_clock_mono_us());
        if (take_transaction(client, database, baton, ret_stream))
                return true;
        /* "NAME", or "NAME." and the baton that the stream would have without its stored texts. */
        const bool has_state = baton.size > NAME_DIGITS && baton.data[NAME_DIGITS] == '.',
                   readable = (has_state || baton.size == NAME_DIGITS) &&
                              session_id_parse(rq_bytes_of(baton.data, NAME_DIGITS), &name);
        kept_stream *k = readable ? find(gw->hrana, database, &name) : NULL;
        if (k != NULL && k->owner == owner_of(client) && !session_in_transaction(&k->stream.session)) {
                remove_kept(gw->hrana, k, ret_stream);
                return true;
        }
        if (has_state)
                (void) take_idle(rq_bytes_of(baton.data + NAME_DIGITS + 1, baton.size - NAME_DIGITS - 1), ret_stream);
        return false;
}

/* Puts the baton together. Without a transaction or texts it is all there is to remember. */
static void write_baton(const hrana_stream *stream, const rq_uuid *name, uint64_t count,
                        char baton[static HRANA_BATON_BYTES]) {
        const session *s = &stream->session;
        const unsigned said = s->settings, on = s->settings_on;
        char digits[NAME_DIGITS + 1];
        const bool plain = s->state[0] == '\0' || node_view_lacks_sessions(&s->gw->node);
        rq_hex_write(name->bytes, sizeof name->bytes, digits);
        if (session_in_transaction(s)) {
                (void) snprintf(baton, HRANA_BATON_BYTES, "t%s-%x-%x-%x%s%s%s", digits, (unsigned) stream->batons,
                                said, on, pending_mark(s), plain ? "" : ".", plain ? "" : s->state);
                return;
        }
        const size_t used = hrana_stream_is_idle(stream) ? 0
                                                         : (size_t) snprintf(baton, HRANA_BATON_BYTES, "%s.", digits);
        (void) snprintf(baton + used, HRANA_BATON_BYTES - used, plain ? "%s-%x-%x-%llx" : "n%s.%x.%x.%llx",
                        plain ? "" : s->state, said | (s->phase == PHASE_COMMIT_FAILED ? COMMIT_FAILED : 0), on,
                        (unsigned long long) count);
}

rq_err hrana_streams_keep(const exchange *client, hrana_stream *take_stream,
                          char ret_baton[static HRANA_BATON_BYTES]) {
        gateway *gw = client->gw;
        hrana_streams *streams = gw->hrana;
        const session *s = &take_stream->session;
        rq_uuid name = s->transaction; /* an idle stream needs none */
        if (!session_in_transaction(s) && !hrana_stream_is_idle(take_stream))
                name = rq_uuid_random();
        take_stream->batons++;
        const rq_uuid shown = session_in_transaction(s) ? session_id_for(client, name) : name;
        write_baton(take_stream, &shown, ++streams->count, ret_baton);
        take_stream->session.database = client->params.database;
        database_mark_append(client->params.database, ret_baton, HRANA_BATON_BYTES);
        if (hrana_stream_is_idle(take_stream)) {
                hrana_stream_end(take_stream);
                return RQ_OK;
        }
        kept_stream *k = malloc(sizeof *k);
        if (k != NULL)
                *k = (kept_stream) { .name = name, .since_us = rq_clock_mono_us(), .owner = owner_of(client),
                                     .stream = *take_stream };
        if (k == NULL || rq_table_put(&streams->by_baton, place_of(&name), k) < 0) {
                free(k);
                hrana_stream_end(take_stream);
                return RQ_ENOMEM;
        }
        holding_acquire(&k->holding, &of_stream, client);
        rq_list_append(&streams->kept, &k->kept);
        *take_stream = (hrana_stream) { .session = { .gw = gw } };
        look_through(streams, k->since_us);
        if (!fits_share(client, k) && !make_space(client, k, false))
                (void) make_space(client, k, true);
        return RQ_OK;
}

void hrana_streams_put_back(const exchange *client, hrana_stream *take_stream) {
        char baton[HRANA_BATON_BYTES];
        take_stream->batons--;
        (void) hrana_streams_keep(client, take_stream, baton);
}
