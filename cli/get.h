/* SPDX-License-Identifier: Apache-2.0 */
/* Output formats of `tripod get`. */
#ifndef CLI_GET_H
#define CLI_GET_H

#include "api/machinery/schema.h"
#include "proto/out/tripod/state.pb-c.h"

enum get_output { GET_TABLE, GET_WIDE, GET_NAME, GET_JSON };

struct get_printer {
	enum get_output output;
	const struct schema_kind *kind;
	bool list;       /* More than one object is possible: JSON output is a List. */
	bool stream;     /* A watch: every object is a JSON document of its own. */
	bool namespaces; /* With a column for the namespace. */
	size_t count;
	/* Table: a JSON text as api/machinery/table/table.h writes it, until the end. */
	struct buf rows;
};
struct err *get_print(struct get_printer *p, const Tripod__V1__Object *object) MUST_CHECK;
void get_print_end(struct get_printer *p);

#endif
