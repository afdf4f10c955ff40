/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the record of a pod and its JSON encoding. See the header. [fields: unchecked]
 */
#include "agent/pod/record.h"
#include "api/machinery/codec/json.h"
#include "base/limits.h"

void record_set(char **field, const char *text)
{
	char *copy = text != NULL ? mem_strdup(text) : NULL;

	free(*field);
	*field = copy;
}

void container_end_clear(struct container_end *e)
{
	free(e->reason);
	free(e->message);
	*e = (struct container_end){ 0 };
}

static void container_deinit(struct pod_container *c)
{
	free(c->name);
	free(c->spec_image);
	free(c->image);
	free(c->image_id);
	free(c->stop_signal);
	free(c->resources);
	free(c->limits);
	free(c->user);
	free(c->waiting_reason);
	free(c->waiting_message);
	container_end_clear(&c->end);
	container_end_clear(&c->last);
}

void pod_record_deinit(struct pod_record *r)
{
	for (size_t i = 0; i < r->count; i++)
		container_deinit(&r->containers[i]);
	free(r->containers);
	free(r->fail_reason);
	free(r->fail_message);
	free(r->declared_phase);
	free(r->allocated);
	free(r->resources);
	free(r->limits);
	free(r->resize_reason);
	free(r->resize_message);
	free(r->resize_error);
	*r = (struct pod_record){ 0 };
}

struct pod_container *pod_record_find(const struct pod_record *r, const char *name)
{
	for (size_t i = 0; i < r->count; i++)
		if (strcmp(r->containers[i].name, name) == 0)
			return &r->containers[i];
	return NULL;
}

static const struct {
	const char *list;
	enum container_kind kind;
} lists[] = {
	{ "initContainers", CONTAINER_INIT },
	{ "containers", CONTAINER_APP },
	{ "ephemeralContainers", CONTAINER_EPHEMERAL },
};

static size_t count_containers(const struct value *spec, size_t list)
{
	size_t count = value_count(value_get(spec, lists[list].list));

	/* The others are limited by admission, which does not see these. */
	return lists[list].kind == CONTAINER_EPHEMERAL
		       ? min(count, (size_t)LIMIT_POD_EPHEMERAL_CONTAINERS)
		       : count;
}

/* Moves a container out of `old`. The search begins where it usually is. */
static void take_container(struct pod_container *old, size_t count, size_t usual, struct bytes name,
			   struct pod_container *ret)
{
	for (size_t i = 0; i < count; i++) {
		struct pod_container *c = &old[(usual + i) % count];

		if (c->name != NULL && bytes_eq_str(name, c->name)) {
			*ret = *c;
			*c = (struct pod_container){ 0 };
			return;
		}
	}
}

void pod_record_update(struct pod_record *r, const struct value *pod)
{
	const struct value *spec = value_get(pod, "spec");
	struct pod_container *old = r->containers;
	size_t old_count = r->count, n = 0;
	size_t total = 0;

	for (size_t l = 0; l < ARRAY_SIZE(lists); l++)
		total += count_containers(spec, l);
	/* Containers are never removed from a pod's spec; only ephemeral ones are added. */
	r->containers = mem_zalloc((total + 1) * sizeof(struct pod_container));
	for (size_t l = 0; l < ARRAY_SIZE(lists); l++) {
		const struct value *list = value_get(spec, lists[l].list);

		for (size_t i = 0; i < count_containers(spec, l); i++) {
			const struct value *c = value_at(list, i);
			struct bytes name = value_get_bytes(c, "name");
			struct pod_container *to = &r->containers[n];

			take_container(old, old_count, n++, name, to);
			if (to->name == NULL)
				to->name = mem_text(name);
			to->kind = lists[l].kind;
			to->spec = c;
			to->sidecar = lists[l].kind == CONTAINER_INIT &&
				      value_is(value_get(c, "restartPolicy"), "Always");
		}
	}
	for (size_t k = 0; k < old_count; k++)
		container_deinit(&old[k]);
	free(old);
	r->count = n;
}

void pod_container_rerun(struct pod_container *c)
{
	if (!c->end.exists)
		return;
	container_end_clear(&c->last);
	c->last = c->end;
	c->end = (struct container_end){ 0 };
	c->started_ms = 0;
	c->phase = CONTAINER_NONE;
}

void pod_record_reinitialize(struct pod_record *r)
{
	r->initialized = false;
	r->restarted_all = false;
	for (size_t i = 0; i < r->count; i++)
		if (r->containers[i].kind == CONTAINER_INIT && !r->containers[i].sidecar)
			pod_container_rerun(&r->containers[i]);
}

