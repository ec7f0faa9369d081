#include "request/parsing.h"

#include "base/assert.h"

static void run(rq_job *job) {
        parsing *p = RQ_LIST_ENTRY(job, parsing, job);
        p->run(p);
}

static void on_done(rq_job *job) {
        parsing *p = RQ_LIST_ENTRY(job, parsing, job);
        if (p->ex != NULL)
                p->ex->parsing = NULL;
        p->done(p, p->ex);
}

void parsing_start(parsing *p, exchange *ex) {
        rq_assert(ex->parsing == NULL);
        p->job = (rq_job) { .run = run, .done = on_done };
        p->ex = ex;
        ex->parsing = p;
        rq_background_start(ex->gw->parser, &p->job, ex->params.database);
}

void parsing_abandon(parsing *p) {
        rq_background *parser = p->ex->gw->parser;
        p->ex->parsing = NULL;
        p->ex = NULL;
        if (rq_background_cancel(parser, &p->job))
                p->done(p, NULL);
}
