#include "core/database_choice.h"

#include <string.h>

bool database_choice_read(rq_bytes text, database_choice *ret_choice) {
        database_choice choice = {0};
        if (text.size == 0 || text.size >= sizeof choice.name)
                return false;
        memcpy(choice.name, text.data, text.size);
        if (strspn(choice.name, "abcdefghijklmnopqrstuvwxyz0123456789-_") != text.size)
                return false;
        *ret_choice = choice;
        return true;
}

rq_bytes database_choice_take_from_path(rq_bytes *path) {
        static const char base[] = "/databases/";
        const size_t base_size = sizeof base - 1;
        size_t end = path->size;
        while (end > 0 && path->data[end - 1] == '/')
                end--;
        size_t start = end;
        while (start > 0 && path->data[start - 1] != '/')
                start--;
        if (start < base_size || memcmp(path->data + start - base_size, base, base_size) != 0)
                return (rq_bytes) {0};
        path->size = start - base_size;
        return rq_bytes_of(path->data + start, end - start);
}

static bool is_for_all(rq_bytes text, size_t at) {
        static const char option[] = " --all";
        return text.size - at >= strlen(option) && memcmp(text.data + at, option, strlen(option)) == 0;
}

static bool begins_with_command(rq_bytes text) {
        static const char *const commands[] = { "rqctl backup", "rqctl dump", "rqctl foreign-keys", "rqctl history",
                                                "rqctl load",   "rqctl undo", "rqsql --as-of",      "rqsql --branch" };
        for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
                if (text.size >= strlen(commands[i]) && memcmp(text.data, commands[i], strlen(commands[i])) == 0)
                        return !is_for_all(text, strlen(commands[i]));
        return false;
}

rq_err database_choice_put_advice(const char *option, rq_bytes text, rq_buf *out) {
        size_t copied = 0;
        for (size_t at = 0; at < text.size && option[0] != '\0'; at++) {
                if (!begins_with_command(rq_bytes_of(text.data + at, text.size - at)))
                        continue;
                at += strlen("rqctl"); /* both programs' names have this length */
                if (rq_buf_append(out, text.data + copied, at - copied) < 0 ||
                    rq_buf_printf(out, " %s", option) < 0)
                        return RQ_ENOMEM;
                copied = at;
        }
        return copied < text.size ? rq_buf_append(out, text.data + copied, text.size - copied) : RQ_OK;
}
