/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: chooses the next name to order. A run begins one order, so that the next run sees what that one
 * has used of the limits. Namespaces take turns, and a busy one leaves the others a place among the
 * running orders and some tokens of the bucket. No weekly limit holds back a renewal. [fields: unchecked]
 */
#include "api/machinery/timestamp.h"
#include "base/crc32c.h"
#include "ctrl/acme/acme.h"

#define BUSY_NAMES      5 /* A namespace is busy if it has ordered so many within an hour. */
#define RESERVED_TOKENS 20

/* Counts, as the members of objects. */
struct usage {
	struct value new_names; /* By name_quota(). */
	/* New names with a certificate, by registered domain and by name_quota(). */
	struct value issued;
	struct value records, recent, running, last_s; /* By namespace. */
	int64_t all_records, all_running;
};

static int64_t get_count(const struct value *counts, const char *key)
{
	return value_integer(value_get(counts, key));
}

static void add_count(struct arena *a, struct value *counts, const char *key)
{
	value_set(a, counts, key, value_int(get_count(counts, key) + 1));
}

static const char *name_quota(struct acme_run *r, const char *ns, const struct acme_name *n)
{
	return arena_printf(r->a, "%s/%s", ns,
			    r->settings.counts_by_domain ? acme_registered_domain(n->name) : "");
}

/* A name that never gets its certificate stays new, so a namespace cannot collect failing names. */
static void count_name(struct acme_run *r, struct usage *u, const struct acme_name *n)
{
	const char *ns = n->asker != NULL ? n->asker->ns : n->charged,
		   *quota = name_quota(r, n->charged, n);
	const bool is_new = llabs(r->now_s - n->past.first_s) < ACME_WEEK_S;

	u->all_records++;
	add_count(r->a, &u->records, ns);
	if (n->certificate == NULL || is_new)
		add_count(r->a, &u->new_names, quota);
	if (n->certificate != NULL && is_new) {
		add_count(r->a, &u->issued, quota);
		add_count(r->a, &u->issued, acme_registered_domain(n->name));
	}
	if (llabs(r->now_s - n->past.last_s) < ACME_HOUR_S) {
		add_count(r->a, &u->recent, ns);
		value_set(r->a, &u->last_s, ns,
			  value_int(max(get_count(&u->last_s, ns), n->past.last_s)));
	}
}

static struct usage count_usage(struct acme_run *r)
{
	const struct value none = value_object();
	struct usage u = { none, none, none, none, none, none };

	for (size_t i = 0; i < r->name_count; i++)
		if (acme_has_record(r, r->names[i]))
			count_name(r, &u, r->names[i]);
	for (const struct acme_order *o = r->orders; o < r->orders + ACME_ORDERS; o++) {
		if (o->row != NULL) {
			u.all_running++;
			add_count(r->a, &u.running, value_get_cstr(r->a, &o->request, "namespace"));
		}
	}
	return u;
}

/* Why the namespace cannot order the name; NULL = it can. Shares follow the rule of base/flow_pool.h. */
static const char *find_limit(struct acme_run *r, const struct usage *u, const struct acme_name *n,
			      const char *ns)
{
	const int64_t of_ca = r->settings.domain_names_per_week;
	const char *quota;

	if (acme_has_record(r, n) || n->copy != NULL)
		return NULL;
	quota = name_quota(r, ns, n);
	if (get_count(&u->new_names, quota) >= r->settings.new_names_per_week)
		return "the namespace has used up newNamesPerWeek of the setting acme";
	if (of_ca != 0 && get_count(&u->issued, quota) >=
				  of_ca - get_count(&u->issued, acme_registered_domain(n->name)))
		return "the namespace has used up its share of what the CA issues for this domain "
		       "in a week";
	if (get_count(&u->records, ns) >= ACME_RECORDS_MAX - u->all_records)
		return "the namespace or the cluster has too many certificates";
	return NULL;
}

/* A shared wildcard is charged to a namespace that can still order it. */
static void choose_askers(struct acme_run *r, const struct usage *u)
{
	for (size_t i = 0; i < r->host_count; i++) {
		struct acme_name *n = r->hosts[i]->ordered;

		if (n != NULL && find_limit(r, u, n, n->asker->ns) != NULL)
			n->asker = r->hosts[i]->asker;
	}
}

