/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: what one pod holds.
 *
 *   ACQUIRING: CPUs, devices of plugins, claims -> READY -> RELEASING: claims -> freed
 *   SAVED -> READY if the sandbox still exists, otherwise ACQUIRING: after a reboot, plugins and
 *   drivers have to set up their devices again
 *
 * Each step is derived from the record, and a changed record is on the disk before the next step,
 * so an agent can be killed at any point. [fields: unchecked]
 */
#include <unistd.h>

#define LOG_COMPONENT "devices"
#include "agent/pod/devices/devices_impl.h"
#include "agent/pod/pod.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "base/backoff.h"
#include "base/crash/owner.h"
#include "base/os/file.h"
#include "base/log.h"
#include "base/os/directory.h"

#define RETRY_MS         UINT64_C(1000)
#define RETRY_MS_MAX     UINT64_C(15000)
#define RECORD_BYTES_MAX ((size_t)64 * 1024 * 1024)

static const struct sm_state states[] = {
	[HOLDER_SAVED] = { "saved", SM_TO(HOLDER_ACQUIRING) | SM_TO(HOLDER_READY) |
					    SM_TO(HOLDER_RELEASING) },
	[HOLDER_ACQUIRING] = { "acquiring", SM_TO(HOLDER_READY) | SM_TO(HOLDER_RELEASING) },
	[HOLDER_READY] = { "ready", SM_TO(HOLDER_RELEASING) },
	[HOLDER_RELEASING] = { "releasing", 0, .final = true },
};
static const struct sm_conf machine = { "devices", states, ARRAY_SIZE(states) };

static void on_retry(struct loop_timer *timer)
{
	devices_tick_soon(container_of(timer, struct holder, retry)->d);
}

static struct holder *holder_new(struct devices *d, struct bytes uid, const struct value *record,
				 enum holder_state state)
{
	struct holder *h = NEW(struct holder);

	h->d = d;
	h->uid = mem_text(uid);
	h->record = value_copy_deep(&h->arena, record);
	sm_init(&h->sm, &machine, (int)state);
	loop_timer_init(&h->retry, d->config.loop, on_retry);
	list_push_back(&d->holders, &h->link);
	return h;
}

void holder_free(struct holder *h)
{
	list_remove(&h->link);
	loop_timer_stop(&h->retry);
	arena_deinit(&h->arena);
	arena_deinit(&h->pod_arena);
	arena_deinit(&h->scratch);
	free(h->pre_starts);
	free(h->uid);
	free(h);
}

struct holder *holder_find(const struct devices *d, struct bytes uid)
{
	LIST_FOR(l, &d->holders) {
		if (bytes_eq_str(uid, HOLDER_OF(l)->uid))
			return HOLDER_OF(l);
	}
	return NULL;
}

char *holder_text(struct holder *h, const struct value *object, const char *key)
{
	return value_get_cstr(&h->scratch, object, key);
}

/* ---- Operations ---- */

void holder_begin(struct holder *h)
{
	h->busy = true;
	closing_hold(&h->d->closing);
}

bool holder_end(struct holder *h)
{
	h->busy = false;
	h->item = NULL;
	return devices_end_operation(h->d) && h->d->pods != NULL;
}

void holder_call(struct holder *h, struct value *item, const ProtobufCMessage *request)
{
	holder_begin(h);
	h->item = item;
	csi_call_start(h->d->config.loop, &h->d->calls, &h->call, request);
}

void holder_wait(struct holder *h, const char *reason, struct err *e)
{
	if (h->retry_ms == 0)
		log_warn("an operation on the devices of a pod failed, retrying",
			 LOG_STR("uid", h->uid), LOG_ERR(e));
	agent_pods_warn(h->d->pods, h->uid, reason, e->message);
	err_free(e);
	h->retry_ms = backoff_next(h->retry_ms, RETRY_MS, RETRY_MS_MAX);
	loop_timer_start(&h->retry, h->retry_ms);
}

void holder_reject(struct holder *h, const char *reason, struct err *e)
{
	scoped_free char *message = mem_printf("Allocate failed due to %.900s", e->message);

	if (h->has_sandbox) {
		holder_wait(h, "FailedAllocate", e);
		return;
	}
	agent_pods_reject(h->d->pods, h->uid, reason, message);
	err_free(e);
	holder_release(h);
}

/* ---- Checkpoints ---- */

static char *checkpoint_path(const struct holder *h)
{
	return mem_printf("%s/%s.json", h->d->config.dir, h->uid);
}

void holder_changed(struct holder *h)
{
	struct arena old = h->arena;

	arena_init(&h->arena, 0);
	h->record = value_copy_deep(&h->arena, &h->record);
	arena_deinit(&old);
	h->unsaved = true;
	devices_tick_soon(h->d);
}

static void run_save(struct loop_job *job)
{
	struct holder *h = container_of(job, struct holder, job);
	scoped_free char *path = checkpoint_path(h);

	h->job_err = dir_make(h->d->config.dir, 0700);
	if (h->job_err == NULL)
		h->job_err = file_replace_durably(path, h->job_text, 0600);
}

static void on_saved(struct loop_job *job)
{
	struct holder *h = container_of(job, struct holder, job);

	/* A full disk must not keep pods from being deleted. */
	h->unsaved = h->job_err != NULL && sm_state(&h->sm) != HOLDER_RELEASING;
	if (holder_end(h) && h->unsaved)
		holder_wait(h, "FailedAllocate", h->job_err);
	else
		err_free(h->job_err);
}

