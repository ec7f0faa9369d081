/* When the requests of mirrors run (docs/internals/mirrors.md#fleets). One that is current waits for its database's
 * next entry, and keeps no database open. The others take turns in lanes, and equal ones share a response. */
#include "requests/read_request.h"

#include "base/assert.h"
#include "base/cleanup.h"
#include "mirrors/responses.h"
#include "registry/closed_pages.h"

enum {
        LINK_BYTES_MAX = 4 * 1024 * 1024, /* while the gateway's link queues so much, mirrors stay in their lanes */
        LINK_PAUSE_US  = 2000,
};

static const struct { uint32_t jobs, jobs_per_database; } lane_limits[MIRROR_LANES] = {
        [LANE_UPDATE] = { MIRROR_UPDATES_MAX, MIRROR_UPDATES_MAX / 2 },
        [LANE_CHUNK]  = { MIRROR_CHUNKS_MAX, MIRROR_CHUNKS_MAX / 2 },
        [LANE_WHOLE]  = { MIRROR_WHOLES_MAX, MIRROR_WHOLES_MAX / 2 },
};

static read_request *of_node(rq_list *node) { return RQ_LIST_ENTRY(node, read_request, wait.by_index); }
static wait_applied *queue_of(reads *r, mirror_lane lane) { return &r->waits[WAIT_LANE + (int) lane]; }

void read_note_mirror(read_request *q) {
        static const mirror_lane lanes[MIRROR_KINDS] = { [MIRROR_UPDATE] = LANE_UPDATE, [MIRROR_CHUNK] = LANE_CHUNK,
                                                         [MIRROR_WHOLE] = LANE_WHOLE, [MIRROR_SUMS] = LANE_CHUNK };
        const rq_bytes body = request_mirror_body(q->job.query);
        mirror_request asked;
        page_question question;
        if (mirror_request_decode(body, &asked))
                q->mirror = (mirror_read) { .has_lane = true, .lane = lanes[asked.kind], .waits = asked.waits,
                                            .index = asked.index };
        else if (page_question_decode(body, &question))
                q->mirror = (mirror_read) { .has_lane = true, .lane = question.follows ? LANE_UPDATE : LANE_WHOLE,
                                            .waits = question.follows && q->job.query->min_index > question.index,
                                            .index = question.index };
}

/* --- waiting for a change ---------------------------------------------------------------------- */

static bool is_live(const reads *r, uint64_t number) {
        const catalog_entry *entry = registry_entry(r->registry, number);
        return number == DEFAULT_DATABASE || (entry != NULL && entry->state == DATABASE_LIVE);
}

static uint64_t *watch_word(reads *r, uint64_t number) { return &r->mirrors.watched[number / 64 % WATCH_WORDS]; }
static uint64_t watch_bit(uint64_t number) { return UINT64_C(1) << number % 64; }

/* Entries that cannot change the database don't end the wait. A repair does, since the mirror may have copied wrong
 * pages. */
bool read_mirror_is_current(reads *r, read_request *q) {
        if (!is_live(r, q->database) || registry_refuses(r->registry, q->database) ||
            read_is_stalled(r, q->database) || read_has_stale_rights(r, q->job.query))
                return false;
        const database *d = registry_running(r->registry, q->database);
        const closed_pages *closed = d == NULL ? registry_closed_pages(r->registry, q->database) : NULL;
        if (d == NULL && closed == NULL)
                return false;
        if (d != NULL)
                page_table_want(files_page_table(d->files));
        const uint64_t source = d != NULL ? page_table_source(files_page_table(d->files)).id : closed->source_id;
        q->mirror.source = q->mirror.source ?: source;
        *watch_word(r, q->database) |= watch_bit(q->database);
        return q->mirror.index >= (d != NULL ? applier_written_index(d->applier) : closed->written_index) &&
               q->mirror.index <= (d != NULL ? d->state.index : closed->index) && q->mirror.source == source;
}

void reads_applied(reads *r, uint64_t number) {
        r->mirrors.has_news |= (*watch_word(r, number) & watch_bit(number)) != 0;
}

void reads_wake_mirrors(reads *r) {
        wait_applied changed, *list = &r->waits[WAIT_CHANGE];
        wait_applied_init(&changed);
        r->mirrors.has_news = false;
        memset(r->mirrors.watched, 0, sizeof r->mirrors.watched);
        for (rq_list *node = list->by_index.next, *next; node != &list->by_index; node = next) {
                read_request *q = of_node(node);
                next = node->next;
                if (read_mirror_is_current(r, q))
                        continue;
                wait_applied_remove(list, &q->wait);
                wait_applied_add(&changed, &q->wait, 0, q->wait.deadline_us);
        }
        reads_advance_ready(r, &changed, UINT64_MAX);
}

