/* Responses of an object store: XML, the keys of a continuous backup, and the content of a backup, plain or encrypted.
 * Escaped text and keys survive a round trip, and no input passes for encrypted content. */
#include <sys/mman.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "chain/chain_names.h"
#include "full/unpack.h"
#include "fuzz.h"
#include "objects/encryption.h"
#include "objects/xml_text.h"

static void check_xml(rq_bytes xml) {
        RQ_CLEANUP(rq_buf_done) rq_buf plain = {0};
        char first[16];
        rq_bytes value;
        for (rq_bytes rest = xml, before = xml; xml_next(&rest, "Key", &value); before = rest) {
                plain.size = 0;
                rq_assert(fuzz_is_inside(value, before) && fuzz_is_inside(rest, xml) && rest.size < before.size);
                rq_assert(xml_plain(value, &plain) == RQ_OK && plain.size <= value.size);
        }
        xml_first(xml, "Code", first, sizeof first);
        rq_assert(strnlen(first, sizeof first) < sizeof first);
}

static void check_entities(rq_bytes text) {
        RQ_CLEANUP(rq_buf_done) rq_buf escaped = {0}, plain = {0};
        for (const uint8_t *c = text.data; c < text.data + text.size; c++)
                rq_assert((*c == '&'              ? rq_buf_append_text(&escaped, "&amp;")
                           : *c == '<'            ? rq_buf_append_text(&escaped, "&lt;")
                           : *c > 0 && *c < ' '   ? rq_buf_printf(&escaped, "&#%d;", *c)
                                                  : rq_buf_append(&escaped, c, 1)) == RQ_OK);
        rq_assert(xml_plain(rq_buf_bytes(&escaped), &plain) == RQ_OK && rq_bytes_equal(rq_buf_bytes(&plain), text));
}

static void check_key(const char *key, bool (*parse)(const char *, chain_name *),
                      rq_err (*write_key)(const char *, const chain_name *, rq_buf *)) {
        RQ_CLEANUP(rq_buf_done) rq_buf written = {0};
        chain_name name, again;
        if (!parse(key, &name))
                return;
        (void) chain_date_us(&name);
        rq_assert(write_key("db", &name, &written) == RQ_OK && parse((const char *) written.data, &again));
        rq_assert(name.first == again.first && name.last == again.last && name.term == again.term);
        rq_assert(strcmp(name.time, again.time) == 0 && strcmp(name.chain, again.chain) == 0);
}

static rq_err refuse_content(void *arg, rq_bytes content) {
        (void) arg;
        rq_assert(content.size == 0);
        return RQ_OK;
}

static void check_encrypted(rq_bytes input) {
        static const encryption_key key;
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        opener *o;
        rq_assert(opener_open(&key, refuse_content, NULL, &o) == RQ_OK);
        rq_assert((opener_piece(o, input, &problem) < 0 || opener_finish(o, &problem) < 0) && problem.size > 0);
        (void) opener_free(o);
}

static rq_err unpack_all(rq_bytes rest, size_t chunk_max, unpacked *ret_facts) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        rq_rng rng = rq_rng_seeded(rest.size);
        const int fd = memfd_create("unpacked", MFD_CLOEXEC);
        unpack *u;
        rq_err r = RQ_OK;
        rq_assert(fd >= 0 && unpack_new(fd, &u) == RQ_OK);
        while (r >= 0 && rest.size > 0)
                r = unpack_add(u, fuzz_take_chunk(&rest, chunk_max, &rng), &problem);
        r = r < 0 ? r : unpack_end(u, ret_facts, &problem);
        rq_assert((r < 0) == (problem.size > 0));
        (void) unpack_free(u);
        (void) close(fd);
        return r;
}

static void check_backup(rq_bytes input) {
        unpacked whole, cut;
        const rq_err r = unpack_all(input, 0, &whole);
        rq_assert(unpack_all(input, 50, &cut) == r);
        rq_assert(r < 0 || (whole.bytes == cut.bytes && whole.sealed == cut.sealed &&
                            memcmp(whole.digest, cut.digest, sizeof cut.digest) == 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        const rq_bytes input = rq_bytes_of(data, size);
        char *key = fuzz_string(input);
        check_xml(input);
        check_entities(input);
        check_key(key, chain_parse_base, chain_base_key);
        check_key(key, chain_parse_segment, chain_segment_key);
        check_encrypted(input);
        check_backup(input);
        free(key);
        return 0;
}
