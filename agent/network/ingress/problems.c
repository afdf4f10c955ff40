/* SPDX-License-Identifier: Apache-2.0 */
/* step: a bounded list of the problems of Ingresses. */
#include "agent/network/ingress/problems.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/array.h"

#define PROBLEMS_MAX  8 /* Of one Ingress. */
#define MESSAGE_BYTES 1024

void ingress_problems_deinit(struct ingress_problems *p)
{
	free(p->items);
	map_deinit(&p->counts);
}

struct ingress_problem *ingress_problems_add(struct ingress_problems *p,
					     const struct ingress_row *row, const char *reason,
					     const char *format, ...)
{
	size_t *count = map_get(&p->counts, row->key);
	char message[MESSAGE_BYTES];
	va_list arguments;

	if (count == NULL) {
		count = ARENA_NEW(p->a, size_t);
		map_set(&p->counts, row->key, count);
	}
	if (++*count > PROBLEMS_MAX)
		return NULL;
	va_start(arguments, format);
	vsnprintf(message, sizeof(message), format, arguments);
	va_end(arguments);
	/* Messages quote parts of users' text, which may end within a character. */
	for (char *c = message; *c != '\0'; c++)
		if ((uint8_t)*c < 0x20 || (uint8_t)*c > 0x7e)
			*c = '?';
	if ((p->count & (p->count - 1)) == 0)
		ARRAY_RESIZE(p->items, 2 * (p->count + 1));
	p->items[p->count] = (struct ingress_problem){ row, reason, arena_strdup(p->a, message) };
	return &p->items[p->count++];
}
