#include "hrana/input.h"

#include "hrana/before_hrana.h"
#include "hrana/fingerprint.h"
#include "hrana/json.h"
#include "hrana/look_ahead.h"

bool hrana_input_visit(const hrana_input *in, bool (*visit)(const hrana_request *request, void *arg), void *arg) {
        if (in->form != FORM_PIPELINE)
                return in->sole_problem[0] == '\0' && visit(&in->sole, arg);
        hrana_body rest = in->body;
        rq_arena *arena = rq_arena_new();
        hrana_request request;
        char problem[HRANA_PROBLEM_BYTES];
        bool good = arena != NULL, any = true;
        while (good && any)
                good = hrana_body_next(&rest, arena, &any, &request, problem) >= 0 &&
                       (!any || (problem[0] == '\0' && visit(&request, arg)));
        (void) rq_arena_free(arena);
        return good;
}

typedef struct question {
        hrana_property property;
        const hrana_stream *stream;
} question;

static bool has_property(const hrana_request *request, void *arg) {
        const question *q = arg;
        switch (q->property) {
        case ALL_LEAVE_OPEN:
                return request->kind != HRANA_CLOSE;
        case ALL_RUN:
                return request->kind != HRANA_DESCRIBE;
        case ALL_ONLY_READ:
                return hrana_request_only_reads(q->stream, request);
        case ALL_ONLY_END:
                return hrana_request_only_ends(q->stream, request);
        default:
                return !hrana_request_writes(q->stream, request);
        }
}

bool hrana_input_has(hrana_input *in, hrana_property property, const hrana_stream *stream) {
        const uint8_t bit = (uint8_t) (1U << property);
        const bool needs_texts = property >= ALL_ONLY_READ && stream->texts.count > 0;
        if ((in->known & bit) != 0 && !needs_texts)
                return (in->holding & bit) != 0;
        const bool holds = hrana_input_visit(in, has_property, &(question) { property, stream });
        if (!needs_texts) {
                in->known |= bit;
                in->holding |= holds ? bit : 0;
        }
        return holds;
}

typedef struct fingerprinting {
        fingerprint sum;
        size_t stored_count;
        int32_t stored[16]; /* the first ids of this body's store_sql requests */
} fingerprinting;

static bool has_text(const fingerprinting *f, const hrana_sql *sql) {
        size_t i = 0;
        while (sql->has_id && i < f->stored_count && f->stored[i] != sql->id)
                i++;
        return !sql->has_id || i < f->stored_count;
}

/* A body that uses SQL which its stream has stored gets no fingerprint: its retry may have to send the text instead. */
static bool add_to_fingerprint(const hrana_request *request, void *arg) {
        fingerprinting *f = arg;
        if (request->kind == HRANA_STORE_SQL && f->stored_count < sizeof f->stored / sizeof f->stored[0])
                f->stored[f->stored_count++] = request->statement.sql.id;
        bool is_known = (request->kind != HRANA_EXECUTE && request->kind != HRANA_SEQUENCE) ||
                        has_text(f, &request->statement.sql);
        for (uint32_t i = 0; i < request->step_count; i++)
                is_known &= has_text(f, &request->steps[i].statement.sql);
        return is_known && hrana_fingerprint_add(&f->sum, request) >= 0;
}

uint64_t hrana_input_fingerprint(hrana_input *in) {
        fingerprinting f = {0};
        if (!in->has_fingerprint && hrana_input_visit(in, add_to_fingerprint, &f))
                in->fingerprint = fingerprint_value(&f.sum);
        in->has_fingerprint = true;
        return in->fingerprint;
}

static void survey(hrana_input *in) {
        static const hrana_stream without_texts;
        for (hrana_property property = 0; property < HRANA_PROPERTIES; property++)
                (void) hrana_input_has(in, property, &without_texts);
        (void) hrana_input_fingerprint(in);
}

static rq_err read_sole_request(hrana_input *in) {
        in->sole.kind = in->kind;
        if (in->form == FORM_CURSOR)
                return hrana_body_batch(&in->body, in->arena, &in->sole, in->sole_problem);
        if (in->form == FORM_SINGLE)
                return hrana_json_of_kind(in->arena, in->body.root, in->kind, &in->sole, in->sole_problem);
        return before_hrana_read(in->arena, in->body.root, &in->sole, in->sole_problem);
}

void hrana_input_read(hrana_input *in, rq_bytes text, bool in_advance) {
        in->arena = rq_arena_new();
        in->err = in->arena != NULL ? hrana_body_open(in->arena, in->encoding, text, &in->body, in->problem)
                                    : RQ_ENOMEM;
        if (in->err < 0 || in->problem[0] != '\0')
                return;
        in->is_empty = in->form == FORM_PIPELINE && in->encoding == HRANA_JSON && in->body.next == NULL;
        if (in->form != FORM_PIPELINE)
                in->err = read_sole_request(in) < 0 ? RQ_ENOMEM : RQ_OK;
        else if (in_advance)
                in->err = hrana_body_decode(&in->body, in->arena);
        if (in_advance && in->err >= 0)
                survey(in);
}

void hrana_input_done(hrana_input *in) { in->arena = rq_arena_free(in->arena); }
