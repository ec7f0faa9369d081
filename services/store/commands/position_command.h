/* See proto/stopped_store.h. */
#ifndef RQ_STORE_POSITION_COMMAND_H
#define RQ_STORE_POSITION_COMMAND_H

int position_main(int argc, char **argv); /* returns the exit code */

#endif
