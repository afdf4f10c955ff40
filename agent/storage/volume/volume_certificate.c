/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: one PodCertificateRequest after the other for each podCertificate projection.
 *
 *   IDLE -> DUE -> KEY (job)  --> ACCOUNT (get its uid) --> CREATE --> SIGNER (watch) --> REFUSED
 *    ^-------- issued: until beginRefreshAt; an error: until the back-off ends ---'
 *
 * The last certificate stays until the next one is issued. As in kubelet, a request that was denied or
 * has failed is not repeated. Keys are never logged and never leave the node.
 */
#include "agent/storage/volume/volume_certificate.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"
#include "base/backoff.h"
#include "base/encoding.h"
#include "base/sm.h"
#include "net/tls/pod_pki.h"

#define RETRY_MS       1000
#define RETRY_MAX_MS   60000
#define REFRESH_MIN_MS 60000 /* For a node whose clock is ahead. */
#define JITTER_MS      300000
#define SIGNER_WAIT_MS 1800000 /* Then the request counts as lost. */

enum state { IDLE, DUE, KEY, ACCOUNT, CREATE, SIGNER, REFUSED };

static const struct sm_state states[] = {
	[IDLE] = { "idle", SM_TO(DUE), false },
	[DUE] = { "due", SM_TO(KEY), false },
	[KEY] = { "key", SM_TO(ACCOUNT) | SM_TO(IDLE), false },
	[ACCOUNT] = { "account", SM_TO(CREATE) | SM_TO(IDLE), false },
	[CREATE] = { "create", SM_TO(SIGNER) | SM_TO(IDLE), false },
	[SIGNER] = { "signer", SM_TO(REFUSED) | SM_TO(IDLE), false },
	[REFUSED] = { "refused", 0, true },
};
static const struct sm_conf conf = { "pod certificate", states, ARRAY_SIZE(states) };

struct certificate {
	struct list link;
	struct volume_certificates *all;
	const char *volume, *key_type;
	size_t source;
	struct value projection;
	struct sm sm;
	struct buf key, chain; /* Empty until the first certificate is issued. */
	struct err *error;     /* Of the last attempt. */
	unsigned failures;
	struct loop_timer timer;
	/* Of the job. They are kept until a certificate is issued, because RSA keys are expensive. */
	struct loop_job job;
	struct buf next_key, stub;
	struct err *job_error;
	/* Of one attempt. */
	struct buf body;
	char *selector;
	struct client_call call;
	struct client_watch watch;
};

struct volume_certificates {
	struct volume_certificates_config config;
	struct arena arena;
	const char *ns, *pod, *uid, *account, *node;
	struct list items;
	bool wait_has_ended;
};

static void erase_key(struct buf *key)
{
	if (key->len > 0)
		explicit_bzero(key->data, key->len);
	buf_deinit(key);
}

static void release_attempt(struct certificate *c)
{
	if (sm_state(&c->sm) == SIGNER)
		client_unwatch(c->all->config.client, &c->watch);
	loop_timer_stop(&c->timer);
	buf_deinit(&c->body);
	free(c->selector);
	c->selector = NULL;
	err_free(c->error);
}

/* Takes ownership of e. c may be gone afterwards. */
static void end_attempt(struct certificate *c, enum state next, uint64_t delay_ms, struct err *e)
{
	release_attempt(c);
	c->error = e;
	sm_move(&c->sm, next);
	if (next == IDLE)
		loop_timer_start(&c->timer, delay_ms);
	c->all->config.on_progress(c->all->config.data, e == NULL, e);
}

static void retry_later(struct certificate *c, const char *why)
{
	end_attempt(c, IDLE, backoff_after(++c->failures, RETRY_MS, RETRY_MAX_MS),
		    err_new(ERR_UNAVAILABLE, "cannot get a certificate for volume \"%s\": %s",
			    c->volume, why));
}

