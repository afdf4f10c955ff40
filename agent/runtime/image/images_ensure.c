/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: makes an image available for a pod.
 *
 *   STARTING <-> HELD
 *      '-> SECRETS -> SOURCES -> QUEUED <-> PULLING -> SAVING
 *             |        ^           '- PAUSED <-'
 *             '---> JOINED
 *
 * Every state but QUEUED and PAUSED can lead to ANSWERED.
 *
 * An image that a registry provided for certain credentials is available only to pods that have
 * them, or a Secret that had them (KEP-2535). For other pods the registry decides again, without
 * downloading existing content.
 *
 * If all endpoints are out of service and the node shares images, PULLING begins again with other
 * nodes as the source.
 *
 * A built-in image is made in PULLING, once after each start of the agent, whose programs may be new.
 *
 * Pulls wait for a running collection: it has already determined which layers are in use, and could
 * remove one that the pull finds.
 */
#include "agent/runtime/image/images_impl.h"

#include "agent/runtime/image/image_builtin.h"
#include "agent/runtime/image/image_install.h"
#include "agent/runtime/image/sharing/fetch.h"
#include "api/machinery/codec/codec.h"
#define LOG_COMPONENT "image"
#include "api/machinery/metadata.h"
#include "base/crash/owner.h"
#include "base/log.h"
#include "base/sm.h"

#define UNUSED_BYTES_MAX 512

/* ---- requests ---- */

enum {
	PULL_STARTING, /* on_start is posted. An image that needs no credentials is answered there. */
	PULL_HELD,     /* Waits for the import of archives or for a collection. */
	PULL_SECRETS,  /* Reads the pod's pull secrets, one after the other. */
	PULL_JOINED,   /* Waits for the pull of the same name with the same credentials. */
	PULL_SOURCES,  /* Finds the endpoints and the node's credentials. */
	PULL_QUEUED,   /* Waits for a free worker. */
	PULL_PULLING,  /* A worker checks the name, or downloads and unpacks. */
	PULL_PAUSED,   /* The registry is overloaded, or the connection was lost. */
	PULL_SAVING,   /* The image is in the index, which is being written. */
	PULL_ANSWERED, /* report_result is posted. */
};
static const struct sm_state pull_states[] = {
	[PULL_STARTING] = { "starting",
			    SM_TO(PULL_HELD) | SM_TO(PULL_SECRETS) | SM_TO(PULL_ANSWERED) },
	[PULL_HELD] = { "held", SM_TO(PULL_STARTING) | SM_TO(PULL_ANSWERED) },
	[PULL_SECRETS] = { "secrets",
			   SM_TO(PULL_JOINED) | SM_TO(PULL_SOURCES) | SM_TO(PULL_ANSWERED) },
	/* When the other pull is canceled, this one replaces it or joins the one that does. */
	[PULL_JOINED] = { "joined",
			  SM_TO(PULL_SOURCES) | SM_TO(PULL_JOINED) | SM_TO(PULL_ANSWERED) },
	[PULL_SOURCES] = { "sources", SM_TO(PULL_QUEUED) | SM_TO(PULL_ANSWERED) },
	[PULL_QUEUED] = { "queued", SM_TO(PULL_PULLING) },
	[PULL_PULLING] = { "pulling", SM_TO(PULL_QUEUED) | SM_TO(PULL_PAUSED) | SM_TO(PULL_SAVING) |
					      SM_TO(PULL_ANSWERED) },
	[PULL_PAUSED] = { "paused", SM_TO(PULL_QUEUED) },
	[PULL_SAVING] = { "saving", SM_TO(PULL_ANSWERED) },
	[PULL_ANSWERED] = { "answered", 0, .final = true },
};
static const struct sm_conf pull_conf = { "pull", pull_states, ARRAY_SIZE(pull_states) };

