/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The environment and the command of a container. Pure: env_needs lists the objects to fetch first,
 * and the caller passes them in through a function.
 */
#ifndef AGENT_POD_ENV_H
#define AGENT_POD_ENV_H

#include "agent/pod/expand.h"
#include "agent/pod/pod.h"

struct env_need {
	const char *resource; /* "configmaps", "secrets" */
	const char *name;
};
#define ENV_NEEDS_MAX 64
/* Lists the ConfigMaps and Secrets that a container's env and envFrom refer to, without duplicates,
 * in the arena. TOO_LARGE above ENV_NEEDS_MAX, and as env_file_check. */
struct err *env_needs(struct arena *a, const struct value *container, struct env_need *ret,
		      size_t *ret_count) MUST_CHECK;

/* ---- env_file.c ---- */

/* A file in one of the pod's volumes that contains variables (fileKeyRef). */
struct env_file {
	const char *volume, *path;
	/* Set by the caller that reads the file: */
	const char *directory; /* Path of the volume on the node. */
	bool found;
	struct bytes text;
};
/* TOO_LARGE: the container refers to too many files, or to too many of their keys. */
struct err *env_file_check(struct arena *a, const struct value *container) MUST_CHECK;
/* Lists the files that a container's env refers to, without duplicates, in the arena. Returns their
 * number. */
size_t env_file_needs(struct arena *a, const struct value *container, struct env_file **ret);
const struct env_file *
env_file_find(const struct env_file *list, size_t count, const char *volume,
	      const char *path); /* Returns NULL if the file is not in the list. */
/* The value of a variable in the file's text; *ret NULL = not set. INVALID: syntax error. */
struct err *env_file_get(struct arena *a, struct bytes text, const char *name,
			 const char **ret) MUST_CHECK;

/* ---- env.c ---- */

struct env_input {
	const struct value *pod, *container;
	const char *host_ips[POD_IPS_MAX];
	const char *pod_ips[POD_IPS_MAX];
	const char *hostname;
	const char *const *image_env; /* NULL-terminated or NULL. */
	const struct env_list *services;
	const struct value *allocatable; /* Node.status.allocatable, for limits that are not set. */
	/* Returns the object, or NULL if it does not exist. */
	const struct value *(*object)(void *data, const char *resource, const char *name);
	void *data;
	const struct env_file *files;
	size_t file_count;
};
/* ret_seen: the variables that $(VAR) in the container's command and paths can refer to, without
 * those of the image and the runtime. Errors have the messages of kubelet's
 * CreateContainerConfigError. */
struct err *env_build(struct arena *a, const struct env_input *in, struct env_list *ret,
		      struct env_list *ret_seen) MUST_CHECK;

/* Expanded command and arguments of the container, or those of the image. INVALID: neither has a
 * command. */
struct err *command_build(struct arena *a, const struct value *container,
			  const struct pod_image_config *image, const struct env_list *env,
			  const char *const **ret) MUST_CHECK;
/* Command of a probe or hook, NULL-terminated. $(VAR) in a probe's command is expanded with the
 * plain values of the container's env; a hook's command (container NULL) is not expanded. */
struct err *handler_command_build(struct arena *a, const struct value *container,
				  const struct value *command, const char *const **ret) MUST_CHECK;

/* Adds the variables of a service (NAME_SERVICE_HOST, and those of Docker links). */
struct service_env_port {
	const char *name, *protocol;
	int port;
};
void service_env_add(struct arena *a, struct env_list *env, const char *name, const char *ip,
		     const struct service_env_port *ports, size_t port_count);

#endif
