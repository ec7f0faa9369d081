/* Text from a database on a terminal: what would steer it is shown as \x1b, and how wide the rest is. */
#ifndef RQ_CLIENT_SHOW_TEXT_H
#define RQ_CLIENT_SHOW_TEXT_H

#include <stdbool.h>
#include <stdio.h>

#include "base/bytes.h"

/* The character at the start of text, which isn't empty, and its size; *ret_harmless: it steers no terminal. What is no
 * UTF-8 is one byte of harm. Line ends and tabs are harmful, too. */
size_t text_character(rq_bytes text, uint32_t *ret_character, bool *ret_harmless);

/* Appends text with what isn't harmless as \n, \x1b, \u{202e}. Returns its width in columns, SIZE_MAX: out of memory.
 */
size_t text_append_shown(rq_buf *to, rq_bytes text);

/* The same into a file. Line ends and tabs stay if whole_lines. */
void text_put_shown(FILE *to, rq_bytes text, bool whole_lines);

/* A line of a list of commands: its name, and what it does, folded for a window of 80 columns. */
void text_put_entry(FILE *out, const char *name, const char *help);

#endif
