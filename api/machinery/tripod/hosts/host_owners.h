/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which namespace owns each host of the Ingresses that Tripod serves, and whether a write respects that.
 * Pure; the caller locks.
 */
#ifndef API_MACHINERY_TRIPOD_HOSTS_HOST_OWNERS_H
#define API_MACHINERY_TRIPOD_HOSTS_HOST_OWNERS_H

#include "api/machinery/value.h"
#include "base/map.h"

/* Zeroed: empty. Keys are any that identify an object of either kind. */
struct host_owners {
	struct map ingresses, classes; /* By key. */
	struct map class_names;
	struct map names; /* Name -> those who use it. */
};
void host_owners_put_ingress(struct host_owners *o, struct bytes key, const struct value *ingress);
void host_owners_put_class(struct host_owners *o, struct bytes key,
			   const struct value *ingress_class);
void host_owners_remove(struct host_owners *o, struct bytes key);
/* Removes the keys with the prefix. "" frees everything. */
void host_owners_clear(struct host_owners *o, struct bytes prefix);

enum host_objection {
	HOST_NO_OBJECTION,
	HOST_NEEDS_CONSENT,
	/* The Ingress would count as the older one, and so become the owner: */
	HOST_NEEDS_NEW_INGRESS, /* it is older, */
	HOST_NEEDS_NEXT_SECOND, /* or it is created in the same second. */
};
/*
 * Names are spread over HOST_SHARDS shards. Two writes can be stored in either order unless one changes a
 * shard that the other has read. The spreading must be the same in all releases.
 */
#define HOST_SHARDS 64
struct host_ruling {
	enum host_objection objection;
	const char *host;       /* That of the owner, in the arena. */
	uint64_t read, changed; /* A bit for each shard. What is changed has been read. */
};
/* For a create or update. `old` is VALUE_NULL for a create. */
struct host_ruling host_owners_judge(const struct host_owners *o, struct arena *a,
				     const struct value *ingress, const struct value *old);
/*
 * For a new IngressClass: "NAMESPACE/NAME" of one of its Ingresses that would become the owner of another
 * namespace's host. In the arena; NULL: none.
 */
const char *host_owners_find_usurper(const struct host_owners *o, struct arena *a,
				     const struct value *ingress_class);

#endif
