/* SPDX-License-Identifier: Apache-2.0 */
/* The release of Kubernetes that Tripod implements and reports; see docs/internals/dist/kubernetes-release.md. */
#ifndef PROTO_KUBERNETES_VERSION_H
#define PROTO_KUBERNETES_VERSION_H

#define KUBERNETES_RELEASE "1.37"
#define KUBERNETES_VERSION "v" KUBERNETES_RELEASE ".0"

#endif
