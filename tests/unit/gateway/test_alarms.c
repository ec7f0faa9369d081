/* The alarms of a node, by what its services say: which alarms, how bad, in which order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <jansson.h>

#include "alarms/alarms.h"
#include "alarms/cluster_alarms.h"

enum { DAY = 86400, NOW = 20000 * DAY };

typedef struct judged { node_alarm list[ALARMS_MAX]; size_t count, raised; } judged;

static judged judge(const char *consensus, const char *store, const char *backup, alarm_facts facts) {
        judged j = {0};
        facts.consensus = consensus != NULL ? json_loads(consensus, 0, NULL) : NULL;
        facts.store = store != NULL ? json_loads(store, 0, NULL) : NULL;
        facts.backup = backup != NULL ? json_loads(backup, 0, NULL) : NULL;
        assert_true((consensus == NULL) == (facts.consensus == NULL) && (store == NULL) == (facts.store == NULL) &&
                    (backup == NULL) == (facts.backup == NULL));
        facts.now_s = facts.now_s != 0 ? facts.now_s : NOW;
        j.count = alarms_judge(&facts, j.list);
        while (j.raised < j.count && j.list[j.raised].raised)
                j.raised++;
        for (size_t i = j.raised; i < j.count; i++)
                assert_false(j.list[i].raised);
        json_decref(facts.consensus);
        json_decref(facts.store);
        json_decref(facts.backup);
        return j;
}

static void expect(const judged *j, size_t at, const char *name, rq_health level, const char *text) {
        assert_true(at < j->raised);
        assert_string_equal(j->list[at].name, name);
        assert_int_equal(j->list[at].level, level);
        assert_string_equal(j->list[at].text, text);
        assert_true(j->list[at].remedy[0] != '\0');
}

static void a_healthy_node(void **state) {
        (void) state;
        const judged j =
                judge("{\"alarms\":{\"no_leader\":false},\"raft\":{\"clock\":{\"offset_us\":100,\"compared_with\":2},"
                      "\"log\":{\"disk_free_bytes\":100000000000},\"progress\":[{\"id\":\"n2\",\"contact_us\":5}]}}",
                      "{\"alarms\":{\"database_disk_full\":false}}", "{\"auto_backups\":{\"last_error\":\"\"}}",
                      (alarm_facts) { .ready = true, .valid_from_s = NOW - DAY, .expires_s = NOW + 300 * DAY });
        assert_int_equal(j.raised, 0);
        assert_true(j.count > 8);
        json_t *json = alarms_json(j.list, j.count, ALARMS_ALL);
        assert_int_equal(json_array_size(json), 0);
        json_decref(json);
}

static void the_worst_is_first(void **state) {
        (void) state;
        const judged j = judge("{\"alarms\":{\"log_disk_full\":true},\"raft\":{\"clock\":{\"offset_us\":-900000000,"
                               "\"compared_with\":2},\"log\":{\"disk_free_bytes\":300000000}}}",
                               NULL, "{\"auto_backups\":{\"last_error\":\"no such bucket\"}}",
                               (alarm_facts) { .ready = false, .valid_from_s = 0, .expires_s = NOW + 3 * DAY });
        expect(&j, 0, "log_disk_full", RQ_HEALTH_CRITICAL, "the log disk is full: this node rejects writes");
        expect(&j, 1, "clock_off", RQ_HEALTH_CRITICAL, "the clock is 15m0s behind the other nodes' clocks");
        expect(&j, 2, "certificate_expires", RQ_HEALTH_CRITICAL, "the certificate for HTTPS expires in 3 days");
        expect(&j, 3, "disk_low", RQ_HEALTH_WARNING, "the log disk is nearly full: 286 MiB free");
        expect(&j, 4, "backup_failed", RQ_HEALTH_WARNING, "the last automatic backup failed: no such bucket");
        assert_int_equal(j.raised, 5); /* that it isn't ready follows from the first */
        json_t *json = alarms_json(j.list, j.count, ALARMS_ALL), *first = json_array_get(json, 0);
        assert_int_equal(json_array_size(json), 5);
        assert_string_equal(json_string_value(json_object_get(first, "level")), "critical");
        json_decref(json);
}

