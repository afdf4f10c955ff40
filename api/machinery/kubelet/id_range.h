/* SPDX-License-Identifier: Apache-2.0 */
/* The IDs of the node that the users and groups of a pod with hostUsers: false have. Pure. */
#ifndef API_MACHINERY_KUBELET_ID_RANGE_H
#define API_MACHINERY_KUBELET_ID_RANGE_H

#include "base/mem.h"

#define ID_RANGE_UNIT 65536 /* The size of a pod's range is a multiple of it. */

/* ID 0 of the pod is `first` on the node. count 0 = the pod has the node's users. */
struct id_range {
	uint32_t first, count;
};

/* The IDs for all pods: those of the user "kubelet" in the texts of /etc/subuid and /etc/subgid, or
 * without such a line all from per_pod on. */
struct err *id_range_pool(struct bytes subuid, struct bytes subgid, uint32_t per_pod,
			  struct id_range *ret) MUST_CHECK;
/* A part of the pool that overlaps none of `used`. `random` selects where the search begins. */
struct err *id_range_choose(struct id_range pool, uint32_t per_pod, const struct id_range *used,
			    size_t used_count, uint64_t random, struct id_range *ret) MUST_CHECK;

/* kubelet's file "userns" in the directory of a pod. */
void id_range_write(struct id_range range, struct buf *out);
struct err *id_range_parse(struct bytes text, struct id_range *ret) MUST_CHECK;

#endif
