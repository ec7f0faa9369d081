/* commands/salvage and commands/log_draft. Random logs with replaced entries, jumps and recycled segments are damaged,
 * and what is salvaged from them is compared with a model. */
#include "base/cleanup.h"
#include "commands/salvage.h"
#include "records.h"
#include "scratch.h"

enum { ENTRIES_MAX = 1024, SEGMENT = 16384, STEPS = 60 };
#define FAR (UINT64_C(1) << 40)

typedef struct entry {
        uint64_t index, term;
        uint64_t segment; /* the first index of the file that has it */
        size_t offset, bytes;
        bool replaces;    /* an earlier write had one of its indexes */
        bool is_hit, header_is_hit, follows_damage;
        bool unit_is_hit; /* the header of a unit before it, or the header of its segment */
} entry;

typedef struct model {
        rq_rng rng;
        entry v[ENTRIES_MAX]; /* v[0] precedes the first entry */
        size_t dropped, commit, last; /* positions in v */
        uint64_t term;
        uint64_t highest_index; /* that was ever written */
        log_place place;
} model;

static char old_name[64], new_name[64];
static int old_fd, new_fd;

static uint64_t draw(model *m, uint64_t below) { return rq_rng_below(&m->rng, below); }

static void put_entry(rq_buf *out, const model *m, size_t at) {
        const entry *e = &m->v[at];
        if (e->index > e[-1].index + 1)
                put_jump(out, e[-1].index, e->index, e->term);
        else
                put_records(out, e->index, e->index, e->term, e->bytes - RECORD_HEADER_BYTES);
}

static void open_place(model *m) {
        const log_place_options options = {
                .io = log_io_kernel(), .dir_fd = old_fd, .database_id = test_database,
                .configurations = &(log_configurations) {0}, .segment_bytes = SEGMENT, .no_thread = true,
        };
        assert_int_equal(log_place_open(&options, &m->place), RQ_OK);
}

/* first_term: of the first entry, if others follow it. */
static void append_some(model *m, uint64_t first_term) {
        RQ_CLEANUP(rq_buf_done) rq_buf records = {0};
        const entry before = m->v[m->last];
        for (uint64_t count = 1 + draw(m, 8); count > 0; count--) {
                const uint64_t skipped = draw(m, 20) != 0 ? 0 : draw(m, 2) == 0 ? FAR : 1 + draw(m, 5);
                entry *e = &m->v[++m->last];
                *e = (entry) { .index = e[-1].index + 1 + skipped, .term = count > 1 ? first_term : m->term,
                               .replaces = e[-1].index < m->highest_index };
                m->highest_index = e->index > m->highest_index ? e->index : m->highest_index;
                e->bytes = RECORD_HEADER_BYTES + (skipped > 0 ? index_jump_body().size : draw(m, 800));
                put_entry(&records, m, m->last);
                first_term = m->term;
        }
        const log_write write = write_of(&records, before.index + 1, m->v[m->last].index, before.term);
        rq_err r;
        while ((r = log_place_add(&m->place, &write)) == RQ_EAGAIN)
                assert_int_equal(log_spare_make(m->place.spare), RQ_OK);
        assert_true(r >= 0 && log_place_sync(&m->place) >= 0);
}

static void drop_oldest(model *m) {
        const uint64_t *firsts = (const void *) m->place.firsts.data;
        if (m->place.firsts.size < 2 * sizeof *firsts || firsts[1] > m->v[m->commit].index + 1)
                return;
        while (m->v[m->dropped].index + 1 < firsts[1])
                m->dropped++;
        assert_int_equal(log_place_drop(&m->place, firsts[0], SEGMENT), RQ_OK);
}

