/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compact rows of Ingresses and IngressClasses. Pure; one thread.
 */
#ifndef AGENT_NETWORK_INGRESS_ROWS_H
#define AGENT_NETWORK_INGRESS_ROWS_H

#include "api/machinery/tripod/hosts/host_dates.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_options.h"
#include "api/machinery/value.h"
#include "base/map.h"

/* All strings are in the row's arena. */
struct ingress_backend {
	const char *service; /* NULL: the backend is not a Service; requests get 503. */
	const char *port;    /* Port number or name. */
};

struct ingress_path {
	const char *host; /* "a.example", "*.b.example"; "*" = any. */
	struct bytes path;
	bool exact;
	bool by_segments; /* Its type is not ImplementationSpecific. */
	int64_t priority; /* As in Traefik. */
	bool pattern;     /* It is a regular expression. */
	bool invalid;     /* It is not served (ingress_options_check). */
	struct ingress_backend backend;
};

struct ingress_tls {
	const char *secret; /* Key "ns/name"; NULL = the default certificate. */
	/* Hosts of the TLS section, or those of the rules if it has none. */
	const char *const *hosts;
	size_t host_count;
};

/* What is known about whether HAProxy accepts it (refusals.c). */
enum ingress_standing {
	INGRESS_NEW,
	INGRESS_ACCEPTED,
	INGRESS_SUSPECT,
	INGRESS_ON_TRIAL,
	INGRESS_REFUSED,
	INGRESS_CHANGED, /* Since it was refused. */
};

enum ingress_content {
	INGRESS_WHOLE,
	INGRESS_OUTLINE,    /* It is set aside, and its paths answer 503. */
	INGRESS_UNREADABLE, /* Only its key is known. */
};

struct ingress_row {
	struct arena arena;
	struct bytes key; /* "ns/name" */
	const char *ns, *uid;
	const char *first_address; /* In its status; "" = none. */
	/* Lists for ingress_namespaces_have; that of the class is set by ingress_rows_served. */
	const char *namespaces, *class_namespaces;
	struct host_dates dates;
	struct bytes ingress_class; /* "": no class. */
	bool ignores_https_ports;   /* By its class. Set by ingress_rows_served. */
	bool has_default;
	struct ingress_backend fallback; /* spec.defaultBackend */
	const char **hosts;              /* Hosts of the rules; "*" for a rule without one. */
	size_t host_count;
	struct ingress_path *paths;
	size_t path_count;
	struct ingress_tls *tls;
	size_t tls_count;
	const char *headers; /* Key of the ConfigMap with headers of responses; NULL = none. */
	const char *clients; /* Key of the Secret with the CAs of clients; NULL = none. */
	/* From annotations. ingress_rows_served appends the items that depend on other objects. */
	struct ingress_options options;
	size_t own_option_count;
	/* The steps of its Middlewares, borrowed for one update (guards/table.h). NULL = not known. */
	const char *guards;
	bool was_awaited; /* Its steps have arrived once, or did not in time. */
	enum ingress_content content;
	/* An Ingress that is not served, and whose guard this one could bypass. Set by ingress_rows_served. */
	const struct ingress_row *missing_guard;
	enum ingress_standing standing;
	char *refusal; /* HAProxy's last message about it, on the heap; NULL = none. */
	bool closed; /* Only its hosts and the literal parts of its paths are used, to answer 503. */
	bool seen;
};
/* The other namespaces that may use the hosts which it owns; NULL: it does not say. */
const char *ingress_row_namespaces(const struct ingress_row *row);

/* Zeroed: empty. */
struct ingress_rows {
	struct map rows;    /* By key. */
	struct map classes; /* Name -> whether the class is Tripod's. */
	/* Rows that stand for Gateways in the search of refusals.c. Owned by struct gateway_rows. */
	struct map gateways;
};
void ingress_rows_deinit(struct ingress_rows *r);

/* Adds or updates an object (canonical tree). */
void ingress_rows_put(struct ingress_rows *r, const struct value *ingress);
/* Its hosts and guards are unknown, so all Ingresses of the namespace answer 503. */
void ingress_rows_put_unreadable(struct ingress_rows *r, const char *ns, const char *name);
void ingress_rows_remove(struct ingress_rows *r, struct bytes key);
void ingress_rows_put_class(struct ingress_rows *r, const struct value *ingress_class);
void ingress_rows_remove_class(struct ingress_rows *r, struct bytes name);
/* Called at the begin and end of a list: sweep removes objects that were not put since mark. */
void ingress_rows_mark(struct ingress_rows *r);
void ingress_rows_sweep(struct ingress_rows *r);
void ingress_rows_mark_classes(struct ingress_rows *r);
void ingress_rows_sweep_classes(struct ingress_rows *r);

/* Returns the Ingresses of Tripod's classes, oldest first. The list is in the arena; the rows
 * are valid until they change. If there are more than `paths_max` paths, the namespaces with the most
 * lose their newest Ingresses, those with a guard last. They follow the others in the list, and are
 * counted in *ret_left_out. */
size_t ingress_rows_served(struct ingress_rows *r, size_t paths_max, struct arena *a,
			   const struct ingress_row ***ret, size_t *ret_left_out);

#endif
