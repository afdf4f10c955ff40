/* SPDX-License-Identifier: Apache-2.0 */
/* Requests and cgroup names of the CRI from the agent's own descriptions. Pure; all in the arena. */
#ifndef AGENT_RUNTIME_CRI_TRANSLATE_H
#define AGENT_RUNTIME_CRI_TRANSLATE_H

#include "agent/runtime/oci_spec.h"
#include "proto/out/kubelet/cri.pb-c.h"

#define CRI_LABEL_NODE   "tripod.io/node"
#define CRI_LABEL_BUNDLE "tripod.io/bundle"
#define CRI_LABEL_UID    "io.kubernetes.pod.uid"

/* An empty message: CRI_NEW(a, image_spec). */
#define CRI_NEW(a, name) cri_message_new(a, &cri__##name##__descriptor)
void *cri_message_new(struct arena *a, const ProtobufCMessageDescriptor *type);
/* Adds an entry to a map of a message; the strings are borrowed. */
#define CRI_PUT(a, message, map, key, text)                                                        \
	cri_map_put(a, &(message)->map, &(message)->n_##map, key, text)
void cri_map_put(struct arena *a, Cri__Entry ***map, size_t *count, const char *key,
		 const char *text);
/* An entry of a verbose response, parsed; null if it is missing or not JSON. */
struct value cri_read_info(struct arena *a, Cri__Entry *const *map, size_t count, const char *key);

/* The runtime that receives the requests. */
struct cri_peer {
	const char *node;
	const char *version; /* "containerd://1.6.20" */
	bool systemd;        /* Its cgroup driver. */
	const struct runtime_features *features;
};

static inline bool cri_is_docker(const struct cri_peer *peer)
{
	return bytes_has_prefix(BYTES_STR(peer->version), BYTES_STR("docker:"));
}

static inline bool cri_is_crio(const struct cri_peer *peer)
{
	return bytes_has_prefix(BYTES_STR(peer->version), BYTES_STR("cri-o:"));
}

/* A copy of the error of a call, with the code that the CRI specifies for it. */
struct err *cri_read_error(const struct err *e) MUST_CHECK;

/* The id of the container if the agent's name of a cgroup ends with one, otherwise NULL. */
const char *cri_cgroup_container(const char *cgroup);
/* The path in the cgroup file system: "/a/b-c" is "/a.slice/a-b_c.slice" with systemd. */
char *cri_cgroup_path(struct arena *a, const struct cri_peer *peer, const char *cgroup);

Cri__Resources *cri_resources(struct arena *a, const struct runtime_limits *limits);
Cri__SandboxMetadata *cri_metadata(struct arena *a, const struct value *pod);
Cri__Namespaces *cri_namespaces(struct arena *a, const struct runtime_sandbox *s);
Cri__Int64Value *cri_number(struct arena *a, const struct value *number); /* NULL for NULL. */
Cri__Selinux *cri_selinux(struct arena *a, const char *label);            /* NULL for none. */
void cri_put_pod_labels(struct arena *a, const struct cri_peer *peer, const struct value *pod,
			Cri__Entry ***map, size_t *count);
void cri_put_members(struct arena *a, const struct value *object, Cri__Entry ***map, size_t *count);
/* Without features if the runtime does not report the handler. */
struct runtime_handler cri_find_handler(const struct cri_peer *peer, const char *name);

/* UNIMPLEMENTED: the runtime would ignore a setting of the pod. */
struct err *cri_sandbox_config(struct arena *a, const struct cri_peer *peer,
			       const struct runtime_sandbox *s,
			       Cri__SandboxConfig **ret) MUST_CHECK;
struct err *cri_container_config(struct arena *a, const struct cri_peer *peer,
				 const struct runtime_container *c,
				 Cri__ContainerConfig **ret) MUST_CHECK;

#endif