static void what_nobody_knows_is_no_alarm(void **state) {
        (void) state;
        const judged j = judge(NULL, NULL, NULL, (alarm_facts) { .ready = true, .down = "rq-store" });
        expect(&j, 0, "service_down", RQ_HEALTH_CRITICAL, "rq-store is not responding");
        assert_int_equal(j.raised, 1);
        assert_int_equal(j.count, 2); /* and whether it is ready */
}

static void clocks_that_nobody_can_judge(void **state) {
        (void) state;
        judged j =
                judge("{\"raft\":{\"clock\":{\"offset_us\":6000000,\"compared_with\":1,\"sql_ahead_us\":3600000000}}}",
                      NULL, NULL, (alarm_facts) { .ready = true });
        expect(&j, 0, "clock_off", RQ_HEALTH_CRITICAL,
               "the clock is 6s ahead of the other node's: one of the two is wrong");
        expect(&j, 1, "sql_time_stands", RQ_HEALTH_CRITICAL,
               "the current time in SQL is 1h0m0s ahead and frozen: a leader's clock was ahead, "
               "or this node's is behind");
        j = judge("{\"raft\":{\"clock\":{\"offset_us\":4000000,\"compared_with\":2}}}", NULL, NULL,
                  (alarm_facts) { .ready = true });
        assert_int_equal(j.raised, 0);
}

static void members(void **state) {
        (void) state;
        judged j = judge("{\"alarms\":{\"removed\":true,\"left_behind\":true},\"raft\":{\"progress\":[{\"id\":\"n2\"},"
                         "{\"id\":\"n3\",\"contact_us\":20000000},{\"id\":\"n4\",\"contact_us\":2000}]}}",
                         NULL, NULL, (alarm_facts) { .ready = true });
        expect(&j, 0, "left_behind", RQ_HEALTH_CRITICAL, "the cluster was recovered without this node");
        expect(&j, 1, "member_away", RQ_HEALTH_CRITICAL, "n2, n3 cannot be reached by the leader");
        assert_true(j.list[1].of_cluster);
        assert_int_equal(j.raised, 2);
        j = judge("{\"alarms\":{\"no_cluster\":true},\"raft\":{\"joining\":\"nobody answers\"}}", NULL, NULL,
                  (alarm_facts) {0});
        expect(&j, 0, "no_cluster", RQ_HEALTH_CRITICAL, "this node has not joined a cluster yet: nobody answers");
        assert_int_equal(j.raised, 1);
}

static void a_machine_whose_node_does_not_run(void **state) {
        (void) state;
        const judged j = judge("{\"raft\":{\"progress\":[{\"id\":\"n2\",\"refused\":true}]}}", NULL, NULL,
                               (alarm_facts) { .ready = true });
        expect(&j, 0, "member_away", RQ_HEALTH_CRITICAL,
               "n2 cannot be reached by the leader: the machine is up, but the node is not running");
}

static void a_node_whose_disk_is_replaced(void **state) {
        (void) state;
        judged j = judge("{\"raft\":{\"progress\":[{\"id\":\"n3\"},{\"id\":\"n3\",\"contact_us\":9,"
                         "\"snapshot_bytes\":1}]}}", NULL, NULL, (alarm_facts) { .ready = true });
        expect(&j, 0, "member_rebuilding", RQ_HEALTH_CRITICAL, "n3 is being rebuilt: it is receiving a snapshot");
        assert_int_equal(j.raised, 1);
        j = judge("{\"raft\":{\"progress\":[{\"id\":\"n3\"},{\"id\":\"n3\"}]}}", NULL, NULL,
                  (alarm_facts) { .ready = true });
        assert_string_equal(j.list[0].name, "member_away");
        assert_int_equal(j.raised, 1);
}

