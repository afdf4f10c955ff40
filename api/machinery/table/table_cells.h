/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by cell functions. Private to tables. */
#ifndef API_MACHINERY_TABLE_TABLE_CELLS_H
#define API_MACHINERY_TABLE_TABLE_CELLS_H

#include "api/machinery/value.h"

struct cell {
	struct arena *arena;
	const struct value *object;
	int64_t now;           /* Seconds since 1970. */
	int64_t *lasts_s;      /* How long the row stays as it is; lowered by cell_age. */
	struct pod_state *pod; /* Shared by the cells of a pod; NULL at first. */
	struct buf *out;
};

/* A cell function writes one JSON value. `argument` is the text in parentheses, or "". */
typedef void cell_function(struct cell *c, const char *argument);

struct cell_name {
	const char *name;
	cell_function *function;
};
extern const struct cell_name cells_common[];
extern const struct cell_name cells_workloads[];
extern const struct cell_name cells_others[]; /* Terminated by a NULL name. */

/* All that the row of a pod needs, for projection_only. */
extern const char *const cell_pod_fields[];

/* Finds "a.b[0].c" or "a[key].b"; NULL if it does not exist. */
const struct value *cell_path(const struct value *v, const char *path);

void cell_text(struct cell *c, const char *fmt, ...) PRINTF_LIKE(2, 3);
void cell_bytes(struct cell *c, struct bytes text);
void cell_int(struct cell *c, int64_t n);
/* The time since a Unix time, in the arena. Cells depend on the clock only through this. */
const char *cell_age(struct cell *c, int64_t since_s);
/* Time since then, such as "5m"; `absent` if there is no time. */
void cell_since(struct cell *c, const struct value *time, const char *absent);

/* A string or number as a C string in the arena; "" if it is absent. */
const char *cell_str(struct cell *c, const struct value *v);
static inline const char *cell_str_at(struct cell *c, const struct value *v, const char *path)
{
	return cell_str(c, cell_path(v, path));
}

/* Finds a condition in status.conditions by type, or returns NULL. */
const struct value *cell_condition(const struct value *object, const char *type);

/* A list with a maximum length: "a,b,c + 2 more...". */
struct cell_list {
	struct buf text;
	size_t count;
	size_t max; /* 0: unlimited. */
	const char *separator;
};
void cell_list_add(struct cell_list *l, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Writes the cell and frees the list; `absent` if it is empty. */
void cell_list_write(struct cell *c, struct cell_list *l, const char *absent);

#endif
