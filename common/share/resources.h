/* The one table of what is limited per node or per proxy, and shared between databases (quota.h).
 * tests/system/tenants/exhaust.py exhausts every row from one database, and fails for a row that it doesn't know. */
#ifndef RQ_SHARE_RESOURCES_H
#define RQ_SHARE_RESOURCES_H

#include <stdbool.h>
#include <stdint.h>

/* A refusal reads "REFUSAL (database NAME has used up its share of WHAT, limit N, FLAG; REMEDY)", or
 * blames other clients if they hold most of it. */
typedef struct resource {
        const char *name;         /* in /status, and in the tests */
        const char *what;
        bool is_bytes;
        uint64_t limit;           /* 0: the flag or the process sets it */
        const char *flag;         /* NULL: none changes the limit */
        unsigned reserve_percent; /* of the limit; see resource_reserve() */
        const char *refusal;      /* released, and never changed; "": the database loses its own oldest entry instead */
        const char *remedy;
} resource;

#define RESOURCE_MIB (UINT64_C(1) << 20)
#define RESOURCE_BUSY_TEXT "too many requests are under way, nothing was done, try again"
#define RESOURCE_LOG_TEXT "too many requests are waiting for the log"
#define RESOURCE_RESPONSES_TEXT "this node holds too many large responses that clients have not read"

