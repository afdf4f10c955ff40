/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: see csi_expand.h. The decisions are in csi_resize.c. */
#include "agent/storage/csi/csi_expand.h"

#include "agent/storage/csi/csi_mounts.h"
#include "agent/storage/csi/csi_resize.h"
#include "api/machinery/codec/json.h"

static void finish_expansion(struct csi_expand *x, struct err *e)
{
	if (x->body.len > 0)
		explicit_bzero(x->body.data, x->body.len);
	buf_deinit(&x->body);
	arena_deinit(&x->arena);
	x->done(x, e);
}

static void fail_expansion(struct csi_expand *x, const char *what, const struct err *e)
{
	finish_expansion(x, err_new(e->code,
				    "MountVolume.NodeExpandVolume failed for volume "
				    "\"%s\" : %s: %s",
				    x->volume->name, what, e->message));
}

/* ---- API calls ---- */

static void call_api(struct csi_expand *x, const char *verb, const struct client_target *target,
		     void (*done)(struct client_call *call, const struct client_answer *answer))
{
	x->api = (struct client_call){ .verb = verb,
				       .target = *target,
				       .content_type = CLIENT_MERGE_PATCH,
				       .body = buf_bytes(&x->body),
				       .done = done };
	client_call(x->client, &x->api);
}

static struct client_target target_of(struct csi_expand *x, const char *resource,
				      const struct value *ref)
{
	return (struct client_target){ .group = "",
				       .version = "v1",
				       .resource = resource,
				       .ns = value_get_cstr(&x->arena, ref, "namespace"),
				       .name = value_get_cstr(&x->arena, ref, "name"),
				       .subresource = "" };
}

static void patch_status(struct csi_expand *x, struct value patch,
			 void (*done)(struct client_call *call, const struct client_answer *answer))
{
	struct client_target target =
		target_of(x, "persistentvolumeclaims", value_get(x->spec, "claimRef"));

	target.subresource = "status";
	buf_reset(&x->body);
	json_write(&x->body, &patch);
	call_api(x, "patch", &target, done);
}

/* ---- the call ---- */

/* The size counts only once the claim shows it, so that a failed report is repeated. */
static void complete_expansion(struct csi_expand *x)
{
	x->size = csi_resize_read(&x->object, "spec.capacity.storage");
	finish_expansion(x, NULL);
}

static void on_reported(struct client_call *call, const struct client_answer *answer)
{
	struct csi_expand *x = container_of(call, struct csi_expand, api);
	struct err *e = x->error;

	x->error = NULL;
	if (e != NULL)
		finish_expansion(x, e);
	else if (answer->err != NULL)
		fail_expansion(x, "cannot update the status of the claim", answer->err);
	else
		complete_expansion(x);
}

/* The claim shows why, unless its resizer sets no statuses or another call may succeed. */
static void end_failure(struct csi_expand *x, const struct err *e)
{
	struct quantity requested = csi_resize_read(&x->claim, "spec.resources.requests.storage");
	struct quantity wanted = csi_resize_read(&x->object, "spec.capacity.storage");
	/* The user has requested another size since: the resizer has to continue with that. */
	bool replaced = x->failed && quantity_cmp(&requested, &wanted) != 0;

	x->is_refused = e->code == ERR_PRECONDITION;
	x->failed = csi_error_is_final(e);
	if (x->is_refused || !x->failed || x->decision != CSI_RESIZE_FIRST) {
		fail_expansion(x, "NodeExpandVolume", e);
		return;
	}
	x->error = err_new(e->code, "MountVolume.NodeExpandVolume failed for volume \"%s\" : %s",
			   x->volume->name, e->message);
	patch_status(x,
		     csi_resize_failed(&x->arena, &x->claim, e->message,
				       replaced || csi_error_is_infeasible(e),
				       loop_wall_ms(x->loop)),
		     on_reported);
}

static void end_call(struct csi_expand *x, const struct err *e)
{
	if (e != NULL) {
		end_failure(x, e);
		return;
	}
	x->expanded = true;
	x->failed = false;
	if (x->decision == CSI_RESIZE_ANOTHER)
		complete_expansion(x);
	else
		patch_status(x, csi_resize_finished(&x->arena, &x->claim, x->capacity),
			     on_reported);
}

static void on_expanded(struct csi_call *call, struct bytes answer, const struct err *e)
{
	(void)answer;
	end_call(container_of(call, struct csi_expand, call), e);
}

static void run_grow(struct loop_job *job)
{
	struct csi_expand *x = container_of(job, struct csi_expand, job);

	x->error = x->grow(x);
}

static void on_grown(struct loop_job *job)
{
	struct csi_expand *x = container_of(job, struct csi_expand, job);
	scoped_err struct err *e = x->error;

	x->error = NULL;
	worker_free(x->worker);
	end_call(x, e);
}

static void begin_grow(struct csi_expand *x)
{
	x->worker = worker_new(x->loop, "expand");
	worker_submit(x->worker, &x->job, run_grow, on_grown);
}

