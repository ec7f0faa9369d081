#include "load/file_kind.h"

#include "base/utf8.h"

enum {
        BZIP2_MARK_AT   = 4,  /* of its first block, behind "BZh9", with which a text may begin */
        TAR_MARK_AT     = 257,
        DB_VERSION_AT   = 18, /* sqlite.org/fileformat.html, 1.3 */
        DB_ENCODING_AT  = 56,
        DB_VERSION_WAL  = 2,
        CONTROLS_FACTOR = 20, /* more control characters than one of so many bytes is no text */
        CUT_BYTES_MAX   = 3,  /* of a character at the end of the head */
};

static const struct mark {
        size_t at;
        const char *bytes;
        size_t size;
        const char *advice;
} marks[] = {
#define MARK(at, bytes, advice) { at, bytes, sizeof bytes - 1, advice }
        MARK(0,
             "\xfd"
             "7zXZ",
             "the file is compressed with xz: unpack it first (unxz)"),
        MARK(BZIP2_MARK_AT, "1AY&SY", "the file is compressed with bzip2: unpack it first (bunzip2)"),
        MARK(0, "\x04\x22\x4d\x18", "the file is compressed with lz4: unpack it first (unlz4)"),
        MARK(0, "PK\x03\x04",
             "the file is a zip archive or a spreadsheet (xlsx, ods): unpack it first, or save the sheet as CSV"),
        MARK(0, "PK\x05\x06", "the file is an empty zip archive"),
        MARK(0, "7z\xbc\xaf\x27\x1c", "the file is a 7z archive: unpack it first"),
        MARK(0, "Rar!\x1a", "the file is a RAR archive: unpack it first"),
        MARK(0, "default.sqlite\0", "the file is a tar archive of all databases: load it with rqctl load --all FILE"),
        MARK(TAR_MARK_AT, "ustar\0", /* the zero byte too: mustard is text */
             "the file is a tar archive: unpack it first. If rqctl backup --with-access made it, load it with rqctl "
             "load --with-access FILE"),
        MARK(TAR_MARK_AT, "ustar  \0", "the file is a tar archive: unpack it first"),
        MARK(0, "\xd0\xcf\x11\xe0", "the file is in an old Excel or Access format: save the sheet or table as CSV"),
        MARK(0, "Salted__", "the file is encrypted (openssl enc): decrypt it first"),
        MARK(0, "-----BEGIN PGP MESSAGE", "the file is encrypted (PGP): decrypt it first"),
        MARK(0, "age-encryption.org/", "the file is encrypted (age): decrypt it first"),
        MARK(0, "PGDMP",
             "the file is a dump of PostgreSQL in its own format: write each table as CSV "
             "(psql -c '\\copy NAME to NAME.csv csv header') and load it with ?table=NAME"),
        MARK(0, "\x37\x7f\x06\x82",
             "the file is the write-ahead log (-wal) of a SQLite database: load the database, after sqlite3 has opened "
             "it with this file beside it"),
        MARK(0, "\x37\x7f\x06\x83",
             "the file is the write-ahead log (-wal) of a SQLite database: load the database, after sqlite3 has opened "
             "it with this file beside it"),
        MARK(0, "\xd9\xd5\x05\xf9\x20\xa1\x63\xd7",
             "the file is the journal of a SQLite database: load the database, after sqlite3 has opened it with this "
             "file beside it"),
#undef MARK
};

static bool begins_with(rq_bytes head, size_t at, const char *bytes, size_t size) {
        return head.size >= at + size && memcmp(head.data + at, bytes, size) == 0;
}

static bool has(rq_bytes head, const char *text) {
        return head.size > 0 && memmem(head.data, head.size, text, strlen(text)) != NULL;
}

/* Advice for a dump of another database, whose texts SQLite would read otherwise or not at all.
 * NULL: it is none, or was converted. */