#define RESOURCES(X)                                                                                                   \
        /* rq-gateway */                                                                                               \
        X(REQUESTS, "requests", "concurrent requests", false, 0, "-max-inflight", 25,                                  \
          RESOURCE_BUSY_TEXT, "send fewer at once")                                                                    \
        X(CONNECTIONS, "connections", "client connections", false, 0, "-max-connections", 25,                          \
          "too many connections are in use, nothing was done, try again", "use fewer connections")                     \
        X(ENDING_REQUESTS, "ending_requests", "extra requests that end transactions", false, 64, NULL, 100,            \
          RESOURCE_BUSY_TEXT, "send fewer at once")                                                                    \
        X(BODY_BYTES, "body_bytes", "memory for request bodies", true, 512 * RESOURCE_MIB, NULL, 50,                   \
          RESOURCE_BUSY_TEXT, "send fewer large requests at once")                                                     \
        X(READS, "reads", "reads in progress", false, 16384, NULL, 20,                                                 \
          "too many reads are under way", "send fewer at once")                                                        \
        X(SESSION_URLS, "session_urls", "session URLs", false, 1000, NULL, 100,                                        \
          "this node has 1000 sessions: end some of them, or ask another node",                                        \
          "DELETE /session/NAME ends one, and so do 10 idle minutes")                                                  \
        X(KEPT_STREAMS, "kept_streams", "libSQL streams with a transaction or stored SQL", false, 10000, NULL, 25,     \
          "", "")                                                                                                      \
        X(STORED_SQL_BYTES, "stored_sql_bytes", "memory for stored SQL", true, 256 * RESOURCE_MIB, NULL, 25,           \
          "", "")                                                                                                      \
        X(SOCKET_STREAMS, "socket_streams", "streams of WebSockets", false, 100000, NULL, 25,                          \
          "this stream is open already, or too many are", "close streams that are no longer used")                     \
        X(GROWING_BYTES, "growing_response_bytes", "memory for responses being assembled", true, 64 * RESOURCE_MIB,    \
          NULL, 50, RESOURCE_RESPONSES_TEXT, "run fewer large reads at once")                                          \
        X(UNSENT_BYTES, "unsent_response_bytes", "memory for unread responses", true, 128 * RESOURCE_MIB, NULL, 50,    \
          RESOURCE_RESPONSES_TEXT, "read responses promptly, and close cursors")                                       \
        X(QUEUED_BYTES, "queued_write_bytes", "memory for queued writes", true, 64 * RESOURCE_MIB, NULL, 400,          \
          "the queue of writes is full (-write-queue-capacity), nothing was done, try again", "queue less at once")    \
        X(LOADS, "loads", "load requests", false, 8, NULL, 100,                                                        \
          "too many loads are under way, nothing was done, try again", "send one load at a time")                      \
        X(CHANGE_READERS, "change_readers", "readers of the change stream", false, 1000, NULL, 25,                     \
          "1000 clients read changes from this node already, ask another one", "relay the changes through one reader") \
        /* rq-consensus, once there are named databases */                                                             \
        X(PENDING_WRITES, "pending_writes", "pending writes", false, 5000, NULL, 300,                                  \
          RESOURCE_LOG_TEXT, "send fewer at once")                                                                     \
        X(PENDING_BYTES, "pending_write_bytes", "memory for pending writes", true, 16 * RESOURCE_MIB, NULL, 300,       \
          RESOURCE_LOG_TEXT, "send fewer at once")                                                                     \
        /* rq-store */                                                                                                 \
        X(READER_THREADS, "reader_threads", "reader threads", false, 0, "-db-max-ro-conns", 25,                        \
          "the read is waiting for a thread", "run fewer slow reads at once")                                          \
        X(READ_MEMORY, "read_memory_bytes", "memory for reads", true, 0, "-max-read-memory", 50,                       \
          "the reads under way need more memory than -max-read-memory: try again, or let them sort, group and "        \
          "join less", "run fewer large reads at once")                                                                \
        X(TRANSACTIONS, "transactions", "open transactions", false, 0, "-max-transactions", 50,                        \
          "too many transactions are open (-max-transactions), try again", "commit or roll back idle ones")            \
        X(TEMPORARY_SESSIONS, "temporary_sessions", "sessions with temporary tables", false, 4096, NULL, 25,           \
          "", "")                                                                                                      \
        X(TEMPORARY_BYTES, "temporary_table_bytes", "memory for temporary tables", true, 256 * RESOURCE_MIB, NULL, 25, \
          "", "")                                                                                                      \
        X(LARGE_RESULTS, "large_results", "large results of writes", false, 256, NULL, 25,                             \
          "too many large results are under way", "read responses promptly")                                           \
        X(LARGE_RESULT_BYTES, "large_result_bytes", "memory for results of writes", true, 64 * RESOURCE_MIB, NULL, 25, \
          "too many large results are under way", "read responses promptly")                                           \
        X(PAST_READS, "past_reads", "as_of reads", false, 32, NULL, 100,                                               \
          "32 past states are being read already", "send fewer at once")                                               \
        X(BRANCHES, "branches", "branches", false, 16, NULL, 100,                                                      \
          "this node has 16 branches: delete one", "GET /db/branches lists yours, DELETE /db/branches/ID ends one")    \
        /* rq-proxy */                                                                                                 \
        X(PROXY_MEMORY, "proxy_memory", "rq-proxy's memory", true, 256 * RESOURCE_MIB, NULL, 12,                       \
          "nothing was done: rq-proxy cannot buffer the request: other requests are using its 256 MiB of memory, "     \
          "try again", "send fewer or smaller requests at once, and read their responses")                             \
        X(PROXY_CONNECTIONS, "proxy_connections", "rq-proxy's client connections", false, 0, NULL, 25,                 \
          "nothing was done: too many connections to rq-proxy are in use, try again", "use fewer connections")         \
        X(PROXY_NODE_CONNECTIONS, "proxy_node_connections", "rq-proxy's connections to a node", false, 0, NULL, 25,    \
          "no connection to the node was free", "send fewer requests at once")                                         \
        X(PROXY_STREAMS, "proxy_streams", "rq-proxy's streams with stored SQL", false, 10000, NULL, 25, "", "")        \
        X(PROXY_STORED_SQL, "proxy_stored_sql", "rq-proxy's stored SQL", true, 64 * RESOURCE_MIB, NULL, 25, "", "")    \
        X(PROXY_ROUTES, "proxy_routes", "rq-proxy's routes to transactions, sessions and branches", false, 16384,      \
          NULL, 25, "", "")                                                                                            \
        X(PROXY_IDLE_TRANSACTIONS, "proxy_idle_transactions", "the transactions that a stopping rq-proxy rolls back",  \
          false, 1024, NULL, 25, "", "")                                                                               \
        /* end */

typedef enum resource_id {
#define X(id, ...) RESOURCE_##id,
        RESOURCES(X)
#undef X
        RESOURCE_COUNT,
        RESOURCE_LAST_OF_GATEWAY = RESOURCE_CHANGE_READERS,
        RESOURCE_FIRST_OF_STORE  = RESOURCE_READER_THREADS,
        RESOURCE_LAST_OF_STORE   = RESOURCE_BRANCHES,
} resource_id;

extern const resource resource_table[RESOURCE_COUNT];

enum { RESOURCE_RESERVE_MIN = 4 }; /* so that a limit of 1 or 2 leaves something to neighbors */

/* The size of the reserve above this limit. */
uint64_t resource_reserve(resource_id id, uint64_t limit);

#endif
