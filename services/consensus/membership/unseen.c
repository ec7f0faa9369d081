#include "membership/unseen.h"

#include <string.h>

#include "base/address.h"
#include "base/own_address.h"

bool unseen_is_own(const char *address, const char *own) {
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX], own_host[RQ_HOST_BYTES_MAX], own_port[RQ_PORT_BYTES_MAX];
        return rq_address_split(address, host, port) >= 0 && rq_address_split(own, own_host, own_port) >= 0 &&
               strcmp(port, own_port) == 0 && (strcmp(host, own_host) == 0 || rq_host_is_own(host));
}

bool unseen_find_rejected(const peers *p, peers_seed *ret_seed) {
        for (size_t cursor = 0; peers_next_seed(p, &cursor, ret_seed);)
                if (ret_seed->hello == NULL && strstr(ret_seed->problem, "certificate") != NULL)
                        return true;
        return false;
}

void unseen_look(const peers *p, const char *own, uint64_t start_us, uint64_t now_us, unseen *ret_unseen) {
        size_t cursor = 0;
        peers_seed seed;
        *ret_unseen = (unseen) {0};
        while (peers_next_seed(p, &cursor, &seed)) {
                if (seed.hello != NULL || seed.myself)
                        continue;
                /* Another node on this machine would have answered. */
                if (seed.tried && unseen_is_own(seed.address, own))
                        continue;
                if (seed.refused_us != 0 && now_us - seed.refused_us >= start_us)
                        continue; /* nobody is there */
                ret_unseen->count++;
                if (seed.refused_us != 0) {
                        ret_unseen->refused = seed.address;
                        if (ret_unseen->until_us == 0 || seed.refused_us + start_us < ret_unseen->until_us)
                                ret_unseen->until_us = seed.refused_us + start_us;
                } else if (seed.tried) {
                        ret_unseen->silent = seed.address;
                        ret_unseen->problem = seed.problem[0] != '\0' ? seed.problem : "no answer";
                }
        }
}
