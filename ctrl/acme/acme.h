/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the files of the controller of certificates; acme.c has the overview. All of it is pure. */
#ifndef CTRL_ACME_ACME_H
#define CTRL_ACME_ACME_H

#include "api/machinery/metadata.h"
#include "api/machinery/tripod/acme.h"
#include "base/flow_pool.h"
#include "ctrl/acme/schedule.h"
#include "ctrl/controllers.h"

/* With these, the status and each Secret of the table stay below 1 MiB. */
#define ACME_HOSTS_MAX           1000
#define ACME_NAMESPACE_HOSTS_MAX 250
#define ACME_RECORDS_MAX         1000

/* With a namespace's name, an annotation of the setting. Its value is the uid to allow. */
#define ACME_NAMESPACE_NOTE "namespace.tripod.io/"

#define ACME_ORDERS 4 /* At the same time. The Role of the workers lists their Secrets. */

/* A name that has a certificate, needs one, or was ordered recently. */
struct acme_name {
	const char *name;

	/* What asks for it. `asker` is the first such object; NULL = none does. */
	const struct event_about *asker;
	const struct value *domain;

	const struct cache_row *certificate; /* Its Secret; NULL = none. */
	struct acme_validity validity;
	const struct cache_row *copy; /* In the table; NULL = none. */
	int64_t copy_ends_s;
	struct value entry; /* For the table; empty = it serves no host. */

	/* Its record in the status. */
	struct acme_attempts past;
	bool was_used;
	const char *charged; /* A namespace. */
	const char *order;   /* The uid of the last order that was counted. */
	const char *error;   /* Of the last order that has ended; "" = none. */
	const char *node;    /* On which that order has failed; "" = none. */
};

/* What an Ingress or route asks for one of its hosts. */
struct acme_claim {
	const char *host;
	const struct event_about *asker;
	const struct cache_row *source; /* Of the asker; NULL: it is not cached. */
	bool orders; /* Otherwise the host only keeps a certificate that exists. */
	bool redirects;
	const struct cache_row *own; /* The user's Secret for the host; NULL = none. */
};

struct acme_use {
	/* Of the host's first claim; NULL = none. "" in the table of an earlier release. */
	const char *ns;
	bool by_ingress, redirects;
};

struct acme_host {
	const char *name;
	struct acme_use stored, use; /* In the table, and after this run. */
	/* The host's entries in the table: for its own name, and for a wildcard. NULL = none. */
	struct acme_name *stored_in[2];
	struct acme_name *ordered;       /* NULL = none. */
	const struct event_about *asker; /* Of that order. */
};

struct acme_order {
	enum acme_order_state {
		ACME_ORDER_NONE,
		ACME_ORDER_NEW, /* It has no pod. */
		ACME_ORDER_RUNNING,
		ACME_ORDER_ISSUED,
		ACME_ORDER_FAILED,
	} state;
	const struct cache_row *row;
	const struct value *data;
	struct value request;
	struct acme_name *name;      /* NULL: the request is malformed. */
	struct acme_validity issued; /* If ISSUED. */
};

/* Kept between runs. */
struct acme_memory {
	uint64_t next_run_ms;
	bool has_running_order;
	struct map warnings; /* Hashes of those that were sent since warnings_ms. */
	struct flow_pool warned;
	uint64_t warnings_ms;
	struct map verdicts; /* See own_certificates.c. */
};

/* One run. What is not a map or pool is in the arena. */
struct acme_run {
	struct reconcile *rc;
	struct arena *a;
	struct acme_memory *memory;
	int64_t now_s;
	const struct cache_row *settings_row;
	struct acme_settings settings;
	const struct value *account; /* The data of its Secret. */

	struct acme_name **names;
	size_t name_count;
	struct map by_name;
	struct acme_claim *claims;
	size_t claim_count;
	struct acme_host **hosts;
	size_t host_count;
	struct map by_host;
	struct map verdicts;
	struct flow_pool checks, refused;
	struct value namespaces; /* The uids of those that the setting names. */

	struct acme_order orders[ACME_ORDERS];
	int64_t bucket_s;
	/* "KIND NAMESPACE/NAME" -> message, or null if the status is full. */
	struct value refusals;
	/* Id of a listener that changes to ACME -> whether all its hosts are in the table. */
	struct value moving_listeners;
};

