#include "load/rows_file.h"

#include <string.h>
#include <sys/stat.h>

enum {
        READ_BYTES   = 256 * 1024,
        FRAME_BYTES  = 5, /* u32 size, u8 kind */
        FOOTER_BYTES = 8,
};

uint64_t rows_take(rows_cursor *c, size_t size) {
        uint64_t v = 0;
        if (c->left < size) {
                c->is_broken = true;
                return 0;
        }
        for (size_t i = size; i-- > 0;)
                v = v << 8 | c->at[i];
        c->at += size;
        c->left -= size;
        return v;
}

rq_bytes rows_take_bytes(rows_cursor *c) {
        size_t size = (size_t) rows_take(c, 4);
        if (c->is_broken || size > c->left) {
                c->is_broken = true;
                return (rq_bytes) {0};
        }
        rq_bytes bytes = rq_bytes_of(c->at, size);
        c->at += size;
        c->left -= size;
        return bytes;
}

rows_value rows_take_value(rows_cursor *c) {
        rows_value v = { .tag = c->left > 0 ? (load_rows_tag) rows_take(c, 1) : LOAD_ROWS_NULL };
        uint64_t bits;
        switch (v.tag) {
        case LOAD_ROWS_NULL:
        case LOAD_ROWS_EMPTY:
        case LOAD_ROWS_NO_TEXT:
                return v;
        case LOAD_ROWS_TEXT:
        case LOAD_ROWS_BLOB:
                v.text = rows_take_bytes(c);
                return v;
        case LOAD_ROWS_NUMBER:
                v.text = rows_take_bytes(c);
                v.number = rows_take_bytes(c);
                return v;
        case LOAD_ROWS_INTEGER:
                v.integer = (int64_t) rows_take(c, 8);
                return v;
        case LOAD_ROWS_REAL:
                bits = rows_take(c, 8);
                memcpy(&v.real, &bits, sizeof v.real);
                return v;
        }
        c->is_broken = true;
        return (rows_value) { .tag = LOAD_ROWS_NULL };
}

static void read_more(rows_file *f, size_t wanted) {
        while (f->problem->error >= 0 && f->text.size < wanted) {
                size_t size, ask = wanted - f->text.size > READ_BYTES ? wanted - f->text.size : READ_BYTES;
                f->problem->error = rq_buf_reserve(&f->text, ask);
                if (f->problem->error >= 0 &&
                    files_io_read_at(f->io, f->fd, f->text.data + f->text.size, ask, f->read_at, &size) < 0)
                        f->problem->error = RQ_EIO;
                if (f->problem->error < 0 || size == 0)
                        return;
                f->text.size += size;
                f->read_at += size;
        }
}

bool rows_file_next(rows_file *f, uint8_t *ret_kind, rows_cursor *ret_record) {
        for (int i = 0; i < 3; i++) { /* first the frame has to be there, then the whole record */
                const size_t left = f->text.size - f->used;
                const size_t size = left >= FRAME_BYTES ? rq_get_u32(f->text.data + f->used) : 0;
                if (left >= FRAME_BYTES && (size == 0 || size > LOAD_ROWS_RECORD_MAX))
                        break;
                if (left >= FRAME_BYTES && left - 4 >= size) {
                        *ret_kind = f->text.data[f->used + 4];
                        *ret_record = (rows_cursor) { .at = f->text.data + f->used + FRAME_BYTES, .left = size - 1 };
                        f->used += 4 + size;
                        return true;
                }
                if (i == 2)
                        break;
                rq_buf_consume(&f->text, f->used);
                f->used = 0;
                read_more(f, size + FRAME_BYTES);
        }
        load_refuse(f->problem, "the rows arrived damaged");
        return false;
}

static void seek(rows_file *f, uint64_t offset) {
        f->text.size = f->used = 0;
        f->read_at = offset;
}

void rows_file_rewind(rows_file *f) { seek(f, LOAD_ROWS_MAGIC_BYTES); }

bool rows_file_table(rows_file *f, rows_cursor *ret_record) {
        uint8_t footer[FOOTER_BYTES], kind;
        struct stat st;
        size_t size;
        if (fstat(f->fd, &st) < 0) {
                f->problem->error = files_io_error(errno);
                return false;
        }
        const uint64_t file_bytes = (uint64_t) st.st_size;
        if (file_bytes >= LOAD_ROWS_MAGIC_BYTES + FRAME_BYTES + FOOTER_BYTES &&
            files_io_read_at(f->io, f->fd, footer, sizeof footer, file_bytes - FOOTER_BYTES, &size) >= 0 &&
            size == FOOTER_BYTES && rq_get_u64(footer) < file_bytes) {
                seek(f, rq_get_u64(footer));
                if (rows_file_next(f, &kind, ret_record) && kind == LOAD_ROWS_TABLE)
                        return true;
        }
        load_refuse(f->problem, "the rows arrived damaged");
        return false;
}