/* A node itself reports each fault that rqd doctor calls critical. */
static void what_the_doctor_finds(void **state) {
        (void) state;
        judged j = judge("{\"alarms\":{\"log_slow\":true},\"next_start\":\"-node-cert n.pem: no such file\",\"raft\":{"
                         "\"file_system\":{\"files_free\":3,\"files\":1000000,\"unfit\":\"nfs: it lies\"}}}",
                         "{\"sqlite3\":{\"disk\":{\"free\":90000000000,\"size\":900000000000}}}", NULL,
                         (alarm_facts) { .ready = true, .exposed = "every user can read it", .open_files = 1000,
                                         .next_start = "" });
        expect(&j, 0, "disk_unfit", RQ_HEALTH_CRITICAL, "the data is on nfs: it lies");
        expect(&j, 1, "config_invalid", RQ_HEALTH_CRITICAL, "the next start will fail: -node-cert n.pem: no such file");
        expect(&j, 2, "secret_readable", RQ_HEALTH_CRITICAL, "every user can read it");
        expect(&j, 3, "log_slow", RQ_HEALTH_CRITICAL,
               "the log disk is too slow: an fsync takes as long as the election timeout");
        expect(&j, 4, "few_open_files", RQ_HEALTH_CRITICAL,
               "the open file limit is only 1000, and each client needs one file descriptor");
        expect(&j, 5, "disk_low", RQ_HEALTH_CRITICAL,
               "the log disk is running out of inodes: soon no new file can be created");
        assert_int_equal(j.raised, 6);
        j = judge(NULL, NULL, NULL, (alarm_facts) { .ready = true, .now_s = DAY });
        expect(&j, 0, "clock_off", RQ_HEALTH_CRITICAL, "the clock is years behind");
}

static void authorities_and_addresses(void **state) {
        (void) state;
        static const char consensus[] =
                "{\"raft\":{\"num_peers\":2,\"tls\":{\"not_for\":\"10.0.9.1\",\"authority\":{\"file\":\"n.pem\","
                "\"name\":\"nodes\",\"valid_from_s\":1,\"expires_s\":1729728000}}}}"; /* 20 days after NOW */
        const rq_tls_authority expired = { .file = "h.pem", .name = "clients", .expires_s = NOW - DAY };
        judged j = judge(consensus, NULL, NULL, (alarm_facts) { .ready = true });
        expect(&j, 0, "node_certificate_misfit", RQ_HEALTH_CRITICAL,
               "the certificate in node-cert is not valid for 10.0.9.1, this node's Raft host: other nodes reject it");
        expect(&j, 1, "authority_expires", RQ_HEALTH_WARNING,
               "the certificate of the CA \"nodes\" in n.pem expires in 20 days");
        j = judge(consensus, NULL, NULL, (alarm_facts) { .ready = true, .authority = &expired });
        expect(&j, 1, "authority_expires", RQ_HEALTH_CRITICAL,
               "the certificate of the CA \"clients\" in h.pem has expired (valid until 2024-10-03T00:00:00Z)");
        j = judge("{\"raft\":{\"num_peers\":0,\"tls\":{\"not_for\":\"db1\"}}}", NULL, NULL,
                  (alarm_facts) { .ready = true });
        assert_true(j.raised == 1 && j.list[0].level == RQ_HEALTH_WARNING);
}

#define ALARM(name, level, text, of_cluster) \
        "{\"name\":\"" name "\",\"level\":\"" level "\",\"text\":\"" text "\",\"of_cluster\":" of_cluster "}"
#define TOLD(node, name, level, text) \
        "{\"node\":\"" node "\",\"name\":\"" name "\",\"level\":\"" level "\",\"text\":\"" text "\",\"remedy\":\"\"}"

static void of_all_members(void **state) {
        (void) state;
        json_t *own = json_loads("[" ALARM("no_leader", "critical", "x", "true") ","
                                 ALARM("disk_low", "warning", "low", "false") "]", 0, NULL);
        json_t *nodes = json_loads("[{\"id\":\"n1\"},"
                                   "{\"id\":\"n2\",\"alarms\":[" ALARM("no_leader", "critical", "x", "true") ","
                                   ALARM("clock_off", "critical", "off", "false") ",{\"name\":7},5]},"
                                   "{\"id\":\"n3\",\"alarms\":{}}]", 0, NULL);
        json_t *all = cluster_alarms(own, "n1", nodes);
        char *text = json_dumps(all, JSON_COMPACT);
        assert_string_equal(text, "[" TOLD("", "no_leader", "critical", "x") ","
                                  TOLD("n2", "clock_off", "critical", "off") ","
                                  TOLD("n1", "disk_low", "warning", "low") "]");
        free(text);
        json_decref(all);
        json_decref(own);
        json_decref(nodes);
}

