/* SPDX-License-Identifier: Apache-2.0 */
/* What commands print besides tables: progress and questions on standard error, and JSON. */
#ifndef DAEMON_CLIENT_TERMINAL_H
#define DAEMON_CLIENT_TERMINAL_H

#include "api/machinery/value.h"

void progress(const char *fmt, ...) PRINTF_LIKE(1, 2); /* "==> text" */
/* For long work, which may call it at any rate: prints only after five seconds of silence. */
void progress_slowly(const char *fmt, ...) PRINTF_LIKE(1, 2);
/* Prints the sentence and asks whether to continue. CANCELED: the answer is not yes. */
struct err *terminal_confirm(const char *sentence) MUST_CHECK;
bool terminal_is_interactive(void); /* Standard input and standard error are terminals. */
bool terminal_has_color(int fd);    /* It is a terminal, and NO_COLOR is not set. */
size_t terminal_columns(void);      /* Of standard output; 0: that is no terminal. */
/* A copy with '?' for each control character. */
const char *terminal_printable(struct arena *a, const char *text);
struct err *terminal_flush(void) MUST_CHECK; /* Fails if any output was lost. */

/* OBJECT_OF(a, { "name", value_str(name) }, { "ready", value_bool(true) }) is an object. */
struct object_field {
	const char *key;
	struct value value;
};
struct value object_of_fields(struct arena *a, const struct object_field *fields);
#define OBJECT_OF(a, ...) object_of_fields(a, (const struct object_field[]){ __VA_ARGS__, { 0 } })
void terminal_print_json(struct value v); /* As indented JSON. */

#endif
