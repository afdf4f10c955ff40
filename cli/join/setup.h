/* SPDX-License-Identifier: Apache-2.0 */
/* Configuration files of a machine, for `init` and `join`. */
#ifndef CLI_JOIN_SETUP_H
#define CLI_JOIN_SETUP_H

#include "api/machinery/tripod/api_names.h"
#include "cli/grammar/call.h"
#include "daemon/address/source.h"
#include "daemon/installation/installation.h"

/* Options that `init` and `join` share. */
struct setup {
	/* ADDRESS_UNMANAGED: the machine was set up before, and keeps what it has. */
	struct address_source source;
	const char *name, *address; /* NULL = found on the machine. */
	const char *external_ip;    /* NULL = none. */
	const char *runtime;        /* The agent's key; NULL = its default. */
	struct api_endpoint server; /* Through which the machine joins. */
	bool master, node;
	bool witness; /* Neither of them. */
	bool tunnel;  /* Of a node. */
	bool ignore_checks;
};
struct setup setup_of_call(const struct call *call); /* Without the role. */
/* "master", "node", "witness" or "both" (NULL: both). */
struct err *setup_role_parse(const char *text, struct setup *ret) MUST_CHECK;

#define SETUP_MASTERS_MAX 7
struct setup_master {
	const char *name, *address; /* Without a port. */
};
struct setup_cluster {
	const char *name;
	struct setup_master masters[SETUP_MASTERS_MAX]; /* Including this one. */
	size_t master_count;
	struct value settings; /* Further keys of a master's configuration. */
	int api_port;
	bool existing; /* See initialClusterState in docs/reference/keys.md. */
};

/* The content of master.json and agent.json, in the arena of `m`. */
struct value setup_describe_master(struct installation *m, const struct setup *s,
				   const struct setup_cluster *c);
struct value setup_describe_agent(struct installation *m, const struct setup *s,
				  const struct setup_cluster *c);
/* Runs the tests of `tripod check` for the roles that `s` has. CONFLICT: one has failed. */
struct err *setup_check_machine(struct installation *m, const struct setup *s,
				const struct setup_cluster *cluster) MUST_CHECK;
/* Writes the files of the roles that `s` has. */
struct err *setup_write_configs(struct installation *m, const struct setup *s,
				const struct setup_cluster *c) MUST_CHECK;
/* For a second call: refuses an option that is given, and not with the value that the machine has (NULL: none). */
struct err *setup_check_same(const char *option, const char *given, const char *present) MUST_CHECK;
/* Marks the node of a master as `control-plane`, which kubectl shows as its role. */
struct err *setup_label_node(struct installation *m) MUST_CHECK;
/* Completes "the node is" after a run of the test pod. CONFLICT: pods cannot start. */
struct err *setup_node_state(struct installation *m, const struct setup *s,
			     const char **ret) MUST_CHECK;
/* Checks --external-ip and --runtime before anything is written. */
struct err *setup_node_options_check(struct installation *m, const struct setup *s) MUST_CHECK;
/* For a new node. Leaves a runtime that the user has named. */
void setup_prefer_crun(struct setup *s);
/* Refuses a name that a node cannot have. */
struct err *setup_name_check(const char *name) MUST_CHECK;
/* The kubeconfig of the administrator, by the virtual IP or this master. */
struct err *setup_write_kubeconfig(struct installation *m, const struct setup *s,
				   const struct setup_cluster *c) MUST_CHECK;

#endif
