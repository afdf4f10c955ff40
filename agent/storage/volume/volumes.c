/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the volumes of all pods of the node.
 *
 *   IDLE --setup--> SOURCES (until all objects are known) --> CALLS (tokens, claims) --> FILES
 *    ^                                                                                (job) |
 *    '---------------------- answer all waiting requests <----------------------------------'
 *
 * Changes of mounted objects, tokens due for renewal and requests during a run cause another run.
 * If a run fails, existing files stay. Teardown waits for the current run, then unmounts and
 * removes.
 */
#include "agent/storage/volume/volumes_impl.h"

#define LOG_COMPONENT "volume"
#include "agent/storage/san/san.h"
#include "agent/storage/volume/flex/flex.h"
#include "agent/storage/volume/kubelet_paths.h"
#include "agent/storage/volume/volume_host.h"
#include "api/machinery/metadata.h"
#include "base/crash/owner.h"
#include "base/log.h"

#define TOKEN_CHECK_MS  UINT64_C(60000) /* Timers do not notice a jump of the wall clock. */
#define UPDATE_RETRY_MS (60 * 1000)     /* As often as kubelet updates files. */

#define SOURCES_WAIT_MS 30000
#define EXPANSION_MS    15000 /* How often the claims of local volumes are read. */

static const struct sm_state pod_states[] = {
	[POD_IDLE] = { "idle", SM_TO(POD_SOURCES) | SM_TO(POD_FILES), false },
	[POD_SOURCES] = { "sources", SM_TO(POD_CALLS) | SM_TO(POD_IDLE), false },
	[POD_CALLS] = { "calls", SM_TO(POD_FILES) | SM_TO(POD_IDLE), false },
	[POD_FILES] = { "files", SM_TO(POD_IDLE), false },
};
static const struct sm_conf pod_conf = { "volumes", pod_states, ARRAY_SIZE(pod_states) };

struct waiting {
	struct list link;
	struct pod_volumes_request *request;
};

static void pod_tick(struct volume_pod *p);
static void end_run(struct volume_pod *p, struct err *e);

static void try_close(struct volumes *v);

/* ---- Requests ---- */

static void answer_all(struct list *waiting, const struct err *e)
{
	struct list *link;

	while ((link = list_pop_front(waiting)) != NULL) {
		struct waiting *w = container_of(link, struct waiting, link);
		struct pod_volumes_request *r = w->request;

		free(w);
		r->done(r, err_copy(e));
	}
}

/* ---- Sources ---- */

static void on_source(struct source_user *user)
{
	struct volume_pod *p = container_of(user, struct source_link, user)->pod;
	INHERITED_WORK(p->work_owner);

	if (sm_state(&p->sm) == POD_SOURCES) {
		pod_tick(p);
	} else if (p->live) {
		p->again = true;
		pod_tick(p);
	}
}

static void on_certificates(void *data, bool is_issued, const struct err *e)
{
	struct volume_pod *p = data;
	INHERITED_WORK(p->work_owner);
	struct volumes *v = p->all;

	if (e != NULL && v->config.on_warning != NULL)
		v->config.on_warning(v->config.data, p->uid, "FailedPodCertificate", e->message);
	p->again |= is_issued && sm_state(&p->sm) != POD_SOURCES;
	pod_tick(p);
	try_close(v);
}

static void plan_certificates(struct volume_pod *p)
{
	struct volumes *v = p->all;

	/* RSA keys would occupy the pool for seconds. */
	if (v->key_worker == NULL)
		v->key_worker = worker_new(v->config.loop, "keys");
	if (p->certificates == NULL)
		p->certificates = volume_certificates_new(
			&(struct volume_certificates_config){ .client = &v->shared.client,
							      .loop = v->config.loop,
							      .worker = v->key_worker,
							      .node = &v->node,
							      .on_progress = on_certificates,
							      .data = p },
			&p->pod);
	volume_certificates_plan(p->certificates, &p->plan);
}

static void detach_sources(struct volume_pod *p)
{
	for (size_t i = 0; i < p->plan.source_count && p->sources != NULL; i++)
		source_detach(&p->all->sources, &p->sources[i].user);
	free(p->sources);
	p->sources = NULL;
}

