#include "state/refusal.h"

#include <stdio.h>
#include <string.h>

#include "catalog.h"

const char *refusal_text(const char *start, const quota *q, uint64_t owner, rq_bytes target, rq_bytes namespace,
                         char text[static REFUSAL_BYTES]) {
        char name[TRAFFIC_NAME_BYTES], whole[QUOTA_REFUSAL_BYTES];
        traffic_database_name(target, namespace, name);
        (void) quota_refusal(q, owner, rq_bytes_text(strcmp(name, DEFAULT_DATABASE_NAME) == 0 ? "" : name), whole);
        (void) snprintf(text, REFUSAL_BYTES, "%s%s", start, whole + strlen(resource_table[q->resource].refusal));
        return text;
}

bool refusal_is_of_share(rq_bytes text) {
        static const char mark[] = " (database ";
        return text.size > 0 && memmem(text.data, text.size, mark, strlen(mark)) != NULL;
}
