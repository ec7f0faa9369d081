#include "core/byte_size.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

static bool take_letter(const char **text, char letter) {
        const bool is_there = tolower((unsigned char) **text) == letter;
        *text += is_there;
        return is_there;
}

bool byte_size_read(const char *text, uint64_t *ret_bytes) {
        static const char units[] = "kmgtp";
        const char *rest = text + strspn(text, "0123456789.");
        char *end;
        double bytes = strtod(text, &end);
        if (rest == text || end != rest)
                return false;
        rest += strspn(rest, " ");
        size_t power = 0;
        for (size_t i = 0; power == 0 && units[i] != '\0'; i++)
                power = take_letter(&rest, units[i]) ? i + 1 : 0;
        for (const double base = power > 0 && take_letter(&rest, 'i') ? 1024 : 1000; power > 0; power--)
                bytes *= base;
        (void) take_letter(&rest, 'b');
        if (*rest != '\0' || bytes < 1 || bytes >= 0x1p63)
                return false;
        *ret_bytes = (uint64_t) bytes;
        return true;
}