static void take_certificate(struct certificate *c, struct arena *a, const struct value *status)
{
	struct loop *loop = c->all->config.loop;
	struct timestamp refresh;
	scoped_err struct err *e =
		timestamp_parse(value_get_bytes(status, "beginRefreshAt"), false, &refresh);
	struct pem_block *blocks;
	const size_t count =
		pem_read_blocks(a, value_get_bytes(status, "certificateChain"), &blocks);

	if (e != NULL || count == 0) {
		retry_later(c, "the status of the request is incomplete");
		return;
	}
	buf_reset(&c->chain);
	for (size_t i = 0; i < count; i++)
		pem_write_certificate(&c->chain, blocks[i].der);
	erase_key(&c->key);
	c->key = c->next_key;
	c->next_key = (struct buf){ 0 };
	buf_deinit(&c->stub);
	c->failures = 0;
	end_attempt(c, IDLE,
		    (uint64_t)max(refresh.seconds * 1000 - loop_wall_ms(loop), REFRESH_MIN_MS) +
			    rng_below(loop_rng(loop), JITTER_MS),
		    NULL);
}

static void on_request_event(struct client_watch *watch, const struct client_event *event)
{
	struct certificate *c = container_of(watch, struct certificate, watch);
	const struct value *outcome;
	scoped_arena a = { 0 };
	struct value request;

	if (event->type == CLIENT_DELETE) {
		retry_later(c, "the PodCertificateRequest was deleted");
		return;
	}
	if (event->type != CLIENT_PUT || !client_event_read(&a, event, &request))
		return;
	outcome = value_at(value_path(&request, "status.conditions"), 0);
	if (!bytes_eq(value_bytes(value_path(&request, "spec.stubPKCS10Request")),
		      buf_bytes(&c->stub)))
		retry_later(c, "the PodCertificateRequest was replaced");
	else if (value_is(value_get(outcome, "type"), "Issued"))
		take_certificate(c, &a, value_get(&request, "status"));
	else if (outcome != NULL)
		end_attempt(c, REFUSED, 0,
			    err_new(ERR_FORBIDDEN, "PodCertificateRequest %s is %s: %s: %s",
				    event->name, value_get_cstr(&a, outcome, "type"),
				    value_get_cstr(&a, outcome, "reason"),
				    value_get_cstr(&a, outcome, "message")));
}

/* False: the attempt has ended. */
static bool read_answer(struct certificate *c, struct arena *a, const struct client_answer *answer,
			struct value *ret)
{
	struct type t;
	scoped_err struct err *unreadable =
		answer->err == NULL ? codec_storage_read(a, answer->body, &t, ret) : NULL;
	const struct err *e = answer->err != NULL ? answer->err : unreadable;

	if (e != NULL)
		retry_later(c, e->message);
	return e == NULL;
}

static void on_created(struct client_call *call, const struct client_answer *answer)
{
	struct certificate *c = container_of(call, struct certificate, call);
	scoped_arena a = { 0 };
	struct value request;

	if (!read_answer(c, &a, answer, &request))
		return;
	sm_move(&c->sm, SIGNER);
	c->selector = mem_printf("metadata.name=%s,spec.nodeName=%s", metadata_name(&a, &request),
				 c->all->node);
	c->watch = (struct client_watch){ .target = call->target,
					  .field_selector = c->selector,
					  .on_event = on_request_event };
	client_watch(c->all->config.client, &c->watch);
	loop_timer_start(&c->timer, SIGNER_WAIT_MS);
	c->all->config.on_progress(c->all->config.data, false, NULL);
}

