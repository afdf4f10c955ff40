/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: creates the ResourceClaims of a Pod from their templates and names them in its status
 * (pkg/controller/resourceclaim). Reserves allocated claims for a Pod that has got its node without a
 * scheduler. A key is a Pod.
 *
 * If the status could not be written, the next run finds the claim by its owner and annotation.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/wire.h"
#include "api/machinery/metadata.h"
#include "base/limits.h"
#include "ctrl/controllers.h"
#include "ctrl/devices/claim_users.h"
#include "proto/out/k8s_numbers.h"

#define FAILED        "FailedResourceClaimCreation"
#define NAME_BASE_MAX 57
#define WRITES_MAX    32 /* In one run; each may be as large as an object. */

struct claiming_pod {
	struct reconcile *rc;
	const struct cache_row *row;
	const struct value *tree;
	struct value
		generated; /* Names of claims that it owns, by their entry. Null until it is needed. */
	struct value statuses; /* To be added. */
	struct value visited;  /* Names of claims. All entries may name one large claim. */
};

static void patch_status(struct reconcile *rc, const struct cache_row *row, const char *list,
			 struct value items)
{
	struct arena *a = rc->arena;
	struct value patch = value_object();

	value_set_str(a, value_need_object(a, &patch, "metadata"), "uid", row->uid);
	value_set(a, value_need_object(a, &patch, "status"), list, items);
	plan_patch(rc->plan, row, "status", CLIENT_STRATEGIC_PATCH, arena_json_text(a, &patch));
}

/* Both names are shortened in proportion. */
static const char *name_base(struct arena *a, const char *pod, const char *entry)
{
	size_t total = strlen(pod) + strlen(entry) + 2,
	       kept = max(strlen(pod) * NAME_BASE_MAX / total, (size_t)1);

	if (total <= NAME_BASE_MAX)
		return arena_printf(a, "%s-%s-", pod, entry);
	/* A dash may not follow a dot. */
	kept -= pod[kept - 1] == '.';
	return arena_printf(a, "%.*s-%.*s", (int)kept, pod,
			    (int)(strlen(entry) * NAME_BASE_MAX / total), entry);
}

/* Returns the name of the new claim, or NULL without the template. */
static const char *create_claim(struct claiming_pod *p, const char *entry,
				const char *template_name)
{
	struct reconcile *rc = p->rc;
	struct arena *a = rc->arena;
	const struct cache_row *row =
		cache_get(reconcile_kind(rc, KIND_RESOURCE_CLAIM_TEMPLATE), rc->ns, template_name);
	const struct event_about *about = owner_refs_about(a, p->row, KIND_POD);
	const char *base = name_base(a, rc->name, entry), *name = plan_name(rc->plan, base);
	struct value claim = value_object(), meta = value_object();
	const struct value *model;

	if (row == NULL) {
		plan_event(rc->plan, about, EVENT_WARNING, FAILED,
			   arena_printf(
				   a,
				   "PodResourceClaim %s: resource claim template \"%s\": not found",
				   entry, template_name));
		return NULL;
	}
	model = value_get(cache_read(a, row), "spec");
	value_set_str(a, &meta, "name", name);
	value_set_str(a, &meta, "generateName", base);
	value_set_str(a, &meta, "namespace", rc->ns);
	value_take(a, &meta, value_get(model, "metadata"), "labels");
	value_take(a, &meta, value_get(model, "metadata"), "annotations");
	value_set_str(a, value_need_object(a, &meta, "annotations"), DEVICE_CLAIM_ENTRY, entry);
	device_claim_set_owner(a, &meta, p->row->name, p->row->uid);
	value_set(a, &claim, "metadata", meta);
	value_take(a, &claim, model, "spec");
	plan_create(rc->plan, kind_resource(KIND_RESOURCE_CLAIM), kind_message(KIND_RESOURCE_CLAIM),
		    &claim)
		->on_failure = (struct plan_op_event){
		about, EVENT_WARNING, FAILED,
		arena_printf(a, "PodResourceClaim %s: create ResourceClaim: %%s", entry)
	};
	return name;
}

static bool is_owned(const struct cache_row *claim, const struct cache_row *pod)
{
	return claim->controller != NULL && strcmp(claim->controller->uid, pod->uid) == 0 &&
	       strcmp(claim->ns, pod->ns) == 0;
}

static const struct value *find_generated(struct claiming_pod *p, const char *entry)
{
	struct arena *a = p->rc->arena;
	struct cache_cursor at;

	if (p->generated.type != VALUE_NULL)
		return value_get(&p->generated, entry);
	p->generated = value_object();
	for (const struct cache_row *c =
		     cache_owned(reconcile_kind(p->rc, KIND_RESOURCE_CLAIM), p->row->uid, &at);
	     c != NULL; c = cache_next(&at)) {
		scoped_arena scratch = { 0 };

		if (is_owned(c, p->row))
			value_set_str(a, &p->generated,
				      value_cstr(a, metadata_annotation(cache_read(&scratch, c),
									DEVICE_CLAIM_ENTRY)),
				      c->name);
	}
	return value_get(&p->generated, entry);
}

