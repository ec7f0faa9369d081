#include <stdlib.h>
#include <string.h>

#include "access/tasks.h"
#include "base/cleanup.h"
#include "client/io/password.h"
#include "task/control.h"
#include "users/crypt_library.h"
#include "users/password.h"

char *control_read_password(control *c) {
        char *line = NULL;
        size_t capacity = 0;
        char *first = password_ask("Password: ");
        if (first != NULL) {
                RQ_CLEANUP(rq_freep) char *second = password_ask("Repeat the password: ");
                if (second != NULL && strcmp(first, second) == 0)
                        return first;
                free(first);
                session_error(&c->s, "the two passwords differ");
                return NULL;
        }
        if (getline(&line, &capacity, stdin) < 0) {
                free(line);
                session_error(&c->s,
                              "no password: type it at the prompt, or pass it as the first line of stdin");
                return NULL;
        }
        line[strcspn(line, "\r\n")] = '\0';
        return line;
}

void control_hash_password(control *c, int count, char **words) {
        char hash[RQ_PASSWORD_HASH_BYTES];
        (void) count, (void) words;
        if (crypt_library_get() == NULL) {
                session_error(&c->s, "this machine has no libcrypt");
                return;
        }
        RQ_CLEANUP(rq_freep) char *password = control_read_password(c);
        if (password == NULL)
                return;
        if (!rq_password_hash(rq_bytes_text(password), hash))
                session_error(&c->s, "libcrypt cannot create a hash");
        else
                (void) fprintf(c->s.out, c->s.style.form == ROWS_JSON ? "{\"hash\":\"%s\"}\n" : "%s\n", hash);
        explicit_bzero(password, strlen(password));
}
