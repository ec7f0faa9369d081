#include "api/access_upload.h"

#include <stdlib.h>

#include "access_catalog.h"

/* Each object but the document and the JWT keys becomes at least one operation. None has more than five members, and
 * each value that is not a string belongs to a member or is such an object. */
enum {
        OBJECTS_MAX = ACCESS_OPERATIONS_MAX + 1 + ACCESS_KEYS_MAX,
        PARTS_MAX   = 2 * 5 * OBJECTS_MAX,
};

struct access_upload {
        json_reader reader;
        json_reader_state state;
        uint32_t objects, parts;
};

static int on_part(void *arg) { return ++((access_upload *) arg)->parts <= PARTS_MAX; }
static int on_object(void *arg) { return ++((access_upload *) arg)->objects <= OBJECTS_MAX; }

static int on_other(void *arg) {
        (void) arg;
        return true;
}

static int on_boolean(void *arg, bool value) {
        (void) value;
        return on_part(arg);
}

static int on_number(void *arg, const char *text, size_t size) {
        (void) text;
        (void) size;
        return on_part(arg);
}

access_upload *access_upload_new(void) {
        static const json_events events = {
                .null = on_part, .boolean = on_boolean, .number = on_number, .string = on_other, .key = on_part,
                .open_object = on_object, .close_object = on_other, .open_array = on_part, .close_array = on_other,
        };
        access_upload *u = calloc(1, sizeof *u);
        if (u != NULL)
                json_reader_begin(&u->reader, &events, u);
        return u;
}

access_upload *access_upload_free(access_upload *u) {
        if (u != NULL)
                json_reader_done(&u->reader);
        free(u);
        return NULL;
}

bool access_upload_fits(access_upload *u, rq_bytes piece) {
        if (u->state == JSON_READER_MORE && json_reader_feed(&u->reader, piece, &u->state) < 0)
                u->state = JSON_READER_BAD;
        return u->state != JSON_READER_STOPPED;
}
