/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: binds scheduled pods, many at the same time.
 *
 *   VOLUMES    write the volumes or selected nodes of the pod's claims
 *   CLAIMS     wait for bound claims and for devices (10 minutes at most), and status writes of the pod
 *   BINDING    POST pods/<name>/binding
 *   VERIFYING  no response: read the pod; its resources stay reserved meanwhile
 *   PAUSED     the read failed: repeat it after a second
 *
 *   VOLUMES --> CLAIMS --> BINDING --> ENDED
 *                            | ^         ^
 *                            v '         |
 *                        VERIFYING <-> PAUSED
 *
 * If the pod is deleted, the binding ends when its call has ended. After a failure the assumption
 * is reverted and the pod returns to the queue.
 *
 * A provisioner may take minutes, or never finish. Therefore a binding that waits for claims gives
 * up its slot, so that it does not delay other pods, and takes one again when they are bound.
 */
#define LOG_COMPONENT "sched"
#include "sched/sched_impl.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "base/log.h"
#include "base/sm.h"
#include "sched/devices/claiming.h"
#include "sched/plugins/volume_binding.h"

#define CLAIMS_MS        UINT64_C(600 * 1000) /* volumeBinding bindTimeoutSeconds. */
#define PRE_BIND         "PreBind plugin \"VolumeBinding\""
#define PRE_BIND_DEVICES "PreBind plugin \"DynamicResources\""
#define PAUSE_MS         UINT64_C(1000)

enum state { VOLUMES, CLAIMS, BINDING, VERIFYING, PAUSED, ENDED };
static const struct sm_state states[] = {
	[VOLUMES] = { "volumes", SM_TO(CLAIMS) | SM_TO(ENDED) | SM_TO(VOLUMES), false },
	[CLAIMS] = { "claims", SM_TO(BINDING) | SM_TO(ENDED), false },
	[BINDING] = { "binding", SM_TO(VERIFYING) | SM_TO(ENDED), false },
	[VERIFYING] = { "verifying", SM_TO(PAUSED) | SM_TO(ENDED), false },
	[PAUSED] = { "paused", SM_TO(VERIFYING) | SM_TO(ENDED), false },
	[ENDED] = { "ended", 0, true },
};
static const struct sm_conf conf = { "binding", states, ARRAY_SIZE(states) };

struct choice {
	char *claim; /* Its key. */
	char *volume;
	bool shared;      /* The binding of another pod writes it. */
	int64_t revision; /* Of the volume, or else the claim: the precondition of the write. */
	bool shown;       /* The object has shown the choice. */
};

struct binding {
	struct sm sm;
	struct sched *sched;
	struct list link;
	struct write write;
	bool writing;
	bool is_parked; /* Does not count as a binding in progress. */
	struct clock_timer timer;
	char *key, *uid, *node;
	struct choice *choices;
	uint32_t choice_count, written;
	struct claiming *claiming; /* NULL if the pod needs no devices. */
	/* The last response. */
	bool unknown, fenced;
	int status;
	char *error;       /* NULL after success. */
	uint64_t begin_us; /* Of the attempt. */
	uint32_t attempt;  /* Its number, */
	uint64_t first_ms; /* and the begin of the first one. */
};

static void continue_binding(struct binding *b);

/* Returns the current version of the pod, or NULL if it was deleted or replaced. */
static struct pod *find_pod(const struct binding *b)
{
	struct pod *p = sched_cache_pod(&b->sched->cache, BYTES_STR(b->key));

	return p != NULL && bytes_eq_str(p->uid, b->uid) ? p : NULL;
}

static struct promise *promise_of(const struct binding *b, const struct choice *c)
{
	return map_get(&b->sched->cache.promised_claims, BYTES_STR(c->claim));
}