struct pull {
	struct images *images;
	struct list link;
	struct pod_image_request *request;
	uint64_t work_owner;
	struct arena a;
	struct image_ref ref;
	struct sm sm;
	bool stop; /* The request is canceled. Relaxed atomic, read by the job. */
	/* Reading pull secrets. */
	struct client_call call;
	size_t next_secret;
	struct image_auths auths;
	/* Of images_find_credentials, which ends after SOURCES; otherwise NULL. */
	struct image_auths *wanted;
	struct arena *wanted_arena;
	/* Which of them provide nothing, and why: for the message of a failure. */
	struct buf unused;
	struct image_sources_request sources;
	/* State of the worker's job. */
	struct image_puller *puller;
	struct loop_job job;
	struct loop_timer pause;
	struct image_pull pull;
	struct err *outage;        /* Of the endpoints, if the node shares images. */
	struct image_fetch *fetch; /* NULL: other nodes are not asked. */
	struct found found;
	struct err *error;
	/* Reports the result in a later loop iteration. */
	struct loop_post post;
	struct err *answer;
	const char *reason;
};

static void pull_free(struct pull *p)
{
	struct images *m = p->images;

	list_remove(&p->link);
	free(p->found.name);
	buf_deinit(&p->unused);
	buf_deinit(&p->pull.skipped);
	arena_deinit(&p->sources.arena);
	err_free(p->error);
	err_free(p->outage);
	/* The arena contains passwords. */
	arena_deinit(&p->a);
	free(p);
	images_resume_sweep(m);
	images_try_close(m);
}

static void report_result(struct loop_post *post)
{
	struct pull *p = container_of(post, struct pull, post);
	struct pod_image_request *r = p->request;
	struct err *e = p->answer;

	r->reason = p->reason;
	r->internal = NULL;
	r->done(r, e);
	/* The result refers to the arena, which is valid until `done` returns. */
	pull_free(p);
}

/* Reports the result later, since nothing is called back inside `ensure`. */
static void report_later(struct pull *p, const char *reason, struct err *e)
{
	sm_move(&p->sm, PULL_ANSWERED);
	p->reason = reason;
	p->answer = e;
	loop_post(p->images->config.loop, &p->post, report_result);
}

static void report_canceled(struct pull *p)
{
	report_later(p, "", err_new(ERR_CANCELED, "canceled"));
}

static bool has_key(const struct image *i, const char *key)
{
	for (size_t n = 0; key != NULL && n < i->key_count; n++)
		if (strcmp(i->keys[n], key) == 0)
			return true;
	return false;
}

static bool knows_login(const struct image *i, const struct image_auth *auth)
{
	char key[IMAGE_DIGEST_MAX];

	image_auth_key(auth, key);
	return has_key(i, key);
}

static void on_secret_saved(struct change *c)
{
	if (c->error != NULL)
		log_error("cannot save the list of images", LOG_ERR(c->error));
	err_free(c->error);
	free(c);
}

/* Without a pull, a Secret displaces no other key of the image. */
static void remember_secret(struct pull *p, struct image *i, const struct image_auth *auth)
{
	if (auth->secret == NULL || i->key_count == IMAGE_KEYS_MAX || has_key(i, auth->secret) ||
	    !knows_login(i, auth))
		return;
	image_allow(i, auth->secret);
	images_save(p->images, on_secret_saved, NULL);
}

/* by: the pull that has brought the image; NULL: it was there. */
static void report_present(struct pull *p, struct image *i, const struct pull *by)
{
	struct pod_image_request *r = p->request;

	for (size_t n = 0; n < p->auths.count; n++)
		remember_secret(p, i, &p->auths.items[n]);
	i->used_ms = loop_now_ms(p->images->config.loop);
	r->image_ref = p->ref.name;
	r->image_id = image_ref_with_digest(&p->a, &p->ref, i->digest);
	r->pulled = by != NULL;
	r->holder = by != NULL && by->fetch != NULL ? arena_strdup(&p->a, by->fetch->holder) : NULL;
	r->size_bytes = i->size;
	report_later(p, "", NULL);
}

/* ---- requests that wait for the same pull ---- */

static bool same_credentials(const struct image_auths *a, const struct image_auths *b)
{
	if (a->count != b->count)
		return false;
	for (size_t i = 0; i < a->count; i++) {
		if (strcmp(a->items[i].username, b->items[i].username) != 0 ||
		    strcmp(a->items[i].password, b->items[i].password) != 0)
			return false;
	}
	return true;
}

