/* "rq-consensus verify-log DATA_DIR", for rqd doctor: opens the directory of a stopped node as a start would, but
 * changes nothing. Prints one line, or nothing if there is no log. The exit code is 1 if a start would fail. */
#ifndef RQ_CONSENSUS_VERIFY_LOG_H
#define RQ_CONSENSUS_VERIFY_LOG_H

int verify_log_main(int argc, char **argv);

#endif
