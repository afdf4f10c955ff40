/* SPDX-License-Identifier: Apache-2.0 */
/* The agent's configuration keys for devices and CPUs. */
#ifndef API_MACHINERY_KUBELET_DEVICES_H
#define API_MACHINERY_KUBELET_DEVICES_H

#include "api/machinery/kubelet/cpus.h"

struct devices_settings {
	struct cpu_settings cpus;
	const char **cdi_dirs; /* cdiSpecDirs; none = the default. */
	size_t cdi_dir_count;
};

#endif
