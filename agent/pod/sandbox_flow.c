/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: operations on a pod as a whole, one at a time.
 *
 *   SET_UP_VOLUMES:    directories -> volumes                          -> volumes_ready
 *   CREATE_SANDBOX:    namespaces -> network -> files, cgroup          -> SANDBOX_READY
 *   REMOVE_SANDBOX:    network -> namespaces -> cgroup, files          -> SANDBOX_NONE
 *   TEAR_DOWN_VOLUMES: volumes, then image volumes                     -> not ready
 *   REMOVE:            network, namespaces, volumes (repeated after a crash)
 *                      -> logs, cgroup, files -> delete the object -> remove the directory
 *
 * Every step is idempotent. A failure leaves the record unchanged, sends an event, and is retried
 * with exponential back-off.
 */
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOG_COMPONENT "pods"
#include "agent/network/dns/resolv_conf.h"
#include "agent/pod/confine/confine.h"
#include "agent/pod/hostname.h"
#include "agent/pod/log_place.h"
#include "agent/pod/runtime_class.h"
#include "agent/runtime/userns/stage.h"
#include "agent/storage/volume/volume_plan.h"
#include "base/backoff.h"
#include "base/log.h"
#include "base/sm.h"

#define RESOLVED_CONF   "/run/systemd/resolve/resolv.conf"
#define RESOLV_CONF_MAX (64 * 1024)
#define RETRY_MS        1000
#define RETRY_MAX_MS    (15 * 1000) /* kubelet retries a failed pod at this interval. */

enum { FLOW_DIRS, FLOW_VOLUMES, FLOW_SANDBOX, FLOW_NETWORK, FLOW_FILES, FLOW_END };
static const struct sm_state flow_states[] = {
	[FLOW_DIRS] = { "directories", SM_TO(FLOW_VOLUMES) | SM_TO(FLOW_END) },
	[FLOW_VOLUMES] = { "volumes", SM_TO(FLOW_DIRS) | SM_TO(FLOW_FILES) | SM_TO(FLOW_END) },
	[FLOW_SANDBOX] = { "sandbox", SM_TO(FLOW_NETWORK) | SM_TO(FLOW_FILES) |
					      SM_TO(FLOW_VOLUMES) | SM_TO(FLOW_END) },
	[FLOW_NETWORK] = { "network", SM_TO(FLOW_SANDBOX) | SM_TO(FLOW_FILES) | SM_TO(FLOW_END) },
	[FLOW_FILES] = { "files", SM_TO(FLOW_END) },
	[FLOW_END] = { "end", 0, .final = true },
};
static const struct sm_conf flow_conf = { "sandbox", flow_states, ARRAY_SIZE(flow_states) };

struct sandbox_flow {
	struct pod_worker *w;
	enum pod_action_type type;
	struct sm sm;
	struct arena a;
	struct pod_tree *tree;
	struct pod_volumes_request volumes;
	size_t next_volume; /* Index of the next volume whose image may have to be unmounted. */
	struct pod_rootfs_request image;
	struct runtime_class_request runtime_class;
	struct runtime_sandbox sandbox;
	struct pod_network_request network;
	struct loop_job job;
	struct err *err; /* Result of the job. */
	/* Input of the job, which must not access the worker. */
	char *dir, *cgroup, *logs;
	char *best_effort_cgroup; /* The parent of `cgroup`; NULL for other classes. */
	const char *stage;        /* NULL without a user namespace. */
	struct buf hosts, resolv;
	const char *hostname;
	struct runtime_limits limits;
};

/* ---- Sandbox configuration ---- */

/* Pods in the node's network have the node's host name. */
static const char *node_hostname(struct arena *a)
{
	char name[HOST_NAME_MAX + 1] = "";

	gethostname(name, sizeof(name) - 1);
	return arena_strdup(a, name);
}