static void binding_free(struct binding *b)
{
	clock_timer_stop(&b->timer);
	list_remove(&b->link);
	b->sched->binding_count -= !b->is_parked;
	for (uint32_t i = 0; i < b->choice_count; i++) {
		struct promise *promise = promise_of(b, &b->choices[i]);

		promise->abandoned |= !b->choices[i].shared;
		b->sched->bindings_due |= promise->refs > 1;
		sched_cache_release_promise(&b->sched->cache, promise->claim_key);
		free(b->choices[i].claim);
		free(b->choices[i].volume);
	}
	sched_claiming_abandon(b->claiming);
	free(b->choices);
	free(b->key);
	free(b->uid);
	free(b->node);
	free(b->error);
	sched_write_deinit(&b->write);
	free(b);
}

/* ---- results ---- */

static void end_binding(struct binding *b)
{
	sm_move(&b->sm, ENDED);
	sched_wake(b->sched);
	binding_free(b);
}

static void end_bound(struct binding *b)
{
	struct sched *s = b->sched;
	struct pod *p = find_pod(b);

	s->bound++;
	sched_measure_attempt(s, SCHED_BOUND, b->begin_us);
	sched_measure_pod(s, b->attempt, b->first_ms);
	if (p != NULL) {
		scoped_free char *message = mem_printf("Successfully assigned %s/%s to %s",
						       p->ns->text, p->name, b->node);

		sched_queue_remove(&s->queue, p);
		sched_emit(s, p, EVENT_NORMAL, "Scheduled", "Binding", message);
	}
	end_binding(b);
}

static void end_failed(struct binding *b, const char *plugin, const char *why)
{
	struct sched *s = b->sched;
	struct pod *p = find_pod(b);

	log_warn("cannot bind a pod", LOG_STR("pod", b->key), LOG_STR("node", b->node),
		 LOG_STR("err", why));
	if (p != NULL && p->assumed) {
		scoped_free char *message = mem_printf("running %s: %s", plugin, why);
		const struct event gone = { .kind = EVENT_POD_GONE, .pod = p };

		sched_cache_forget(&s->cache, p);
		sched_measure_attempt(s, SCHED_ERROR, b->begin_us);
		sched_failed(s, p, b->fenced || b->status == 404 ? NULL : message);
		/* The resources are free again. */
		sched_queue_event(&s->queue, &gone, clock_now_ms(s->clock));
	}
	end_binding(b);
}

/* ---- writes ---- */

static void on_answer(struct write *w, const struct client_answer *answer)
{
	struct binding *b = container_of(w, struct binding, write);

	b->writing = false;
	b->status = answer->status;
	b->unknown = sched_answer_unknown(answer);
	b->fenced = answer->err != NULL && answer->err->code == ERR_CONFLICT && answer->status == 0;
	free(b->error);
	b->error = answer->err == NULL ? NULL : mem_strdup(answer->err->message);
	if (sm_state(&b->sm) == VERIFYING && answer->err == NULL) {
		scoped_arena a = { 0 };
		struct type type;
		struct value tree;
		struct err *e;

		arena_init(&a, 0);
		e = codec_storage_read(&a, answer->body, &type, &tree);
		if (e == NULL)
			sched_follow_pod_put(&b->sched->follow, &tree, answer->revision);
		err_free(e);
	}
	continue_binding(b);
}

static void begin_write(struct binding *b)
{
	buf_reset(&b->write.body);
	b->write.done = on_answer;
	b->writing = true;
}

