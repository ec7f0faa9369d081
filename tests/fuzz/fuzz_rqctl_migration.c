/* A file of migrations, and its name, under each tool's convention. The SQL that runs keeps its line numbers, and the
 * request that is made of it is a JSON array with one step for each statement.
 *
 * The first byte chooses the convention. The first line is the file's name. */
#include "base/cleanup.h"
#include "fuzz.h"
#include "json/json_tree.h"
#include "migrate/migration_script.h"
#include "server/fields.h"

static void check_name(const char *name, name_part part) {
        char own[MIGRATION_VERSION_BYTES], other[MIGRATION_VERSION_BYTES];
        rq_assert(convention_name_part("0012_orders", part, other));
        if (!convention_name_part(name, part, own))
                return;
        rq_assert(convention_compare(part, own, own) == 0);
        rq_assert((convention_compare(part, own, other) < 0) == (convention_compare(part, other, own) > 0));
}

static void check_script(const migration_rules *rules, const migration_text *text, bool enforces_keys) {
        static const migration_record record = { .version = "1", .name = "1_a.sql" };
        RQ_CLEANUP(migration_script_done) migration_script script = {0};
        char problem[JSON_TREE_PROBLEM_BYTES];
        rq_arena *arena = rq_arena_new();
        const json_node *root;
        rq_assert(migration_script_begin(&script, 0) == RQ_OK);
        rq_assert(migration_script_add(&script, rules, text, enforces_keys) == RQ_OK);
        rq_assert(migration_script_record(&script, &record) == RQ_OK);
        rq_assert(json_tree_read(arena, rq_buf_bytes(&script.body), &root, problem) == RQ_OK && problem[0] == '\0');
        rq_assert(root->type == JSON_IS_ARRAY && root->count == script.steps.size / sizeof(migration_step));
        for (size_t i = 0; i < root->count; i++) {
                const migration_step step = migration_script_step(&script, i);
                const rq_buf *source = step.kind == STEP_CHECK ? &text->checks : &text->up;
                rq_assert(step.offset == SIZE_MAX || step.offset <= source->size);
        }
        (void) rq_arena_free(arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        static const char *const placeholders[] = { "table=t", NULL };
        RQ_CLEANUP(migration_text_done) migration_text text = {0};
        if (size == 0)
                return 0;
        rq_bytes file = rq_bytes_of(data + 1, size - 1);
        char *name = fuzz_string(field_take(&file, '\n')), *content = fuzz_string(file);
        const convention *tool = &conventions[data[0] % convention_count];
        const migration_rules rules = { .convention = tool, .name = name, .placeholders = placeholders,
                                        .keeps_keys_off = tool->keeps_keys_off, .is_allowed = data[0] > 127 };
        check_name(name, tool->order);
        rq_assert(migration_text_read(&text, &rules, rq_bytes_of(content, file.size)) == RQ_OK);
        rq_assert(text.problem != NULL || migration_script_check(&rules, &text) == RQ_OK);
        rq_assert(text.line <= migration_line_at(file, file.size));
        if (text.problem == NULL) {
                check_script(&rules, &text, false);
                check_script(&rules, &text, true);
        }
        free(name);
        free(content);
        return 0;
}