static const char *advice_for_dump(rq_bytes head) {
        if (has(head, "PostgreSQL database dump") && (has(head, "\nSET ") || has(head, "\n\\restrict")))
                return "the file is a dump of PostgreSQL, whose SQL dialect differs: write each table as CSV (psql -c "
                       "'\\copy NAME to NAME.csv csv header') and load it with ?table=NAME";
        if ((has(head, "-- MySQL dump") || has(head, "-- MariaDB dump")) && has(head, "/*!40"))
                return "the file is a dump of MySQL or MariaDB, whose SQL dialect differs: copy the database to a "
                       "SQLite file, as mysql2sqlite does (pip install mysql-to-sqlite3), and load that. If the dump "
                       "was converted to SQLite's SQL, take out the lines with /*!";
        return NULL;
}

/* Whether this is no text: compression and encryption leave bytes of all values. */
static bool is_binary(rq_bytes head) {
        size_t controls = 0;
        for (size_t i = 0; i < head.size; i++)
                controls += head.data[i] < ' ' && (head.data[i] < '\t' || head.data[i] > '\r');
        return controls * CONTROLS_FACTOR > head.size && utf8_valid_prefix(head) + CUT_BYTES_MAX < head.size;
}

/* Whether the text begins with two characters below U+0100, as SQL, CSV and JSON do, in UTF-16. */
static bool is_utf16(rq_bytes head, size_t zero) {
        return head.size >= 4 && head.data[zero] == 0 && head.data[zero + 2] == 0 && head.data[1 - zero] != 0 &&
               head.data[3 - zero] != 0;
}

/* Whether this is a database in WAL mode whose content is all in the log beside it. Its header has
 * neither an encoding nor user_version nor application_id, and it would be loaded as an empty one. */
static bool lacks_content(rq_bytes head) {
        static const uint8_t nothing[16] = {0};
        return head.size > DB_ENCODING_AT + sizeof nothing && head.data[DB_VERSION_AT] == DB_VERSION_WAL &&
               memcmp(head.data + DB_ENCODING_AT, nothing, sizeof nothing) == 0;
}

file_kind file_kind_of(rq_bytes head, const char **ret_advice) {
        if (head.size > FILE_KIND_BYTES) /* the same in whatever pieces it comes */
                head.size = FILE_KIND_BYTES;
        if (begins_with(head, 0, "SQLite format 3", 15) && !begins_with(head, 15, "\0", 1)) {
                *ret_advice = "not a SQLite database file: its header has lost a zero byte, as happens with curl -d. "
                              "Send the file with curl -T FILE";
                return FILE_FOREIGN;
        }
        if (begins_with(head, 0, "SQLite format", 13) && lacks_content(head)) {
                *ret_advice = "the database is empty: its data is still in its -wal file. Load a complete copy: "
                              "sqlite3 NAME \"VACUUM INTO 'COPY'\"";
                return FILE_FOREIGN;
        }
        if (begins_with(head, 0, "SQLite format", 13))
                return FILE_DATABASE;
        if (begins_with(head, 0, "\x1f\x8b", 2))
                return FILE_GZIP;
        if (begins_with(head, 0, "\x28\xb5\x2f\xfd", 4))
                return FILE_ZSTD;
        if (begins_with(head, 0, "\xef\xbb\xbf", 3))
                return FILE_UTF8_MARKED;
        if (begins_with(head, 0, "\xff\xfe", 2) || is_utf16(head, 1))
                return FILE_UTF16LE;
        if (begins_with(head, 0, "\xfe\xff", 2) || is_utf16(head, 0))
                return FILE_UTF16BE;
        for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++) {
                if (!begins_with(head, marks[i].at, marks[i].bytes, marks[i].size))
                        continue;
                *ret_advice = marks[i].advice;
                return FILE_FOREIGN;
        }
        *ret_advice = advice_for_dump(head);
        if (*ret_advice != NULL)
                return FILE_FOREIGN;
        if (!is_binary(head))
                return FILE_TEXT;
        *ret_advice = "the file is neither text nor a SQLite database. If it is an encrypted database (SQLCipher, "
                      "SEE), decrypt it first: "
                      "sqlcipher_export() writes a plain copy";
        return FILE_FOREIGN;
}