static void save_record(struct holder *h)
{
	scoped_buf text = { 0 };

	json_write(&text, &h->record);
	h->job_text = BYTES(arena_dup(&h->scratch, text.data, text.len), text.len);
	holder_begin(h);
	loop_job_submit(h->d->config.loop, &h->job, run_save, on_saved);
}

static bool is_list_of_objects(const struct value *list)
{
	for (size_t i = 0; value_at(list, i) != NULL; i++)
		if (value_item(list, i)->type != VALUE_OBJECT)
			return false;
	return list != NULL && list->type == VALUE_LIST;
}

static struct err *load_holder(struct devices *d, const char *file, struct bytes uid)
{
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };
	struct value record;

	TRY(file_read(arena_printf(&a, "%s/%s", d->config.dir, file), RECORD_BYTES_MAX, &text));
	TRY(json_parse(&a, buf_bytes(&text), &record));
	json_numbers(&record);
	if (!is_list_of_objects(value_get(&record, "devices")) ||
	    !is_list_of_objects(value_get(&record, "claims")))
		return err_new(ERR_CORRUPT, "not a checkpoint");
	holder_new(d, uid, &record, HOLDER_SAVED);
	return NULL;
}

void holders_load(struct devices *d)
{
	scoped_dir *dir = opendir(d->config.dir);

	DIR_FOR(entry, dir) {
		const size_t len = strcspn(entry->d_name, ".");
		scoped_err struct err *e = NULL;

		if (strcmp(entry->d_name + len, ".json") == 0)
			e = load_holder(d, entry->d_name, BYTES(entry->d_name, len));
		if (e != NULL)
			log_error("cannot read which devices a pod has",
				  LOG_STR("file", entry->d_name), LOG_ERR(e));
	}
}

/* ---- States ---- */

static void remove_from_items(struct value *list, const char *key)
{
	for (size_t i = 0; i < value_count(list); i++)
		value_remove(value_at(list, i), key);
}

static void resume_holder(struct holder *h, bool has_sandbox)
{
	if (has_sandbox && value_true(value_get(&h->record, "ready"))) {
		sm_move(&h->sm, HOLDER_READY);
		return;
	}
	sm_move(&h->sm, HOLDER_ACQUIRING);
	remove_from_items(value_get(&h->record, "devices"), "allocation");
	remove_from_items(value_get(&h->record, "claims"), "devices");
	value_remove(&h->record, "cpus");
}

/* NULL: the pod needs nothing. */
static struct holder *add_holder(struct devices *d, const struct value *pod, bool has_sandbox)
{
	scoped_arena a = { 0 };
	struct value record = value_object(), devices = allocate_plan(d, &a, pod);

	if (value_count(&devices) == 0 && requests_claim_count(pod) == 0 &&
	    (has_sandbox || !cpusets_are_wanted(d, pod)))
		return NULL;
	value_set_str(&a, &record, "namespace", metadata_namespace(&a, pod));
	value_set(&a, &record, "ready", value_bool(has_sandbox));
	value_set(&a, &record, "devices", devices);
	value_set(&a, &record, "claims", value_list());
	if (has_sandbox) /* It has started before the CPU policy, and keeps the shared CPUs. */
		value_set(&a, &record, "cpus", value_object());
	return holder_new(d, metadata_uid_bytes(pod), &record, HOLDER_ACQUIRING);
}

bool holder_acquire(struct devices *d, const struct value *pod, bool has_sandbox)
{
	struct holder *h =
		holder_find(d, metadata_uid_bytes(pod)) ?: add_holder(d, pod, has_sandbox);

	if (h == NULL)
		return true;
	h->work_owner = work_owner_current();
	h->has_sandbox = has_sandbox;
	if (sm_state(&h->sm) == HOLDER_SAVED)
		resume_holder(h, has_sandbox);
	if (sm_state(&h->sm) == HOLDER_ACQUIRING) {
		arena_reset(&h->pod_arena);
		h->pod = value_copy_deep(&h->pod_arena, pod);
		devices_tick_soon(d);
	}
	return sm_state(&h->sm) == HOLDER_READY;
}

void holder_release(struct holder *h)
{
	if (sm_state(&h->sm) == HOLDER_RELEASING)
		return;
	h->work_owner = work_owner_current();
	sm_move(&h->sm, HOLDER_RELEASING);
	cpusets_update_soon(h->d);
	h->retry_ms = 0;
	devices_retry(h->d);
}

static void finish_acquiring(struct holder *h)
{
	if (!value_true(value_get(&h->record, "ready"))) {
		value_set(&h->scratch, &h->record, "ready", value_bool(true));
		holder_changed(h);
		return;
	}
	sm_move(&h->sm, HOLDER_READY);
	h->retry_ms = 0;
	h->pod = value_null();
	arena_reset(&h->pod_arena);
	agent_pods_wake(h->d->pods, h->uid);
}

static void finish_releasing(struct holder *h)
{
	scoped_free char *path = checkpoint_path(h);

	unlink(path);
	agent_pods_wake(h->d->pods, h->uid);
	devices_retry(h->d);
	holder_free(h);
}

void holder_tick(struct holder *h)
{
	INHERITED_WORK(h->work_owner);

	if (h->busy || loop_timer_active(&h->retry))
		return;
	arena_reset(&h->scratch);
	if (h->unsaved) {
		save_record(h);
		return;
	}
	switch (sm_state(&h->sm)) {
	case HOLDER_ACQUIRING:
		if (cpusets_acquire(h) && allocate_acquire(h) && claims_acquire(h))
			finish_acquiring(h);
		break;
	case HOLDER_READY:
		allocate_pre_start(h);
		break;
	case HOLDER_RELEASING:
		if (claims_release(h))
			finish_releasing(h);
		break;
	default:
		break;
	}
}
