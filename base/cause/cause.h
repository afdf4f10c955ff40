/* SPDX-License-Identifier: Apache-2.0 */
/* Why something failed, as data. The place that knows the cause sets it (err_because), and its name
 * travels beside the unchanged message. Causes are constants, so compare their addresses. */
#ifndef BASE_CAUSE_CAUSE_H
#define BASE_CAUSE_CAUSE_H

#include "base/mem.h"

/* What must change for the failure to end. */
enum cause_fault {
	FAULT_OF_MACHINE,
	FAULT_OF_CLUSTER,
	FAULT_OF_OBJECT,
};

struct cause {
	const char *name;
	enum cause_fault fault;
	const char *text; /* A clause that can follow "because". */
	const char *remedy;
};

#define CAUSE(name)                          (&cause_##name)
#define CAUSE_ROW(name, fault, text, remedy) extern const struct cause cause_##name;
#include "base/cause/causes.tbl"
#undef CAUSE_ROW

/* In the order of the table, then NULL. */
extern const struct cause *const cause_table[];

/* NULL for an unknown name, which may be that of a later release. */
const struct cause *cause_find(struct bytes name);
/* "" for NULL. */
const char *cause_name(const struct cause *cause);

#endif
