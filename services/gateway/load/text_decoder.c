#include "load/text_decoder.h"

#include <errno.h>
#include <iconv.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/utf8.h"

enum {
        NAME_BYTES_MAX = 40,
        CHARACTER_BYTES_MAX = 8, /* of one that an encoding makes of one step */
};

#define NO_ICONV ((iconv_t) -1)

/* Reads the first character of a text that is not empty. Returns its size, 0 if it is incomplete, or -1 if invalid. */
typedef int character_reader(rq_bytes in, uint32_t *ret_code);

struct text_decoder {
        character_reader *built_in;
        iconv_t iconv;    /* NO_ICONV: the encoding is built in, UTF-8, or bytes */
        bool checked;     /* UTF-8 */
        uint64_t line;
        char name[NAME_BYTES_MAX];
};

static int read_windows_1252(rq_bytes in, uint32_t *ret_code) {
        static const uint16_t from_0x80[32] = { /* 0: unassigned. All other bytes are their own code point. */
                0x20AC, 0,      0x201A, 0x0192, 0x201E, 0x2026, 0x2020, 0x2021, 0x02C6, 0x2030, 0x0160,
                0x2039, 0x0152, 0,      0x017D, 0,      0,      0x2018, 0x2019, 0x201C, 0x201D, 0x2022,
                0x2013, 0x2014, 0x02DC, 0x2122, 0x0161, 0x203A, 0x0153, 0,      0x017E, 0x0178,
        };
        const uint8_t byte = in.data[0];
        *ret_code = byte >= 0x80 && byte < 0xA0 ? from_0x80[byte - 0x80] : byte;
        return *ret_code != 0 || byte == 0 ? 1 : -1;
}

/* high: the offset of the high byte in a 16-bit unit. */
static int read_utf16(rq_bytes in, size_t high, uint32_t *ret_code) {
        if (in.size < 2)
                return 0;
        const uint32_t first = *ret_code = (uint32_t) in.data[high] << 8 | in.data[1 - high];
        if (first < 0xD800 || first > 0xDFFF)
                return 2;
        if (first > 0xDBFF)
                return -1;
        if (in.size < 4)
                return 0;
        const uint32_t second = (uint32_t) in.data[2 + high] << 8 | in.data[3 - high];
        *ret_code = 0x10000 + ((first & 0x3FF) << 10 | (second & 0x3FF));
        return second >= 0xDC00 && second <= 0xDFFF ? 4 : -1;
}

static int read_utf16le(rq_bytes in, uint32_t *ret_code) { return read_utf16(in, 1, ret_code); }
static int read_utf16be(rq_bytes in, uint32_t *ret_code) { return read_utf16(in, 0, ret_code); }

static bool is(rq_bytes text, const char *name) {
        return text.size == strlen(name) && strncasecmp((const char *) text.data, name, text.size) == 0;
}

/* Whether the name is one of Latin-1, which is read as Windows-1252. Browsers do so, too: files
 * with that name come from Windows. */
static bool is_latin1(rq_bytes name) {
        return is(name, "latin1") || is(name, "latin-1") || is(name, "iso-8859-1") || is(name, "ansi");
}

/* For these, iconv needs glibc's gconv modules, which a minimal system lacks. load_source.c takes a byte order mark. */
static character_reader *find_built_in(rq_bytes name) {
        if (is(name, "windows-1252") || is(name, "cp1252"))
                return read_windows_1252;
        return is(name, "utf-16") || is(name, "utf-16le") ? read_utf16le : is(name, "utf-16be") ? read_utf16be : NULL;
}

rq_err text_decoder_new(rq_bytes encoding, text_decoder **ret_decoder) {
        text_decoder *d = calloc(1, sizeof *d);
        if (d == NULL)
                return RQ_ENOMEM;
        *d = (text_decoder) { .iconv = NO_ICONV, .line = 1 };
        if (is_latin1(encoding))
                encoding = rq_bytes_text("windows-1252");
        d->checked = encoding.size == 0 || is(encoding, TEXT_DECODER_UTF8) || is(encoding, "utf8");
        d->built_in = find_built_in(encoding);
        if (!d->checked && !is(encoding, TEXT_DECODER_BYTES)) {
                bool fits = encoding.size < sizeof d->name && memchr(encoding.data, '/', encoding.size) == NULL;
                (void) snprintf(d->name, sizeof d->name, "%.*s", (int) (fits ? encoding.size : 0),
                                (const char *) encoding.data);
                d->iconv = fits && d->built_in == NULL ? iconv_open("UTF-8", d->name) : NO_ICONV;
                if (d->iconv == NO_ICONV && d->built_in == NULL) {
                        free(d);
                        return fits && errno == ENOMEM ? RQ_ENOMEM : RQ_EINVAL;
                }
        }
        *ret_decoder = d;
        return RQ_OK;
}

text_decoder *text_decoder_free(text_decoder *d) {
        if (d != NULL && d->iconv != NO_ICONV)
                (void) iconv_close(d->iconv);
        free(d);
        return NULL;
}

static uint64_t count_lines(const uint8_t *p, size_t size) {
        uint64_t count = 0;
        for (size_t i = 0; i < size; i++)
                count += p[i] == '\n';
        return count;
}

static bool is_letter(uint8_t c) { return (c | 0x20) >= 'a' && (c | 0x20) <= 'z'; }

/* Whether a byte may be a letter with an accent: in the languages that Latin-1 is for, it stands
 * among other letters. */