static bool same_pull(const struct pull *p, const struct pull *q)
{
	return p != q && p->wanted == NULL && q->wanted == NULL &&
	       strcmp(p->ref.name, q->ref.name) == 0 && same_credentials(&p->auths, &q->auths);
}

static bool can_be_joined(const struct pull *p)
{
	int state = sm_state(&p->sm);

	return state == PULL_SOURCES || state == PULL_QUEUED || state == PULL_PULLING ||
	       state == PULL_PAUSED || state == PULL_SAVING;
}

static void start_pull(struct pull *p);

/* kubelet's format for errors of containerd. */
static void report_failure(struct pull *p, const struct err *e)
{
	const char *name = p->ref.name;
	bool refused =
		e->code == ERR_UNAUTHORIZED || e->code == ERR_FORBIDDEN || e->code == ERR_NOT_FOUND;
	const char *hint =
		refused && p->unused.len > 0 ? arena_text(&p->a, buf_bytes(&p->unused)) : "";

	if (e->code == ERR_CANCELED)
		report_canceled(p);
	else
		report_later(
			p, "ErrImagePull",
			err_because(e->cause,
				    err_new(e->code, "failed to pull and unpack image \"%s\": %s%s",
					    name, e->message, hint)));
}

/* Gives the answer of p to all requests that joined it. If p was canceled, the next one starts its
 * own pull, as after an outage does one with another policy, which decides about other nodes. */
static void report_joined(struct pull *p, const struct err *e, struct image *i)
{
	struct images *m = p->images;
	bool canceled = e != NULL && e->code == ERR_CANCELED;

	LIST_FOR_SAFE(link, &m->pulls) {
		struct pull *q = container_of(link, struct pull, link);
		bool differs;

		if (sm_state(&q->sm) != PULL_JOINED || !same_pull(p, q))
			continue;
		differs = p->outage != NULL && strcmp(p->request->policy, q->request->policy) != 0;
		if ((canceled || differs) && !m->closing.has_begun && !q->stop)
			start_pull(q);
		else if (e != NULL)
			report_failure(q, e);
		else
			report_present(q, i, p);
	}
}

static void fail_pull(struct pull *p, struct err *cause)
{
	struct err *e = err_new(cause->code, "%s%s%s",
				p->outage != NULL ? p->outage->message : cause->message,
				arena_text(&p->a, buf_bytes(&p->pull.skipped)), p->sources.notes);

	if (p->outage != NULL) {
		scoped_err struct err *of_endpoints = e;

		e = err_new(cause->code, "%s; other nodes: %s", of_endpoints->message,
			    cause->message);
	}
	e = err_because(p->outage != NULL ? p->outage->cause : cause->cause, e);
	err_free(cause);
	log_info("cannot pull an image", LOG_STR("image", p->ref.name), LOG_ERR(e));
	report_failure(p, e);
	report_joined(p, e, NULL);
	err_free(e);
}

static void on_pull_saved(struct change *c)
{
	struct pull *p = c->data;
	struct images *m = c->images;
	struct image *i = image_index_find(&m->index, &p->ref);

	if (c->error != NULL)
		log_error("cannot save the list of images", LOG_ERR(c->error));
	err_free(c->error);
	free(c);
	if (i == NULL) {
		fail_pull(p, err_new(ERR_INTERNAL, "the image was removed again"));
		return;
	}
	report_present(p, i, p);
	report_joined(p, NULL, i);
}

/* ---- pulling ---- */

static struct err *download_image(struct pull *p)
{
	if (image_builtin_bit(p->ref.name) != 0)
		return image_builtin_make(p->ref.name, p->pull.dir, &p->stop, p->pull.digest,
					  p->pull.manifest);
	return p->fetch != NULL ? image_fetch_run(p->fetch, &p->pull) : image_pull_run(&p->pull);
}

static struct err *pull_and_install(struct pull *p)
{
	struct image_install install = { .dir = p->pull.dir,
					 .manifest = p->pull.manifest,
					 .keep_blobs = p->pull.shares,
					 .cancel = &p->stop };
	struct err *e;

