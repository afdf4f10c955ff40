/* SPDX-License-Identifier: Apache-2.0 */
/* Names by which nodes and cloud controllers recognize each other (k8s.io/cloud-provider/api). */
#ifndef API_MACHINERY_TRIPOD_CLOUD_NAMES_H
#define API_MACHINERY_TRIPOD_CLOUD_NAMES_H

/* Taints: the node waits for a cloud controller; its machine is switched off. */
#define CLOUD_UNINITIALIZED "node.cloudprovider.kubernetes.io/uninitialized"
#define CLOUD_SHUTDOWN      "node.cloudprovider.kubernetes.io/shutdown"
/* Annotation with the address of a node whose status.addresses a cloud controller sets. */
#define CLOUD_ADDRESS_NOTE "alpha.kubernetes.io/provided-node-ip"

#endif
