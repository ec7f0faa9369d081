/* Tells which users can reach a file. */
#ifndef RQ_BASE_REACH_H
#define RQ_BASE_REACH_H

#include <stdbool.h>
#include <sys/stat.h>

/* May others go through all folders above it, as far as they can be seen? Its own mode counts only then. Symbolic links
 * are followed. who: S_IXOTH, every user; S_IXOTH | S_IXGRP, somebody but the owner. */
bool rq_reach_is_open(const char *path, mode_t who);

#endif
