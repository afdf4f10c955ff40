/* SPDX-License-Identifier: Apache-2.0 */
/* Arguments and answers of FlexVolume drivers (pkg/volume/flexvolume/driver-call.go). Pure. */
#ifndef AGENT_STORAGE_VOLUME_FLEX_FLEX_PROTOCOL_H
#define AGENT_STORAGE_VOLUME_FLEX_FLEX_PROTOCOL_H

#include "api/machinery/value.h"

#define FLEX_DRIVERS "/usr/libexec/kubernetes/kubelet-plugins/volume/exec"

struct flex_volume {
	const char *driver;     /* "vendor/name" */
	const char *name;       /* Of the PersistentVolume, or of the pod's volume. */
	const char *pod_volume; /* Its name in the pod. */
	const char *node;
	const struct value *source; /* The member flexVolume. */
	const struct value *pod;
	const struct value *secret; /* The member `data` of its Secret. */
	bool read_only;
};

struct flex_capabilities {
	bool attach, selinux_relabel, fs_group, requires_fs_resize;
};

struct flex_answer {
	bool is_supported; /* False: the driver leaves this call to the agent. */
	const char *device;
	struct flex_capabilities capabilities;
};

/* The path of a driver. The API accepts any name, so this refuses those that lead elsewhere. */
struct err *flex_program(struct arena *a, const char *driver, const char **ret) MUST_CHECK;
/* The JSON argument of calls; only `mount` is told about the pod and the Secret. */
const char *flex_options(struct arena *a, const struct flex_volume *v, bool for_mount);
/* An error: the call has failed. Strings are in the arena. */
struct err *flex_answer_read(struct arena *a, const char *call, struct bytes output,
			     int exit_status, struct flex_answer *ret) MUST_CHECK;

#endif
