/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a new node gets crun in place of runc (docs/internals/agent/runtimes.md). */
#ifndef AGENT_RUNTIME_CHOICE_H
#define AGENT_RUNTIME_CHOICE_H

#include <stdbool.h>

struct crun_facts {
	const char *version_text; /* The output of `crun --version`; "" if that has failed. */
	bool cgroup_v2;
	bool in_user_namespace;
};

bool crun_suits_step(const struct crun_facts *facts);
/* The same for this machine and the crun in its PATH. Blocks. */
bool crun_suits_machine(void);

#endif
