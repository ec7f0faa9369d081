/* Texts in CSV that other programs, and our own loads, are to read as they are. */
#ifndef RQ_BASE_CSV_TEXT_H
#define RQ_BASE_CSV_TEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

/* Whether the text needs quotes around it: else a reader would split it, trim it, or take it for NULL or a BLOB. */
bool csv_text_needs_quotes(rq_bytes text);

/* The same for the name of a column. One that looks like a number or like nothing needs them, too, so that the line is
 * seen to be the header. */
bool csv_name_needs_quotes(rq_bytes name);

/* Whether a spreadsheet would run the text as a formula. A ' before it prevents that. */
bool csv_text_is_formula(rq_bytes text);

/* Shows somebody who is asked whether the first line of a file names the columns what each answer does with it and with
 * the row below: ". header=yes loads id: 1, name: a first, header=no loads c1: id, c2: name". */
enum { CSV_TEXT_ANSWERS_BYTES = 256 };
void csv_text_show_answers(const rq_bytes *line, const rq_bytes *row, uint32_t count,
                           char ret_text[static CSV_TEXT_ANSWERS_BYTES]);

/* Whether people and programs write this where a value is missing: -, N/A, None, #DIV/0! */
bool csv_text_is_nothing(rq_bytes text);

#endif
