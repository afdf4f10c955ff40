/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: has drivers prepare and unprepare the ResourceClaims of a pod. The record has an item for
 * each claim and driver:
 *
 *   (get the claim) -> item -> `asked` -> (NodePrepareResources) -> `devices`
 *   no `devices` -> (NodeUnprepareResources, if `asked`) -> no item
 *
 * Of pods that share a claim, the first has it prepared and the last unprepared, and only one calls
 * the driver at a time. Failures are retried. [fields: unchecked]
 */
#include "agent/pod/devices/devices_impl.h"
#include "api/machinery/metadata.h"
#include "proto/out/kubelet/dra.pb-c.h"

#define CALL_MS 45000 /* kubelet's defaultClientCallTimeout. */

static struct value *claims_of(const struct holder *h)
{
	return value_get(&h->record, "claims");
}

static struct value *find_item(const struct holder *h, const struct value *like)
{
	for (size_t i = 0; i < value_count(claims_of(h)); i++) {
		struct value *item = value_at(claims_of(h), i);

		if (value_same_text(item, like, "uid") && value_same_text(item, like, "driver"))
			return item;
	}
	return NULL;
}

static const struct value *find_named(const struct holder *h, const char *name)
{
	for (size_t i = 0; i < value_count(claims_of(h)); i++)
		if (value_is(value_get(value_at(claims_of(h), i), "name"), name))
			return value_at(claims_of(h), i);
	return NULL;
}

/* What other pods have done with the claim of an item. */
struct sharing {
	bool asked, calling;
	const struct value *devices;
};

static struct sharing find_sharing(const struct holder *h, const struct value *item)
{
	struct sharing s = { 0 };

	LIST_FOR(l, &h->d->holders) {
		const struct holder *other = HOLDER_OF(l);
		const struct value *same = other != h ? find_item(other, item) : NULL;
		const int state = sm_state(&other->sm);

		if (same == NULL)
			continue;
		s.asked |= value_true(value_get(same, "asked"));
		s.calling |= value_same_text(other->item, item, "driver");
		/* In the other states they may be from before a reboot. */
		if (s.devices == NULL && (state == HOLDER_ACQUIRING || state == HOLDER_READY))
			s.devices = value_get(same, "devices");
	}
	return s;
}

static void fail_prepare(struct holder *h, struct err *e)
{
	if (e != NULL)
		holder_wait(h, "FailedPrepareDynamicResources",
			    err_wrap(e, "Failed to prepare dynamic resources"));
}

static void fail_unprepare(struct holder *h, struct err *e)
{
	if (e != NULL)
		holder_wait(h, "FailedUnprepareDynamicResources",
			    err_wrap(e, "Failed to unprepare dynamic resources"));
}

/* ---- ResourceClaims ---- */

/* After a forced deletion, the devices of the claim's predecessor may still be in use. */
static struct err *check_predecessor(const struct holder *h, const char *name, const char *uid)
{
	LIST_FOR(l, &h->d->holders) {
		const struct value *item = find_named(HOLDER_OF(l), name);

		if (item != NULL &&
		    value_same_text(&h->record, &HOLDER_OF(l)->record, "namespace") &&
		    !value_is(value_get(item, "uid"), uid))
			return err_new(ERR_CONFLICT,
				       "old ResourceClaim with same name %s and different UID %.*s "
				       "still exists",
				       name, (int)value_get_bytes(item, "uid").len,
				       (const char *)value_get_bytes(item, "uid").data);
	}
	return NULL;
}

static struct err *add_claim(struct holder *h, const struct client_answer *answer)
{
	struct arena *a = &h->scratch;
	struct value claim, item = value_object();
	const struct value *results;

	TRY(err_wrap(client_answer_read(a, answer, &claim), "cannot get ResourceClaim %s",
		     h->fetched.name));
	TRY(requests_check_claim(&h->pod, &h->fetched, &claim));
	TRY(check_predecessor(h, h->fetched.name, metadata_uid(a, &claim)));
	results = value_path(&claim, "status.allocation.devices.results");
	value_set_str(a, &item, "name", h->fetched.name);
	value_set_str(a, &item, "uid", metadata_uid(a, &claim));
	if (value_count(results) == 0) /* An item without a driver. */
		value_append(a, claims_of(h), item);
	for (size_t i = 0; i < value_count(results); i++) {
		value_take(a, &item, value_at(results, i), "driver");
		if (find_item(h, &item) == NULL)
			value_append(a, claims_of(h), value_copy(a, &item));
	}
	holder_changed(h);
	return NULL;
}

