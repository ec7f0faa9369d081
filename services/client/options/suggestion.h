/* Finds the known word that is closest to a mistyped one. */
#ifndef RQ_CLIENT_OPTIONS_SUGGESTION_H
#define RQ_CLIENT_OPTIONS_SUGGESTION_H

#include <stddef.h>

/* Start with only typed set. */
typedef struct suggestion {
        const char *typed;
        const char *best; /* borrowed from suggestion_offer(); NULL: no word was close */
        size_t distance;
} suggestion;

/* Keeps word if it is close, and closer than all earlier ones. Case is ignored. Two swapped letters count as one
 * mistake, and so does a missing ending. */
void suggestion_offer(suggestion *s, const char *word);

#endif
