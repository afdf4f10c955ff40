/* SPDX-License-Identifier: Apache-2.0 */
/* Versions of this program and of the API that it implements. */
#ifndef DAEMON_VERSION_H
#define DAEMON_VERSION_H

/* Version and commit: "0.1.0-g01f32c38a1b2". */
extern const char tripod_version[];
/* The Kubernetes version that the API reports and implements. */
#define KUBERNETES_VERSION "v1.36.0"

#endif