static void backups(void **state) {
        (void) state;
        judged j = judge(
                "{\"alarms\":{\"backups_late\":true},\"raft\":{\"backups\":{\"seconds_since\":7200,\"made_by\":\"n2\","
                "\"interval\":\"1h0m0s\"}}}",
                NULL, "{\"auto_backups\":{\"state\":\"another node's task\",\"last_error\":\"old\"}}",
                (alarm_facts) { .ready = true });
        expect(&j, 0, "backups_late", RQ_HEALTH_CRITICAL,
               "no automatic backup for 2h0m0s, but one is due every 1h0m0s; the node responsible is n2");
        assert_int_equal(j.raised, 1);
        /* That was the status of version 0.3. Where the typed field is present, the text doesn't count. */
        j = judge(NULL, NULL, "{\"auto_backups\":{\"standby\":true,\"state\":\"reworded\",\"last_error\":\"old\"}}",
                  (alarm_facts) { .ready = true });
        assert_int_equal(j.raised, 0);
        j = judge(NULL, NULL,
                  "{\"auto_backups\":{\"standby\":false,\"state\":\"another node's task\",\"last_error\":\"new\"}}",
                  (alarm_facts) { .ready = true });
        expect(&j, 0, "backup_failed", RQ_HEALTH_WARNING, "the last automatic backup failed: new");
        j = judge(NULL, NULL, "{\"auto_backups\":{\"last_proof_error\":\"it is cut off\"}}",
                  (alarm_facts) { .ready = true });
        expect(&j, 0, "backup_unproven", RQ_HEALTH_CRITICAL,
               "the last automatic backup failed verification: it is cut off");
        j = judge(NULL, NULL, "{\"auto_backups\":{\"continuous\":{\"proof_error\":\"no key\"}}}",
                  (alarm_facts) { .ready = true });
        expect(&j, 0, "backup_unproven", RQ_HEALTH_CRITICAL,
               "the last automatic backup of the log failed verification: no key");
}

static bool knows_shop(const void *arg, uint64_t database, const char *name) {
        (void) arg, (void) database;
        return strcmp(name, "shop") == 0;
}

static void names_of_databases(void **state) {
        static const char store[] = "{\"alarms\":{\"apply_stopped\":true},\"alarm_databases\":{\"apply_stopped\":{"
                                    "\"count\":12,\"first\":[{\"id\":0,\"name\":\"default\"},{\"id\":5,\"name\":"
                                    "\"shop\"},{\"id\":7,\"name\":\"wiki\"},{\"id\":9}]}}}";
        const judged named = judge(NULL, store, NULL, (alarm_facts) { .ready = true, .reader = { knows_shop, NULL } }),
                     by_id = judge(NULL, store, NULL, (alarm_facts) { .ready = true });
        (void) state;
        expect(&named, 0, "apply_stopped", RQ_HEALTH_CRITICAL,
               "databases default, shop, id 7, id 9 and 8 more: a log entry cannot be applied");
        expect(&by_id, 0, "apply_stopped", RQ_HEALTH_CRITICAL,
               "databases default, id 5, id 7, id 9 and 8 more: a log entry cannot be applied");
        json_t *of_members = alarms_json(by_id.list, by_id.count, ALARMS_ALL);
        cluster_alarms_name_databases(of_members, named.list, by_id.list, named.count);
        assert_string_equal(json_string_value(json_object_get(json_array_get(of_members, 0), "text")),
                            named.list[0].text);
        json_decref(of_members);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_healthy_node),
                cmocka_unit_test(the_worst_is_first),
                cmocka_unit_test(what_nobody_knows_is_no_alarm),
                cmocka_unit_test(clocks_that_nobody_can_judge),
                cmocka_unit_test(members),
                cmocka_unit_test(a_machine_whose_node_does_not_run),
                cmocka_unit_test(a_node_whose_disk_is_replaced),
                cmocka_unit_test(what_the_doctor_finds),
                cmocka_unit_test(authorities_and_addresses),
                cmocka_unit_test(of_all_members),
                cmocka_unit_test(backups),
                cmocka_unit_test(names_of_databases),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
