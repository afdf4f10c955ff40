/* SPDX-License-Identifier: Apache-2.0 */
/* The process that an agent starts for a request of `tripod doctor`. */
#ifndef WORKERS_DIAGNOSIS_EXAMINE_H
#define WORKERS_DIAGNOSIS_EXAMINE_H

#include "api/machinery/value.h"

/* Reads the input of agent/server/diagnosis.c, and prints the answer or an error. */
int examine_main(char **args);
/* After check_load: adds the facts that need no running agent, and all findings of `c`. */
struct check;
void examine_files(struct arena *a, struct check *c, bool with_logs, struct value *facts);

/* holders.c: adds `holders` to a disk of the agent's accounts that is below its warning. master_dir NULL = none. */
void examine_holders(struct arena *a, const char *master_dir, struct value *disk);

/* kernel.c: a list of {name, limit, used}. A brief look does not search all processes. */
struct value examine_kernel_tables(struct arena *a, bool is_brief);

/* link.c: adds resolvers, searches, routes, and of the node's interface: device, mtu, subnets, hardware. */
struct config_agent;
void examine_link(struct arena *a, const struct config_agent *agent, struct value *facts);
struct value examine_list_resolvers(struct arena *a, const struct config_agent *agent);
/* For the probes of the type `arp` whose address is on that link: address -> hardware addresses. */
struct value examine_find_owners(struct arena *a, const struct config_agent *agent,
				 const struct value *probes);

/* pods.c: adds the machine's `sockets`, and `pods` by their uids with sockets and counters. */
void examine_pods(struct arena *a, const struct config_agent *agent, struct value *facts);

/* probes.c: runs all probes at once, for a few seconds. *ret has a result for each. */
struct err *examine_run_probes(struct arena *a, const struct value *input,
			       struct value *ret) MUST_CHECK;
int64_t examine_read_mtu(const char *device); /* 0: there is no such device. */

#endif
