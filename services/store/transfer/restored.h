/* "rq-store restore FOLDER": a store's folder made from a base copy of a backup, which comes on standard input
 * (proto/image_stream.h). A node that starts there applies the log from where the copy stands. */
#ifndef RQ_STORE_RESTORED_H
#define RQ_STORE_RESTORED_H

/* Returns the exit code. */
int restored_store_main(int argc, char **argv);

/* "rq-store settings FOLDER": prints, in the format of -config, the flags that a store needs to open that directory.
 * Returns the exit code. */
int restored_settings_main(int argc, char **argv);

#endif