static void attach_sources(struct volume_pod *p)
{
	p->sources = mem_zalloc(max(p->plan.source_count, 1) * sizeof(*p->sources));
	for (size_t i = 0; i < p->plan.source_count; i++) {
		struct source_link *l = &p->sources[i];

		l->pod = p;
		l->source = p->plan.sources[i];
		l->user.on_change = on_source;
		source_attach(&p->all->sources, l->source.kind,
			      l->source.kind == SOURCE_TRUST_BUNDLES ? "" : p->ns, l->source.name,
			      &l->user);
	}
}

static const struct source_link *find_missing_source(const struct volume_pod *p)
{
	for (size_t i = 0; i < p->plan.source_count; i++) {
		if (!source_synced(&p->sources[i].user))
			return &p->sources[i];
	}
	return NULL;
}

static void on_timeout(struct loop_timer *t)
{
	struct volume_pod *p = container_of(t, struct volume_pod, timeout);
	const struct source_link *l = find_missing_source(p);

	/* A signer that does not answer must not hold up the other volumes. */
	volume_certificates_end_wait(p->certificates);
	if (l != NULL && sm_state(&p->sm) == POD_SOURCES)
		end_run(p, err_new(ERR_TIMEOUT,
				   "MountVolume.SetUp failed for volume \"%s\" : failed to sync %s "
				   "cache: timed out waiting for the condition",
				   volume_plan_user(&p->plan, &l->source),
				   source_kind_name(l->source.kind)));
	else
		pod_tick(p);
}

/* ---- Runs ---- */

static void free_job_output(struct volume_pod *p)
{
	for (size_t i = 0; i < p->plan.source_count && p->objects != NULL; i++)
		blob_unref(p->objects[i]);
	p->objects = NULL;
	p->files = NULL;
	p->group_warning = NULL;
	err_free(p->kubelet_error);
	p->kubelet_error = NULL;
	arena_reset(&p->work);
}

static void on_files_written(struct loop_job *job)
{
	struct volume_pod *p = container_of(job, struct volume_pod, job);
	const struct volumes_config *config = &p->all->config;
	struct err *e = p->error;

	mount_gate_leave(&p->pass, e);
	if (p->group_warning != NULL && config->on_warning != NULL)
		config->on_warning(config->data, p->uid, "AlreadyMountedVolume", p->group_warning);
	if (p->kubelet_error != NULL && config->on_warning != NULL)
		config->on_warning(config->data, p->uid, "FailedKubeletPaths",
				   p->kubelet_error->message);
	if (p->worker != NULL)
		worker_free(p->worker);
	p->worker = NULL;
	p->error = NULL;
	end_run(p, e);
}

static struct err *enter_gate(struct volume_pod *p)
{
	const char **paths = arena_zalloc(&p->work, (2 * p->plan.count + 1) * sizeof(*paths));
	size_t count = 0;

	for (size_t i = 0; i < p->plan.count; i++) {
		const struct volume *v = &p->plan.volumes[i];

		if (!volume_claims_will_mount(p->claims, v->name))
			continue;
		paths[count++] = arena_printf(&p->work, "%s/%s", p->dir, v->dir);
		if (p->kubelet_dir != NULL)
			paths[count++] = volume_files_kubelet_path(p, v);
	}
	return count == 0 ? NULL : mount_gate_enter(p->all->config.gate, p->uid, paths, &p->pass);
}

static void on_calls(void *data, struct err *e)
{
	struct volume_pod *p = data;
	INHERITED_WORK(p->work_owner);

	if (e != NULL) {
		end_run(p, e);
		return;
	}
	if (volume_tokens_busy(p->tokens) || volume_claims_busy(p->claims))
		return;
	e = volume_files_make(p);
	if (e == NULL)
		e = enter_gate(p);
	if (e != NULL) {
		end_run(p, e);
		return;
	}
	sm_move(&p->sm, POD_FILES);
	p->wall_ms = loop_wall_ms(p->all->config.loop);
	/* A thread of its own, so that a server that does not answer delays only this pod. */
	if (volume_claims_are_slow(p->claims)) {
		p->worker = worker_new(p->all->config.loop, "mount");
		worker_submit(p->worker, &p->job, volume_files_write, on_files_written);
		return;
	}
	loop_job_submit(p->all->config.loop, &p->job, volume_files_write, on_files_written);
}

