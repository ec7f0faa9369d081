/* An undo, or the changes of a branch, as the data of a load of text (load_chunk.h). The magic begins with a NUL byte,
 * so a store that doesn't know it refuses the load. docs/internals/disk-format-store.md, Plans. */
#ifndef RQ_PROTO_LOAD_CHANGES_H
#define RQ_PROTO_LOAD_CHANGES_H

#define LOAD_PLAN_MAGIC    "\0rq plan 2\n" /* from SQL_RULES_0_6 on */
/* Of released versions. Sections follow: u32 size, the section, u32 size again. */
#define LOAD_PLAN_1_MAGIC  "\0rq plan 1\n" /* 0.4 and 0.5 */
#define LOAD_CHANGES_MAGIC "\0rq undo 1\n" /* 0.3: each section is a piece of recorded changes, to undo */
#define LOAD_BRANCH_MAGIC  "\0rq redo 1\n" /* or to apply */

enum { LOAD_CHANGES_MAGIC_BYTES = sizeof LOAD_CHANGES_MAGIC - 1, LOAD_CHANGES_SIZE_BYTES = 4 };

#endif