	TRY(download_image(p));
	e = image_install(&install);
	if (e != NULL && e->code == ERR_NOT_FOUND) {
		/* Another pull has used up a blob that both need. */
		err_free(e);
		TRY(download_image(p));
		e = image_install(&install);
	}
	TRY(e);
	strcpy(p->found.like.digest, p->pull.digest);
	strcpy(p->found.like.manifest, p->pull.manifest);
	strcpy(p->found.like.config, install.config);
	p->found.like.size = install.size;
	p->found.like.from_node = p->fetch != NULL;
	return NULL;
}

static void pull_image(struct loop_job *job)
{
	struct pull *p = container_of(job, struct pull, job);

	p->error = pull_and_install(p);
}

/* True if one of the pod's credentials gives access. */
static bool has_access(const struct image *i, const struct image_auths *auths)
{
	for (size_t a = 0; a < auths->count; a++)
		if (knows_login(i, &auths->items[a]) || has_key(i, auths->items[a].secret))
			return true;
	return i->key_count == 0;
}

static void submit_pull(struct pull *p);
static void run_queued(struct images *m);

static struct err *ask_other_nodes(struct pull *p)
{
	const struct images *m = p->images;
	const struct pod_image_request *r = p->request;
	const char *digest = p->ref.digest[0] != '\0' ? p->ref.digest : p->pull.resolved;

	/* The admission plugin AlwaysPullImages relies on the registry's decision. */
	if (strcmp(r->policy, "Always") == 0)
		return err_new(ERR_UNAVAILABLE, "not asked with the pull policy Always");
	if (digest[0] == '\0' && p->sources.sharing != IMAGE_SHARING_ALL)
		return err_new(ERR_UNAVAILABLE, "not asked for a tag with share_images: digests");
	p->fetch = ARENA_NEW(&p->a, struct image_fetch);
	*p->fetch = (struct image_fetch){
		.master = arena_strdup(&p->a, m->config.find_master(m->ready_data)),
		.pki = arena_strdup(&p->a, m->config.keys->pki),
		.node = arena_strdup(&p->a, m->config.keys->name),
		.ns = metadata_namespace(&p->a, r->pod),
		.pod = metadata_name(&p->a, r->pod),
		.image = arena_strdup(&p->a, r->image),
		.digest = digest,
	};
	p->pull.stage = IMAGE_PULL_DOWNLOAD;
	submit_pull(p);
	return NULL;
}

static void record_grant(struct pull *p, struct image *image)
{
	const struct images *m = p->images;

	if (p->fetch != NULL)
		log_info("pulled an image from another node", LOG_STR("image", p->ref.name),
			 LOG_STR("digest", image->digest), LOG_STR("node", p->fetch->holder),
			 LOG_ERR(p->outage));
	if (p->pull.shares && p->pull.key[0] != '\0')
		image_add_grant(image, p->ref.name, p->pull.key,
				p->fetch != NULL ? p->fetch->confirmed_ms
						 : loop_wall_ms(m->config.loop));
}

