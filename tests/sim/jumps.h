/* Index jumps (proto/index_jump.h). In some seeds the operator proposes them at random times; a recovered cluster makes
 * one in any seed. They are short, so that conflicts, probes and truncations fall among the skipped indexes, and so
 * that the checkers can keep a filler entry for each of those. */
#ifndef RQ_SIM_JUMPS_H
#define RQ_SIM_JUMPS_H

#include <stdint.h>

typedef struct world world;

void jumps_start(world *w);
void jumps_on_tick(world *w);

/* Replaces index_jump_skipped(). */
uint64_t jumps_skipped(const world *w, uint64_t random);

#endif
