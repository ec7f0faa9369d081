/* The stream of committed entries to this node's store: where it begins, and what the store is told
 * if its database doesn't fit the log. */
#ifndef RQ_CONSENSUS_STORE_STREAM_H
#define RQ_CONSENSUS_STORE_STREAM_H

#include "context/context.h"

/* Sends the store what follows fetch. If that doesn't fit the log, tells the store so. */
void store_stream_open(node_context *node, const stream_fetch *fetch);

/* A majority has refuted this node's database (node_store.refuted), or doesn't any more. While it does,
 * nothing is served from it. */
void store_stream_refuted(node_context *node);

/* Whether the store can't ever apply or answer what this node would propose. Then nothing may be
 * proposed. */
bool store_stream_misfits(const node_context *node);

#endif
