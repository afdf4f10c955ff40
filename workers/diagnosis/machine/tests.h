/* SPDX-License-Identifier: Apache-2.0 */
/* The tests of a machine, for the diagnosis of a node and for `check`, `init` and `join`. */
#ifndef WORKERS_DIAGNOSIS_MACHINE_TESTS_H
#define WORKERS_DIAGNOSIS_MACHINE_TESTS_H

#include "daemon/config/config.h"
#include "health/thresholds.h"

#define CHECK_FINDINGS_MAX 128

struct check {
	struct arena arena; /* Owns the strings. */
	/* NULL: this machine has none, or the file is invalid. */
	const struct config *master;
	const struct config_agent *agent;
	const char *master_file, *agent_file;
	bool planned; /* The files are not written yet, and an error will stop the installation. */
	bool is_for_agent;    /* The running agent has asked, for `tripod doctor`. */
	bool is_passive;      /* Leaves out the tests that create files or devices. */
	const char *pod_cidr; /* The cluster's, for a machine without a master; NULL = unknown. */
	const struct value *node; /* After check_fetch_node; NULL = unknown. */
	/* After check_firewall, those that close the input: {name, command with NODES and PORT}. */
	struct value firewalls;
	struct finding findings[CHECK_FINDINGS_MAX];
	size_t count;
};

/* Reads master_file and agent_file. check_deinit frees them and the arena. */
void check_load(struct check *c);
void check_deinit(struct check *c);
struct value check_describe(struct arena *a, const struct check *c); /* A copy of the findings. */

/* `text` and `advice` are copied. */
void check_add(struct check *c, enum finding_level level, const char *subject, const char *advice,
	       const char *text_fmt, ...) PRINTF_LIKE(5, 6);

/* check_machine.c: kernel, control groups, programs, disk, ports, clock. */
void check_machine(struct check *c);
/* Whether the lack of VXLAN's module or port is a finding. */
bool check_expects_vxlan(const struct check *c);
const char *check_replication_obstacle(struct check *c); /* See replicated_obstacle. */
/* Does a process run with this configuration file as an argument? */
bool check_is_running(const char *config);
/* check_pods.c: the tests of agent/node/preflight. */
void check_preflight(struct check *c);
/* check_unit.c: the directories that the systemd units protect, and wait for. */
void check_unit(struct check *c);
/* For the output of `systemctl show`: the settings by which `dir` would be writable; NULL = it is. */
const char *check_unit_lacks(struct arena *a, const char *properties, const char *dir);
/* The same: a mount point above `dir` that the boot need not wait for, nor the unit; NULL = none. */
const char *check_unit_unawaited(struct arena *a, const char *fstab, const char *properties,
				 const char *dir);
/* check_crashes.c: repeated recent crashes of the agent. */
void check_crashes(struct check *c);
const struct crash_record *check_find_crashes(struct check *c); /* The last of those, or NULL. */
/* check_firewall.c: iptables, ufw, nftables, firewalld. */
void check_firewall(struct check *c);
/* check_certificates.c: their lifetimes, and the address in that of the node. */
void check_certificates(struct check *c);

#endif