static void pod_free(struct volume_pod *p)
{
	detach_sources(p);
	loop_timer_stop(&p->timeout);
	loop_timer_stop(&p->renewal);
	loop_timer_stop(&p->token_check);
	loop_timer_stop(&p->expansion);
	volume_tokens_free(p->tokens);
	volume_certificates_free(p->certificates);
	volume_claims_free(p->claims);
	arena_deinit(&p->work);
	arena_deinit(&p->arena);
	map_remove(&p->all->pods, BYTES_STR(p->uid));
	free(p->uid);
	free(p->ns);
	free(p->name);
	free(p->dir);
	free(p->kubelet_dir);
	free(p);
}

/* Ends a run and takes ownership of e. After an error, calls may still be in progress; the next run
 * starts when tokens and claims are idle. */
static void end_run(struct volume_pod *p, struct err *e)
{
	struct volumes *v = p->all;
	struct list answered;
	uint64_t renew_ms;

	loop_timer_stop(&p->timeout);
	free_job_output(p);
	sm_move(&p->sm, POD_IDLE);
	closing_release(&v->closing);
	if (e == NULL) {
		p->live = true;
		loop_timer_start(&p->expansion, 0);
	} else if (list_empty(&p->waiting)) {
		log_warn("volumes of a pod are not up to date", LOG_STR("namespace", p->ns),
			 LOG_STR("pod", p->name), LOG_ERR(e));
		if (p->live && p->teardown == NULL)
			loop_timer_start(&p->renewal, UPDATE_RETRY_MS);
	}
	if (volume_tokens_renew_ms(p->tokens, &renew_ms))
		loop_timer_start(&p->token_check, min(renew_ms, TOKEN_CHECK_MS));
	list_init(&answered);
	list_splice_back(&answered, &p->waiting);
	/* An answered request may start the next operation or free p, which must not be used
	 * afterwards. */
	pod_tick(p);
	answer_all(&answered, e);
	err_free(e);
	try_close(v);
}

/* Replaces the pod and everything derived from it. Only in state IDLE. */
static struct err *set_pod(struct volume_pod *p, const struct pod_volumes_request *r)
{
	struct volume_plan plan;
	struct arena arena;
	struct value copy;
	struct err *e;

	arena_init(&arena, 8192);
	copy = value_copy_deep(&arena, r->pod);
	e = volume_plan_make(&arena, &copy, &plan);
	for (size_t i = 0; e == NULL && i < plan.count; i++)
		if (plan.volumes[i].csi != NULL && p->all->config.csi == NULL)
			e = err_new(ERR_UNIMPLEMENTED, "no volume plugin matched name: csi");
	if (e != NULL) {
		arena_deinit(&arena);
		return e;
	}
	detach_sources(p);
	arena_deinit(&p->arena);
	p->arena = arena;
	p->pod = copy;
	p->memory_bytes = r->memory_bytes;
	p->root_id = r->root_id;
	p->plan = plan;
	volume_tokens_plan(p->tokens, &p->pod, &p->plan);
	if (plan.certificate_count > 0)
		plan_certificates(p);
	volume_claims_plan(p->claims, p->ns, &p->pod, &p->plan);
	attach_sources(p);
	return NULL;
}

/* Fails a request in the next loop iteration, since callbacks must not run inside the call. */
struct refusal {
	struct loop_post post;
	struct pod_volumes_request *request;
	struct volumes *volumes;
	struct err *error;
};

static void on_refusal(struct loop_post *post)
{
	struct refusal *f = container_of(post, struct refusal, post);
	struct pod_volumes_request *r = f->request;
	struct volumes *v = f->volumes;
	struct err *e = f->error;

	free(f);
	closing_release(&v->closing);
	r->done(r, e);
	try_close(v);
}

