/* Applies the floors of one step (proto/id_floor.h) to a connection, and notes the ids generated under them. */
#ifndef RQ_STORE_ID_FLOORS_H
#define RQ_STORE_ID_FLOORS_H

#include <sqlite3.h>

#include "id_floor.h"
#include "value.pb-c.h"

typedef struct id_floors {
        size_t count;
        id_floor floors[ID_FLOORS_MAX]; /* a skip becomes an id when it is first used */
        id_range generated[ID_FLOORS_MAX];
        /* The floor that reproduces those ids, even if higher rows are deleted before the entry runs. */
        int64_t to_record[ID_FLOORS_MAX];
        bool has_raised;                /* an id was above SQLite's own choice */
} id_floors;

/* f must stay where it is until id_floors_end(). Its fields remain valid after that. */
void id_floors_begin(id_floors *f, sqlite3 *db, Rq__IdFloor *const *floors, size_t count);
void id_floors_end(sqlite3 *db);

#endif
