/* Rows for one table (CSV, JSON) on their way to the store, as the data of a load of text (load_chunk.h).
 *
 *   LOAD_ROWS_MAGIC, records, u64 offset of the last record
 *   record: u32 size of what follows, u8 kind
 *     ROW    u64 line, values: u8 tag, and of TEXT and BLOB u32 size and bytes, of NUMBER both twice, of INTEGER i64,
 *            of REAL the bits of a double. Fewer than there are columns: the others are NULL
 *     BAD    u64 line, text: why the line is no row
 *     TABLE  the last one: u8 flags (1: leave out rows that fail, 2: the columns have names, 4: what was taken for the
 *            names may be a row, so no table is made, 8: texts may stand for other types; version 0.2 passes it by),
 *            u16 count of columns, u32 size and bytes of the table's name, for each column u8 type, u32 size and bytes
 *            of its name. Flag 16: a NULL tag, or the end of a row, is a value that the file doesn't have, and an
 *            explicit NULL is a REAL that is NaN. Flag 32: text among numbers is not refused.
 *            Optionally, for each column: u8 load_rows_notation of its texts, u8 type that replaces the one above,
 *            u32 size and bytes of an example.
 * Below SQL_RULES_0_4 a store ignores flag 16 and the optional part. SQLite binds NaN as NULL, so older versions store
 * what they always did.
 * All little-endian. It begins with a byte that no SQL has: a store by the rules of version 0.1 refuses it as text with
 * a NUL byte. */
#ifndef RQ_PROTO_LOAD_ROWS_H
#define RQ_PROTO_LOAD_ROWS_H

#define LOAD_ROWS_MAGIC "\0rq rows 1\n"

enum {
        LOAD_ROWS_MAGIC_BYTES  = sizeof LOAD_ROWS_MAGIC - 1,
        LOAD_ROWS_RECORD_MAX   = 64 * 1024 * 1024, /* a row, or the names of all columns */
        LOAD_ROWS_COLUMNS_MAX  = 2000,             /* SQLite's own limit */
        LOAD_ROWS_SKIPS = 1, LOAD_ROWS_NAMED = 2, LOAD_ROWS_UNSURE = 4, LOAD_ROWS_UNTYPED = 8, /* flags */
        LOAD_ROWS_DEFAULTS = 16, LOAD_ROWS_KEEPS_TEXT = 32,
};

typedef enum load_rows_kind { LOAD_ROWS_ROW = 1, LOAD_ROWS_BAD = 2, LOAD_ROWS_TABLE = 3 } load_rows_kind;

typedef enum load_rows_tag {
        LOAD_ROWS_NULL    = 0,
        LOAD_ROWS_EMPTY   = 1, /* nothing between two separators: NULL where the column may be */
        LOAD_ROWS_TEXT    = 2,
        LOAD_ROWS_INTEGER = 3,
        LOAD_ROWS_REAL    = 4,
        LOAD_ROWS_BLOB    = 5,
        LOAD_ROWS_NUMBER  = 6, /* "1.234,50" and then "1234.50", which a column for numbers takes */
        LOAD_ROWS_NO_TEXT = 7, /* as EMPTY, in a file that has a sign for NULL: NULL only in a column for numbers */
} load_rows_tag;

/* What a column is declared as if the table isn't there yet. */
typedef enum load_rows_type {
        LOAD_ROWS_OF_TEXT = 0,
        LOAD_ROWS_OF_INTEGER = 1,
        LOAD_ROWS_OF_REAL = 2,
        LOAD_ROWS_OF_ANY = 3
} load_rows_type;

/* How the texts of a column write numbers. It applies only if the table declares the column as numeric. */
typedef enum load_rows_notation {
        LOAD_ROWS_PLAIN     = 0,   /* as SQLite reads them */
        LOAD_ROWS_COMMA     = ',', /* 1.234,5 */
        LOAD_ROWS_POINT     = '.', /* 1,234.5 */
        LOAD_ROWS_AMBIGUOUS = '?', /* either: the load is refused */
} load_rows_notation;

#endif