static void fail_later(struct volumes *v, struct pod_volumes_request *r, struct err *e)
{
	struct refusal *f = NEW(struct refusal);

	*f = (struct refusal){ .request = r, .volumes = v, .error = e };
	closing_hold(&v->closing);
	loop_post(v->config.loop, &f->post, on_refusal);
}

/* Fails the requests that wait for the next run. */
static void fail_queued(struct volume_pod *p, const struct err *e)
{
	LIST_FOR_SAFE(link, &p->next) {
		struct waiting *w = container_of(link, struct waiting, link);

		fail_later(p->all, w->request, err_copy(e));
		free(w);
	}
	list_init(&p->next);
}

/* Starts a run with the pod of the latest request. Returns false if its volumes are invalid; all
 * requests fail then. */
static bool begin_run(struct volume_pod *p)
{
	struct err *e = NULL;

	p->again = false;
	if (!list_empty(&p->next))
		e = set_pod(p, container_of(p->next.prev, struct waiting, link)->request);
	if (e != NULL) {
		fail_queued(p, e);
		err_free(e);
		return false;
	}
	list_splice_back(&p->waiting, &p->next);
	closing_hold(&p->all->closing);
	sm_move(&p->sm, POD_SOURCES);
	loop_timer_start(&p->timeout, SOURCES_WAIT_MS);
	return true;
}

/* ---- Teardown ---- */

static const struct scsi_roots *get_disks(const struct volumes *v)
{
	return v->config.disks != NULL ? v->config.disks : &san_node_roots;
}

static void release_volumes(struct volume_pod *p, struct err *(*release)(const char *dir))
{
	scoped_free char *sub_paths = mem_printf("%s/volume-subpaths", p->dir);
	scoped_free char *volumes = mem_printf("%s/volumes", p->dir);

	if (p->error == NULL && p->kubelet_dir != NULL)
		p->error = kubelet_paths_remove_pod(p->kubelet_dir);
	if (p->error == NULL)
		p->error = release(sub_paths);
	if (p->error == NULL && flex_has_volumes(p->dir))
		p->error = flex_release(p->dir);
	if (p->error == NULL)
		p->error = release(volumes);
}

static void run_remove(struct loop_job *job)
{
	struct volume_pod *p = container_of(job, struct volume_pod, job);

	release_volumes(p, host_remove_volumes);
	if (p->error == NULL && san_has_disks(p->dir))
		p->error = san_detach(get_disks(p->all), p->dir);
}

static void on_removed(struct loop_job *job)
{
	struct volume_pod *p = container_of(job, struct volume_pod, job);
	struct pod_volumes_request *r = p->teardown;
	struct volumes *v = p->all;
	struct err *e = p->error;

	closing_release(&v->closing);
	if (p->worker != NULL) {
		worker_free(p->worker);
		if (v->config.on_change != NULL)
			v->config.on_change(v->config.data);
	}
	pod_free(p);
	r->done(r, e);
	try_close(v);
}

static void remove_files(struct volume_pod *p)
{
	/* A target or driver that does not answer delays only this pod. */
	if (san_has_disks(p->dir) || flex_has_volumes(p->dir)) {
		p->worker = worker_new(p->all->config.loop, "detach");
		worker_submit(p->worker, &p->job, run_remove, on_removed);
	} else if (p->all->config.remover != NULL)
		worker_submit(p->all->config.remover, &p->job, run_remove, on_removed);
	else
		loop_job_submit(p->all->config.loop, &p->job, run_remove, on_removed);
}

static void run_unmount(struct loop_job *job)
{
	release_volumes(container_of(job, struct volume_pod, job), host_unmount_volumes);
}

static void on_unmounted(struct loop_job *job)
{
	struct volume_pod *p = container_of(job, struct volume_pod, job);

	mount_gate_leave(&p->pass, p->error);
	worker_free(p->worker);
	p->worker = NULL;
	if (p->error == NULL)
		remove_files(p);
	else
		on_removed(job);
}