static struct value make_request(struct arena *a, const struct certificate *c,
				 const struct value *account)
{
	const struct volume_certificates *all = c->all;
	const struct value *annotations = value_get(&c->projection, "userAnnotations");
	struct value request = value_object(), meta = value_object(), owner = value_object(),
		     spec = value_object();
	scoped_buf stub = { 0 };

	value_set_str(a, &owner, "apiVersion", "v1");
	value_set_str(a, &owner, "kind", "Pod");
	value_set_str(a, &owner, "name", all->pod);
	value_set_str(a, &owner, "uid", all->uid);
	value_append(a, value_need_list(a, &meta, "ownerReferences"), owner);
	value_set_str(a, &meta, "generateName", "req-");
	value_take(a, &spec, &c->projection, "signerName");
	value_take(a, &spec, &c->projection, "maxExpirationSeconds");
	value_set_str(a, &spec, "podName", all->pod);
	value_set_str(a, &spec, "podUID", all->uid);
	value_set_str(a, &spec, "serviceAccountName", all->account);
	value_set_str(a, &spec, "serviceAccountUID", metadata_uid(a, account));
	value_set_str(a, &spec, "nodeName", all->node);
	value_set_str(a, &spec, "nodeUID", metadata_uid(a, all->config.node));
	buf_add_base64(&stub, buf_bytes(&c->stub));
	value_set_str(a, &spec, "stubPKCS10Request", arena_text(a, buf_bytes(&stub)));
	if (annotations != NULL)
		value_set(a, &spec, "unverifiedUserAnnotations", *annotations);
	value_set_str(a, &request, "apiVersion", "certificates.k8s.io/v1");
	value_set_str(a, &request, "kind", "PodCertificateRequest");
	value_set(a, &request, "metadata", meta);
	value_set(a, &request, "spec", spec);
	return request;
}

static void on_account(struct client_call *call, const struct client_answer *answer)
{
	struct certificate *c = container_of(call, struct certificate, call);
	struct value account, request;
	scoped_arena a = { 0 };

	if (!read_answer(c, &a, answer, &account))
		return;
	sm_move(&c->sm, CREATE);
	request = make_request(&a, c, &account);
	json_write(&c->body, &request);
	c->call = (struct client_call){
		.verb = "create",
		.target = { .group = "certificates.k8s.io",
			    .version = "v1",
			    .resource = "podcertificaterequests",
			    .ns = c->all->ns,
			    .name = "",
			    .subresource = "" },
		.content_type = CLIENT_JSON,
		.body = buf_bytes(&c->body),
		.done = on_created,
	};
	client_call(c->all->config.client, &c->call);
}

static void make_key(struct loop_job *job)
{
	struct certificate *c = container_of(job, struct certificate, job);

	c->job_error = c->stub.len > 0
			       ? NULL
			       : pod_pki_create_request(c->key_type, &c->next_key, &c->stub);
}

static void on_key(struct loop_job *job);

static struct certificate *find_in_state(const struct volume_certificates *all, int state)
{
	LIST_FOR(link, &all->items) {
		struct certificate *c = container_of(link, struct certificate, link);

		if (sm_state(&c->sm) == state)
			return c;
	}
	return NULL;
}

/* A pod has one job at a time, so that pods take turns at the worker. An RSA key takes seconds. */
static void start_next_key(struct volume_certificates *all)
{
	struct certificate *c = find_in_state(all, DUE);

	if (c == NULL)
		return;
	sm_move(&c->sm, KEY);
	worker_submit(all->config.worker, &c->job, make_key, on_key);
}

static void on_key(struct loop_job *job)
{
	struct certificate *c = container_of(job, struct certificate, job);
	scoped_err struct err *e = c->job_error;

	start_next_key(c->all);
	if (e != NULL) {
		retry_later(c, e->message);
		return;
	}
	sm_move(&c->sm, ACCOUNT);
	c->call = (struct client_call){
		.verb = "get",
		.target = { .group = "",
			    .version = "v1",
			    .resource = "serviceaccounts",
			    .ns = c->all->ns,
			    .name = c->all->account,
			    .subresource = "" },
		.done = on_account,
	};
	client_call(c->all->config.client, &c->call);
}

static void on_timer(struct loop_timer *timer)
{
	struct certificate *c = container_of(timer, struct certificate, timer);

	if (sm_state(&c->sm) == SIGNER) {
		retry_later(c, "the signer has not answered");
		return;
	}
	sm_move(&c->sm, DUE);
	if (find_in_state(c->all, KEY) == NULL)
		start_next_key(c->all);
}

