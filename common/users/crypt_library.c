#include "users/crypt_library.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#ifdef RQ_ONE_FILE

const crypt_library *crypt_library_get(void) {
        static const crypt_library linked = { crypt_checksalt, crypt_gensalt_rn, crypt_r };
        return &linked;
}

#else

static crypt_library library;
static bool is_there;

/* Finds a function of the library. POSIX says that a function's address fits into what dlsym()
 * returns; C knows no such conversion. */
static bool find(void *handle, const char *name, void *ret_function) {
        void *address = dlsym(handle, name);
        memcpy(ret_function, &address, sizeof address);
        return address != NULL;
}

static void open_library(void) {
        static const char *const names[] = { "libcrypt.so.2", "libcrypt.so.1" };
        for (size_t i = 0; i < sizeof names / sizeof names[0] && !is_there; i++) {
                void *handle = dlopen(names[i], RTLD_NOW | RTLD_LOCAL); /* stays open */
                is_there = handle != NULL && find(handle, "crypt_checksalt", &library.checksalt) &&
                           find(handle, "crypt_gensalt_rn", &library.gensalt_rn) &&
                           find(handle, "crypt_r", &library.crypt_r);
        }
}

const crypt_library *crypt_library_get(void) {
        static pthread_once_t once = PTHREAD_ONCE_INIT;
        (void) pthread_once(&once, open_library);
        return is_there ? &library : NULL;
}

#endif
