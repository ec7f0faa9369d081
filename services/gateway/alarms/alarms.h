/* What is wrong with this node, in one list, the worst first. /status has it, and with it rqctl status, the console and
 * rqd doctor; /metrics and the journal have it, too. Another alarm is another row in alarms.c. Judges by what the
 * services tell of themselves, and knows neither sockets nor files. */
#ifndef RQ_GATEWAY_ALARMS_H
#define RQ_GATEWAY_ALARMS_H

#include <jansson.h>
#include <stdbool.h>

#include "base/health.h"
#include "tls/tls.h"

enum { ALARMS_MAX = 56, ALARM_TEXT_BYTES = 320 };

typedef struct node_alarm {
        unsigned rank;           /* its place among those that are equally bad */
        const char *name;        /* stable: somebody's rules count on it */
        const char *problem;     /* a few words, the same each time */
        const char *remedy;      /* what to do */
        bool of_cluster;         /* all nodes say so: it is told once */
        bool is_notice;          /* it reports a past event, so health checks must not fail because of it */
        bool raised;
        rq_health level;         /* as it is now; else what it usually is */
        char text[ALARM_TEXT_BYTES]; /* what is so, with its figures */
} node_alarm;

/* Who reads the texts. A database that the reader may not know appears by its id. */
typedef struct alarm_reader {
        bool (*may_know)(const void *arg, uint64_t database, const char *name); /* NULL: none */
        const void *arg;
} alarm_reader;

typedef struct alarm_facts {
        alarm_reader reader;
        json_t *consensus, *store, *backup; /* their STATUS documents, or only the figures; NULL: nothing came */
        json_t *cdc, *discovery; /* their status files; NULL: there is none */
        const char *down;        /* a service that can't be asked; NULL: all can */
        const char *exposed;     /* a secret that every user can read, in words; "": none; NULL: nobody looked */
        const char *lost_socket; /* the path of a socket that was there and is gone; "": none; NULL: nobody looked */
        uint64_t open_files;     /* so many a service may have; 0: not known */
        const char *next_start;  /* why the next start would be refused; NULL or "": it wouldn't */
        bool ready;              /* the node serves requests, or is about to be stopped */
        int64_t now_s, valid_from_s, expires_s; /* of the certificate for HTTPS; expires_s 0: there is none */
        const rq_tls_authority *authority;      /* the worst one of HTTPS; NULL: there is none */
} alarm_facts;

/* Returns how many there are. One that nobody knows of now isn't among them; one that isn't raised is. */
size_t alarms_judge(const alarm_facts *facts, node_alarm list[static ALARMS_MAX]);

/* What docs/reference/metrics.md says about an alarm. All texts are static. */
typedef struct alarm_description {
        const char *name, *problem, *remedy;
        const char *detail; /* thresholds and special cases; NULL: none */
        rq_health level;    /* its usual one */
} alarm_description;

/* False: the index is beyond the last alarm. */
bool alarm_describe(size_t index, alarm_description *ret_description);

const char *alarm_level_text(rq_health level);

typedef enum alarm_kinds { ALARMS_PROBLEMS = 1, ALARMS_NOTICES = 2, ALARMS_ALL = 3 } alarm_kinds;
json_t *alarms_json(const node_alarm *list, size_t count, alarm_kinds kinds); /* those that are raised */

#endif
