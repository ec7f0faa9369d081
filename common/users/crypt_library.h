/* The machine's libcrypt, which is opened when it is first needed. Debian and Ubuntu call its file
 * libcrypt.so.1, Fedora and RHEL libcrypt.so.2. So a program that is linked with one of them
 * doesn't start on the other systems. The one file has its own copy linked in. */
#ifndef RQ_USERS_CRYPT_LIBRARY_H
#define RQ_USERS_CRYPT_LIBRARY_H

#include <crypt.h>

typedef struct crypt_library {
        int (*checksalt)(const char *setting);
        char *(*gensalt_rn)(const char *prefix, unsigned long cost, const char *random, int random_size, char *output,
                            int output_size);
        char *(*crypt_r)(const char *phrase, const char *setting, struct crypt_data *data);
} crypt_library;

/* From any thread. NULL: this machine has none. */
const crypt_library *crypt_library_get(void);

#endif
