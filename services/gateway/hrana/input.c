#include "hrana/input.h"

#include "hrana/before_hrana.h"
#include "hrana/json.h"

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
}

void hrana_input_done(hrana_input *in) { in->arena = rq_arena_free(in->arena); }