static void call_driver(struct csi_expand *x)
{
	static struct err gone = ERR_STATIC(ERR_UNAVAILABLE, "the driver is not registered");
	const struct csi_driver *d = csi_plugins_find(x->all->config.plugins, x->volume->driver);
	Csi__V1__NodeExpandVolumeRequest r = CSI__V1__NODE_EXPAND_VOLUME_REQUEST__INIT;
	Csi__V1__CapacityRange range = CSI__V1__CAPACITY_RANGE__INIT;
	struct quantity wanted = csi_resize_read(&x->object, "spec.capacity.storage");
	struct arena *a = &x->arena;

	if (d == NULL || x->all->stopping) {
		fail_expansion(x, "NodeExpandVolume", &gone);
		return;
	}
	range.required_bytes = quantity_value(&wanted);
	r.volume_id = (char *)x->volume->handle;
	r.volume_path = (char *)x->path;
	r.capacity_range = &range;
	if (x->volume->staged)
		r.staging_target_path =
			(char *)csi_volume_staging(a, x->all->config.kubelet, x->volume);
	r.volume_capability = csi_capability(
		a, value_get(x->spec, "accessModes"), value_get(x->spec, "mountOptions"),
		value_cstr(a, value_path(x->spec, "csi.fsType")), x->volume, d->abilities, -1);
	r.secrets = x->secrets.items;
	r.n_secrets = x->secrets.count;
	x->call = (struct csi_call){ .socket = arena_strdup(a, d->socket),
				     .method = "/csi.v1.Node/NodeExpandVolume",
				     .done = on_expanded };
	csi_call_start(x->all->config.loop, &x->all->running, &x->call, &r.base);
}

static void expand_now(struct csi_expand *x)
{
	if (x->all != NULL)
		call_driver(x);
	else if (x->grow != NULL)
		begin_grow(x);
	else
		end_call(x, NULL);
}

/* ---- what it needs ---- */

static void on_begun(struct client_call *call, const struct client_answer *answer)
{
	struct csi_expand *x = container_of(call, struct csi_expand, api);

	if (answer->err != NULL)
		fail_expansion(x, "cannot update the status of the claim", answer->err);
	else
		expand_now(x);
}

static void begin_call(struct csi_expand *x)
{
	if (x->decision == CSI_RESIZE_FIRST)
		patch_status(x, csi_resize_begun(&x->arena), on_begun);
	else
		expand_now(x);
}

static void on_secret(struct client_call *call, const struct client_answer *answer)
{
	struct csi_expand *x = container_of(call, struct csi_expand, api);
	struct value secret;
	struct err *e = client_answer_read(&x->arena, answer, &secret);

	if (e != NULL) {
		fail_expansion(x, "cannot read the secret", e);
		err_free(e);
		return;
	}
	x->secrets = csi_entries_of(&x->arena, value_get(&secret, "data"));
	begin_call(x);
}

static void on_volume(struct client_call *call, const struct client_answer *answer)
{
	struct csi_expand *x = container_of(call, struct csi_expand, api);
	const struct value *secret = value_path(x->spec, "csi.nodeExpandSecretRef");
	struct err *e = client_answer_read(&x->arena, answer, &x->object);
	struct client_target target;
	struct quantity wanted;

	if (e != NULL) {
		fail_expansion(x, "cannot read the PersistentVolume", e);
		err_free(e);
		return;
	}
	x->capacity = value_path(&x->object, "spec.capacity.storage");
	wanted = csi_resize_read(&x->object, "spec.capacity.storage");
	x->decision = (int)csi_resize_decide(&x->claim, &wanted, &x->size);
	if (x->decision == CSI_RESIZE_NONE) {
		finish_expansion(x, NULL);
	} else if (!value_empty(value_get(secret, "name"))) {
		target = target_of(x, "secrets", secret);
		buf_reset(&x->body);
		call_api(x, "get", &target, on_secret);
	} else {
		begin_call(x);
	}
}

/* Most claims show that nothing is to be done, and their PersistentVolume is not read. */
static bool may_need_expansion(const struct csi_expand *x)
{
	struct quantity shown = csi_resize_read(&x->claim, "status.capacity.storage");
	struct quantity requested = csi_resize_read(&x->claim, "spec.resources.requests.storage");

	return quantity_cmp(&shown, &x->size) > 0 || quantity_cmp(&requested, &x->size) > 0 ||
	       !value_empty(value_path(&x->claim, "status.allocatedResourceStatuses.storage"));
}

static void on_claim(struct client_call *call, const struct client_answer *answer)
{
	struct csi_expand *x = container_of(call, struct csi_expand, api);
	struct err *e = client_answer_read(&x->arena, answer, &x->claim);
	struct client_target target = { .group = "",
					.version = "v1",
					.resource = "persistentvolumes",
					.ns = "",
					.name = x->volume->name,
					.subresource = "" };

	if (e != NULL) {
		fail_expansion(x, "cannot read the claim", e);
		err_free(e);
		return;
	}
	if (x->size.nano == 0)
		x->size = csi_resize_read(&x->claim, "status.capacity.storage");
	x->is_requested = may_need_expansion(x);
	if (!x->is_requested) {
		finish_expansion(x, NULL);
		return;
	}
	call_api(x, "get", &target, on_volume);
}

static void begin_expansion(struct loop *loop, struct client *client, struct csi_expand *x)
{
	const struct value *ref = value_get(x->spec, "claimRef");
	struct client_target target;

	x->loop = loop;
	x->client = client;
	x->is_requested = x->expanded = x->is_refused = false;
	x->secrets = (struct csi_entries){ 0 };
	x->error = NULL;
	arena_init(&x->arena, 4096);
	target = target_of(x, "persistentvolumeclaims", ref);
	call_api(x, "get", &target, on_claim);
}

void csi_expand_begin(struct csi_mounts *m, struct csi_expand *x)
{
	x->all = m;
	begin_expansion(m->config.loop, m->config.client, x);
}

void csi_expand_begin_local(struct loop *loop, struct client *client, struct csi_expand *x,
			    struct err *(*grow)(struct csi_expand *x))
{
	x->all = NULL;
	x->grow = grow;
	begin_expansion(loop, client, x);
}