static bool looks_western(rq_bytes in, uint8_t before) {
        return in.data[0] >= 0xC0 && (is_letter(before) || (in.size > 1 && is_letter(in.data[1]))) &&
               (in.size < 3 || in.data[1] < 0x80 || in.data[2] < 0x80);
}

static rq_err refuse(const text_decoder *d, rq_bytes in, uint8_t before,
                     char problem[static TEXT_DECODER_PROBLEM_BYTES]) {
        char shown[UTF8_SHOWN_BYTES];
        utf8_show(in, shown);
        if (d->iconv != NO_ICONV || d->built_in != NULL)
                (void) snprintf(problem, TEXT_DECODER_PROBLEM_BYTES, "line %llu: the bytes%s aren't %s",
                                (unsigned long long) d->line, shown, d->name);
        else if (looks_western(in, before))
                (void) snprintf(problem, TEXT_DECODER_PROBLEM_BYTES,
                                "line %llu: the bytes%s aren't UTF-8; they look like Latin-1 (windows-1252): "
                                "encoding=latin1 converts it",
                                (unsigned long long) d->line, shown);
        else
                (void) snprintf(problem, TEXT_DECODER_PROBLEM_BYTES,
                                "line %llu: the bytes%s aren't UTF-8: name the encoding (such as "
                                "encoding=windows-1251), or load them unchanged (encoding=bytes)",
                                (unsigned long long) d->line, shown);
        return RQ_EINVAL;
}

static rq_err take_utf8(text_decoder *d, rq_bytes *in, bool last, rq_buf *out, size_t room,
                        char problem[static TEXT_DECODER_PROBLEM_BYTES]) {
        size_t looked_at = in->size < room + UTF8_BYTES_MAX ? in->size : room + UTF8_BYTES_MAX;
        size_t valid = d->checked ? utf8_valid_prefix(rq_bytes_of(in->data, looked_at)) : looked_at;
        rq_err r = rq_buf_append(out, in->data, valid);
        if (r < 0)
                return r;
        d->line += count_lines(in->data, valid);
        uint8_t before = valid > 0 ? in->data[valid - 1] : 0;
        *in = rq_bytes_of(in->data + valid, in->size - valid);
        return valid < room && (in->size >= UTF8_BYTES_MAX || (last && in->size > 0)) ? refuse(d, *in, before, problem)
                                                                                      : RQ_OK;
}

static void append_utf8(rq_buf *out, uint32_t code) {
        static const uint8_t lead[] = { 0, 0xC0, 0xE0, 0xF0 };
        int more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
        out->data[out->size++] = (uint8_t) (lead[more] | code >> 6 * more);
        while (more-- > 0)
                out->data[out->size++] = (uint8_t) (0x80 | (code >> 6 * more & 0x3F));
}

static rq_err convert_built_in(text_decoder *d, rq_bytes *in, bool last, rq_buf *out, size_t room,
                               char problem[static TEXT_DECODER_PROBLEM_BYTES]) {
        const rq_err r = rq_buf_reserve(out, room + CHARACTER_BYTES_MAX);
        for (const size_t end = out->size + room; r >= 0 && in->size > 0 && out->size < end;) {
                uint32_t code = 0;
                const int size = d->built_in(*in, &code);
                if (size <= 0)
                        return size < 0 || last ? refuse(d, *in, 0, problem) : RQ_OK;
                append_utf8(out, code);
                d->line += code == '\n';
                *in = rq_bytes_of(in->data + size, in->size - (size_t) size);
        }
        return r;
}

static rq_err convert(text_decoder *d, rq_bytes *in, bool last, rq_buf *out, size_t room,
                      char problem[static TEXT_DECODER_PROBLEM_BYTES]) {
        rq_err r = rq_buf_reserve(out, room + CHARACTER_BYTES_MAX);
        if (r < 0)
                return r;
        char *from = (char *) (uintptr_t) in->data, *to = (char *) out->data + out->size;
        size_t from_size = in->size, to_size = room + CHARACTER_BYTES_MAX;
        size_t code = iconv(d->iconv, &from, &from_size, &to, &to_size);
        int why = errno;
        size_t made = room + CHARACTER_BYTES_MAX - to_size;
        d->line += count_lines(out->data + out->size, made);
        out->size += made;
        *in = rq_bytes_of(from, from_size);
        if (code != (size_t) -1 || why == E2BIG || (why == EINVAL && !last))
                return RQ_OK;
        return refuse(d, *in, 0, problem);
}

rq_err text_decoder_run(text_decoder *d, rq_bytes *in, bool last, rq_buf *out, size_t out_max,
                        char ret_problem[static TEXT_DECODER_PROBLEM_BYTES]) {
        size_t room = out->size < out_max ? out_max - out->size : 0;
        if (room == 0 || in->size == 0)
                return RQ_OK;
        if (d->built_in != NULL)
                return convert_built_in(d, in, last, out, room, ret_problem);
        return (d->iconv == NO_ICONV ? take_utf8 : convert)(d, in, last, out, room, ret_problem);
}

rq_err text_decoder_end(text_decoder *d, rq_buf *out) {
        rq_err r = d->iconv == NO_ICONV ? RQ_OK : rq_buf_reserve(out, CHARACTER_BYTES_MAX);
        if (r < 0 || d->iconv == NO_ICONV)
                return r;
        char *to = (char *) out->data + out->size;
        size_t to_size = CHARACTER_BYTES_MAX;
        (void) iconv(d->iconv, NULL, NULL, &to, &to_size);
        out->size += CHARACTER_BYTES_MAX - to_size;
        return RQ_OK;
}
