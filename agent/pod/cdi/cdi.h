/* SPDX-License-Identifier: Apache-2.0 */
/* The Container Device Interface, up to version 1.1: files that say what a device adds to a container. */
#ifndef AGENT_POD_CDI_CDI_H
#define AGENT_POD_CDI_CDI_H

#include "api/machinery/value.h"

/* Reads JSON or YAML. The result has only known fields, with their types, and no nulls. Pure. */
struct err *cdi_spec_parse(struct arena *a, struct bytes text, struct value *ret) MUST_CHECK;

struct cdi_host {
	const char *const *dirs; /* A device in a later one replaces that in an earlier one. */
	size_t dir_count;
	const char *runtime; /* "runc://1.1.5" */
};
/*
 * Finds the devices of a list of names. Returns a list of containerEdits, in which device nodes have
 * types and numbers. Blocks; any thread.
 */
struct err *cdi_resolve(struct arena *a, const struct cdi_host *host, const struct value *names,
			struct value *ret) MUST_CHECK;

#endif
