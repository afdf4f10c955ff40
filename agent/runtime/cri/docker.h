/* SPDX-License-Identifier: Apache-2.0 */
/* Files that the agent needs and cri-dockerd does not provide. Any thread; all functions block. */
#ifndef AGENT_RUNTIME_CRI_DOCKER_H
#define AGENT_RUNTIME_CRI_DOCKER_H

#include "base/mem.h"

#define DOCKER_LOG_SUFFIX   ".docker"
#define DOCKER_LOG_COPY_MAX ((off_t)10 * 1024 * 1024) /* Kept of a removed container's log. */

/* Before the container is created. Docker gets `log_path` with the suffix. */
struct err *docker_link_log(const char *bundle, const char *log_path) MUST_CHECK;
/* Before it is removed: turns the link into a file. May be repeated. */
struct err *docker_keep_log(const char *bundle) MUST_CHECK;
/* Mounts the network namespace of the process on <sandbox_dir>/net, if that is still a plain file. */
struct err *docker_pin_network(const char *sandbox_dir, int pid) MUST_CHECK;

#endif
