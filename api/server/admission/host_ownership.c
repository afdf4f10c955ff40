/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: IngressHostOwnership, a plugin of our own. It refuses an Ingress that would take a host of another
 * namespace (host_owners.h). The request has waited until the index has all earlier writes.
 *
 * Writes at the same moment cannot see each other there. So a write that claims a name also writes the key
 * of its shard, and is stored only if the shards that it has read are no newer than the index. The loser is
 * judged again in its next round. One compare of all Ingresses would let only one write pass at a time.
 *
 * The value of a key is the ledger of the shard's holds.
 */
#include "api/server/admission/host_ownership.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/tripod/hosts/host_ledger.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/server/admission/optional.h"
#include "api/server/auth/auth.h"
#include "api/server/auth/authz_node.h"

/* Not below "/tripod/", where each change wakes the masters. */
#define SHARD_KEY   "/tripod-hosts/%u"
#define WAIVERS_MAX 16                   /* Each one repeats the ruling. */
#define HEIRS_BYTES ((size_t)512 * 1024) /* In one transaction, beside the Ingress itself. */

struct shards {
	struct host_write write;
	int64_t revisions[HOST_SHARDS]; /* 0: the key is absent. */
};

static void read_shards(struct api_request *r, const struct value *ingress, struct shards *ret)
{
	*ret = (struct shards){ .write = { .ingress = ingress,
					   .old = &r->old,
					   .now_s = loop_wall_ms(r->loop) / 1000 } };
	for (unsigned i = 0; i < HOST_SHARDS; i++) {
		const char *key = arena_printf(r->a, SHARD_KEY, i);
		struct store_kv *kv = store_get_now(api_store(r->server), BYTES_STR(key), NULL);
		struct bytes text;

		if (kv == NULL)
			continue;
		text = store_kv_value(kv);
		ret->write.holds[i] = BYTES(arena_text(r->a, text), text.len);
		ret->revisions[i] = kv->mod_revision;
		store_kv_unref(kv);
	}
}

static void guard_shards(struct api_request *r, const struct shards *s,
			 const struct host_ruling *ruling, int64_t judged)
{
	for (unsigned i = 0; i < HOST_SHARDS; i++) {
		const bool is_read = (ruling->read >> i & 1) != 0,
			   is_changed = (ruling->changed >> i & 1) != 0;
		const char *key;

		if (!is_read && !is_changed)
			continue;
		key = arena_printf(r->a, SHARD_KEY, i);
		/* If the index lags behind the key, this compare fails. */
		commit_expect_revision(r->a, &r->commit, key,
				       is_read && s->revisions[i] > judged ? 0 : s->revisions[i]);
		if (is_changed)
			commit_put(r->a, &r->commit, key, ruling->holds[i]);
	}
}

static void update_heir(struct api_request *r, const struct host_heir *heir, const char *key,
			const struct store_kv *kv)
{
	struct host_dates dates;
	struct value ingress;
	struct type type;
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	scoped_err struct err *e = codec_storage_read(&a, store_kv_value(kv), &type, &ingress);

	if (e != NULL)
		return;
	dates = host_dates_read(&a, &ingress);
	for (size_t i = 0; i < heir->count; i++)
		host_dates_set(&a, &dates, heir->dates[i]);
	host_dates_write(&a, &dates, &ingress);
	codec_storage_write(type, "networking.k8s.io/v1", &ingress, &out);
	commit_expect_revision(r->a, &r->commit, key, kv->mod_revision);
	commit_put(r->a, &r->commit, key, BYTES(arena_dup(r->a, out.data, out.len), out.len));
}

/* Further heirs keep their own dates, since an Ingress must remain deletable. So does one that cannot be read. */
static void update_heirs(struct api_request *r, const struct host_ruling *ruling)
{
	size_t bytes = 0;

	for (size_t i = 0; i < ruling->heir_count; i++) {
		const struct host_heir *heir = &ruling->heirs[i];
		const char *key = arena_printf(r->a, KEYS_INGRESSES "%s", heir->id);
		struct store_kv *kv = store_get_now(api_store(r->server), BYTES_STR(key), NULL);

		if (kv != NULL && bytes + kv->value_len <= HEIRS_BYTES) {
			bytes += kv->value_len;
			update_heir(r, heir, key, kv);
		}
		store_kv_unref(kv);
	}
}