/* The removal unmounts too, but may take minutes, which is too long to hold a pass. */
static void unmount_and_remove(struct volume_pod *p)
{
	p->error = mount_gate_enter(p->all->config.gate, p->uid, NULL, &p->pass);
	if (p->error == NULL && p->pass.gate == NULL) {
		remove_files(p);
		return;
	}
	p->worker = worker_new(p->all->config.loop, "unmount");
	worker_submit(p->worker, &p->job, run_unmount, on_unmounted);
}

static void on_csi_unmounted(struct csi_unmount *unmount, struct err *e)
{
	struct volume_pod *p = container_of(unmount, struct volume_pod, unmount);
	INHERITED_WORK(p->work_owner);

	if (e == NULL) {
		unmount_and_remove(p);
		return;
	}
	p->error = e;
	on_removed(&p->job);
}

static void begin_teardown(struct volume_pod *p)
{
	static struct err gone = ERR_STATIC(ERR_CANCELED, "the pod is being removed");

	closing_hold(&p->all->closing);
	sm_move(&p->sm, POD_FILES);
	answer_all(&p->next, &gone);
	volume_certificates_free(p->certificates);
	p->certificates = NULL;
	detach_sources(p);
	loop_timer_stop(&p->renewal);
	loop_timer_stop(&p->token_check);
	if (p->all->config.csi == NULL) {
		unmount_and_remove(p);
		return;
	}
	p->unmount = (struct csi_unmount){ .pod = p->uid, .done = on_csi_unmounted };
	csi_unmount_begin(p->all->config.csi, &p->unmount);
}

static void pod_tick(struct volume_pod *p)
{
	switch ((enum pod_state)sm_state(&p->sm)) {
	case POD_IDLE:
		if (volume_tokens_busy(p->tokens) || volume_claims_busy(p->claims))
			return; /* Calls of a failed run are still in progress; on_call_done
				 * follows. */
		if (p->teardown != NULL) {
			if (!volume_certificates_busy(p->certificates))
				begin_teardown(p);
			return;
		}
		if (p->all->closing.has_begun || (list_empty(&p->next) && !p->again))
			return;
		if (!begin_run(p))
			return;
		/* fallthrough */
	case POD_SOURCES:
		if (find_missing_source(p) != NULL ||
		    volume_certificates_are_awaited(p->certificates))
			return;
		loop_timer_stop(&p->timeout);
		sm_move(&p->sm, POD_CALLS);
		volume_tokens_fetch(p->tokens);
		volume_claims_fetch(p->claims);
		if (!volume_tokens_busy(p->tokens) && !volume_claims_busy(p->claims))
			on_calls(p, NULL);
		return;
	case POD_CALLS:
	case POD_FILES:
		return;
	}
}

/* A call of the tokens or claims has ended. */
static void on_call_done(void *data, struct err *e)
{
	struct volume_pod *p = data;
	INHERITED_WORK(p->work_owner);
	struct volumes *v = p->all;

	if (sm_state(&p->sm) == POD_CALLS) {
		on_calls(p, e);
		return;
	}
	err_free(e);
	pod_tick(p);
	try_close(v);
}

static void on_token_check(struct loop_timer *t)
{
	struct volume_pod *p = container_of(t, struct volume_pod, token_check);
	uint64_t renew_ms;

	if (volume_tokens_renew_ms(p->tokens, &renew_ms))
		loop_timer_start(renew_ms == 0 ? &p->renewal : t, min(renew_ms, TOKEN_CHECK_MS));
}

static void on_renewal(struct loop_timer *t)
{
	struct volume_pod *p = container_of(t, struct volume_pod, renewal);

	p->again = true;
	pod_tick(p);
}

static void on_expansion(struct loop_timer *t)
{
	struct volume_pod *p = container_of(t, struct volume_pod, expansion);

	if (p->teardown != NULL || p->all->closing.has_begun)
		return;
	if (sm_state(&p->sm) != POD_IDLE || volume_claims_busy(p->claims) ||
	    volume_claims_expand(p->claims))
		loop_timer_start(t, EXPANSION_MS);
}

