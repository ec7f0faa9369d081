#include "options/suggestion.h"

#include <ctype.h>
#include <string.h>

#include "base/edit_distance.h"

enum { PREFIX_BYTES_MIN = 3 };

static bool is_transposed(const char *a, const char *b) {
        while (*a != '\0' && *a == *b)
                a++, b++;
        return a[0] != '\0' && b[0] != '\0' && a[0] == b[1] && a[1] == b[0] && strcmp(a + 2, b + 2) == 0;
}

void suggestion_offer(suggestion *s, const char *word) {
        char typed[RQ_EDIT_WORD_BYTES_MAX + 1] = "";
        const size_t size = strlen(s->typed);
        size_t distance = 1;
        if (size > RQ_EDIT_WORD_BYTES_MAX)
                return;
        for (size_t i = 0; i < size; i++)
                typed[i] = (char) tolower((unsigned char) s->typed[i]);
        const bool is_close = is_transposed(typed, word) ||
                              (size >= PREFIX_BYTES_MIN && size < strlen(word) && strncmp(typed, word, size) == 0) ||
                              rq_is_mistyped(rq_bytes_text(typed), rq_bytes_text(word), &distance);
        if (is_close && (s->best == NULL || distance < s->distance)) {
                s->best = word;
                s->distance = distance;
        }
}
