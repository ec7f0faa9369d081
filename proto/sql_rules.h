/* The rules of SQL that depend on an entry's feature level. A logged write keeps its outcome, so a rule holds only from
 * the level that introduced it. Code asks for a rule by its name, and never compares levels itself. */
#ifndef RQ_PROTO_SQL_RULES_H
#define RQ_PROTO_SQL_RULES_H

#include <stdint.h>

/* RULE(first level, name) */
#define SQL_RULES(RULE)                                                                                                \
        RULE(3, values_span_statements)   /* the statements of a text share its values */                              \
        RULE(8, binds_all_names)          /* also $1 and ?1, and names that differ only in their prefix */             \
        RULE(9, drops_keep_other_tables)  /* DROP TABLE runs no foreign key action, and must leave no orphan */        \
        RULE(9, requests_are_atomic)      /* a request that doesn't ask for independent statements */                  \
        RULE(9, defaults_are_exact)       /* ADD COLUMN refuses a default that a REAL column would round */            \
        RULE(9, results_keep_values)      /* a value in a JSON result is converted only if that is exact */            \
        RULE(9, surplus_values_fail)      /* a text gets more values without a name than it has parameters */          \
        RULE(9, loads_refuse_wrong_data)  /* stale full-text indexes are rebuilt, and text in numbers is refused */    \
        RULE(9, loads_check_foreign_keys) /* the loaded keys must work, and somebody must have chosen enforcement */

typedef struct sql_rules {
#define MEMBER(level, name) bool name;
        SQL_RULES(MEMBER)
#undef MEMBER
} sql_rules;

static inline sql_rules sql_rules_at(uint32_t feature_level) {
#define VALUE(level, name) .name = feature_level >= (level),
        return (sql_rules) { SQL_RULES(VALUE) };
#undef VALUE
}

#endif
