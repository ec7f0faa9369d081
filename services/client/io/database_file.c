#include "io/database_file.h"

#include <stdio.h>
#include <string.h>


enum { MAGIC_BYTES = 16, WAL_HEADER_BYTES = 32, NAME_BYTES_MAX = 4096 };

static size_t read_start(const char *name, const char *end, unsigned char *to, size_t size) {
        char path[NAME_BYTES_MAX];
        if ((size_t) snprintf(path, sizeof path, "%s%s", name, end) >= sizeof path)
                return 0;
        FILE *file = fopen(path, "re");
        if (file == NULL)
                return 0;
        const size_t got = fread(to, 1, size, file);
        (void) fclose(file);
        return got;
}

const char *database_file_lacks(const char *name) {
        static const char magic[MAGIC_BYTES] = "SQLite format 3";
        static const unsigned char journal[] = { 0xd9, 0xd5, 0x05, 0xf9, 0x20, 0xa1, 0x63, 0xd7 }; /* it is hot */
        unsigned char start[WAL_HEADER_BYTES + 1];
        if (read_start(name, "", start, MAGIC_BYTES) < MAGIC_BYTES || memcmp(start, magic, MAGIC_BYTES) != 0)
                return NULL;
        if (read_start(name, "-wal", start, sizeof start) == sizeof start) /* it has more than a header */
                return "-wal";
        return read_start(name, "-journal", start, sizeof journal) == sizeof journal &&
                               memcmp(start, journal, sizeof journal) == 0
                       ? "-journal"
                       : NULL;
}