/* ---- namespaces.c ---- */

/* Takes one of `size` places, if the namespace holds fewer than are free. */
bool acme_take_share(struct flow_pool *pool, const char *ns, int64_t size);
int64_t acme_count_share(const struct flow_pool *pool, const char *ns);
/* The namespace, if the setting means an earlier one of this name; otherwise NULL. */
const struct cache_row *acme_find_recreated(const struct acme_run *r, const char *ns);
/* Removes such namespaces from r->settings. */
void acme_bind_namespaces(struct acme_run *r);

/* ---- objects.c: those of this controller ---- */

const struct cache_row *acme_find(const struct acme_run *r, enum controller_kind kind,
				  const char *name);
/* The JSON in an entry of a Secret or ConfigMap; null if it is absent or malformed. */
struct value acme_parse_entry(struct arena *a, const struct value *data, const char *key);
void acme_set_entry(struct arena *a, struct value *data, const char *key, const char *text);
/* "PREFIX.a.example", or "PREFIX-wildcard.example" */
const char *acme_object_name(struct arena *a, const char *prefix, const char *name);
/* A copy of the stored object, or a new one. `owner` is a Secret, or NULL. */
struct value acme_begin_object(struct acme_run *r, enum controller_kind kind, const char *name,
			       const struct cache_row *owner);
/* Creates or updates it. NULL: it equals the stored one. */
struct plan_op *acme_plan_object(struct acme_run *r, enum controller_kind kind,
				 struct value *object);

/* ---- status.c ---- */

struct acme_name *acme_need_name(struct acme_run *r, const char *name);
/* Sends the event, unless it was sent recently. */
void acme_warn(struct acme_run *r, const struct event_about *about, const char *reason,
	       const char *message);
void acme_refuse(struct acme_run *r, const struct event_about *about, const char *host,
		 const char *why);
/* A stored number, cut to a range in which sums cannot overflow. */
int64_t acme_read_number(const struct value *object, const char *key);
bool acme_has_record(const struct acme_run *r, const struct acme_name *n);
void acme_read_status(struct acme_run *r);
void acme_plan_status(struct acme_run *r);
/* Leaves the records as they are. */
void acme_plan_invalid_settings(struct acme_run *r, const char *why);

/* ---- hosts.c, ingresses.c, routes.c: what is asked for ---- */

/* The arguments must live as long as the run. */
struct acme_host *acme_need_host(struct acme_run *r, const char *name);
bool acme_is_served_for(const struct acme_host *h, const char *ns);
void acme_add_claim(struct acme_run *r, struct acme_claim claim);
void acme_judge_claims(struct acme_run *r);
void acme_read_ingresses(struct acme_run *r);
void acme_read_routes(struct acme_run *r);

/* ---- own_certificates.c ---- */

enum acme_verdict { ACME_OWN_UNCHECKED, ACME_OWN_VALID, ACME_OWN_INVALID };
enum acme_verdict acme_check_own(struct acme_run *r, const struct acme_claim *claim);
void acme_verdicts_deinit(struct map *verdicts);

/* ---- certificates.c ---- */

void acme_read_certificates(struct acme_run *r);
/* Copies certificate, key, name and end from one Secret to another. */
void acme_copy_certificate(struct arena *a, struct value *to, const struct value *from);
void acme_plan_certificates(struct acme_run *r);

/* ---- table.c: what is served ---- */

void acme_read_table(struct acme_run *r);
/* The best certificate that exists for a host; NULL = none. `h->ordered` may be unset. */
struct acme_name *acme_choose_certificate(struct acme_run *r, const struct acme_host *h);
void acme_plan_table(struct acme_run *r);

/* ---- orders.c, choice.c ---- */

/* Also brings the records of their names up to date. */
void acme_read_orders(struct acme_run *r);
/* `next` may be NULL. */
struct err *acme_plan_orders(struct acme_run *r, const struct acme_name *next) MUST_CHECK;
/* Forgets the failures of names that no longer need an order. */
void acme_forget_failures(struct acme_run *r);
/* Asks for a run at that time, if it is ahead. */
void acme_wake_at(struct acme_run *r, int64_t time_s);
/* The name to order now; NULL = none. Sets the time of the next run, and reports what has to wait. */
const struct acme_name *acme_choose_name(struct acme_run *r);

#endif