/* Finds the last copy of each entry in the files. */
static void locate(model *m) {
        const uint64_t *firsts = (const void *) m->place.firsts.data;
        for (size_t i = 0; i < m->place.firsts.size / sizeof *firsts; i++) {
                char name[SEGMENT_NAME_BYTES];
                RQ_CLEANUP(rq_buf_done) rq_buf file = {0}, record = {0};
                assert_true(log_io_load(log_io_kernel(), old_fd, segment_name(firsts[i], name), SEGMENT, &file) >= 0);
                for (size_t at = m->dropped + 1; at <= m->last; at++) {
                        record.size = 0;
                        put_entry(&record, m, at);
                        const uint8_t *found = memmem(file.data, file.size, record.data, record.size);
                        if (found == NULL || m->v[at].index < firsts[i])
                                continue;
                        m->v[at].segment = firsts[i];
                        m->v[at].offset = (size_t) (found - file.data);
                }
        }
}

static void write_log(model *m, uint64_t seed) {
        *m = (model) { .rng = rq_rng_seeded(seed), .term = 2 };
        empty_dir(old_fd);
        open_place(m);
        for (uint64_t step = 1 + draw(m, STEPS); step > 0; step--) {
                uint64_t first_term = m->term;
                if (draw(m, 5) == 0) { /* another leader replaces the tail, at times with an entry of an older term */
                        m->last -= draw(m, m->last - m->commit + 1);
                        first_term = m->v[m->last].term < m->term && draw(m, 3) == 0 ? m->term - 1 : m->term + 2;
                        m->term += 2;
                }
                append_some(m, first_term);
                if (draw(m, 6) == 0)
                        m->commit += draw(m, m->last - m->commit + 1);
                if (draw(m, 2) == 0)
                        drop_oldest(m);
        }
        locate(m);
        log_place_close(&m->place);
}

/* Overwrites a byte, a sector or a block: at this entry, or at the start of its segment. */
static void damage(model *m, const entry *e) {
        char name[SEGMENT_NAME_BYTES];
        uint8_t bytes[SEGMENT_BLOCK_BYTES];
        const size_t size = draw(m, 2) == 0 ? 1 : draw(m, 2) == 0 ? 512 : sizeof bytes;
        const size_t from = draw(m, 8) == 0 ? 0 : (e->offset - UNIT_HEADER_BYTES + draw(m, e->bytes)) / size * size;
        RQ_CLEANUP(rq_closep) int fd = openat(old_fd, segment_name(e->segment, name), O_RDWR | O_CLOEXEC);
        const bool zeros = draw(m, 2) == 0;
        for (size_t i = 0; i < size; i++)
                bytes[i] = zeros ? 0 : (uint8_t) draw(m, 256);
        assert_int_equal(pwrite(fd, bytes, size, (off_t) from), size);
        for (entry *other = &m->v[m->dropped + 1]; other <= &m->v[m->last]; other++) {
                if (other->segment != e->segment)
                        continue;
                const size_t previous_end = other[-1].segment == e->segment ? other[-1].offset + other[-1].bytes : 0;
                const bool has_room = other->offset - previous_end >= RECORD_HEADER_BYTES;
                other->follows_damage |= has_room && from < other->offset && from + size > previous_end;
                other->unit_is_hit |=
                        from == 0 || (from < other->offset && from + size + UNIT_HEADER_BYTES > other->offset);
                if (other->offset >= from + size)
                        continue;
                other->is_hit |= from < other->offset + other->bytes;
                other->header_is_hit |= from < other->offset + RECORD_HEADER_BYTES;
        }
}

/* The draft has written a valid log. Returns up to which position it equals the model's. */
static size_t compare_written(const model *m, size_t base, const log_draft *draft) {
        RQ_CLEANUP(log_recovered_done) log_recovered log = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf got = {0}, want = {0}, problem = {0};
        assert_int_equal(log_recover(log_io_kernel(), new_fd, &test_database, 0, &log, &problem), RQ_OK);
        assert_true(log.base_index == m->v[base].index && log.last_index == draft->last.index);
        size_t at = base;
        for (uint32_t count; at < m->last && m->v[at].index < log.last_index; at++) {
                const uint64_t next = m->v[at].index + 1;
                got.size = want.size = 0;
                assert_int_equal(log_catalog_read(&log.catalog, next, next, SEGMENT, &got, &count, &problem), RQ_OK);
                put_entry(&want, m, at + 1);
                if (!rq_bytes_equal(rq_buf_bytes(&got), rq_buf_bytes(&want)))
                        break;
        }
        return at;
}