void pod_worker_sandbox(const struct pod_worker *w, struct runtime_sandbox *s, struct arena *a)
{
	const struct value *spec = value_get(&w->tree->pod, "spec");
	const struct value *list = value_path(spec, "securityContext.sysctls");
	struct runtime_sysctl *sysctls =
		arena_zalloc(a, (value_count(list) + 1) * sizeof(struct runtime_sysctl));

	for (size_t i = 0; i < value_count(list); i++) {
		sysctls[i].name = value_get_cstr(a, value_at(list, i), "name");
		sysctls[i].value = value_get_cstr(a, value_at(list, i), "value");
	}
	s->dir = arena_printf(a, "%s/sandbox", pod_dir(a, w));
	s->host_network = value_true(value_get(spec, "hostNetwork"));
	s->hostname = s->host_network
			      ? node_hostname(a)
			      : pod_hostname_of(a, &w->tree->pod, w->pods->started->cluster_domain)
					.kernel;
	s->host_ipc = value_true(value_get(spec, "hostIPC"));
	s->share_pid = value_true(value_get(spec, "shareProcessNamespace"));
	s->own_users = oci_has_own_users(&w->tree->pod);
	s->users = w->users;
	s->sysctls = sysctls;
	s->sysctl_count = value_count(list);
	s->pod = &w->tree->pod;
	s->attempt = w->record.sandboxes_lost;
	s->handler = runtime_class_handler(a, w);
	s->cgroup = pod_cgroup(a, w);
	s->log_dir = pod_log_dir(a, w);
	s->label = selinux_container_labels(a, w->pods->config.selinux, s->pod, NULL).process;
}

/* ---- Results ---- */

static void retry_later(struct pod_worker *w)
{
	struct pod_record *r = &w->record;

	r->retry_delay_ms = backoff_next(r->retry_delay_ms, RETRY_MS, RETRY_MAX_MS);
	r->retry_ms = pod_worker_now(w) + r->retry_delay_ms;
}

static void report_failure(struct sandbox_flow *f, const struct err *e)
{
	struct pod_worker *w = f->w;

	switch (f->type) {
	case POD_SET_UP_VOLUMES:
		pod_worker_warn(w, NULL, e->cause, "FailedMount", "%s", e->message);
		break;
	case POD_CREATE_SANDBOX:
		confine_count_error(w);
		pod_worker_warn(w, NULL, e->cause, "FailedCreatePodSandBox",
				"Failed to create pod sandbox: %s", e->message);
		break;
	case POD_REMOVE_SANDBOX:
		pod_worker_event(w, NULL, EVENT_WARNING, "FailedKillPod", "error killing pod: %s",
				 e->message);
		break;
	default:
		break;
	}
	log_warn("an operation on a pod failed, retrying", LOG_STR("pod", w->name),
		 LOG_STR("namespace", w->ns), LOG_STR("step", flow_states[sm_state(&f->sm)].name),
		 LOG_ERR(e));
}

static void record_success(struct sandbox_flow *f)
{
	struct pod_worker *w = f->w;
	struct pod_record *r = &w->record;

	r->retry_ms = 0;
	r->retry_delay_ms = 0;
	switch (f->type) {
	case POD_SET_UP_VOLUMES:
		r->volumes_ready = volume_plan_is_current(&f->tree->pod, &w->tree->pod);
		break;
	case POD_CREATE_SANDBOX:
		r->sandbox = SANDBOX_READY;
		record_set(&r->resources, pod_effective_resources_text(&f->a, &f->tree->pod));
		record_set(&r->limits, pod_limits_text(&f->a, &f->limits));
		break;
	case POD_REMOVE_SANDBOX:
		if (r->sandbox == SANDBOX_LOST && !pod_is_deleted(r) &&
		    !pod_is_finished(&w->tree->pod, r)) {
			r->sandboxes_lost++;
			r->volumes_ready = false; /* Their mounts may be lost too. */
			pod_record_reinitialize(r);
		}
		r->sandbox = SANDBOX_NONE;
		pods_capacity_changed(w->pods);
		break;
	case POD_TEAR_DOWN_VOLUMES:
		r->volumes_ready = false;
		break;
	case POD_REMOVE:
		r->stage = POD_STAGE_CLEARED;
		w->has_dir = false;
		report_delete(w);
		break;
	default:
		break;
	}
}

