/* SPDX-License-Identifier: Apache-2.0 */
/* Finds matches in time linear in the length of the text, whatever the pattern. Private to
 * regexp.c, which has checked the syntax. */
#ifndef API_MACHINERY_REGEXP_REGEXP_STATES_H
#define API_MACHINERY_REGEXP_REGEXP_STATES_H

#include "api/machinery/regexp/regexp.h"

struct regexp_states;
/* Returns NULL if the pattern is too large with its repetitions expanded, or has an unsupported
 * part (\Q, \C), or if *steps becomes negative. */
struct regexp_states *regexp_states_new(struct bytes pattern, int64_t *steps);
void regexp_states_free(struct regexp_states *s); /* Accepts NULL. */
/* any: only whether there is a match matters; *ret is one of them. Thread-safe. */
bool regexp_states_find(const struct regexp_states *s, struct bytes text, size_t from, bool any,
			int64_t *steps, struct regexp_range *ret);

/* Character classes that need Unicode tables: "[\pL0-9]", or "k" ignoring case. (regexp.c) */
struct regexp_class;
/* Returns NULL if it is invalid. */
struct regexp_class *regexp_class_new(struct bytes text, bool any_case);
void regexp_class_free(struct regexp_class *c); /* Accepts NULL. */
bool regexp_class_has(const struct regexp_class *c, struct bytes character);
/* Sets the bits of its ASCII characters. */
void regexp_class_list_ascii(const struct regexp_class *c, uint64_t bits[2]);

#endif