static void on_pulled(struct loop_job *job)
{
	struct pull *p = container_of(job, struct pull, job);
	struct images *m = p->images;
	struct err *e = p->error;
	const struct image *known;
	struct image *image;
	char key[IMAGE_DIGEST_MAX];

	p->error = NULL;
	p->puller->registry = NULL;
	run_queued(m);
	if (p->pull.stage == IMAGE_PULL_MOVED) {
		err_free(e);
		p->pull.stage = IMAGE_PULL_DOWNLOAD;
		submit_pull(p);
		return;
	}
	if (e != NULL && p->pull.again_ms > 0) {
		log_info("a pull failed temporarily; continuing after a delay",
			 LOG_STR("image", p->ref.name), LOG_INT("pause_ms", p->pull.again_ms),
			 LOG_ERR(e));
		err_free(e);
		sm_move(&p->sm, PULL_PAUSED);
		loop_timer_start(&p->pause, p->stop ? 0 : (uint64_t)p->pull.again_ms);
		return;
	}
	if (e != NULL && p->outage == NULL && p->pull.shares && !p->pull.refused &&
	    image_failure_is_outage(e) && !p->stop) {
		p->outage = e;
		e = ask_other_nodes(p);
		if (e == NULL)
			return;
	}
	closing_release(&m->closing);
	if (e != NULL) {
		fail_pull(p, e);
		return;
	}
	m->built |= image_builtin_bit(p->ref.name);
	p->found.name = mem_strdup(p->ref.name);
	known = image_index_find_digest(&m->index, p->found.like.digest);
	image = images_adopt(m, &p->found);
	if (image != NULL && p->pull.used == NULL) {
		image_open_repository(image, &p->ref);
	} else if (image != NULL &&
		   (known == NULL || (image->key_count > 0 && !knows_login(image, p->pull.used)))) {
		image_auth_key(p->pull.used, key);
		image_allow(image, key);
		/* With a full list, the Secret would otherwise drop out after many new passwords. */
		if (p->pull.used->secret != NULL && !has_key(image, p->pull.used->secret))
			image_allow(image, p->pull.used->secret);
	}
	if (image != NULL)
		record_grant(p, image);
	sm_move(&p->sm, PULL_SAVING);
	images_save(m, on_pull_saved, p);
}

/* NULL: the pull must wait. The job of a canceled pull only cleans up, so it waits for no download. */
static struct image_puller *find_puller(const struct pull *p)
{
	const bool is_brief = p->pull.stage == IMAGE_PULL_CHECK || p->stop;
	struct image_puller *all = p->images->pullers[is_brief ? IMAGE_CHECKS : IMAGE_DOWNLOADS];
	size_t usable = IMAGE_PULLERS;

	for (size_t i = 0; i < IMAGE_PULLERS; i++)
		if (all[i].registry != NULL && strcmp(all[i].registry, p->ref.registry) == 0)
			usable = IMAGE_PULLERS_SHARED;
	for (size_t i = 0; i < usable; i++)
		if (all[i].registry == NULL)
			return &all[i];
	return NULL;
}

static void run_if_possible(struct pull *p)
{
	INHERITED_WORK(p->work_owner);

	p->puller = find_puller(p);
	if (p->puller == NULL)
		return;
	if (p->puller->worker == NULL)
		p->puller->worker = worker_new(p->images->config.loop, "pull");
	p->puller->registry = p->ref.registry;
	sm_move(&p->sm, PULL_PULLING);
	worker_submit(p->puller->worker, &p->job, pull_image, on_pulled);
}

static void run_queued(struct images *m)
{
	LIST_FOR(link, &m->pulls) {
		struct pull *p = container_of(link, struct pull, link);

		if (sm_state(&p->sm) == PULL_QUEUED)
			run_if_possible(p);
	}
}

static void submit_pull(struct pull *p)
{
	sm_move(&p->sm, PULL_QUEUED);
	run_if_possible(p);
}

static void on_delay_end(struct loop_timer *timer)
{
	submit_pull(container_of(timer, struct pull, pause));
}

static void copy_credentials(struct pull *p, const struct image_auths *from)
{
	for (size_t i = 0; i < from->count; i++) {
		struct image_auth auth = from->items[i];

		auth.username = arena_strdup(p->wanted_arena, auth.username);
		auth.password = arena_strdup(p->wanted_arena, auth.password);
		if (auth.secret != NULL)
			auth.secret = arena_strdup(p->wanted_arena, auth.secret);
		image_auths_append(p->wanted_arena, p->wanted, auth);
	}
}

/* Those of a mirror must not reach the registry. */
static void report_credentials(struct pull *p, const struct image_route *route)
{
	copy_credentials(p, &p->auths);
	copy_credentials(p, &route->auths);
	for (size_t i = 0; i < route->count; i++)
		if (route->endpoints[i].mirrored == NULL)
			copy_credentials(p, &route->endpoints[i].auths);
	report_later(p, "", NULL);
}