static void write_volume(struct binding *b, const struct choice *choice)
{
	const struct object *claim =
		sched_objects_get(&b->sched->cache.objects, OBJECT_CLAIM, BYTES_STR(choice->claim));
	struct buf *body = &b->write.body;
	struct client_target t = {
		.group = "",
		.version = "v1",
		.resource = choice->volume != NULL ? "persistentvolumes" : "persistentvolumeclaims",
		.ns = "",
		.name = choice->volume,
		.subresource = "",
	};

	begin_write(b);
	/* The volume may have got another claim since the decision, or the claim a volume. */
	buf_printf(body, "{\"metadata\":{\"resourceVersion\":\"%lld\",\"annotations\":{",
		   (long long)choice->revision);
	if (choice->volume != NULL) {
		buf_add_str(body, "\"pv.kubernetes.io/bound-by-controller\":\"yes\"}},"
				  "\"spec\":{\"claimRef\":{\"kind\":\"PersistentVolumeClaim\","
				  "\"apiVersion\":\"v1\","
				  "\"namespace\":");
		json_write_string(body, sched_symbol_bytes(claim->ns));
		buf_add_str(body, ",\"name\":");
		json_write_string(body, BYTES_STR(claim->name));
		buf_add_str(body, ",\"uid\":");
		json_write_string(body, claim->claim.uid);
		buf_add_str(body, "}}}");
	} else {
		t.ns = claim->ns->text;
		t.name = claim->name;
		buf_add_str(body, "\"volume.kubernetes.io/selected-node\":");
		json_write_string(body, BYTES_STR(b->node));
		buf_add_str(body, "}}}");
	}
	sched_write_patch(&b->write, b->sched, t, PATCH_MERGE);
}

static void write_binding(struct binding *b, const struct pod *p)
{
	struct buf *body = &b->write.body;

	begin_write(b);
	buf_printf(body,
		   "{\"kind\":\"Binding\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"%s\","
		   "\"namespace\":\"%s\","
		   "\"uid\":\"%s\"},\"target\":{\"kind\":\"Node\",\"name\":\"%s\"}}",
		   p->name, p->ns->text, b->uid, b->node);
	sched_write_create(&b->write, b->sched, p->ns->text, p->name, "binding");
}

/* ---- state machine ---- */

static const struct object *find_claim(const struct binding *b, const struct choice *c)
{
	return sched_objects_get(&b->sched->cache.objects, OBJECT_CLAIM, BYTES_STR(c->claim));
}

static const struct object *find_volume(const struct binding *b, struct bytes name)
{
	return sched_objects_get(&b->sched->cache.objects, OBJECT_VOLUME, name);
}

static bool claims_exist(const struct binding *b)
{
	for (uint32_t i = 0; i < b->choice_count; i++) {
		if (find_claim(b, &b->choices[i]) == NULL)
			return false;
	}
	return true;
}

/* All claims of the pod are bound, and their volumes are known. The claims must exist. */
static bool all_claims_bound(const struct binding *b)
{
	for (uint32_t i = 0; i < b->choice_count; i++) {
		const struct claim *x = &find_claim(b, &b->choices[i])->claim;

		if (!x->bound_completely || !x->has_phase_bound ||
		    find_volume(b, x->volume) == NULL)
			return false;
	}
	return true;
}

/* Do the objects show the choice? The claim must exist. */
static bool is_shown(const struct binding *b, const struct choice *c)
{
	const struct object *claim = find_claim(b, c), *volume;

	if (c->volume == NULL)
		return bytes_eq_str(claim->claim.selected_node, b->node);
	volume = find_volume(b, BYTES_STR(c->volume));
	return volume != NULL && bytes_eq(volume->volume.claim_key, claim->key) &&
	       volume->volume.claim_uid.len > 0;
}

/* Returns why the pod cannot get its volumes on its node any more, or NULL (checkBindings). */
static const char *find_volume_problem(struct binding *b)
{
	const struct node_info *n = sched_cache_node(&b->sched->cache, BYTES_STR(b->node));

	if (!claims_exist(b))
		return "binding volumes: a claim was deleted";
	if (n == NULL || n->node == NULL)
		return "binding volumes: the node was deleted";
	for (uint32_t i = 0; i < b->choice_count; i++) {
		struct choice *c = &b->choices[i];
		const struct claim *claim = &find_claim(b, c)->claim;
		const struct object *volume = find_volume(b, claim->volume);
		bool shown = claim->volume.len > 0 || is_shown(b, c);

		if (!shown && c->shared && promise_of(b, c)->abandoned)
			return "binding volumes: the binding of another pod with the same claim "
			       "has failed";
		if (volume != NULL && !sched_volume_is_accessible(volume, n->node))
			return "binding volumes: the node affinity of a volume doesn't match the "
			       "node";
		/* A provisioner that cannot use the node withdraws the claim's selected node. */
		if (c->shown && !shown)
			return c->volume != NULL
				       ? "binding volumes: the claimRef of a volume was reset"
				       : "binding volumes: provisioning failed, the selected node "
					 "of a claim was reset";
		c->shown |= shown;
	}
	return NULL;
}

