/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a node uses crun or runc (docs/internals/agent/runtimes.md). */
#ifndef AGENT_RUNTIME_CHOICE_H
#define AGENT_RUNTIME_CHOICE_H

#include <stdbool.h>

struct crun_facts {
	const char *version_text; /* The output of `crun --version`; "" if that has failed. */
	bool cgroup_v2;
	bool in_user_namespace;
};

/* For a new node. */
bool crun_suits_step(const struct crun_facts *facts);
/* The same for this machine and the crun in its PATH. Blocks. */
bool crun_suits_machine(void);

/*
 * Does runc take the place of a crun that a node or a RuntimeClass names? It does if only runc is free
 * of known ways out of a container. The texts are the outputs of --version.
 */
bool crun_yields_step(const char *crun_text, const char *runc_text);
/* The same for the programs in this machine's PATH. Blocks. */
bool crun_yields_on_machine(void);

#endif
