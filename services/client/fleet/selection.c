#include "fleet/selection.h"

#include <fnmatch.h>

#include "base/cleanup.h"
#include "fleet/retry.h"
#include "io/document.h"

void selection_done(selection *chosen) {
        free(chosen->databases);
        *chosen = (selection) {0};
}

const char *selection_conflict(const session *s, const char *patterns) {
        if (patterns != NULL && s->http.database.name[0] != '\0' && !s->database_is_implied)
                return "--databases takes neither --database nor a URL with /databases/NAME";
        return NULL;
}

static bool allocate(session *s, selection *chosen, size_t count) {
        chosen->databases = calloc(count + 1, sizeof *chosen->databases);
        if (chosen->databases == NULL)
                session_error(s, "out of memory");
        return chosen->databases != NULL;
}

static bool read_all(session *s, uint64_t patience_us, selection *all) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const http_request request = { .method = "GET", .path = rq_bytes_text("databases"), .is_quiet = true };
        const json_value *root = NULL;
        retry attempts = { .patience_us = patience_us };
        do {
                http_answer_done(&answer);
                http_send(&s->http, &request, &answer);
                /* If no host accepts a connection, the address is probably wrong. */
        } while ((answer.status != 0 || answer.sent) && retry_is_transient(&answer) && retry_wait(&attempts, &s->http));
        if (answer.status != 200) {
                session_refused(s, &answer, false);
                return false;
        }
        (void) answer_tree_read(&tree, &answer.body, JSON_NO_BLOBS, &root);
        const json_value *list = json_member(root, "databases");
        if (list == NULL)
                session_error(s, "the server is not an rq node: its response is not a list of databases");
        if (list == NULL || !allocate(s, all, list->count))
                return false;
        for (const json_value *entry = list->first; entry != NULL; entry = entry->next)
                if (rq_bytes_equal(document_text(entry, "state"), rq_bytes_text("live")))
                        all->count += database_choice_read(document_text(entry, "name"),
                                                           &all->databases[all->count]);
        return true;
}

/* Moves the matching databases to the first *kept_count positions. Returns whether any matches. */
static bool keep_matches(selection *all, const char *pattern, size_t *kept_count) {
        bool matches = false;
        for (size_t i = 0; i < all->count; i++) {
                const database_choice database = all->databases[i];
                if (fnmatch(pattern, database.name, FNM_EXTMATCH) != 0)
                        continue;
                matches = true;
                if (i >= *kept_count) {
                        all->databases[i] = all->databases[*kept_count];
                        all->databases[(*kept_count)++] = database;
                }
        }
        return matches;
}

static bool filter(session *s, const char *patterns, selection *all) {
        RQ_CLEANUP(rq_freep) char *copy = strdup(patterns);
        size_t kept_count = 0;
        if (copy == NULL)
                session_error(s, "out of memory");
        for (char *rest = copy, *pattern; (pattern = strsep(&rest, ",")) != NULL;)
                if (!keep_matches(all, pattern, &kept_count)) {
                        session_error_with_code(s, ERROR_NO_DATABASE, "no database matches '%s'. Quote the pattern; "
                                                "rqctl database list shows the databases that you can access", pattern);
                        return false;
                }
        all->count = kept_count;
        return copy != NULL; /* NOLINT(clang-analyzer-unix.Malloc): RQ_CLEANUP frees the copy */
}

static int compare_names(const void *a, const void *b) {
        return strverscmp(((const database_choice *) a)->name, ((const database_choice *) b)->name);
}

size_t selection_find(const selection *chosen, const database_choice *database) {
        const database_choice *found = bsearch(database, chosen->databases, chosen->count, sizeof *found,
                                               compare_names);
        return found != NULL ? (size_t) (found - chosen->databases) : SIZE_MAX;
}

bool selection_read(session *s, const char *patterns, uint64_t patience_us, selection *ret_selection) {
        RQ_CLEANUP(selection_done) selection chosen = {0};
        if (patterns == NULL) {
                if (!allocate(s, &chosen, 1))
                        return false;
                chosen.databases[chosen.count++] = s->http.database;
        } else {
                s->http.database = (database_choice) {0};
                if (!read_all(s, patience_us, &chosen) || !filter(s, patterns, &chosen))
                        return false;
                qsort(chosen.databases, chosen.count, sizeof *chosen.databases, compare_names);
        }
        *ret_selection = RQ_TAKE(chosen, (selection) {0});
        return true;
}
