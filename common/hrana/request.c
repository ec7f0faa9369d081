#include "hrana/request.h"

static const char *const names[HRANA_KINDS] = {
        [HRANA_CLOSE] = "close",
        [HRANA_EXECUTE] = "execute",
        [HRANA_BATCH] = "batch",
        [HRANA_SEQUENCE] = "sequence",
        [HRANA_DESCRIBE] = "describe",
        [HRANA_STORE_SQL] = "store_sql",
        [HRANA_CLOSE_SQL] = "close_sql",
        [HRANA_GET_AUTOCOMMIT] = "get_autocommit",
        [HRANA_OPEN_STREAM] = "open_stream",
        [HRANA_CLOSE_STREAM] = "close_stream",
        [HRANA_OPEN_CURSOR] = "open_cursor",
        [HRANA_FETCH_CURSOR] = "fetch_cursor",
        [HRANA_CLOSE_CURSOR] = "close_cursor",
};

const char *hrana_kind_name(hrana_kind kind) { return names[kind]; }
