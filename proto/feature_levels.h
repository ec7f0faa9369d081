/* The feature levels of the log: what all members of a cluster must know before an entry may use it. */
#ifndef RQ_PROTO_FEATURE_LEVELS_H
#define RQ_PROTO_FEATURE_LEVELS_H

enum {
        RECORD_FEATURE_LEVEL   = 9, /* of this build */

        BASE_LEVEL             = 1,
        LOADS_AND_GROUPS_LEVEL = 2, /* also BEGIN and SAVEPOINT in a request */
        STEPS_LEVEL            = 3, /* transactions of several requests */
        KEYS_LEVEL             = 3, /* a request in an entry of several can have an idempotency key */
        DIGESTS_LEVEL          = 3, /* content can be compared */
        LEAVE_OUT_LEVEL        = 3, /* poison entries can be skipped */
        SESSIONS_LEVEL         = 4, /* entries may have session state (session_notes.h) */
        WITNESS_LEVEL          = 4,
        KEY_USES_LEVEL         = 5, /* chunks of loads say who used their key */
        FOREIGN_KEYS_LEVEL     = 5, /* enforcement can be switched */
        HORIZON_LEVEL          = 5, /* reads can pass a long write */
        DATABASES_LEVEL        = 5, /* there may be other databases than the default one (catalog.h) */
        ACCESS_LEVEL           = 6, /* there may be an access catalog, and entries with rights (access_record.h) */
        NAMED_HORIZON_LEVEL    = 6, /* every leader reports the read horizon of named databases */
        DEMOTE_LEVEL           = 6, /* a voter can become a read replica */
        CLOCK_LEVEL            = 7, /* the entry clock jumps or falls only at an entry that sets it (steady_clock.h) */
        ID_FLOORS_LEVEL        = 7, /* steps may have floors for generated ids (id_floor.h) */
        KEPT_LOCK_LEVEL        = 7, /* gateways say when a write waits, so a node may keep the write lock unused */
        SHORT_TOKENS_LEVEL     = 7, /* all gateways accept tokens of the short form (gateway/auth/token_text.h) */
        OPERATOR_LEVEL         = 7, /* a database can be restored in place, and gateways report usage to each other */
        DETOUR_LEVEL           = 8, /* the leader passes on messages between the gateways of read replicas */
        QUEUED_LOCK_LEVEL      = 8, /* a request for the write lock waits for as long as the coordinator probes */
        REPLICAS_LEVEL         = 8, /* read replicas call only voters, and nobody calls them; there may be over 31 */
        WRITE_BUDGET_LEVEL     = 8, /* a database's size limit also bounds a single write */
        REPAIR_LEVEL           = 8, /* a store repairs one database from any other member's store */
        MOVE_LEVEL             = 8, /* one database's users can be added from an archive, and restored users keep ids */
        INDEX_JUMP_LEVEL       = 8, /* a record can skip indexes (index_jump.h) */

        /* From each of these levels on, SQL follows the rules of that version. Below it, an entry has the outcome
         * that the previous version gave it, as that version's nodes and logs require. */
        SQL_RULES_0_2          = 3,
        SQL_RULES_0_3          = 4,
        SQL_RULES_0_4          = 5,
        SQL_RULES_0_5          = 6,
        SQL_RULES_0_6          = 7,
        SQL_RULES_0_7          = 8,
        CATALOG_RULES_0_5      = 6, /* the catalog keeps receipts, and notes namespaces and reused names */
        CATALOG_RULES_0_6      = 7, /* it orders drops by log position, and dates tokens by their creator's clock */
};

#endif