static bool admit_name(struct acme_run *r, const struct usage *u, const struct acme_name *n)
{
	const char *why = find_limit(r, u, n, n->asker->ns);

	if (why != NULL)
		acme_refuse(r, n->asker, n->name, why);
	return why == NULL;
}

static bool may_begin_order(struct acme_run *r, const struct usage *u, const char *ns)
{
	const int64_t reserve = get_count(&u->recent, ns) >= BUSY_NAMES ? RESERVED_TOKENS : 0;
	const int64_t ready_s = acme_bucket_ready_s(r->bucket_s, reserve, r->now_s);

	acme_wake_at(r, ready_s);
	return ready_s <= r->now_s &&
	       (u->all_running < ACME_ORDERS - 1 || get_count(&u->running, ns) == 0);
}

static const char *skip_wildcard(const char *name)
{
	return name + strspn(name, "*.");
}

/* A domain and its wildcard use the same TXT record, which some providers replace as a whole. */
static bool is_being_ordered(const struct acme_run *r, const struct acme_name *n)
{
	for (const struct acme_order *o = r->orders; o < r->orders + ACME_ORDERS; o++)
		if (o->name != NULL &&
		    strcmp(skip_wildcard(o->name->name), skip_wildcard(n->name)) == 0)
			return true;
	return false;
}

static bool is_more_urgent(const struct usage *u, const struct acme_name *x,
			   const struct acme_name *y)
{
	const int64_t x_s = get_count(&u->last_s, x->asker->ns),
		      y_s = get_count(&u->last_s, y->asker->ns);

	if (x_s != y_s)
		return x_s < y_s;
	if ((x->certificate != NULL) != (y->certificate != NULL))
		return x->certificate != NULL;
	return x->past.count < y->past.count;
}

/* A provider's message may quote credentials in a form that the worker does not recognize. */
static void report_failure(struct acme_run *r, const struct acme_name *n, int64_t next_s)
{
	const bool is_public = value_get(n->domain, "environment") == NULL &&
			       n->past.settings == r->settings_row->revision;

	acme_warn(r, n->asker, "CertificateFailed",
		  arena_printf(r->a, "%s: the order has failed, and is repeated at %s: %s", n->name,
			       arena_time_text(r->a, next_s * 1000),
			       is_public ? n->error : "'tripod doctor' shows the reason"));
}

static uint32_t hash_name(const struct acme_name *n)
{
	return crc32c(0, n->name, strlen(n->name));
}

/* After a wrong clock or `server` was corrected, no order would end the alert for weeks. */
void acme_forget_failures(struct acme_run *r)
{
	for (size_t i = 0; i < r->name_count; i++) {
		struct acme_name *n = r->names[i];

		if (acme_renewal_s(&n->validity, hash_name(n)) > r->now_s) {
			n->error = n->node = "";
			n->past.count = 0;
		}
	}
}

void acme_wake_at(struct acme_run *r, int64_t time_s)
{
	if (time_s > r->now_s)
		plan_again(r->rc->plan, (uint64_t)min(time_s - r->now_s, ACME_DAY_S) * 1000);
}

const struct acme_name *acme_choose_name(struct acme_run *r)
{
	const struct usage u = count_usage(r);
	const struct acme_name *best = NULL;

	choose_askers(r, &u);
	acme_wake_at(r, r->now_s + ACME_DAY_S); /* For what has expired. */
	for (size_t i = 0; i < r->name_count; i++) {
		const struct acme_name *n = r->names[i];
		int64_t next_s;

		if (n->asker == NULL || is_being_ordered(r, n) || !admit_name(r, &u, n))
			continue;
		next_s = acme_next_order_s(&n->validity, &n->past, hash_name(n),
					   r->settings_row->revision, r->now_s);
		if (next_s > r->now_s) {
			acme_wake_at(r, next_s);
			if (n->error[0] != '\0')
				report_failure(r, n, next_s);
		} else if (may_begin_order(r, &u, n->asker->ns) &&
			   (best == NULL || is_more_urgent(&u, n, best))) {
			best = n;
		}
	}
	return best;
}