/* ---- Operations of struct pod_volumes ---- */

static struct volume_pod *pod_new(struct volumes *v, const struct pod_volumes_request *r)
{
	struct volume_pod *p = NEW(struct volume_pod);
	scoped_arena a = { 0 };

	arena_init(&a, 512);
	p->all = v;
	p->work_owner = work_owner_current();
	sm_init(&p->sm, &pod_conf, POD_IDLE);
	p->uid = mem_strdup(r->uid);
	p->ns = mem_strdup(metadata_namespace(&a, r->pod));
	p->name = mem_strdup(metadata_name(&a, r->pod));
	p->dir = mem_strdup(r->dir);
	if (v->config.kubelet != NULL)
		p->kubelet_dir = mem_printf("%s/pods/%s", v->config.kubelet, r->uid);
	p->group_is_set = volume_files_group_is_set(p);
	arena_init(&p->work, 8192);
	list_init(&p->waiting);
	list_init(&p->next);
	p->tokens = volume_tokens_new(&v->shared.client, v->config.loop, on_call_done, p);
	p->claims =
		volume_claims_new(&(struct volume_claims_config){ .client = v->config.client,
								  .node = &v->node,
								  .csi = v->config.csi,
								  .disks = get_disks(v),
								  .selinux = v->config.selinux,
								  .loop = v->config.loop,
								  .on_change = v->config.on_change,
								  .change_data = v->config.data,
								  .pod_dir = p->dir,
								  .done = on_call_done,
								  .data = p });
	loop_timer_init(&p->timeout, v->config.loop, on_timeout);
	loop_timer_init(&p->renewal, v->config.loop, on_renewal);
	loop_timer_init(&p->token_check, v->config.loop, on_token_check);
	loop_timer_init(&p->expansion, v->config.loop, on_expansion);
	map_set(&v->pods, BYTES_STR(p->uid), p);
	return p;
}

static void setup_volumes(struct pod_volumes *base, struct pod_volumes_request *r)
{
	struct volumes *v = volumes_of(base);
	struct volume_pod *p = map_get(&v->pods, BYTES_STR(r->uid));
	struct waiting *w;

	if (v->closing.has_begun || (p != NULL && p->teardown != NULL)) {
		fail_later(v, r, err_new(ERR_CANCELED, "the pod's volumes are being removed"));
		return;
	}
	if (p == NULL)
		p = pod_new(v, r);
	w = NEW(struct waiting);
	w->request = r;
	list_push_back(&p->next, &w->link);
	pod_tick(p);
}

static void cancel_setup(struct pod_volumes *base, const char *uid)
{
	static struct err canceled = ERR_STATIC(ERR_CANCELED, "the pod or the agent stops");
	struct volume_pod *p = map_get(&volumes_of(base)->pods, BYTES_STR(uid));

	if (p == NULL)
		return;
	volume_claims_stop(p->claims);
	if (sm_state(&p->sm) == POD_SOURCES && !list_empty(&p->waiting))
		loop_timer_start(&p->timeout, 0);
	fail_queued(p, &canceled);
}

static void teardown_volumes(struct pod_volumes *base, struct pod_volumes_request *r)
{
	struct volumes *v = volumes_of(base);
	struct volume_pod *p = map_get(&v->pods, BYTES_STR(r->uid));

	if (v->closing.has_begun || (p != NULL && p->teardown != NULL)) {
		fail_later(v, r, err_new(ERR_CANCELED, "the pod's volumes are being removed"));
		return;
	}
	if (p == NULL)
		p = pod_new(v, r);
	p->teardown = r;
	volume_claims_stop(p->claims);
	if (sm_state(&p->sm) == POD_SOURCES)
		loop_timer_start(&p->timeout, 0); /* The sources are not needed any more. */
	pod_tick(p);
}

/* ---- Open and close ---- */

static const struct pod_volume_ops ops = { .setup = setup_volumes,
					   .mount_of = volume_mount_of,
					   .device_of = volume_device_of,
					   .groups_of = volume_groups_of,
					   .cancel = cancel_setup,
					   .teardown = teardown_volumes };