/* A mirror of 0.6 asks without waiting after each wait. */
bool read_confirm_mirror(reads *r, read_request *q) {
        page_question question;
        if (q->use.slot != NULL || !is_live(r, q->database) || read_has_stale_rights(r, q->job.query) ||
            !page_question_decode(request_mirror_body(q->job.query), &question) || !question.follows)
                return false;
        const closed_pages *closed = registry_closed_pages(r->registry, q->database);
        if (closed == NULL)
                return false;
        const page_answer answer = { .page_size = closed->page_size, .index = closed->index,
                                     .database_id = closed->database_id, .notes = mirror_notes_0_6(closed->source_id) };
        if (question.index != answer.index || !rq_uuid_equal(&question.notes, &answer.notes))
                return false;
        uint8_t bytes[PAGE_ANSWER_BYTES + PAGE_HEAD_BYTES] = {0}; /* page number 0 ends the answer */
        page_answer_encode(bytes, &answer);
        rq_put_u32(bytes + PAGE_ANSWER_BYTES + 4, closed->page_count);
        read_send_piece(r, q, &(result_header) { .index = question.index, .last = true },
                        rq_bytes_of(bytes, sizeof bytes));
        r->stats.started++;
        read_free(r, q);
        return true;
}

/* --- lanes ------------------------------------------------------------------------------------- */

static bool is_congested(const read_request *q) {
        return ipc_link_queued_bytes(q->base.gateway->link) >= LINK_BYTES_MAX;
}

static bool has_place(const reads *r, const read_request *q) {
        const mirror_lane lane = q->mirror.lane;
        uint32_t jobs = 0, own = 0;
        for (size_t i = 0; i < MIRROR_WHOLES_MAX; i++) {
                const read_request *other = r->mirrors.running[lane][i];
                jobs += other != NULL;
                own += other != NULL && other->database == q->database;
        }
        return jobs < lane_limits[lane].jobs && own < lane_limits[lane].jobs_per_database;
}

static void exchange_place(reads *r, mirror_lane lane, const read_request *before, const read_request *after) {
        size_t i = 0;
        while (i < MIRROR_WHOLES_MAX && r->mirrors.running[lane][i] != before)
                i++;
        rq_assert(i < MIRROR_WHOLES_MAX);
        r->mirrors.running[lane][i] = after;
}

/* Databases take turns: a request queues in the round after its database's last one, or else in the next round. */
static uint64_t round_of(const wait_applied *queue, uint64_t number) {
        for (rq_list *node = queue->by_index.prev; node != &queue->by_index; node = node->prev)
                if (of_node(node)->database == number)
                        return of_node(node)->wait.index + 1;
        return queue->count > 0 ? of_node(queue->by_index.next)->wait.index + 1 : 0;
}

bool read_mirror_queues(reads *r, read_request *q, const database *d, uint64_t deadline_us) {
        wait_applied *queue = queue_of(r, q->mirror.lane);
        const bool has_turn = RQ_TAKE(q->mirror.has_turn, false);
        if ((has_turn || queue->count == 0) && has_place(r, q) && !is_congested(q))
                return false;
        q->mirror.needed_index = d->state.index;
        wait_applied_add(queue, &q->wait, round_of(queue, q->database), deadline_us);
        if (has_place(r, q))
                rq_timer_set(&r->mirrors.admit, 0);
        return true;
}

void read_mirror_runs(reads *r, read_request *q) {
        if (q->mirror.has_lane)
                exchange_place(r, q->mirror.lane, NULL, q);
}

void read_mirror_has_run(reads *r, read_request *q) {
        if (!q->mirror.has_lane)
                return;
        q->mirror.has_lane = false;
        exchange_place(r, q->mirror.lane, q, NULL);
        if (queue_of(r, q->mirror.lane)->count > 0)
                rq_timer_set(&r->mirrors.admit, 0);
}

static read_request *next_to_admit(reads *r, mirror_lane lane) {
        const rq_list *queue = &queue_of(r, lane)->by_index;
        for (rq_list *node = queue->next; node != queue; node = node->next)
                if (has_place(r, of_node(node)))
                        return of_node(node);
        return NULL;
}

void reads_admit_mirrors(void *arg) {
        reads *r = arg;
        for (mirror_lane lane = 0; lane < MIRROR_LANES; lane++) {
                for (read_request *q; (q = next_to_admit(r, lane)) != NULL;) {
                        if (is_congested(q)) {
                                rq_timer_set(&r->mirrors.admit, LINK_PAUSE_US);
                                break;
                        }
                        wait_applied_remove(q->wait.in, &q->wait);
                        q->mirror.has_turn = true;
                        (void) read_advance(r, q, q->wait.deadline_us);
                }
        }
}

static void share_response(reads *r, const read_request *q, read_event *e) {
        wait_applied *queue = queue_of(r, q->mirror.lane);
        const rq_bytes body = request_mirror_body(q->job.query);
        for (rq_list *node = queue->by_index.next, *next; node != &queue->by_index; node = next) {
                read_request *other = of_node(node);
                next = node->next;
                if (other->database != q->database || other->mirror.needed_index > e->index || is_congested(other) ||
                    !rq_bytes_equal(request_mirror_body(other->job.query), body) ||
                    read_has_stale_rights(r, other->job.query))
                        continue;
                wait_applied_remove(queue, &other->wait);
                read_send_event(r, other, e);
                r->stats.started++;
                read_free(r, other);
        }
}

/* An update for a mirror of 0.6 has no bound. One in pieces may wait for its client, so it leaves the lane. */
void read_mirror_event(reads *r, read_request *q, read_event *e) {
        if (!q->mirror.has_lane || q->mirror.lane == LANE_WHOLE)
                return;
        if (e->kind == READ_PIECE)
                read_mirror_has_run(r, q);
        else if (e->kind == READ_LAST)
                share_response(r, q, e);
}
