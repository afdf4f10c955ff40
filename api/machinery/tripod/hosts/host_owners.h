/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which namespace owns each host of the Ingresses that Tripod serves, and whether a write respects that.
 * Pure; the caller locks.
 */
#ifndef API_MACHINERY_TRIPOD_HOSTS_HOST_OWNERS_H
#define API_MACHINERY_TRIPOD_HOSTS_HOST_OWNERS_H

#include "api/machinery/tripod/hosts/host_dates.h"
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

/*
 * Names are spread over HOST_SHARDS shards. Two writes can be stored in either order unless one changes a
 * shard that the other has read. The spreading must be the same in all releases.
 */
#define HOST_SHARDS 64

struct host_write {
	const struct value *ingress, *old; /* VALUE_NULL for a delete, and for a create. */
	int64_t now_s;
	/* For each shard, the ledger of the names that Ingresses have just given up (host_ledger.h). */
	struct bytes holds[HOST_SHARDS];
	const char *waived; /* For ingress_namespaces_have: those whose holds do not count. */
};

/* The dates that the Ingress of a create or update must be stored with. In the arena. */
struct host_dates host_owners_date(const struct host_owners *o, struct arena *a,
				   const struct host_write *w);

enum host_objection {
	HOST_NO_OBJECTION,
	HOST_NEEDS_CONSENT,
	HOST_IS_HELD,        /* Its owner has no Ingress for it now. */
	HOST_NEEDS_NEW_DATE, /* Another write has come between host_owners_date and the ruling. */
};
/* An Ingress that must get these dates in the same transaction: those of its namespace, or HOST_EXCLUDED_S. */
struct host_heir {
	const char *id; /* "NAMESPACE/NAME" */
	struct host_date *dates;
	size_t count;
};
/* In the arena. */
struct host_ruling {
	enum host_objection objection;
	const char *host, *owner; /* Of the objection: a name of the owner, and its namespace. */
	uint64_t read, changed;   /* A bit for each shard. */
	struct bytes holds[HOST_SHARDS]; /* New ledgers for the shards that change. */
	struct host_heir *heirs;
	size_t heir_count;
};
struct host_ruling host_owners_judge(const struct host_owners *o, struct arena *a,
				     const struct host_write *w);
/*
 * For a new IngressClass: "NAMESPACE/NAME" of one of its Ingresses that would get a host that another
 * namespace serves, without consent or as its owner. In the arena; NULL: none.
 */
const char *host_owners_find_usurper(const struct host_owners *o, struct arena *a,
				     const struct value *ingress_class);

#endif