static void add_certificate(struct volume_certificates *all, const char *volume, size_t source,
			    const struct value *projection)
{
	struct arena *a = &all->arena;
	struct certificate *c = ARENA_NEW(a, struct certificate);

	*c = (struct certificate){ .all = all,
				   .volume = arena_strdup(a, volume),
				   .key_type =
					   arena_text(a, value_get_bytes(projection, "keyType")),
				   .source = source,
				   .projection = value_copy_deep(a, projection) };
	sm_init(&c->sm, &conf, IDLE);
	list_push_back(&all->items, &c->link);
	loop_timer_init(&c->timer, all->config.loop, on_timer);
	loop_timer_start(&c->timer, 0);
}

struct volume_certificates *volume_certificates_new(const struct volume_certificates_config *config,
						    const struct value *pod)
{
	struct volume_certificates *all = NEW(struct volume_certificates);
	struct arena *a = &all->arena;

	all->config = *config;
	arena_init(a, 2048);
	list_init(&all->items);
	all->ns = arena_strdup(a, metadata_namespace(a, pod));
	all->pod = arena_strdup(a, metadata_name(a, pod));
	all->uid = arena_strdup(a, metadata_uid(a, pod));
	all->account = arena_text(a, value_bytes(value_path(pod, "spec.serviceAccountName")));
	all->node = arena_text(a, value_bytes(value_path(pod, "spec.nodeName")));
	return all;
}

static const struct certificate *find_certificate(const struct volume_certificates *all,
						  const char *volume, size_t source)
{
	if (all == NULL)
		return NULL;
	LIST_FOR(link, &all->items) {
		const struct certificate *c = container_of(link, struct certificate, link);

		if (c->source == source && strcmp(c->volume, volume) == 0)
			return c;
	}
	return NULL;
}

void volume_certificates_plan(struct volume_certificates *all, const struct volume_plan *plan)
{
	for (size_t i = 0; i < plan->count; i++) {
		const struct value *sources = value_get(plan->volumes[i].value, "sources");

		for (size_t j = 0; j < value_count(sources); j++) {
			const struct value *projection =
				value_get(value_at(sources, j), "podCertificate");

			if (projection != NULL &&
			    find_certificate(all, plan->volumes[i].name, j) == NULL)
				add_certificate(all, plan->volumes[i].name, j, projection);
		}
	}
}

void volume_certificates_free(struct volume_certificates *all)
{
	if (all == NULL)
		return;
	ASSERT(!volume_certificates_busy(all));
	LIST_FOR(link, &all->items) {
		struct certificate *c = container_of(link, struct certificate, link);

		release_attempt(c);
		erase_key(&c->key);
		erase_key(&c->next_key);
		buf_deinit(&c->chain);
		buf_deinit(&c->stub);
	}
	arena_deinit(&all->arena);
	free(all);
}

bool volume_certificates_busy(const struct volume_certificates *all)
{
	if (all == NULL)
		return false;
	LIST_FOR(link, &all->items) {
		const struct certificate *c = container_of(link, struct certificate, link);

		if (sm_state(&c->sm) >= KEY && sm_state(&c->sm) <= CREATE)
			return true;
	}
	return false;
}

bool volume_certificates_are_awaited(const struct volume_certificates *all)
{
	if (all == NULL || all->wait_has_ended)
		return false;
	LIST_FOR(link, &all->items) {
		const struct certificate *c = container_of(link, struct certificate, link);

		if (c->chain.len == 0 && c->error == NULL)
			return true;
	}
	return false;
}

void volume_certificates_end_wait(struct volume_certificates *all)
{
	if (all != NULL)
		all->wait_has_ended = true;
}

struct err *volume_certificates_get(const struct volume_certificates *all, const char *volume,
				    size_t source, struct bytes *ret_key, struct bytes *ret_chain)
{
	const struct certificate *c = find_certificate(all, volume, source);

	if (c == NULL || c->chain.len == 0)
		return err_new(ERR_UNAVAILABLE, "%s",
			       c != NULL && c->error != NULL
				       ? c->error->message
				       : "credential bundle is not issued yet");
	*ret_key = buf_bytes(&c->key);
	*ret_chain = buf_bytes(&c->chain);
	return NULL;
}
