/* The lifecycle's table against a model of independent facts, for every sequence of events up to a length. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "context/context.h"

enum { LENGTH = 6 };

typedef struct model {
        bool unformed, removed, left_behind, stopping, restarting;
} model;

/* False: the event is not allowed. */
static bool apply(model *m, lifecycle_event event) {
        const model before = *m;
        switch (event) {
        case LIFECYCLE_REMOVE:
                m->removed = true;
                return !before.unformed && !before.removed;
        case LIFECYCLE_READMIT:
                m->removed = false;
                return before.removed && !before.left_behind;
        case LIFECYCLE_STOP:
                m->stopping = true;
                return true;
        case LIFECYCLE_RESTART:
                m->restarting = true;
                return !before.restarting;
        default:
                m->unformed = event == LIFECYCLE_OPEN_UNFORMED;
                m->left_behind = event == LIFECYCLE_OPEN_LEFT_BEHIND;
                m->removed = m->left_behind || (before.removed && !m->unformed);
                return true;
        }
}

static void expect(const node_context *node, const model *m) {
        assert_int_equal(node_is_unformed(node), m->unformed);
        assert_int_equal(node_is_removed(node), m->removed);
        assert_int_equal(node_is_left_behind(node), m->left_behind);
        assert_int_equal(node_is_stopping(node), m->stopping);
        assert_int_equal(node_is_restarting(node), m->restarting);
        assert_int_equal(node_is_member(node), !m->unformed && !m->removed);
        assert_int_equal(node_is_active(node), !m->unformed && !m->stopping);
        assert_int_equal(node_is_active_member(node), !m->unformed && !m->removed && !m->stopping);
        assert_int_equal(node_has_writable_log(node), !m->unformed && !m->restarting);
        assert_int_equal(node_is_running(node), !m->unformed && !m->stopping && !m->restarting);
}

static void test_every_sequence_of_events(void **state) {
        unsigned count = 1;
        node_context node = {0};
        (void) state;
        for (int i = 0; i < LENGTH; i++)
                count *= LIFECYCLE_EVENTS;
        for (unsigned sequence = 0; sequence < count; sequence++) {
                model m = { .unformed = true };
                node.lifecycle = LIFECYCLE_INITIAL;
                for (unsigned i = 0, rest = sequence; i < LENGTH; i++, rest /= LIFECYCLE_EVENTS) {
                        const lifecycle_event event = rest % LIFECYCLE_EVENTS;
                        const bool is_allowed = apply(&m, event);
                        assert_int_equal(lifecycle_allows(&node.lifecycle, event), is_allowed);
                        if (!is_allowed)
                                break;
                        lifecycle_advance(&node.lifecycle, event);
                        expect(&node, &m);
                }
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_every_sequence_of_events) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
