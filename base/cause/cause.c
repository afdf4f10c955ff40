/* SPDX-License-Identifier: Apache-2.0 */
/* The table of causes. */
#include "base/cause/cause.h"

#define CAUSE_ROW(name, fault, text, remedy)                                                       \
	const struct cause cause_##name = { #name, FAULT_OF_##fault, text, remedy };
#include "base/cause/causes.tbl"
#undef CAUSE_ROW

const struct cause *const cause_table[] = {
#define CAUSE_ROW(name, fault, text, remedy) CAUSE(name),
#include "base/cause/causes.tbl"
#undef CAUSE_ROW
	NULL,
};

const struct cause *cause_find(struct bytes name)
{
	for (const struct cause *const *row = cause_table; *row != NULL; row++)
		if (bytes_eq_str(name, (*row)->name))
			return *row;
	return NULL;
}

const char *cause_name(const struct cause *cause)
{
	return cause != NULL ? cause->name : "";
}