/* Takes ownership of e. */
static void finish_flow(struct sandbox_flow *f, struct err *e)
{
	struct pod_worker *w = f->w;

	w->record.busy = false;
	record_set(&w->flow_error, e != NULL ? e->message : NULL);
	if (!pod_worker_closing(w)) {
		if (e != NULL) {
			report_failure(f, e);
			/* Also for an existing sandbox, since the network module has to know it. */
			if (f->type == POD_CREATE_SANDBOX)
				w->record.sandbox = SANDBOX_NONE;
			retry_later(w);
		} else
			record_success(f);
		pod_worker_changed(w);
	}
	err_free(e);
	sm_move(&f->sm, FLOW_END);
	pod_tree_unref(f->tree);
	arena_deinit(&f->a);
	buf_deinit(&f->hosts);
	buf_deinit(&f->resolv);
	free(f);
	pod_worker_release(w);
}

/* ---- Steps ---- */

static void flow_tick(struct sandbox_flow *f);

static void on_step_done(struct sandbox_flow *f, struct err *e)
{
	POD_WORK(f->w);

	if (e != NULL || pod_worker_closing(f->w))
		finish_flow(f, e);
	else
		flow_tick(f);
}

static void on_volumes(struct pod_volumes_request *request, struct err *e)
{
	on_step_done(container_of(request, struct sandbox_flow, volumes), e);
}

static void on_sandbox(struct runtime_op *op, struct err *e)
{
	on_step_done(container_of(op, struct sandbox_flow, sandbox.op), e);
}

static void on_network(struct pod_network_request *request, struct err *e)
{
	on_step_done(container_of(request, struct sandbox_flow, network), e);
}

static void on_job(struct loop_job *job)
{
	struct sandbox_flow *f = container_of(job, struct sandbox_flow, job);
	struct err *e = f->err;

	f->err = NULL;
	on_step_done(f, e);
}

static void start_volumes(struct sandbox_flow *f, bool set_up)
{
	struct pod_volumes *v = f->w->pods->config.volumes;

	sm_move(&f->sm, FLOW_VOLUMES);
	f->volumes = (struct pod_volumes_request){
		.done = on_volumes,
		.pod = volume_plan_without_unused(&f->a, &f->tree->pod),
		.uid = f->w->uid,
		.dir = f->dir,
		.root_id = confine_idmap(&f->a, f->w).root,
		.memory_bytes = oci_pod_limits(&f->tree->pod).memory_bytes,
	};
	if (set_up)
		v->ops->setup(v, &f->volumes);
	else
		v->ops->teardown(v, &f->volumes);
}

static void on_image_unmounted(struct pod_rootfs_request *request, struct err *e)
{
	on_step_done(container_of(request, struct sandbox_flow, image), e);
}

/* Unmounts the next image volume that container_pull.c mounted. Returns false if there is none
 * left. */
static bool unmount_next_image(struct sandbox_flow *f)
{
	const struct value *list = value_path(&f->tree->pod, "spec.volumes");
	struct pod_images *i = f->w->pods->config.images;

	while (f->next_volume < value_count(list)) {
		const struct value *v = value_at(list, f->next_volume++);

		if (value_get(v, "image") == NULL)
			continue;
		f->image = (struct pod_rootfs_request){
			.done = on_image_unmounted,
			.container_id =
				pod_image_volume_id(&f->a, f->w, value_get_cstr(&f->a, v, "name")),
		};
		i->ops->unmount(i, &f->image);
		return true;
	}
	return false;
}

static void start_sandbox(struct sandbox_flow *f, bool make)
{
	struct runtime *r = f->w->pods->config.runtime;

	f->sandbox.op.done = on_sandbox;
	if (make)
		r->ops->sandbox_create(r, &f->sandbox);
	else
		r->ops->sandbox_remove(r, &f->sandbox);
}

static void on_runtime_class(struct runtime_class_request *request, struct err *e)
{
	struct sandbox_flow *f = container_of(request, struct sandbox_flow, runtime_class);
	POD_WORK(f->w);

	f->sandbox.handler = runtime_class_handler(&f->a, f->w);
	if (e != NULL || pod_worker_closing(f->w))
		finish_flow(f, e);
	else
		start_sandbox(f, true);
}