/* Salvages what follows this position. Returns the position up to which the result is the model's log. By log matching,
 * a dry run needs only its last entry for that; if this is not the model's, it returns the base. */
static size_t salvage_after(const model *m, size_t base, bool writes, bool *ret_has_replaced) {
        RQ_CLEANUP(log_draft_done) log_draft draft = LOG_DRAFT_EMPTY;
        RQ_CLEANUP(salvage_done) salvage found = {0};
        const log_position position = { m->v[base].index, m->v[base].term, 1 };
        empty_dir(new_fd);
        assert_int_equal(log_draft_begin(&draft, writes ? log_io_kernel() : NULL, new_fd, &test_database, position),
                         RQ_OK);
        assert_int_equal(salvage_log(old_fd, &draft, &found), RQ_OK);
        assert_int_equal(log_draft_sync(&draft), RQ_OK);
        size_t at = m->last;
        while (at > base && (m->v[at].index != draft.last.index || m->v[at].term != draft.last.term))
                at--;
        *ret_has_replaced = m->v[at].index != draft.last.index || m->v[at].term != draft.last.term;
        if (writes && !*ret_has_replaced)
                assert_int_equal(compare_written(m, base, &draft), at);
        return at;
}

/* An intact entry that begins a term needs proof of its predecessor, unless that is the base. The proof is lost with
 * the header of a segment that it begins, and with damage among the replaced entries between the two. */
static bool is_unproven(const model *m, size_t at, size_t base) {
        return at > base + 1 && m->v[at].term != m->v[at - 1].term && m->v[at].follows_damage;
}

/* An entry of an older term than those it replaces (here: an odd one) looks like the remains in a recycled file, unless
 * its unit or a later record of its segment shows otherwise. */
static bool looks_recycled(const model *m, size_t at) {
        const entry *e = &m->v[at];
        return e->term % 2 == 1 && e->unit_is_hit &&
               (at == m->last || e[1].segment != e->segment || e[1].header_is_hit);
}

static void check_damaged(const model *m, size_t base, bool writes, uint64_t seed) {
        size_t sure = base;
        bool has_replaced;
        while (sure < m->last && !m->v[sure + 1].is_hit && !is_unproven(m, sure + 1, base) &&
               !looks_recycled(m, sure + 1))
                sure++;
        bool may_have_replaced = false;
        for (size_t at = sure + 1; at <= m->last; at++)
                may_have_replaced |= (m->v[at].replaces && m->v[at].header_is_hit) || looks_recycled(m, at);
        if (base > m->dropped && looks_recycled(m, base))
                sure = base;
        const size_t reached = salvage_after(m, base, writes, &has_replaced);
        if (has_replaced ? !may_have_replaced : reached < sure)
                fail_msg("seed %" PRIu64 ": %s. Base %zu, intact up to %zu, salvaged up to %zu, last %zu", seed,
                         has_replaced ? "a replaced entry is back" : "entries are lost", base, sure, reached, m->last);
}

/* In every other round the damage is at or below the base. */
static void test_damage_costs_only_what_follows_it(void **state) {
        static model m;
        (void) state;
        for (uint64_t round = 0; round < test_rounds(150, 5000); round++) {
                const uint64_t seed = test_seed() + round;
                write_log(&m, seed);
                const size_t base = m.dropped + draw(&m, m.commit - m.dropped + 1);
                bool has_replaced;
                assert_int_equal(salvage_after(&m, base, false, &has_replaced), m.last);
                assert_false(has_replaced);
                const size_t until = seed % 2 == 0 && base > m.dropped ? base : m.last;
                for (uint64_t count = 1 + draw(&m, 3); count > 0; count--)
                        damage(&m, &m.v[m.dropped + 1 + draw(&m, until - m.dropped)]);
                check_damaged(&m, base, seed % 15 == 0, seed);
        }
}