static void generate_claim(struct claiming_pod *p, const struct value *entry)
{
	struct arena *a = p->rc->arena;
	const char *of = value_get_cstr(a, entry, "name");
	const struct value *found = find_generated(p, of);
	const char *name =
		found != NULL ? value_cstr(a, found)
			      : create_claim(p, of,
					     value_get_cstr(a, entry, "resourceClaimTemplateName"));
	struct value status = value_object();

	if (name == NULL)
		return;
	value_set_str(a, &status, "name", of);
	value_set_str(a, &status, "resourceClaimName", name);
	value_append(a, &p->statuses, status);
}

static void reserve_claim(struct claiming_pod *p, const struct cache_row *row)
{
	scoped_arena a = { 0 };
	const struct value *claim;
	struct value consumers = value_list();

	if (value_get(&p->visited, row->name) != NULL)
		return;
	value_set(p->rc->arena, &p->visited, row->name, value_null());
	claim = cache_read(&a, row);
	if (row->deleting || value_path(claim, "status.allocation") == NULL ||
	    device_claim_is_reserved(claim, BYTES_STR(p->row->uid)))
		return;
	value_append(&a, &consumers, device_claim_consumer(&a, p->row->name, p->row->uid));
	patch_status(p->rc, row, "reservedFor", consumers);
}

static void check_entry(struct claiming_pod *p, const struct value *entry)
{
	const struct value *name;
	enum device_claim_source source = device_claim_resolve(p->tree, entry, &name);
	const struct cache_row *claim = cache_get(reconcile_kind(p->rc, KIND_RESOURCE_CLAIM),
						  p->rc->ns, value_cstr(p->rc->arena, name));

	if (source == DEVICE_CLAIM_NOT_NEEDED)
		return;
	if (source != DEVICE_CLAIM_NAMED && (claim == NULL || !is_owned(claim, p->row)))
		generate_claim(p, entry);
	else if (claim != NULL && p->row->node[0] != '\0')
		reserve_claim(p, claim);
}

static struct err *pod_claims_reconcile(struct reconcile *rc)
{
	struct claiming_pod p = { .rc = rc,
				  .row = cache_get(reconcile_kind(rc, KIND_POD), rc->ns, rc->name),
				  .statuses = value_list(),
				  .visited = value_object() };
	const struct value *entries;

	if (p.row == NULL || !pod_is_active(p.row))
		return NULL;
	p.tree = cache_read(rc->arena, p.row);
	entries = value_path(p.tree, "spec.resourceClaims");
	if (value_count(entries) > (size_t)LIMIT_SCHED_POD_DEVICES) {
		plan_event(rc->plan, owner_refs_about(rc->arena, p.row, KIND_POD), EVENT_WARNING,
			   FAILED, "too many resourceclaims for one pod");
		return NULL;
	}
	for (size_t i = 0; i < value_count(entries) && !rc->plan->rerun; i++) {
		check_entry(&p, value_at(entries, i));
		rc->plan->rerun = rc->plan->op_count >= WRITES_MAX;
	}
	if (value_count(&p.statuses) > 0)
		patch_status(rc, p.row, "resourceClaimStatuses", p.statuses);
	return NULL;
}

/* ---- keys ---- */

static void enqueue_of_pod(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	(void)old;
	if (row != NULL && row->phase == POD_PENDING && claim_user_has_entries(row))
		enqueue_key(e, row->ns, row->name);
}

/* The name may also occur elsewhere in a Pod, which only costs a run. */
static void enqueue_naming(struct enqueue *e, const struct cache_row *named, bool only_bound)
{
	struct cache_cursor at;

	for (const struct cache_row *p = cache_in_ns(e->kinds[KIND_POD], named->ns, &at); p != NULL;
	     p = cache_next(&at)) {
		if (p->phase == POD_PENDING && (!only_bound || p->node[0] != '\0') &&
		    memmem(p->object.data, p->object.len, named->name, strlen(named->name)) != NULL)
			enqueue_of_pod(e, NULL, p);
	}
}

static bool is_allocated(const struct cache_row *claim)
{
	return claim != NULL &&
	       wire_payload(wire_payload(cache_message(claim),
					 NUMBER_OF(resource_v1_ResourceClaim, status)),
			    NUMBER_OF(ResourceClaimStatus, allocation))
			       .len > 0;
}

static void enqueue_of_claim(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	owner_refs_enqueue(e, KIND_POD, old, row);
	if (!e->all && is_allocated(row) && !is_allocated(old))
		enqueue_naming(e, row, true);
}

static void enqueue_of_template(struct enqueue *e, const struct cache_row *old,
				const struct cache_row *row)
{
	if (!e->all && old == NULL)
		enqueue_naming(e, row, false);
}

const struct controller pod_claims_controller = {
	.name = "pod_resource_claims",
	.account = "resource-claim-controller",
	.watches = { { KIND_POD, enqueue_of_pod },
		     { KIND_RESOURCE_CLAIM, enqueue_of_claim },
		     { KIND_RESOURCE_CLAIM_TEMPLATE, enqueue_of_template } },
	.reconcile = pod_claims_reconcile,
};