static void tick_volumes(struct binding *b)
{
	if (b->error != NULL) {
		end_failed(b, PRE_BIND, b->error);
		return;
	}
	if (!claims_exist(b)) {
		end_failed(b, PRE_BIND, "a claim was deleted");
		return;
	}
	while (b->written < b->choice_count) {
		const struct choice *c = &b->choices[b->written++];

		if (c->shared || is_shown(b, c))
			continue;
		write_volume(b, c);
		return;
	}
	sm_move(&b->sm, CLAIMS);
	if (b->choice_count > 0 || b->claiming != NULL)
		clock_timer_start(&b->timer, CLAIMS_MS);
	continue_binding(b);
}

static void park_binding(struct binding *b)
{
	if (b->is_parked)
		return;
	b->is_parked = true;
	b->sched->binding_count--;
	sched_wake(b->sched);
}

/* Returns false if there is no free slot. The end of another binding schedules the next attempt. */
static bool take_slot(struct binding *b)
{
	struct sched *s = b->sched;

	if (!b->is_parked)
		return true;
	if (!sched_may_write(s)) {
		s->bindings_due = true;
		return false;
	}
	b->is_parked = false;
	s->binding_count++;
	return true;
}

/* Otherwise the binding waits, or has ended. */
static bool has_devices(struct binding *b, const struct pod *p)
{
	const char *problem;

	if (b->claiming == NULL || sched_claiming_is_ready(b->claiming, p, &problem))
		return true;
	if (problem == NULL && clock_timer_active(&b->timer))
		park_binding(b);
	else
		end_failed(b, PRE_BIND_DEVICES,
			   problem != NULL ? problem : "device binding timeout");
	return false;
}

static void tick_claims(struct binding *b)
{
	struct pod *p = find_pod(b);
	const char *problem;

	if (p == NULL || !p->assumed) {
		end_binding(b);
		return;
	}
	problem = b->choice_count == 0 ? NULL : find_volume_problem(b);
	if (problem == NULL && !all_claims_bound(b)) {
		if (clock_timer_active(&b->timer)) {
			park_binding(b);
			return;
		}
		problem = "binding volumes: context deadline exceeded";
	}
	if (problem != NULL) {
		end_failed(b, PRE_BIND, problem);
		return;
	}
	if (!has_devices(b, p) || !sched_status_settled(b->sched, b->key) || !take_slot(b))
		return;
	clock_timer_stop(&b->timer);
	sm_move(&b->sm, BINDING);
	write_binding(b, p);
}

static void tick_binding(struct binding *b)
{
	if (b->unknown) {
		struct pod *p = find_pod(b);

		if (p == NULL || p->node_name != NULL || b->sched->closing.has_begun) {
			end_binding(b);
			return;
		}
		sm_move(&b->sm, VERIFYING);
		begin_write(b);
		sched_write_get(&b->write, b->sched, p->ns->text, p->name);
	} else if (b->error != NULL) {
		end_failed(b, "Bind plugin \"DefaultBinder\"", b->error);
	} else {
		end_bound(b);
	}
}

static void tick_verifying(struct binding *b)
{
	struct pod *p = find_pod(b);

	if (b->error != NULL && b->status != 404 && !b->sched->closing.has_begun) {
		sm_move(&b->sm, PAUSED);
		clock_timer_start(&b->timer, PAUSE_MS);
	} else if (p != NULL && p->node_name != NULL) {
		end_bound(b);
	} else {
		end_failed(b, "Bind plugin \"DefaultBinder\"", "the pod was not bound");
	}
}