static void on_sources(struct image_sources_request *r, struct err *e)
{
	struct pull *p = container_of(r, struct pull, sources);
	struct images *m = p->images;
	const struct image *present = image_index_find(&m->index, &p->ref);

	if (e == NULL && p->stop)
		e = err_new(ERR_CANCELED, "canceled");
	if (e != NULL) {
		fail_pull(p, e);
		return;
	}
	if (p->wanted != NULL) {
		report_credentials(p, &r->route);
		return;
	}
	images_set_sharing(m, r->sharing);
	p->pull = (struct image_pull){
		.dir = m->config.dir,
		.ref = &p->ref,
		.auths = &p->auths,
		.route = &r->route,
		.shares = m->index.shares && image_builtin_bit(p->ref.name) == 0,
		.present = present == NULL ? NULL : arena_strdup(&p->a, present->digest),
		.stage = present == NULL ? IMAGE_PULL_DOWNLOAD : IMAGE_PULL_CHECK,
		.cancel = &p->stop
	};
	closing_hold(&m->closing);
	loop_timer_init(&p->pause, m->config.loop, on_delay_end);
	submit_pull(p);
}

static void start_pull(struct pull *p)
{
	LIST_FOR(link, &p->images->pulls) {
		const struct pull *q = container_of(link, struct pull, link);

		if (can_be_joined(q) && same_pull(p, q)) {
			sm_move(&p->sm, PULL_JOINED);
			return;
		}
	}
	sm_move(&p->sm, PULL_SOURCES);
	p->sources = (struct image_sources_request){ .ref = &p->ref, .done = on_sources };
	image_sources_find(p->images->sources, &p->sources);
}

static void refuse_to_pull(struct pull *p, const char *why)
{
	report_later(
		p, "ErrImageNeverPull",
		err_new(ERR_NOT_FOUND, "Container image \"%s\" is %s", p->request->image, why));
}

static struct image *find_current(struct pull *p)
{
	if ((image_builtin_bit(p->ref.name) & ~p->images->built) != 0)
		return NULL;
	return image_index_find(&p->images->index, &p->ref);
}

/* Continues when all credentials of the pod are known. */
static void decide_with_secrets(struct pull *p)
{
	struct pod_image_request *r = p->request;
	struct image *i = find_current(p);

	if (p->wanted != NULL) {
		start_pull(p);
	} else if (i != NULL && strcmp(r->policy, "Always") != 0 && has_access(i, &p->auths)) {
		report_present(p, i, NULL);
	} else if (strcmp(r->policy, "Never") == 0) {
		refuse_to_pull(p, "present with pull policy of Never but does not have the proper "
				  "credentials to access the image");
	} else {
		if (r->on_pulling != NULL)
			r->on_pulling(r);
		start_pull(p);
	}
}

static void read_next_secret(struct pull *p);

static void on_secret(struct client_call *call, const struct client_answer *got)
{
	struct pull *p = container_of(call, struct pull, call);
	const char *why = "cannot be read";
	struct bytes body;

	closing_release(&p->images->closing);
	/* As in kubelet, the pull is tried without a Secret that is missing. */
	if (known_object(p->images->known, &call->target, got, &body)) {
		struct value *secret = ARENA_NEW(&p->a, struct value);
		struct type type;
		struct err *e;

		body.data = arena_dup(&p->a, body.data, body.len);
		e = codec_storage_read(&p->a, body, &type, secret);
		if (e == NULL)
			why = image_auths_add(&p->a, secret, &p->ref, &p->auths);
		err_free(e);
	} else if (got->err->code == ERR_NOT_FOUND) {
		why = "does not exist";
	}
	if (why != NULL && p->unused.len < UNUSED_BYTES_MAX)
		buf_printf(&p->unused, "; the pull secret \"%.253s\" %s", call->target.name, why);
	if (p->stop || p->images->closing.has_begun)
		report_canceled(p);
	else
		read_next_secret(p);
}

