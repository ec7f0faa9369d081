/* "rq-consensus restore DIRECTORY" writes a log that begins after a base copy of the database, and the file that marks
 * the directory as restored (membership/restored.h).
 *
 * Standard input, numbers little-endian:
 *   16 bytes database id   u64 index, u64 term, u64 entry clock of the base
 *   records (proto/record.h), the first of which follows the base
 *   u32 1 if the sender has added a jump (proto/index_jump.h), else 0   u64 last index */
#ifndef RQ_CONSENSUS_RESTORE_H
#define RQ_CONSENSUS_RESTORE_H

int restored_main(int argc, char **argv); /* returns the exit code */

#endif