void pod_container_reset(struct pod_container *c)
{
	static const char reason[] = "RestartingAllContainers",
			  message[] = "The container is removed because RestartAllContainers in "
				      "place";

	if (c->id[0] == '\0')
		return;
	container_end_clear(&c->end);
	container_end_clear(&c->last);
	c->last.exists = true;
	c->last.exit_code = 137;
	record_set(&c->last.reason, reason);
	record_set(&c->last.message, message);
	record_set(&c->waiting_reason, reason);
	record_set(&c->waiting_message, message);
	c->id[0] = '\0';
	c->restart_count++;
	c->started_ms = 0;
	c->phase = CONTAINER_NONE;
}

/* ---- JSON ---- */

static void write_int(struct arena *a, struct value *o, const char *key, int64_t n)
{
	if (n != 0)
		value_set(a, o, key, value_int(n));
}

static void write_end(struct arena *a, struct value *o, const char *key,
		      const struct container_end *e)
{
	struct value *v;

	if (!e->exists)
		return;
	v = value_set(a, o, key, value_object());
	value_reserve(a, v, 8);
	write_int(a, v, "exitCode", e->exit_code);
	value_set_nonempty(a, v, "reason", e->reason);
	value_set_nonempty(a, v, "message", e->message);
	write_int(a, v, "started", e->started_ms);
	write_int(a, v, "finished", e->finished_ms);
	value_set_nonempty(a, v, "id", e->id);
}

static void write_container(struct arena *a, struct value *o, const struct pod_container *c)
{
	value_reserve(a, o, 24);
	value_set_nonempty(a, o, "name", c->name);
	value_set_nonempty(a, o, "id", c->id);
	/* Also saved while the next instance is being prepared, since the agent may end before it
	 * exists. */
	write_int(a, o, "exited", c->end.exists);
	write_int(a, o, "restartCount", c->restart_count);
	write_int(a, o, "created", c->created_ms);
	write_int(a, o, "started", c->started_ms);
	value_set_nonempty(a, o, "imageWish", c->spec_image);
	value_set_nonempty(a, o, "image", c->image);
	value_set_nonempty(a, o, "imageID", c->image_id);
	value_set_nonempty(a, o, "stopSignal", c->stop_signal);
	value_set_nonempty(a, o, "resources", c->resources);
	value_set_nonempty(a, o, "limits", c->limits);
	value_set_nonempty(a, o, "user", c->user);
	write_int(a, o, "postStarted", c->post_started);
	write_int(a, o, "isStarted", c->started);
	write_int(a, o, "isReady", c->ready);
	write_int(a, o, "mustRestart", c->must_restart);
	write_end(a, o, "end", &c->end);
	write_end(a, o, "last", &c->last);
	value_set_nonempty(a, o, "waitingReason", c->waiting_reason);
	value_set_nonempty(a, o, "waitingMessage", c->waiting_message);
	write_int(a, o, "crashDelay", c->crash_delay_ms);
	write_int(a, o, "crashUpdated", c->crash_updated_ms);
}

void pod_record_save(struct arena *a, const struct pod_record *r, struct buf *out)
{
	struct value root = value_object();
	struct value *list;

	value_reserve(a, &root, 16);
	write_int(a, &root, "start", r->start_ms);
	write_int(a, &root, "initialized", r->initialized);
	write_int(a, &root, "sandboxesLost", r->sandboxes_lost);
	write_int(a, &root, "restartAll", r->restart_all);
	write_int(a, &root, "anew", r->restarted_all);
	write_int(a, &root, "rejected", r->failure == POD_FAILURE_REJECTED);
	write_int(a, &root, "disrupted", r->failure == POD_FAILURE_DISRUPTED);
	write_int(a, &root, "terminating", pod_is_deleted(r));
	value_set_nonempty(a, &root, "failReason", r->fail_reason);
	value_set_nonempty(a, &root, "failMessage", r->fail_message);
	value_set_nonempty(a, &root, "declaredPhase", r->declared_phase);
	value_set_nonempty(a, &root, "allocated", r->allocated);
	value_set_nonempty(a, &root, "limits", r->limits);
	write_int(a, &root, "resizing", r->resizing);
	list = value_set(a, &root, "ips", value_list());
	for (int i = 0; i < r->ip_count; i++)
		value_append(a, list, value_str(r->ips[i]));
	list = value_set(a, &root, "containers", value_list());
	value_reserve(a, list, r->count);
	for (size_t i = 0; i < r->count; i++)
		write_container(a, value_append(a, list, value_object()), &r->containers[i]);
	json_write(out, &root);
}