static void list_claims(void *data, struct volume_survey *survey)
{
	struct volumes *v = data;

	MAP_FOR(const struct volume_pod, p, &v->pods) {
		if (p->live && p->teardown == NULL)
			volume_claims_add_usage(p->claims, p->uid, survey);
	}
}

static void on_survey_ended(void *data)
{
	struct volumes *v = data;

	closing_release(&v->closing);
	try_close(v);
}

void volumes_each_usage(const struct pod_volumes *base,
			void (*fn)(void *data, const struct volume_usage *u), void *data)
{
	volume_survey_each(container_of(base, const struct volumes, base)->survey, fn, data);
}

size_t volumes_list_directories(const struct pod_volumes *base, const char *uid, struct arena *a,
				struct volume_directory **ret)
{
	const struct volumes *v = container_of(base, const struct volumes, base);
	const struct volume_pod *p = map_get(&v->pods, BYTES_STR(uid));

	*ret = NULL;
	return p != NULL ? volume_claims_list_directories(p->claims, a, ret) : 0;
}

struct pod_volumes *volumes_open(const struct volumes_config *config)
{
	struct volumes *v = NEW(struct volumes);

	v->base.ops = &ops;
	v->config = *config;
	v->node = value_null();
	shared_client_init(&v->shared, config->client);
	sources_init(&v->sources, config->client);
	if (config->kubelet != NULL) {
		scoped_err struct err *e = kubelet_paths_prune(config->kubelet, NULL);

		if (e != NULL)
			log_warn("cannot unmount the volumes of former pods", LOG_ERR(e));
	}
	v->survey = volume_survey_new(config->loop, list_claims, on_survey_ended, v);
	return &v->base;
}

void volumes_set_node(struct pod_volumes *base, const struct value *node)
{
	struct volumes *v = volumes_of(base);

	arena_reset(&v->node_arena);
	v->node = value_copy_deep(&v->node_arena, node);
}

void volumes_renew_tokens(struct pod_volumes *base)
{
	MAP_FOR(struct volume_pod, p, &volumes_of(base)->pods) {
		volume_tokens_make_due(p->tokens);
		if (p->teardown == NULL)
			loop_timer_start(&p->token_check, 0);
	}
}

static void on_close(struct loop_post *post)
{
	struct volumes *v = container_of(post, struct volumes, close_post);
	const struct closing closing = v->closing;

	map_deinit(&v->pods);
	sources_deinit(&v->sources);
	shared_client_deinit(&v->shared);
	arena_deinit(&v->node_arena);
	volume_survey_free(v->survey);
	if (v->key_worker != NULL)
		worker_free(v->key_worker);
	free(v);
	closing_end(closing);
}

static bool calls_busy(const struct volumes *v)
{
	MAP_FOR(const struct volume_pod, p, &v->pods) {
		if (volume_tokens_busy(p->tokens) || volume_claims_busy(p->claims) ||
		    volume_certificates_busy(p->certificates))
			return true;
	}
	return false;
}

static void try_close(struct volumes *v)
{
	static struct err canceled = ERR_STATIC(ERR_CANCELED, "the agent is closing");

	if (!closing_is_due(&v->closing) || v->close_post.fn != NULL || calls_busy(v))
		return;
	MAP_FOR(struct volume_pod, p, &v->pods) {
		answer_all(&p->next, &canceled);
		pod_free(p);
	}
	loop_post(v->config.loop, &v->close_post, on_close);
}

void volumes_close(struct pod_volumes *base, void (*closed)(void *data), void *data)
{
	struct volumes *v = volumes_of(base);

	closing_begin(&v->closing, closed, data);
	if (v->config.csi != NULL)
		csi_mounts_stop(v->config.csi);
	if (!volume_survey_stop(v->survey))
		closing_hold(&v->closing);
	MAP_FOR(struct volume_pod, p, &v->pods) {
		volume_claims_stop(p->claims);
		if (sm_state(&p->sm) == POD_SOURCES)
			loop_timer_start(&p->timeout, 0);
	}
	try_close(v);
}