void host_ownership_write_dates(struct api_request *r)
{
	struct host_dates dates;
	struct shards s;

	if (!type_eq(r->resource_type, type_builtin(K8S_NETWORKING_V1_INGRESS)) ||
	    auth_of(r->server) == NULL)
		return;
	read_shards(r, &r->object, &s);
	dates = node_graph_date_hosts(auth_node_graph(auth_of(r->server)), r->a, &s.write);
	host_dates_write(r->a, &dates, &r->object);
}

/* A hold ends with its namespace. And whoever could create the Ingress there may move the host elsewhere. */
static struct err *may_waive(struct admission *ad, const char *ns, bool *ret)
{
	struct api_request *r = ad->r;
	struct attributes at = r->at;
	struct value object;

	TRY(admission_lookup(ad, &object, KEYS_NAMESPACES "%s", ns));
	at.verb = "create";
	at.ns = ns;
	at.name = "";
	*ret = object.type == VALUE_NULL || metadata_is_deleting(&object) ||
	       api_authorize(r->server, &r->user, &at, r->a, NULL) == DECISION_ALLOW;
	return NULL;
}

static struct err *report_objection(struct admission *ad, const struct host_ruling *ruling)
{
	switch (ruling->objection) {
	case HOST_NEEDS_CONSENT:
		return admission_forbid(
			ad,
			"the host %s belongs to another namespace, which can share it by the "
			"annotation " INGRESS_HOST_NAMESPACES " of its Ingress",
			ruling->host);
	case HOST_IS_HELD:
		return admission_forbid(ad,
					"the host %s belongs to another namespace until %d minutes "
					"after its last Ingress there has gone",
					ruling->host, HOST_HOLD_S / 60);
	case HOST_NEEDS_NEW_DATE:
		return status_new(
			ERR_TOO_MANY_REQUESTS, 429, "TooManyRequests", 1,
			"another Ingress with the host %s has only just changed; try again",
			ruling->host);
	case HOST_NO_OBJECTION:
		break;
	}
	return NULL;
}

static struct err *validate_ingress(struct admission *ad, struct node_graph *graph,
				    const struct value *ingress)
{
	struct api_request *r = ad->r;
	struct host_ruling ruling;
	struct shards s;
	int64_t judged;

	read_shards(r, ingress, &s);
	for (int waivers = 0;; waivers++) {
		bool is_waived = false;

		ruling = node_graph_judge_hosts(graph, r->a, &s.write, &judged);
		if (ruling.objection == HOST_IS_HELD && waivers < WAIVERS_MAX)
			TRY(may_waive(ad, ruling.owner, &is_waived));
		if (!is_waived)
			break;
		s.write.waived = arena_printf(r->a, "%s%s,", s.write.waived ?: ",", ruling.owner);
	}
	TRY(report_objection(ad, &ruling));
	guard_shards(r, &s, &ruling, judged);
	update_heirs(r, &ruling);
	return NULL;
}

static struct err *validate_class(struct admission *ad, struct node_graph *graph)
{
	const char *usurper = node_graph_find_usurper(graph, ad->r->a, &ad->r->object);

	if (usurper == NULL)
		return NULL;
	return admission_forbid(ad,
				"its Ingress %s would take requests from another namespace; delete "
				"that Ingress, and create it again after the class",
				usurper);
}

/* An Ingress gets an event instead. */
static void warn_of_class(struct api_request *r)
{
	const char *why = ingress_namespaces_check(
		r->a, metadata_annotation(&r->object, INGRESS_HOST_NAMESPACES));

	if (why != NULL)
		request_warn(r, INGRESS_HOST_NAMESPACES ": %s", why);
}

/* Also by its status, with which annotations can change. */
static bool writes_ingress(const struct admission *ad)
{
	return (ad->operation == OPERATION_CREATE || ad->operation == OPERATION_UPDATE) &&
	       type_eq(ad->r->resource_type, type_builtin(K8S_NETWORKING_V1_INGRESS));
}

struct err *host_ownership_validate(struct admission *ad)
{
	struct api_auth *auth = auth_of(ad->r->server);
	const struct value none = value_null();

	if (auth == NULL)
		return NULL;
	if (admission_writes(ad, "networking.k8s.io", "ingressclasses"))
		warn_of_class(ad->r);
	if (admission_is(ad, OPERATION_CREATE, "networking.k8s.io", "ingressclasses"))
		return validate_class(ad, auth_node_graph(auth));
	if (admission_is(ad, OPERATION_DELETE, "networking.k8s.io", "ingresses"))
		return validate_ingress(ad, auth_node_graph(auth), &none);
	if (writes_ingress(ad))
		return validate_ingress(ad, auth_node_graph(auth), &ad->r->object);
	return NULL;
}