static void on_claim(struct client_call *call, const struct client_answer *answer)
{
	struct holder *h = container_of(call, struct holder, api);

	if (holder_end(h) && sm_state(&h->sm) == HOLDER_ACQUIRING)
		fail_prepare(h, add_claim(h, answer));
}

static bool fetch_claims(struct holder *h)
{
	for (size_t i = 0; i < requests_claim_count(&h->pod); i++) {
		struct err *e = requests_claim(&h->scratch, &h->pod, i, &h->fetched);

		if (e != NULL) {
			fail_prepare(h, e);
			return false;
		}
		if (h->fetched.name == NULL || find_named(h, h->fetched.name) != NULL)
			continue;
		h->api = (struct client_call){
			.verb = "get",
			.target = { .group = "resource.k8s.io",
				    .version = "v1",
				    .resource = "resourceclaims",
				    .ns = holder_text(h, &h->record, "namespace"),
				    .name = h->fetched.name,
				    .subresource = "" },
			.done = on_claim,
		};
		holder_begin(h);
		client_call(h->d->config.client, &h->api);
		return false;
	}
	return true;
}

/* ---- Calls: one for all unprepared claims of a driver ---- */

static bool is_unprepared(const struct value *item)
{
	return value_get(item, "driver") != NULL && value_get(item, "devices") == NULL;
}

static bool is_in_call(const struct value *item, const char *driver)
{
	return is_unprepared(item) && value_is(value_get(item, "driver"), driver);
}

static struct err *call_driver(struct holder *h, struct value *first, const char *method,
			       void (*done)(struct csi_call *call, struct bytes answer,
					    const struct err *e))
{
	const char *driver = holder_text(h, first, "driver"), *service = NULL;
	Dra__Claims request = DRA__CLAIMS__INIT;

	h->call = (struct csi_call){ .timeout_ms = CALL_MS, .done = done };
	TRY(driver_endpoint(h->d, driver, &h->call.socket, &service));
	h->call.method =
		arena_printf(&h->scratch, "/k8s.io.kubelet.pkg.apis.dra.%s/%s", service, method);
	request.claims = arena_alloc(&h->scratch, value_count(claims_of(h)) * sizeof(Dra__Claim *));
	for (size_t i = 0; i < value_count(claims_of(h)); i++) {
		const struct value *item = value_at(claims_of(h), i);
		Dra__Claim *claim;

		if (!is_in_call(item, driver))
			continue;
		if (find_sharing(h, item).calling) /* The end of that call advances all holders. */
			return NULL;
		claim = message_new(&h->scratch, &dra__claim__descriptor);
		claim->ns = holder_text(h, &h->record, "namespace");
		claim->uid = holder_text(h, item, "uid");
		claim->name = holder_text(h, item, "name");
		request.claims[request.n_claims++] = claim;
	}
	holder_call(h, first, &request.base);
	return NULL;
}

/* Applies the driver's response to the item at this index. */
typedef struct err *result_reader(struct holder *h, size_t index, const void *response);

/* Claims that have succeeded are recorded also if others have failed. */
static struct err *end_call(struct holder *h, const ProtobufCMessageDescriptor *type,
			    struct bytes answer, const struct err *e, result_reader *read)
{
	const char *driver = holder_text(h, h->item, "driver");
	const void *response = message_unpack(&h->scratch, type, answer);
	struct err *failure = NULL;
	bool changed = false;

	if (!holder_end(h))
		return NULL;
	if (e != NULL || response == NULL)
		return err_new(ERR_UNAVAILABLE, "DRA driver %s: %.900s", driver,
			       e != NULL ? e->message : "malformed response");
	for (size_t i = value_count(claims_of(h)); i-- > 0;) {
		const char *name = holder_text(h, value_at(claims_of(h), i), "name");
		struct err *result;

		if (!is_in_call(value_at(claims_of(h), i), driver))
			continue;
		result = read(h, i, response);
		changed |= result == NULL;
		if (result != NULL) {
			err_free(failure);
			failure = err_wrap(result, "DRA driver %s: ResourceClaim %s", driver, name);
		}
	}
	if (changed)
		holder_changed(h);
	return failure;
}

/* ---- Prepare ---- */

static struct err *set_devices(struct arena *a, const Dra__Prepared__Result *result,
			       struct value *item)
{
	struct value list = value_list();

