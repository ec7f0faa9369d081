#include "service/advertised.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/address.h"
#include "base/own_address.h"
#include "log/log.h"

typedef struct lookup { char kind[8], advertised[RQ_ADDRESS_BYTES_MAX], listened[]; } lookup;

static void *run(void *arg) {
        lookup *l = arg;
        rq_family_finding found;
        if (rq_address_misses_family(l->kind, l->listened, l->advertised, &found))
                rq_log_warning("%s: %s", found.cause, found.remedy);
        free(l);
        return NULL;
}

void rq_advertised_check(const char *kind, const char *listened, const char *advertised) {
        sigset_t all, before;
        pthread_t thread;
        const size_t size = strlen(listened) + 1;
        lookup *l = listened[0] != ':' && strcmp(listened, advertised) != 0 ? malloc(sizeof *l + size) : NULL;
        if (l == NULL)
                return;
        (void) snprintf(l->kind, sizeof l->kind, "%s", kind);
        (void) snprintf(l->advertised, sizeof l->advertised, "%s", advertised);
        memcpy(l->listened, listened, size);
        (void) sigfillset(&all);
        (void) pthread_sigmask(SIG_SETMASK, &all, &before);
        if (pthread_create(&thread, NULL, run, l) == 0)
                (void) pthread_detach(thread);
        else
                free(l);
        (void) pthread_sigmask(SIG_SETMASK, &before, NULL);
}