static draft_verdict offer(log_draft *draft, uint64_t index, uint64_t term, uint64_t previous_term, size_t body_bytes) {
        RQ_CLEANUP(rq_buf_done) rq_buf record = {0};
        draft_verdict verdict;
        put_records(&record, index, index, term, body_bytes);
        assert_int_equal(log_draft_offer(draft, record.data, previous_term, &verdict), RQ_OK);
        return verdict;
}

static uint64_t term_after_replacement(uint64_t index) { return index < 13 ? 1 : 2; }

static void test_a_draft_replaces_only_what_is_not_committed(void **state) {
        RQ_CLEANUP(log_draft_done) log_draft draft = LOG_DRAFT_EMPTY;
        RQ_CLEANUP(log_recovered_done) log_recovered log = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        const log_io *io = log_io_kernel();
        (void) state;
        empty_dir(new_fd);
        assert_int_equal(log_draft_begin(&draft, io, new_fd, &test_database, (log_position) { 10, 1, 1 }), RQ_OK);
        assert_int_equal(offer(&draft, 10, 2, 1, 8), DRAFT_MISMATCH);
        assert_int_equal(offer(&draft, 12, 1, 1, 8), DRAFT_GAP);
        assert_int_equal(offer(&draft, 11, 1, DRAFT_TERM_UNKNOWN, 8), DRAFT_HAS_IT);
        assert_int_equal(offer(&draft, 12, 1, DRAFT_TERM_UNKNOWN, 8), DRAFT_GAP);
        for (uint64_t index = 11; index <= 20; index++)
                assert_int_equal(offer(&draft, index, 1, 1, 8), DRAFT_HAS_IT);
        assert_true(draft.taken_count == 10 && log_draft_sync(&draft) == RQ_OK);
        log_draft_done(&draft);

        draft = LOG_DRAFT_EMPTY;
        assert_int_equal(log_recover(io, new_fd, &test_database, 0, &log, &problem), RQ_OK);
        assert_int_equal(log_draft_continue(&draft, io, new_fd, &test_database, &log, 12), RQ_OK);
        assert_int_equal(offer(&draft, 12, 1, 1, 9), DRAFT_MISMATCH); /* other bytes */
        assert_int_equal(offer(&draft, 12, 2, 1, 8), DRAFT_MISMATCH); /* committed */
        assert_int_equal(offer(&draft, 14, 2, 2, 8), DRAFT_MISMATCH); /* another predecessor */
        assert_int_equal(offer(&draft, 13, 2, 1, 8), DRAFT_HAS_IT);
        assert_true(draft.replaced_count == 8 && log_draft_sync(&draft) == RQ_OK);
        log_recovered_done(&log);
        assert_int_equal(log_recover(io, new_fd, &test_database, 0, &log, &problem), RQ_OK);
        assert_int_equal(log.last_index, 13);
        check_readable(&log, 11, 13, term_after_replacement, 8);
}

static int set_up(void **state) {
        (void) state;
        (void) snprintf(old_name, sizeof old_name, "%s/rq-test-salvage-XXXXXX", test_scratch());
        memcpy(new_name, old_name, sizeof new_name);
        old_fd = test_dir(old_name);
        new_fd = test_dir(new_name);
        return 0;
}

static int tear_down(void **state) {
        (void) state;
        empty_dir(old_fd);
        empty_dir(new_fd);
        return close(old_fd) | close(new_fd) | rmdir(old_name) | rmdir(new_name);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_damage_costs_only_what_follows_it),
                cmocka_unit_test(test_a_draft_replaces_only_what_is_not_committed),
        };
        return cmocka_run_group_tests(tests, set_up, tear_down);
}
