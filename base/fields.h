/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The messages between the agent and its confined processes: fields in a fixed order, without names.
 * Each function writes or reads, so one description serves both ends. Pure; reading accepts untrusted
 * input.
 */
#ifndef BASE_FIELDS_H
#define BASE_FIELDS_H

#include "base/mem.h"

/* Either { .out } or { .a, .in }. */
struct fields {
	struct buf *out;
	struct arena *a; /* Gets copies of what is read. */
	struct bytes in;
	bool failed; /* Further fields are read as zero or empty. */
};

/* After reading: PROTOCOL unless all fields were valid and nothing is left. */
struct err *fields_end(const struct fields *f) MUST_CHECK;

void fields_raw(struct fields *f, void *p, size_t size);
#define FIELDS_NUMBER(f, p) fields_raw(f, p, sizeof(*(p)))
void fields_count(struct fields *f, size_t *n, size_t max);
void fields_bool(struct fields *f, bool *b);
void fields_bytes(struct fields *f, struct bytes *b);
void fields_text(struct fields *f, const char **text);
void fields_text_or_null(struct fields *f, const char **text);
void fields_texts(struct fields *f, const char *const **list); /* NULL-terminated. */
/* The length of an array, whose items follow. Returns `items`, or zeroed ones when reading. */
void *fields_array(struct fields *f, void *items, size_t item_bytes, size_t *count, size_t max);
#define FIELDS_ARRAY(f, items, count, max)                                                         \
	((items) = fields_array(f, items, sizeof(*(items)), &(count), max))

#endif
