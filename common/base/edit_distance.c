#include "base/edit_distance.h"

#include <ctype.h>
#include <string.h>

#include "base/assert.h"

/* Keeps one row of the table at a time. */
size_t rq_edit_distance(rq_bytes a, rq_bytes b) {
        size_t row[RQ_EDIT_WORD_BYTES_MAX + 1];
        rq_assert(a.size <= RQ_EDIT_WORD_BYTES_MAX && b.size <= RQ_EDIT_WORD_BYTES_MAX);
        for (size_t j = 0; j <= b.size; j++)
                row[j] = j;
        for (size_t i = 1; i <= a.size; i++) {
                size_t diagonal = row[0];
                row[0] = i;
                for (size_t j = 1; j <= b.size; j++) {
                        size_t change = diagonal + (a.data[i - 1] != b.data[j - 1]);
                        diagonal = row[j];
                        size_t best = row[j] < row[j - 1] ? row[j] + 1 : row[j - 1] + 1;
                        row[j] = change < best ? change : best;
                }
        }
        return row[b.size];
}

bool rq_is_mistyped(rq_bytes word, rq_bytes meant, size_t *ret_distance) {
        if (word.size == 0 || word.size > RQ_EDIT_WORD_BYTES_MAX || meant.size > RQ_EDIT_WORD_BYTES_MAX)
                return false;
        size_t distance_max = word.size < 6 ? 1 : word.size / 3 < 4 ? word.size / 3 : 4;
        size_t distance = rq_edit_distance(word, meant);
        if (distance <= distance_max)
                *ret_distance = distance;
        return distance <= distance_max;
}

/* Empty if the key is too long. */
static rq_bytes fold_key(const char *key, uint8_t folded[static RQ_EDIT_WORD_BYTES_MAX]) {
        size_t size = 0;
        if (strlen(key) > RQ_EDIT_WORD_BYTES_MAX)
                return rq_bytes_of(folded, 0);
        for (; *key != '\0'; key++)
                if (strchr("_- ", *key) == NULL)
                        folded[size++] = (uint8_t) tolower((uint8_t) *key);
        return rq_bytes_of(folded, size);
}

bool rq_is_swap(rq_bytes a, rq_bytes b) {
        size_t i = 0;
        if (a.size != b.size)
                return false;
        while (i < a.size && a.data[i] == b.data[i])
                i++;
        return i + 1 < a.size && a.data[i] == b.data[i + 1] && a.data[i + 1] == b.data[i] &&
               memcmp(a.data + i + 2, b.data + i + 2, a.size - i - 2) == 0;
}

bool rq_is_misspelled_key(const char *key, const char *known, size_t *ret_distance) {
        uint8_t key_bytes[RQ_EDIT_WORD_BYTES_MAX], known_bytes[RQ_EDIT_WORD_BYTES_MAX];
        const rq_bytes a = fold_key(key, key_bytes), b = fold_key(known, known_bytes);
        size_t distance = 1;
        if (ispunct((uint8_t) key[0]) || !(rq_is_swap(a, b) || (rq_is_mistyped(a, b, &distance) && distance <= 2)))
                return false;
        *ret_distance = distance;
        return true;
}

bool rq_reports_misspelling(const char *warning) {
        return warning != NULL && strstr(warning, RQ_MISSPELLED_MARK) != NULL;
}
