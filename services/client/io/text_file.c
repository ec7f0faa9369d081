#include "io/text_file.h"

#include <stdio.h>

enum { FILE_BYTES_MAX = 32 * 1024 * 1024 };

static const char *read_all(FILE *file, rq_buf *text) {
        char piece[16 * 1024];
        size_t size;
        do {
                size = fread(piece, 1, sizeof piece, file);
                const size_t mark = text->size == 0 && size >= 3 && memcmp(piece, "\xEF\xBB\xBF", 3) == 0 ? 3 : 0;
                if (ferror(file))
                        return strerror(errno);
                if (memchr(piece, '\0', size) != NULL)
                        return "it is not a text file in UTF-8. Convert UTF-16 with iconv";
                if (text->size + size > FILE_BYTES_MAX)
                        return "it is larger than 32 MiB";
                if (rq_buf_printf(text, "%.*s", (int) (size - mark), piece + mark) < 0)
                        return "out of memory";
        } while (size == sizeof piece);
        return NULL;
}

const char *text_file_read(const char *path, rq_buf *text) {
        FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
        if (file == NULL)
                return strerror(errno);
        const char *problem = read_all(file, text);
        if (file != stdin)
                (void) fclose(file);
        return problem;
}