static void create_sandbox(struct sandbox_flow *f)
{
	f->runtime_class = (struct runtime_class_request){ .worker = f->w,
							   .arena = &f->a,
							   .done = on_runtime_class };
	if (f->sandbox.handler == NULL)
		runtime_class_fetch(&f->runtime_class);
	else
		start_sandbox(f, true);
}

static void start_network(struct sandbox_flow *f, bool add)
{
	struct pod_network *n = f->w->pods->config.network;

	f->network = (struct pod_network_request){
		.done = on_network,
		.pod = &f->tree->pod,
		.uid = f->w->uid,
		.ns = f->w->ns,
		.name = f->w->name,
		.netns = arena_printf(&f->a, "%s/net", f->sandbox.dir),
	};
	if (runtime_is_cri(f->w->pods->config.runtime)) {
		f->network.netns = NULL;
		memcpy(f->network.ips, f->sandbox.ips, sizeof(f->network.ips));
		f->network.ip_count = f->sandbox.ip_count;
	}
	if (add)
		n->ops->add(n, &f->network);
	else
		n->ops->remove(n, &f->network);
}

/* ---- Jobs (files) ---- */

static void run_make_dirs(struct loop_job *job)
{
	struct sandbox_flow *f = container_of(job, struct sandbox_flow, job);

	f->err = dir_make(f->dir, 0711);
	if (f->err == NULL)
		f->err = log_place_open(f->dir, f->logs, NULL);
}

/*
 * Running containers have the file mounted. They must not see it empty, and may have changed it. So it
 * is written only if the text differs from the last time, of which NAME.generated is a copy.
 */
static struct err *write_etc_file(struct arena *a, const char *dir, const char *name,
				  struct bytes text)
{
	const char *path = arena_printf(a, "%s/%s", dir, name);
	const char *copy = arena_printf(a, "%s.generated", path);

	if (file_has_content(copy, text) && access(path, F_OK) == 0)
		return NULL;
	unlink(copy);
	if (!file_has_content(path, text))
		TRY(file_write(path, text, 0644));
	/* A full disk must not fail a sandbox that only lacks the copy. */
	err_free(file_write(copy, text, 0644));
	return NULL;
}

static struct err *write_etc(struct sandbox_flow *f, struct arena *a)
{
	const char *dir = arena_printf(a, "%s/etc", f->dir);
	const char *hostname = arena_printf(a, "%s\n", f->hostname);

	TRY(dir_make(dir, 0755));
	TRY(write_etc_file(a, dir, "hosts", buf_bytes(&f->hosts)));
	TRY(write_etc_file(a, dir, "resolv.conf", buf_bytes(&f->resolv)));
	return write_etc_file(a, dir, "hostname", BYTES_STR(hostname));
}

static void run_write_files(struct loop_job *job)
{
	struct sandbox_flow *f = container_of(job, struct sandbox_flow, job);
	struct runtime *r = f->w->pods->config.runtime;
	scoped_arena a = { 0 };

	f->err = write_etc(f, &a);
	if (f->err == NULL && f->best_effort_cgroup != NULL)
		f->err =
			r->ops->cgroup_set_share(r, f->best_effort_cgroup, oci_cpu_shares(0), NULL);
	if (f->err == NULL)
		f->err = r->ops->cgroup_set(r, f->cgroup, &f->limits);
}

static void run_remove_cgroup(struct loop_job *job)
{
	struct sandbox_flow *f = container_of(job, struct sandbox_flow, job);
	struct runtime *r = f->w->pods->config.runtime;

	f->err = r->ops->cgroup_remove(r, f->cgroup);
	if (f->err == NULL && f->stage != NULL)
		f->err = stage_remove(f->stage);
	if (f->err == NULL && f->type == POD_REMOVE_SANDBOX)
		f->err = pod_dir_prune(f->dir);
}

static void run_remove_files(struct loop_job *job)
{
	struct sandbox_flow *f = container_of(job, struct sandbox_flow, job);

	run_remove_cgroup(job);
	if (f->err == NULL)
		f->err = log_place_remove(f->dir, f->logs);
	log_links_sweep(f->w->pods->config.log_links, f->logs);
	if (f->err == NULL)
		f->err = pod_dir_clear(f->dir);
}

