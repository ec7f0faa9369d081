/* What the other services tell of themselves: their STATUS documents, asked for at the same time and waited for a
 * limited time. */
#ifndef RQ_GATEWAY_DOCUMENTS_H
#define RQ_GATEWAY_DOCUMENTS_H

#include <jansson.h>

#include "cluster/operation.h"

/* Whose documents; bits. */
enum {
        DOCUMENT_OF_CONSENSUS = 1 << 0,
        DOCUMENT_OF_STORE     = 1 << 1,
        DOCUMENT_PROBE        = 1 << 2, /* consensus first asks the other members whether they answer */
        DOCUMENT_OF_BACKUP    = 1 << 3, /* only there if it is configured */
        /* With DOCUMENT_OF_STORE: instead, what statements have cost; and that is forgotten then. */
        DOCUMENT_STATEMENTS   = 1 << 4,
        DOCUMENT_FORGET       = 1 << 5,
        DOCUMENT_FIGURES      = 1 << 6, /* only what node_figures.c reads of them: it is asked for every few seconds */
        DOCUMENT_BRANCHES     = 1 << 7, /* with DOCUMENT_OF_STORE: instead, the database's branches */
        DOCUMENTS_FOR_FIGURES = DOCUMENT_OF_CONSENSUS | DOCUMENT_OF_STORE | DOCUMENT_OF_BACKUP | DOCUMENT_FIGURES,
};

/* Asks anew. `then` is called once, when the documents have come or the time is over. */
void documents_ask(exchange *ex, unsigned whose, void (*then)(exchange *ex));
/* The same for the gateway's own use. `then` frees the exchange; it is not called if memory is short, or
 * the gateway is stopping. */
void documents_ask_internal(gateway *gw, unsigned whose, void (*then)(exchange *ex));

/* One of DOCUMENT_OF_...; NULL: it did not come. Borrowed from the exchange. */
json_t *documents_of(const exchange *ex, unsigned whose);

#endif
