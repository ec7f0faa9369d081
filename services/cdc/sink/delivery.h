/* Delivers one body after the other, on a thread of its own, and tries again for as long as the configuration says. One
 * may wait behind that which is on its way, so that the receiver never waits for us. All calls are the loop's. */
#ifndef RQ_CDC_DELIVERY_H
#define RQ_CDC_DELIVERY_H

#include "config/cdc_config.h"
#include "loop/loop.h"

typedef struct delivery delivery;

typedef enum delivery_state {
        DELIVERY_BUSY,
        DELIVERY_DONE,      /* it was delivered. Told once; then the next one is at hand. So with the others: */
        DELIVERY_GIVEN_UP,  /* transmit_max_retries */
        DELIVERY_TOO_LARGE, /* and it can be sent in parts. Later bodies are cancelled */
        DELIVERY_CANCELLED,
} delivery_state;

/* Of the body at hand: the first one whose end wasn't told. */
typedef struct delivery_view {
        delivery_state state;
        uint64_t failures;
        char problem[256];   /* of the last attempt; "": it was good */
} delivery_view;

enum { DELIVERY_BODIES = 2 };

/* wake is signalled when a body is done with, and when an attempt has failed. config and wake outlive the thread.
 * Errors: RQ_ENOMEM and those of threads. */
rq_err delivery_new(const cdc_config *config, rq_wake *wake, delivery **ret_delivery);
bool delivery_free(delivery *d); /* accepts NULL. False: the thread still works, and ends with the process */

/* There are fewer than DELIVERY_BODIES whose end wasn't told, and delivery_cancel() wasn't called for them. has_parts:
 * it isn't tried again once the receiver finds it too large. */
void delivery_add(delivery *d, rq_buf take_body, bool has_parts);
void delivery_cancel(delivery *d); /* all */
void delivery_look(delivery *d, delivery_view *ret_view); /* there is one */

#endif
