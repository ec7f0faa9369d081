#include "load/load_outline.h"

#include "base/sql_scan.h"

static void put(load_outline *o, rq_bytes more) {
        if (o->is_in_values || o->is_cut)
                return;
        o->is_cut = more.size > sizeof o->text - o->size;
        const size_t size = o->is_cut ? sizeof o->text - o->size : more.size;
        memcpy(o->text + o->size, more.data, size);
        o->size += size;
}

static void put_blank(load_outline *o) {
        if (o->size > 0 && o->text[o->size - 1] != ' ')
                put(o, rq_bytes_text(" "));
}

static bool ends_with_values(const load_outline *o) {
        const rq_bytes text = rq_bytes_of(o->text, o->size), verb = rq_bytes_of(o->text, sql_scan_skip_word(text, 0));
        if (!sql_word_is(verb, "insert") && !sql_word_is(verb, "replace"))
                return false;
        const size_t end = o->size - (o->text[o->size - 1] == ' ');
        size_t start = end;
        while (start > 0 && sql_scan_is_word(o->text[start - 1]))
                start--;
        return sql_word_is(rq_bytes_of(o->text + start, end - start), "values");
}

static void end_statement(load_outline *o) {
        if (o->size > 0 && (o->size > 1 || o->text[0] != ';'))
                o->on_statement(o->arg, rq_bytes_of(o->text, o->size), o->is_cut);
        o->size = 0;
        o->is_in_values = o->is_cut = false;
        o->split = (sql_split) {0};
}

static void take_symbol(load_outline *o, uint8_t c) {
        if (c == '(' && !o->is_in_values && !o->is_cut && ends_with_values(o)) {
                put(o, rq_bytes_text("(...);"));
                o->is_in_values = true;
        } else if (c == ';' || c == '\0') {
                put(o, rq_bytes_text(";"));
                if (o->is_cut || sql_split_next(&o->split, rq_bytes_of(o->text, o->size)) > 0)
                        end_statement(o);
        } else {
                put(o, rq_bytes_of(&c, 1));
        }
}

/* quote: what ends the lexeme, if it is quoted. */
static void take_quoted(load_outline *o, rq_bytes part, bool begins, char quote, bool ends) {
        if (quote != '\'')
                put(o, part);
        else
                put(o, rq_bytes_of("''", (size_t) begins + ends));
}

/* Takes the lexeme at `at`, or the rest of the open one. Returns the offset after it. */
static size_t take_lexeme(load_outline *o, rq_bytes sql, size_t at, bool is_last) {
        const bool begins = o->open == 0;
        const uint8_t c = sql.data[at];
        const sql_lexeme lexeme = begins ? sql_scan(sql, at) : sql_scan_resume(sql, at, o->open);
        const rq_bytes part = rq_bytes_of(sql.data + at, lexeme.end - at);
        if (lexeme.kind == SQL_LEXEME_QUOTED)
                take_quoted(o, part, begins, begins ? (char) c : o->open, lexeme.open == 0);
        else if (lexeme.kind == SQL_LEXEME_WORD)
                put(o, part);
        else if (lexeme.kind != SQL_LEXEME_SYMBOL)
                put_blank(o);
        else if (!is_last && lexeme.end == sql.size && (c == '-' || c == '/'))
                o->held = c;
        else
                take_symbol(o, c);
        if (lexeme.open == '*' && part.size > (begins ? 2u : 0u) && sql.data[sql.size - 1] == '*')
                o->held = '*';
        o->open = lexeme.open;
        return lexeme.end;
}

/* Decides on the held byte. Returns 1 if the chunk's first byte completes a delimiter with it, else 0. */
static size_t take_held(load_outline *o, rq_bytes chunk) {
        const uint8_t pair[] = { o->held, chunk.size > 0 ? chunk.data[0] : ' ' };
        const bool is_delimiter = pair[1] == (pair[0] == '-' ? '-' : pair[0] == '/' ? '*' : '/');
        (void) take_lexeme(o, rq_bytes_of(pair, 1u + is_delimiter), 0, true);
        o->held = 0; /* a star that closes nothing */
        return is_delimiter;
}

void load_outline_take(load_outline *o, rq_bytes chunk, bool is_last) {
        size_t at = o->held != 0 && (chunk.size > 0 || is_last) ? take_held(o, chunk) : 0;
        while (at < chunk.size) {
                if (o->open == 0 && (o->is_in_values || o->is_cut) &&
                    (at = sql_scan_skip_plain(chunk, at)) == chunk.size)
                        break;
                at = take_lexeme(o, chunk, at, is_last);
        }
        if (is_last)
                end_statement(o);
}