static void start_job(struct sandbox_flow *f, void (*work)(struct loop_job *job))
{
	loop_job_submit(f->w->pods->config.loop, &f->job, work, on_job);
}

static void record_ips(struct sandbox_flow *f)
{
	struct pod_record *r = &f->w->record;
	const struct pods_config *config = &f->w->pods->config;

	if (!f->sandbox.host_network) {
		memcpy(r->ips, f->network.ips, sizeof(r->ips));
		r->ip_count = f->network.ip_count;
		return;
	}
	r->ip_count = 0;
	for (int i = 0; i < POD_IPS_MAX && config->host_ips[i] != NULL; i++)
		snprintf(r->ips[r->ip_count++], sizeof(r->ips[0]), "%s", config->host_ips[i]);
}

/* The node's resolv.conf, or systemd-resolved's file with the real servers. */
static void read_resolvers(const char *path, struct buf *out)
{
	scoped_buf resolved = { 0 };
	struct err *e;

	err_free(file_read(path, RESOLV_CONF_MAX, out));
	if (!resolv_conf_is_stub(buf_bytes(out)))
		return;
	e = file_read(RESOLVED_CONF, RESOLV_CONF_MAX, &resolved);
	if (e == NULL) {
		buf_reset(out);
		buf_add(out, resolved.data, resolved.len);
	}
	err_free(e);
}

/* This and the next function read the node's small files on the loop's thread. */
static void build_hosts(struct sandbox_flow *f)
{
	const struct value *pod = &f->tree->pod;
	const struct pod_record *r = &f->w->record;
	const char *ips[POD_IPS_MAX] = { NULL };
	const struct pod_hostname name =
		pod_hostname_of(&f->a, pod, f->w->pods->started->cluster_domain);
	scoped_buf host_hosts = { 0 };

	if (f->sandbox.host_network)
		err_free(file_read("/etc/hosts", 1024 * 1024, &host_hosts));
	for (int i = 0; i < r->ip_count; i++)
		ips[i] = r->ips[i];
	hosts_for_pod(pod, ips, (size_t)r->ip_count, name.host, name.domain, buf_bytes(&host_hosts),
		      &f->hosts);
}

static void build_resolv_conf(struct sandbox_flow *f)
{
	const struct config_agent *keys = f->w->pods->started;
	struct resolv_conf_notes notes = { 0 };
	scoped_buf host_resolv = { 0 };

	read_resolvers(keys->resolv_conf != NULL ? keys->resolv_conf : "/etc/resolv.conf",
		       &host_resolv);
	resolv_conf_for_pod(&f->tree->pod,
			    &(struct resolv_conf_input){ .cluster_dns = keys->cluster_dns,
							 .cluster_domain = keys->cluster_domain,
							 .host = buf_bytes(&host_resolv) },
			    &f->resolv, &notes);
	f->sandbox.resolv_conf = arena_text(&f->a, buf_bytes(&f->resolv));
	if (notes.missing_cluster_dns)
		pod_worker_event(f->w, NULL, EVENT_WARNING, "MissingClusterDNS",
				 "pod: \"%s/%s\". kubelet does not have ClusterDNS IP configured "
				 "and cannot create Pod using \"ClusterFirst\" policy. Falling "
				 "back to \"Default\" policy.",
				 f->w->ns, f->w->name);
	if (notes.servers_cut)
		pod_worker_event(
			f->w, NULL, EVENT_WARNING, "DNSConfigForming",
			"Nameserver limits were exceeded, some nameservers have been omitted, "
			"the applied nameserver line is: %s",
			resolv_conf_line(&f->a, buf_bytes(&f->resolv), "nameserver"));
	if (notes.searches_cut)
		pod_worker_event(f->w, NULL, EVENT_WARNING, "DNSConfigForming",
				 "Search Line limits were exceeded, some search paths have been "
				 "omitted, the applied search line is: %s",
				 resolv_conf_line(&f->a, buf_bytes(&f->resolv), "search"));
}

/* ---- Order of the steps ---- */

