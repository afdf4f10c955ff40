/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Since when the namespace of an Ingress has used each of its hosts. The earliest namespace owns a host. The age
 * of an Ingress would not do: an edit can add a host later, and a replacement makes the owner's Ingress new. Pure.
 */
#ifndef API_MACHINERY_TRIPOD_HOSTS_HOST_DATES_H
#define API_MACHINERY_TRIPOD_HOSTS_HOST_DATES_H

#include "api/machinery/value.h"

/* "NAME=SECONDS,...", for the names whose date is not the creation of the Ingress. Only the API server sets it. */
#define INGRESS_HOSTS_SINCE "tripod.io/hosts-since"
/* Precedes a wildcard of `tls` in a name. Rules without a host have the name "*". */
#define HOST_CERTIFICATE "tls:"

/* Its wildcards are for all namespaces, unless it lists some. */
#define HOST_ADMINISTRATORS "kube-system"

/* The date of an Ingress that an owner has excluded. It has no claim, and is served only with consent. */
#define HOST_EXCLUDED_S INT64_C(999999999999)

struct host_date {
	const char *name;
	int64_t since_s;
};

struct host_dates {
	int64_t created_s;
	struct host_date *items; /* Sorted by name. */
	size_t count;
};
/* Invalid items are left out. */
struct host_dates host_dates_read(struct arena *a, const struct value *ingress);
int64_t host_dates_get(const struct host_dates *d, const char *name);
/* For a host of `tls`. */
int64_t host_dates_get_certificate(const struct host_dates *d, const char *host);
void host_dates_set(struct arena *a, struct host_dates *d, struct host_date date);
/* Replaces the annotation, or removes it if there are no items. */
void host_dates_write(struct arena *a, const struct host_dates *d, struct value *ingress);

/* Unix time in decimal. */
bool host_time_parse(const char *text, int64_t *ret);

struct host_user {
	const char *ns;
	int64_t since_s;
};
/* Negative: x has the better claim. Zero: the same namespace and date. */
int host_user_compare(struct host_user x, struct host_user y);

#endif