	if (result != NULL && result->error[0] != '\0')
		return err_new(ERR_INTERNAL, "%.900s", result->error);
	if (result != NULL && result->n_devices > LIMIT_CONTAINER_DEVICE_EDITS)
		return err_new(ERR_TOO_LARGE, "more than %d devices",
			       (int)LIMIT_CONTAINER_DEVICE_EDITS);
	for (size_t i = 0; result != NULL && i < result->n_devices; i++) {
		const Dra__Device *from = result->devices[i];
		struct value *device = value_append(a, &list, value_object());

		value_take(a, device, item, "driver");
		value_set_str(a, device, "pool", from->pool);
		value_set_str(a, device, "name", from->name);
		value_set_str(a, device, "share", from->share_id);
		value_set(a, device, "requests",
			  message_texts_read(a, from->requests, from->n_requests));
		value_set(a, device, "cdi",
			  message_texts_read(a, from->cdi_devices, from->n_cdi_devices));
	}
	value_set(a, item, "devices", list);
	return NULL;
}

static struct err *read_prepared(struct holder *h, size_t index, const void *response)
{
	struct value *item = value_at(claims_of(h), index);
	const Dra__Prepared *r = response;

	for (size_t i = 0; i < r->n_claims; i++)
		if (value_is(value_get(item, "uid"), r->claims[i]->uid))
			return set_devices(&h->scratch, r->claims[i]->result, item);
	return err_new(ERR_PROTOCOL, "it is not in the response");
}

static void on_prepared(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct holder *h = container_of(call, struct holder, call);

	fail_prepare(h, end_call(h, &dra__prepared__descriptor, answer, e, read_prepared));
}

/* Until all its drivers are there none is asked, so that the pod can be deleted without them. */
static struct err *check_drivers(struct holder *h)
{
	const char *socket, *service;

	for (size_t i = 0; i < value_count(claims_of(h)); i++) {
		const struct value *item = value_at(claims_of(h), i);

		if (is_unprepared(item))
			TRY(driver_endpoint(h->d, holder_text(h, item, "driver"), &socket,
					    &service));
	}
	return NULL;
}

bool claims_acquire(struct holder *h)
{
	struct value *first = NULL;
	bool changed = false;
	struct err *e;

	if (!fetch_claims(h))
		return false;
	e = check_drivers(h);
	if (e != NULL) {
		fail_prepare(h, e);
		return false;
	}
	for (size_t i = 0; i < value_count(claims_of(h)); i++) {
		struct value *item = value_at(claims_of(h), i);
		const struct value *shared;

		if (!is_unprepared(item))
			continue;
		first = first ?: item;
		shared = find_sharing(h, item).devices;
		changed |= shared != NULL || value_get(item, "asked") == NULL;
		value_set(&h->arena, item, "asked", value_bool(true));
		if (shared != NULL)
			value_set(&h->arena, item, "devices", *shared);
	}
	if (changed)
		holder_changed(h);
	else if (first != NULL)
		fail_prepare(h, call_driver(h, first, "NodePrepareResources", on_prepared));
	return first == NULL;
}

struct value claims_devices(const struct holder *h, struct arena *a, const struct claim_use *use)
{
	struct value list = value_list();

	for (size_t i = 0; i < value_count(claims_of(h)); i++) {
		const struct value *item = value_at(claims_of(h), i);
		const struct value *devices = value_get(item, "devices");

		if (!value_is(value_get(item, "name"), use->claim))
			continue;
		for (size_t k = 0; value_at(devices, k) != NULL; k++)
			if (claim_use_matches(use, value_get(value_item(devices, k), "requests")))
				value_append(a, &list, *value_item(devices, k));
	}
	return list;
}

/* ---- Unprepare ---- */

static struct err *read_unprepared(struct holder *h, size_t index, const void *response)
{
	const Dra__Unprepared *r = response;

	for (size_t i = 0; i < r->n_claims; i++) {
		const Dra__Unprepared__Result *result = r->claims[i]->result;

		if (!value_is(value_get(value_at(claims_of(h), index), "uid"), r->claims[i]->uid))
			continue;
		if (result != NULL && result->error[0] != '\0')
			return err_new(ERR_INTERNAL, "%.900s", result->error);
		value_remove_at(claims_of(h), index);
		return NULL;
	}
	return err_new(ERR_PROTOCOL, "it is not in the response");
}

static void on_unprepared(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct holder *h = container_of(call, struct holder, call);

	fail_unprepare(h, end_call(h, &dra__unprepared__descriptor, answer, e, read_unprepared));
}

/* Nothing here needs saving: the next agent would decide the same. */
bool claims_release(struct holder *h)
{
	for (size_t i = value_count(claims_of(h)); i-- > 0;) {
		struct value *item = value_at(claims_of(h), i);

		value_remove(item, "devices");
		if (!value_true(value_get(item, "asked")) || find_sharing(h, item).asked)
			value_remove_at(claims_of(h), i);
	}
	if (value_count(claims_of(h)) == 0)
		return true;
	fail_unprepare(h, call_driver(h, value_at(claims_of(h), 0), "NodeUnprepareResources",
				      on_unprepared));
	return false;
}
