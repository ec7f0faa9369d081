/* Commands for the page checksums of a stopped node. argv[0] is the command's name. They return the exit code. */
#ifndef RQ_STORE_PAGE_COMMANDS_H
#define RQ_STORE_PAGE_COMMANDS_H

/* "rq-store verify-pages DATA_DIR", for rqd doctor. It prints nothing while a store runs there, or if there is none.
 * Otherwise each line is a word and a sentence. The word is "damaged", "unknown" or, for the summary, "verified". */
int verify_pages_main(int argc, char **argv);

/* "rqd accept-damage [--database NAME] DATA_DIR". */
int accept_damage_main(int argc, char **argv);

#endif