static void next_create_step(struct sandbox_flow *f)
{
	switch (sm_state(&f->sm)) {
	case FLOW_SANDBOX:
		if (!f->sandbox.host_network) {
			sm_move(&f->sm, FLOW_NETWORK);
			start_network(f, true);
			return;
		}
		/* fall through */
	case FLOW_NETWORK:
		record_ips(f);
		build_hosts(f);
		sm_move(&f->sm, FLOW_FILES);
		start_job(f, run_write_files);
		return;
	default:
		finish_flow(f, NULL);
	}
}

static void next_remove_step(struct sandbox_flow *f)
{
	switch (sm_state(&f->sm)) {
	case FLOW_NETWORK:
		sm_move(&f->sm, FLOW_SANDBOX);
		start_sandbox(f, false);
		return;
	case FLOW_SANDBOX:
		if (f->type == POD_REMOVE) {
			start_volumes(f, false);
			return;
		}
		/* fall through */
	case FLOW_VOLUMES:
		if (f->type == POD_REMOVE && unmount_next_image(f))
			return;
		sm_move(&f->sm, FLOW_FILES);
		start_job(f, f->type == POD_REMOVE ? run_remove_files : run_remove_cgroup);
		return;
	default:
		finish_flow(f, NULL);
	}
}

static void flow_tick(struct sandbox_flow *f)
{
	struct err *e;

	switch (f->type) {
	case POD_SET_UP_VOLUMES:
		if (sm_state(&f->sm) != FLOW_DIRS) {
			finish_flow(f, NULL);
			return;
		}
		e = pod_worker_save_object(f->w);
		if (e != NULL) {
			finish_flow(f, e);
			return;
		}
		f->w->has_dir = true;
		e = confine_assign_users(f->w);
		if (e != NULL)
			finish_flow(f, e);
		else
			start_volumes(f, true);
		return;
	case POD_CREATE_SANDBOX:
		next_create_step(f);
		return;
	case POD_REMOVE_SANDBOX:
	case POD_REMOVE:
		next_remove_step(f);
		return;
	default:
		if (!unmount_next_image(f))
			finish_flow(f, NULL);
	}
}

static void flow_begin(struct sandbox_flow *f)
{
	bool host_network = f->sandbox.host_network;

	switch (f->type) {
	case POD_SET_UP_VOLUMES:
		sm_init(&f->sm, &flow_conf, FLOW_DIRS);
		start_job(f, run_make_dirs);
		return;
	case POD_CREATE_SANDBOX:
		sm_init(&f->sm, &flow_conf, FLOW_SANDBOX);
		build_resolv_conf(f);
		create_sandbox(f);
		return;
	case POD_TEAR_DOWN_VOLUMES:
		sm_init(&f->sm, &flow_conf, FLOW_DIRS);
		start_volumes(f, false);
		return;
	default:
		sm_init(&f->sm, &flow_conf, FLOW_NETWORK);
		if (f->type == POD_REMOVE && !f->w->has_dir) {
			/* The pod never had a directory on this node. */
			sm_move(&f->sm, FLOW_FILES);
			start_job(f, run_remove_cgroup);
		} else if (host_network)
			next_remove_step(f);
		else
			start_network(f, false);
	}
}

void flow_start(struct pod_worker *w, enum pod_action_type type)
{
	struct sandbox_flow *f = NEW(struct sandbox_flow);

	ASSERT(!w->record.busy);
	w->record.busy = true;
	pod_worker_hold(w);
	f->w = w;
	f->type = type;
	f->tree = pod_tree_ref(w->tree);
	pod_worker_sandbox(w, &f->sandbox, &f->a);
	f->dir = pod_dir(&f->a, w);
	f->cgroup = pod_cgroup(&f->a, w);
	f->best_effort_cgroup = w->in_best_effort ? pod_cgroup_parent(&f->a, w) : NULL;
	f->stage = confine_stage(&f->a, w, NULL);
	f->logs = pod_log_dir(&f->a, w);
	f->hostname = f->sandbox.hostname;
	f->limits = pod_worker_limits(w);
	if (w->record.start_ms == 0 && type == POD_SET_UP_VOLUMES) {
		w->record.start_ms = pod_worker_now(w);
		report_soon(w);
	}
	if (type == POD_CREATE_SANDBOX && w->record.sandbox == SANDBOX_NONE)
		confine_count_start(w);
	flow_begin(f);
}