static void tick_paused(struct binding *b)
{
	struct pod *p = find_pod(b);

	if (p == NULL || p->node_name != NULL) {
		end_binding(b);
		return;
	}
	if (clock_timer_active(&b->timer))
		return;
	sm_move(&b->sm, VERIFYING);
	begin_write(b);
	sched_write_get(&b->write, b->sched, p->ns->text, p->name);
}

static void continue_binding(struct binding *b)
{
	if (b->writing)
		return;
	switch (sm_state(&b->sm)) {
	case VOLUMES:
		tick_volumes(b);
		break;
	case CLAIMS:
		tick_claims(b);
		break;
	case BINDING:
		tick_binding(b);
		break;
	case VERIFYING:
		tick_verifying(b);
		break;
	case PAUSED:
		tick_paused(b);
		break;
	default:
		break;
	}
}

static void on_timer(struct clock_timer *timer)
{
	continue_binding(container_of(timer, struct binding, timer));
}

void sched_binding_start(struct sched *s, struct pod *p, const struct decision *d)
{
	const struct bytes none = BYTES("", 0);
	struct binding *b = NEW(struct binding);

	b->sched = s;
	b->write.term = s->term;
	b->begin_us = s->attempt_us;
	b->attempt = p->queued->attempts;
	b->first_ms = p->queued->first_ms;
	sm_init(&b->sm, &conf, VOLUMES);
	clock_timer_init(&b->timer, s->clock, on_timer);
	list_push_back(&s->bindings, &b->link);
	s->binding_count++;
	b->key = mem_text(p->key);
	b->uid = mem_text(p->uid);
	b->node = mem_strdup(d->node->name->text);
	/*
	 * NominatedNodeNameForExpectation (KEP-5278): published if the binding takes more than one
	 * call.
	 */
	if (d->volume_count > 0)
		sched_status_write(s, p, NULL, NULL, b->node);
	if (d->claim_count > 0)
		b->claiming = sched_claiming_start(s, p, d);
	b->choice_count = d->volume_count;
	b->choices = mem_zalloc(d->volume_count * sizeof(*b->choices));
	for (uint32_t i = 0; i < d->volume_count; i++) {
		const struct volume_choice *v = &d->volumes[i];

		b->choices[i] = (struct choice){
			.claim = mem_text(v->claim->key),
			.volume = v->volume == NULL ? NULL : mem_strdup(v->volume->name),
			.revision = v->volume == NULL ? v->claim->revision : v->volume->revision,
			.shared = v->volume == NULL ? !sched_cache_promise(&s->cache, v->claim->key,
									   none, BYTES_STR(b->node))
						    : !sched_cache_promise(&s->cache, v->claim->key,
									   v->volume->key, none),
		};
	}
	continue_binding(b);
}

void sched_bindings_continue(struct sched *s)
{
	if (!s->bindings_due)
		return;
	s->bindings_due = false;
	sched_claimings_continue(s);
	LIST_FOR_SAFE(l, &s->bindings) {
		struct binding *b = container_of(l, struct binding, link);

		if (sm_state(&b->sm) == CLAIMS)
			continue_binding(b);
	}
}

bool sched_binding_cancel(struct sched *s, const struct pod *p)
{
	LIST_FOR(l, &s->bindings) {
		struct binding *b = container_of(l, struct binding, link);

		if (b->is_parked && bytes_eq_str(p->uid, b->uid)) {
			end_failed(b, PRE_BIND, "preempted by DefaultPreemption");
			return true;
		}
	}
	return false;
}

void sched_bindings_stop(struct sched *s)
{
	LIST_FOR_SAFE(l, &s->bindings) {
		struct binding *b = container_of(l, struct binding, link);

		if (sm_state(&b->sm) == CLAIMS)
			end_failed(b, PRE_BIND, "no longer the leader");
	}
}

void sched_bindings_free(struct sched *s)
{
	LIST_FOR_SAFE(l, &s->bindings) {
		struct binding *b = container_of(l, struct binding, link);

		ASSERT(!b->writing);
		binding_free(b);
	}
}
