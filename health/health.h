/* SPDX-License-Identifier: Apache-2.0 */
/* Turns facts into findings; docs/internals/master/doctor.md describes the facts. Pure. */
#ifndef HEALTH_HEALTH_H
#define HEALTH_HEALTH_H

#include "health/finding.h"

/* Nothing is concluded from a part that is absent. The result borrows from the facts. */
struct findings health_judge(struct arena *a, const struct value *facts);

enum health_need {
	HEALTH_FOR_ALERTS,
	HEALTH_FOR_WORKLOADS, /* No alert needs it but that of workloads. */
	HEALTH_FOR_DOCTOR,    /* Its judges need all pods, as a full examination has them. */
};
/* The lists of `objects`. Stored ones may have further items, or lack those that are well. */
struct health_list {
	const char *name, *group, *resource;
	enum health_need need;
	const char *selector; /* Of fields; NULL: none. */
	/* The same choice among stored objects: a word that they have, or one "namespace/name". */
	const char *word, *only;
};
const char *health_list_resource(struct arena *a,
				 const struct health_list *list); /* "jobs.batch" */
const char *health_list_version(const struct health_list *list);
extern const struct health_list health_lists[];
extern const size_t health_list_count;

void health_drop_unread_parts(struct value *object); /* The large ones, for a master. */
/* An item of `secrets`: the type, and of a certificate its names and times. Nothing secret. */
struct value health_describe_secret(struct arena *a, const struct value *secret);

/* What is kept of the metadata of a ConfigMap or Secret: its name, and when kubectl wrote which keys. */
struct value health_outline_object(struct arena *a, const struct value *object);
/* An item of `troubled`: the name and the bad condition of a custom resource. Null: it has none. */
struct value health_describe_trouble(struct arena *a, const struct value *object);

#endif