static int64_t read_int(const struct value *o, const char *key)
{
	return value_integer(value_get(o, key));
}

static void read_str(const struct value *o, const char *key, char **field)
{
	struct bytes b = value_get_bytes(o, key);

	free(*field);
	*field = b.len > 0 ? mem_text(b) : NULL;
}

static void read_id(const struct value *o, const char *key, char id[CONTAINER_ID_LEN + 1])
{
	struct bytes b = value_get_bytes(o, key);
	size_t len = min(b.len, CONTAINER_ID_LEN);

	if (len > 0)
		memcpy(id, b.data, len);
	id[len] = '\0';
}

static void read_end(const struct value *o, const char *key, struct container_end *e)
{
	const struct value *v = value_get(o, key);

	container_end_clear(e);
	if (v == NULL)
		return;
	e->exists = true;
	e->exit_code = (int)read_int(v, "exitCode");
	read_str(v, "reason", &e->reason);
	read_str(v, "message", &e->message);
	e->started_ms = read_int(v, "started");
	e->finished_ms = read_int(v, "finished");
	read_id(v, "id", e->id);
}

static void read_container(const struct value *o, struct pod_container *c)
{
	read_id(o, "id", c->id);
	c->restart_count = (int)read_int(o, "restartCount");
	c->created_ms = read_int(o, "created");
	c->started_ms = read_int(o, "started");
	read_str(o, "imageWish", &c->spec_image);
	read_str(o, "image", &c->image);
	read_str(o, "imageID", &c->image_id);
	read_str(o, "stopSignal", &c->stop_signal);
	read_str(o, "resources", &c->resources);
	read_str(o, "limits", &c->limits);
	read_str(o, "user", &c->user);
	c->post_started = read_int(o, "postStarted") != 0;
	c->started = read_int(o, "isStarted") != 0;
	c->ready = read_int(o, "isReady") != 0;
	c->must_restart = read_int(o, "mustRestart") != 0;
	read_end(o, "end", &c->end);
	read_end(o, "last", &c->last);
	read_str(o, "waitingReason", &c->waiting_reason);
	read_str(o, "waitingMessage", &c->waiting_message);
	c->crash_delay_ms = read_int(o, "crashDelay");
	c->crash_updated_ms = read_int(o, "crashUpdated");
	c->phase = c->id[0] == '\0'             ? CONTAINER_NONE
		   : read_int(o, "exited") != 0 ? CONTAINER_EXITED
						: CONTAINER_RUNNING;
}

struct err *pod_record_load(struct pod_record *r, struct bytes text)
{
	scoped_arena a = { 0 };
	struct value root;
	const struct value *list;
	scoped_err struct err *e = NULL;

	e = json_parse(&a, text, &root);
	if (e != NULL || value_get(&root, "containers") == NULL)
		return err_new(ERR_CORRUPT, "the record of a pod is damaged");
	json_numbers(&root);
	r->start_ms = read_int(&root, "start");
	r->initialized = read_int(&root, "initialized") != 0;
	r->sandboxes_lost = (uint32_t)read_int(&root, "sandboxesLost");
	r->restart_all = read_int(&root, "restartAll") != 0;
	r->restarted_all = read_int(&root, "anew") != 0;
	r->failure = read_int(&root, "rejected") != 0    ? POD_FAILURE_REJECTED
		     : read_int(&root, "disrupted") != 0 ? POD_FAILURE_DISRUPTED
							 : POD_FAILURE_OWN;
	r->stage = read_int(&root, "terminating") != 0 ? POD_STAGE_TERMINATING : POD_STAGE_ACTIVE;
	read_str(&root, "failReason", &r->fail_reason);
	read_str(&root, "failMessage", &r->fail_message);
	read_str(&root, "declaredPhase", &r->declared_phase);
	read_str(&root, "allocated", &r->allocated);
	read_str(&root, "limits", &r->limits);
	r->resizing = read_int(&root, "resizing") != 0;
	list = value_get(&root, "ips");
	r->ip_count = (int)min(value_count(list), POD_IPS_MAX);
	for (int i = 0; i < r->ip_count; i++) {
		struct bytes ip = value_bytes(value_at(list, (size_t)i));

		memcpy(r->ips[i], ip.data, min(ip.len, sizeof(r->ips[i]) - 1));
		r->ips[i][min(ip.len, sizeof(r->ips[i]) - 1)] = '\0';
	}
	list = value_get(&root, "containers");
	VALUE_FOR(o, list) {
		struct pod_container *c = pod_record_find(r, value_get_cstr(&a, o, "name"));

		if (c != NULL)
			read_container(o, c);
	}
	return NULL;
}
