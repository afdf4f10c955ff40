/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the config.json of a container from the pod's API object and facts that the agent
 * collected. Pure.
 */
#ifndef AGENT_RUNTIME_OCI_SPEC_H
#define AGENT_RUNTIME_OCI_SPEC_H

#include "agent/runtime/cgroup.h"
#include "agent/runtime/memory_qos.h"
#include "agent/runtime/selinux/selinux_label.h"
#include "api/machinery/quantity.h"
#include "api/machinery/value.h"

struct oci_mount {
	const char *source, *destination;
	const char *type; /* NULL = a bind mount; otherwise a file system type such as "tmpfs". */
	bool read_only;
	bool recursive_read_only;
	bool idmap; /* In a user namespace, its files keep the owners that they have on the node. */
	bool lowest; /* Mounted first, so that every other mount at or above its path hides it. */
	const char *propagation;    /* NULL = rprivate. */
	const char *const *options; /* Further options, NULL-terminated; may be NULL. */
};

struct oci_device {
	const char *path;
	char type; /* 'c', 'b' */
	uint32_t major, minor, mode, uid, gid;
	/* Allowed access, such as "rwm". NULL: a privileged container, which can access all
	 * devices. */
	const char *access;
	const char *source; /* Its path on the node; NULL as for `access`. */
};

/* Properties of the machine and limits of this process, read once by oci_host_read. */
struct oci_host {
	bool cgroup_v2; /* All controllers are in the unified hierarchy (cgroup v2). */
	/* Options of that hierarchy which another mount of it would reset; NULL-terminated. */
	const char *cgroup_options[CGROUP_OPTIONS_MAX];
	unsigned throttle_cpus; /* CPUs with lower numbers may have thermal_throttle in sysfs. */
	/* Without CAP_SYS_RESOURCE a process can neither lower oom_score_adj nor raise hard limits;
	 * values are clamped to these. */
	int oom_score_adj_min;
	uint64_t nofile_max;
	uint64_t capabilities; /* Bounding set; bit n = capability n. */
	uint64_t memory_bytes; /* Memory of the machine. */
	bool limits_swap;      /* Cgroups have memory.swap.max. */
	uint64_t swap_bytes;   /* What pods may share; 0 with NoSwap. */
	struct memory_qos_policy memory_qos;
	/* Huge page sizes that the hugetlb controller can limit, such as "2MB"; none without the
	 * controller. */
	char huge_pages[RUNTIME_HUGE_PAGES_MAX][32];
	size_t huge_page_count;
};

struct oci_spec_input {
	const struct value *pod, *container; /* v1.Pod, and one of its containers. */
	/* NULL-terminated, fully expanded. args is not empty. */
	const char *const *args, *const *env;
	const char *cwd;
	uint32_t uid, gid;
	const uint32_t *groups; /* Supplementary groups. */
	size_t group_count;
	const char *rootfs;
	const char *sandbox_dir;   /* Directory of the pinned namespaces net, ipc, uts (and pid). */
	const char *pid_namespace; /* Join this PID namespace; NULL = a new one. */
	const char *cgroup;        /* "/tripod/.../<id>" */
	const struct oci_mount *mounts;
	size_t mount_count;
	const struct oci_device *devices; /* For privileged containers and block volumes. */
	size_t device_count;
	const struct value *seccomp; /* Parsed seccomp profile of type Localhost, otherwise NULL. */
	bool seccomp_default;        /* Without a profile: RuntimeDefault instead of Unconfined. */
	const char *apparmor;        /* Name of a profile; NULL = none. */
	struct id_range users;
	int64_t swap_bytes;
	const struct oci_grant *grant; /* oci_grant.h; may be NULL. */
	struct oci_host host;
	struct selinux_labels selinux;
};

/* Appends the JSON text. BAD_REQUEST: the node cannot provide something that the pod requests; a
 * container never runs with less than that. */
struct err *oci_spec_write(struct arena *a, const struct oci_spec_input *in,
			   struct buf *out) MUST_CHECK;

/* ---- Parts of the configuration ---- */
/* A field of the container's securityContext, otherwise of the pod's. NULL: not set. */
const struct value *oci_security(const struct value *pod, const struct value *container,
				 const char *field);
bool oci_has_own_users(const struct value *pod); /* hostUsers: false */
/* "Guaranteed", "Burstable", "BestEffort" (Kubernetes' GetPodQOS). */
const char *oci_qos_class(const struct value *pod);
/* Like kubelet's MilliCPUToShares and MilliCPUToQuota. */
uint64_t oci_cpu_shares(int64_t milli);
int64_t oci_cpu_quota_us(int64_t milli);
#define OCI_CPU_PERIOD_US 100000
/* A value in "requests" or "limits" of a container: cpu in millicores, others in units. 0 = not
 * set. */
int64_t oci_resource(const struct value *container, const char *kind, const char *name);
/* A value in "requests" or "limits" of a pod: pod-level resources (KEP-2837), otherwise those of
 * all containers together (KEP-753: apps and sidecars, or the largest init container). */
struct quantity oci_pod_resource(const struct value *pod, const char *part, struct bytes resource);
/* Limits of the pod's cgroup. */
struct runtime_limits oci_pod_limits(const struct value *pod);
/* Adds the limits of huge pages, for each size of the machine. */
void oci_pod_huge_pages(const struct value *pod, const struct oci_host *host,
			struct runtime_limits *ret);
/* The resource name ("hugepages-2Mi") of a size of the hugetlb controller ("2MB"). */
#define OCI_HUGE_PAGES_NAME_MAX 48
const char *oci_huge_pages_name(const char *size, char name[OCI_HUGE_PAGES_NAME_MAX]);
/* Limits of the container's cgroup. Pod-level limits (KEP-2837) apply where the container has
 * none. */
struct runtime_limits oci_container_limits(const struct value *pod, const struct value *container);
/* Kubernetes' pkg/kubelet/qos/policy.go, clamped to the host's minimum. */
int oci_oom_score_adj(const struct value *pod, const struct value *container,
		      const struct oci_host *host);
/* Number of a capability by its name in any case, with or without CAP_; -1 = unknown. */
int oci_capability(struct bytes name);
const char *oci_capability_name(int number); /* "CAP_CHOWN"; NULL = unknown. */

/* Converts "a//b/./c/../" to "/a/b", in the arena. */
char *oci_path_clean(struct arena *a, const char *path);
/* Whether a clean path is `top` or below it. */
bool oci_path_is_in(const char *path, const char *top);

/* ---- oci_seccomp.c ---- */
/* The value of linux.seccomp for RuntimeDefault. Some system calls are allowed only with certain
 * `capabilities` of the container. */
struct value oci_seccomp_default(struct arena *a, uint64_t capabilities);

/* oci_host.c */
struct err *oci_host_read(struct oci_host *ret) MUST_CHECK;
/* Devices of the machine, for privileged containers, in the arena. */
struct err *oci_devices_read(struct arena *a, struct oci_device **ret,
			     size_t *ret_count) MUST_CHECK;

#endif
