/* The memory in which a client's request is parsed, and written again for a node. Only one workspace exists at a time,
 * within one event. It may use what is left of the budget, and WORKSPACE_BYTES beyond its limit. That is more
 * than the reserve, so a neighbor always finds space. */
#ifndef RQ_PROXY_HRANA_WORKSPACE_H
#define RQ_PROXY_HRANA_WORKSPACE_H

#include "arena.h"
#include "state/spool.h"

enum { WORKSPACE_BYTES = 64 * 1024 * 1024 };

typedef struct workspace {
        client_budget *budget;
        rq_arena *arena;
        size_t allowed_bytes;
        size_t source_bytes;
        bool is_cramped; /* the budget, and not the limit of a request, bounds the output */
} workspace;

/* source_bytes: of the request, which are charged already. Needs workspace_close() even after an error.
 * Errors: RQ_ENOMEM. */
rq_err workspace_open(workspace *w, client_budget *budget, size_t source_bytes);
void workspace_close(workspace *w);

/* The size that the output may reach, next to the arena and other_bytes. */
size_t workspace_output_max(workspace *w, size_t other_bytes);

/* Keeps the arena from growing into the space that the output has taken. */
void workspace_note_output(workspace *w, size_t output_bytes);

/* Maps an error of the parser or the writer to RQ_EFULL if the request may fit later, and otherwise to RQ_ETOOBIG. */
rq_err workspace_explain(const workspace *w, rq_err r);

#endif