static void read_next_secret(struct pull *p)
{
	const struct value *pod = p->request->pod;
	const struct value *list = value_path(pod, "spec.imagePullSecrets");
	const struct value *item = value_at(list, p->next_secret);

	/* The API accepts empty names, and charts produce them. */
	while (item != NULL && value_get_bytes(item, "name").len == 0)
		item = value_at(list, ++p->next_secret);
	if (item == NULL) {
		decide_with_secrets(p);
		return;
	}
	p->next_secret++;
	p->call = (struct client_call){
		.verb = "get",
		.target = { .group = "",
			    .version = "v1",
			    .resource = "secrets",
			    .ns = metadata_namespace(&p->a, pod),
			    .name = value_get_cstr(&p->a, item, "name"),
			    .subresource = "" },
		.done = on_secret,
	};
	p->call.timeout_ms = known_timeout_ms(p->images->known, &p->call.target);
	closing_hold(&p->images->closing);
	client_call(p->images->config.client, &p->call);
}

static void check_policy(struct pull *p)
{
	struct pod_image_request *r = p->request;
	struct image *i = find_current(p);

	if (p->wanted == NULL && i != NULL &&
	    (image_is_provided_as(i, p->ref.name) ||
	     (strcmp(r->policy, "Always") != 0 && image_is_open_as(i, &p->ref)))) {
		report_present(p, i, NULL);
	} else if (r->only_present) {
		refuse_to_pull(p, "not present");
	} else if (p->wanted == NULL && i == NULL && strcmp(r->policy, "Never") == 0) {
		refuse_to_pull(p, "not present with pull policy of Never");
	} else {
		sm_move(&p->sm, PULL_SECRETS);
		read_next_secret(p);
	}
}

static void on_start(struct loop_post *post)
{
	struct pull *p = container_of(post, struct pull, post);

	if (p->stop || p->images->closing.has_begun)
		report_canceled(p);
	else if (p->images->imported && !p->images->collecting)
		check_policy(p);
	else
		sm_move(&p->sm, PULL_HELD);
}

void images_run_held(struct images *m)
{
	LIST_FOR_SAFE(link, &m->pulls) {
		struct pull *p = container_of(link, struct pull, link);

		if (sm_state(&p->sm) != PULL_HELD)
			continue;
		sm_move(&p->sm, PULL_STARTING);
		loop_post(m->config.loop, &p->post, on_start);
	}
}

void images_ensure(struct pod_images *base, struct pod_image_request *r)
{
	struct images *m = images_of(base);
	struct pull *p = NEW(struct pull);
	struct err *e;

	p->images = m;
	p->request = r;
	p->work_owner = work_owner_current();
	r->internal = p;
	sm_init(&p->sm, &pull_conf, PULL_STARTING);
	arena_init(&p->a, 4096);
	list_push_back(&m->pulls, &p->link);
	e = image_ref_parse(&p->a, r->image, &p->ref);
	if (e != NULL) {
		p->ref.name = "";
		report_later(
			p, "InvalidImageName",
			err_new(ERR_BAD_REQUEST,
				"Failed to apply default image tag \"%s\": couldn't parse image "
				"name \"%s\": %s",
				r->image, r->image, e->message));
		err_free(e);
		return;
	}
	loop_post(m->config.loop, &p->post, on_start);
}

void images_find_credentials(struct pod_images *i, struct pod_image_request *r, struct arena *a,
			     struct image_auths *ret)
{
	struct pull *p;

	images_ensure(i, r);
	p = r->internal;
	p->wanted = ret;
	p->wanted_arena = a;
}

static void cancel_pull(struct pull *p)
{
	__atomic_store_n(&p->stop, true, __ATOMIC_RELAXED);
	switch (sm_state(&p->sm)) {
	case PULL_HELD:
	case PULL_JOINED:
		report_canceled(p);
		break;
	case PULL_SOURCES:
		image_sources_cancel(&p->sources);
		break;
	case PULL_QUEUED:
		run_if_possible(p);
		break;
	case PULL_PAUSED:
		loop_timer_start(&p->pause, 0); /* The job then sees `stop`. */
		break;
	default: /* The operation in progress ends first. */
		break;
	}
}

/* Reports CANCELED when the request's running operation has ended. */
void images_cancel(struct pod_images *base, struct pod_image_request *r)
{
	if (r->internal != NULL)
		cancel_pull(r->internal);
}

void images_cancel_all(struct images *m)
{
	LIST_FOR_SAFE(link, &m->pulls) {
		cancel_pull(container_of(link, struct pull, link));
	}
}
