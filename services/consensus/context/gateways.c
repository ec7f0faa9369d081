#include "context/gateways.h"

#include <stdlib.h>

typedef struct gateway {
        ipc_link *link; /* NULL: free */
        uint32_t number;
} gateway;

struct gateways {
        gateway v[GATEWAYS_MAX];
        uint32_t last_number;
};

gateways *gateways_new(void) { return calloc(1, sizeof(gateways)); }

bool gateways_add(gateways *g, ipc_link *link) {
        for (size_t i = 0; i < GATEWAYS_MAX; i++) {
                if (g->v[i].link != NULL)
                        continue;
                g->v[i] = (gateway) { .link = link, .number = ++g->last_number };
                ipc_link_set_data(link, &g->v[i]);
                return true;
        }
        return false;
}

uint32_t gateways_number(const ipc_link *link) {
        const gateway *one = ipc_link_data(link);
        return one != NULL ? one->number : 0;
}

void gateways_remove(gateways *g, ipc_link *link) {
        for (size_t i = 0; i < GATEWAYS_MAX; i++)
                if (g->v[i].link == link)
                        g->v[i] = (gateway) {0};
}

ipc_link *gateways_find(const gateways *g, uint32_t number) {
        for (size_t i = 0; i < GATEWAYS_MAX; i++)
                if (g->v[i].link != NULL && g->v[i].number == number)
                        return g->v[i].link;
        return NULL;
}

ipc_link *gateways_next(const gateways *g, size_t *cursor) {
        while (*cursor < GATEWAYS_MAX) {
                ipc_link *link = g->v[(*cursor)++].link;
                if (link != NULL)
                        return link;
        }
        return NULL;
}
