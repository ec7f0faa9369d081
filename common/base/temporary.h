/* Where a program without a directory of its own keeps temporary files. */
#ifndef RQ_BASE_TEMPORARY_H
#define RQ_BASE_TEMPORARY_H

/* $TMPDIR if it is set. Otherwise the first writable one of /var/tmp, $RQ_DATA_DIR (a container's volume) and /tmp,
 * which comes last because it is often in memory. If none is writable, /var/tmp. Never NULL. */
const char *rq_temporary_directory(void);

#endif
