/* SPDX-License-Identifier: Apache-2.0 */
/*
 * CNI 1.0 and older versions: network configurations and plugin execution (containernetworking/cni
 * SPEC.md, sections 1 to 5). cni_conf.c reads and writes the JSON (pure), cni_run.c runs the
 * plugins for one attachment.
 */
#ifndef AGENT_NETWORK_POD_CNI_H
#define AGENT_NETWORK_POD_CNI_H

#include "edge/services/services.h"
#include "net/loop/loop_process.h"

#define CNI_VERSION   "1.0.0"
#define CNI_BRIDGE    "cni0" /* Name of the generated configuration. */
#define CNI_INTERFACE "eth0"

struct cni_conf {
	const char *name, *version;
	bool checks;        /* CHECK is supported and not disabled. */
	bool result_in_del; /* DEL receives the result of ADD. */
	/* A plugin has the portMappings capability and opens host ports itself. */
	bool port_mappings;
	const struct value *plugins;
};
/* Parses a network list (.conflist) or the configuration of a single plugin. Allocates in the
 * arena and keeps references to `text`. INVALID describes the error. */
struct err *cni_conf_parse(struct arena *a, struct bytes text, struct cni_conf *ret) MUST_CHECK;
/* Appends the generated configuration: bridge cni0 with hairpin mode, and host-local, which
 * keeps its leases below data_dir. mtu 0: the kernel's default. limited: with the bandwidth
 * plugin. */
void cni_conf_default(const char *const *pod_cidrs, size_t count, const char *data_dir,
		      unsigned mtu, bool limited, struct buf *out);
/* False if the list `present` has the bridge of `generated`. Otherwise appends a list that has it,
 * with the other plugins of `present`. */
bool cni_conf_update(struct bytes present, struct bytes generated, struct buf *out);

struct cni_port_mapping {
	uint16_t host_port, container_port;
	const char *protocol; /* "tcp" */
	const char *host_ip;  /* "": all addresses. */
};
struct cni_runtime {
	const struct cni_port_mapping *ports;
	size_t port_count;
	/* Bits a second to and from the pod; 0 = no limit. */
	int64_t ingress_bits, egress_bits;
	const struct value *annotations; /* Of the pod; may be NULL. */
};
/* Appends the JSON for a plugin's standard input. prev: the prevResult, or NULL. */
void cni_plugin_input(struct arena *a, const struct cni_conf *conf, size_t index,
		      const struct value *prev, const struct cni_runtime *runtime, struct buf *out);
/*
 * A copy of the result of ADD without the MAC addresses of the node's interfaces. A bridge takes the
 * lowest address of its ports, and udev may replace addresses; the pod's network is intact then.
 */
const struct value *cni_result_for_check(struct arena *a, const struct value *result);
/* Extracts the pod's addresses: the first of each IP family on CNI_INTERFACE. PROTOCOL if it is invalid. */
struct err *cni_result_ips(const struct value *result, struct ip *ret, size_t max,
			   size_t *ret_count) MUST_CHECK;
/* The error of a failed plugin, from its standard output (section 5, "Error") or its exit
 * status. */
struct err *cni_plugin_error(const char *plugin, struct bytes output, struct bytes stderr_text,
			     int exit_code, int signal) MUST_CHECK;

enum cni_command { CNI_ADD, CNI_CHECK, CNI_DEL };

/* One command for one attachment. Runs all plugins of the list, for DEL in reverse order. */
struct cni_run {
	/* Set by the caller and borrowed until `done`. */
	enum cni_command command;
	const struct cni_conf *conf;
	const char *container_id, *netns, *interface;
	const char *args;           /* CNI_ARGS */
	const char *path;           /* CNI_PATH */
	const struct value *result; /* For CHECK and DEL: the result of ADD, or NULL if unknown. */
	struct cni_runtime runtime;
	/* Owns err. After ADD, `result` is that of the last plugin, allocated in `arena` until
	 * cni_run_deinit. */
	void (*done)(struct cni_run *run, struct err *err);
	/* Private. */
	struct loop *loop;
	struct arena arena;
	struct loop_process process;
	size_t index;
	int in_fd, out_fd;
	const char *plugin;
	struct loop_later later;
	struct err *err; /* A plugin that could not be started, reported by `later`. */
};
void cni_run_start(struct loop *loop, struct cni_run *run);
void cni_run_deinit(struct cni_run *run);

#endif
