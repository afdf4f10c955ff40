/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: pods whose files on the node are lost or damaged.
 *
 *   no record: RECOVERING -> the object arrives -> record from its status and the runtime -> adoption
 *   no object: a placeholder in RECOVERING -> the object arrives -> a new worker replaces it
 *                                          -> the cluster lacks the pod -> as without a record, then removed
 *
 * Nothing of such a pod is stopped or removed before the cluster has said whether it exists.
 */
#include <stdio.h>
#include <unistd.h>

#define LOG_COMPONENT "pods"
#include "agent/pod/pods_impl.h"
#include "api/machinery/codec/codec.h"
#include "base/log.h"
#include "base/os/directory.h"

#define STATIC_FILE_WAIT_MS 10000
#define SIGNAL_NAME_MAX     32

/* The directory of the logs is <namespace>_<name>_<uid>. */
static void name_by_logs(struct arena *a, const struct pods *p, const char *uid, struct value *meta)
{
	scoped_dir *d = opendir(p->config.log_dir);

	DIR_FOR(entry, d) {
		char *rest = arena_strdup(a, entry->d_name);
		const char *ns = strsep(&rest, "_"), *name = strsep(&rest, "_");

		if (rest == NULL || strcmp(rest, uid) != 0)
			continue;
		value_set_str(a, meta, "name", name);
		value_set_str(a, meta, "namespace", ns);
	}
}

static struct value list_containers(struct arena *a, const struct pods *p, const char *uid)
{
	scoped_dir *d = opendir(arena_printf(a, "%s/pods/%s/containers", p->config.dir, uid));
	struct value list = value_list();

	DIR_FOR(entry, d)
		if (entry->d_name[0] != '.')
			value_set_str(a, value_append(a, &list, value_object()), "name",
				      arena_strdup(a, entry->d_name));
	return list;
}

/* Their root file systems are outside of the pod's directory, named by pod_image_volume_id. */
static struct value list_image_volumes(struct arena *a, const struct pods *p, const char *uid)
{
	scoped_dir *d = opendir(arena_printf(a, "%s/images/c", p->config.dir));
	const size_t len = strlen(uid);
	struct value list = value_list();

	DIR_FOR(entry, d) {
		struct value volume = value_object();

		/* The name of a stray directory may be the beginning of another pod's uid. */
		if (len < POD_STATIC_UID_LEN || strncmp(entry->d_name, uid, len) != 0 ||
		    entry->d_name[len] != '-')
			continue;
		value_set_str(a, &volume, "name", arena_strdup(a, entry->d_name + len + 1));
		value_set(a, &volume, "image", value_object());
		value_append(a, &list, volume);
	}
	return list;
}

struct err *pod_placeholder_new(struct pods *p, const char *uid, struct pod_worker **ret)
{
	struct value pod = value_object(), meta = value_object(), spec = value_object();
	const struct type type = type_builtin(K8S_CORE_V1_POD);
	struct pod_tree *tree = NULL;
	scoped_buf stored = { 0 };
	scoped_arena a = { 0 };

	value_set_str(&a, &meta, "uid", uid);
	name_by_logs(&a, p, uid, &meta);
	value_set(&a, &spec, "containers", list_containers(&a, p, uid));
	value_set(&a, &spec, "volumes", list_image_volumes(&a, p, uid));
	value_set(&a, &spec, "terminationGracePeriodSeconds", value_int(1)); /* As in kubelet. */
	/* So that the mounts for a user namespace are removed too, if there are any. */
	value_set(&a, &spec, "hostUsers", value_bool(false));
	value_set(&a, &pod, "metadata", meta);
	value_set(&a, &pod, "spec", spec);
	TRY(codec_normalize(&a, type, &pod, NULL));
	codec_storage_write(type, NULL, &pod, &stored);
	TRY(pod_tree_new(buf_bytes(&stored), &tree));
	*ret = pod_worker_new(p, tree, OBJECT_SAVED);
	(*ret)->is_placeholder = true;
	(*ret)->owner.actor = ACTOR_REMOVAL;
	/* The cluster's list lacks static pods, and their files are read a little later. */
	(*ret)->is_static = strlen(uid) == POD_STATIC_UID_LEN;
	if ((*ret)->is_static)
		loop_timer_start(&(*ret)->wake, STATIC_FILE_WAIT_MS);
	pod_tree_unref(tree);
	return NULL;
}

static void take_addresses(struct arena *a, struct pod_record *r, const struct value *list)
{
	for (size_t i = 0; i < value_count(list) && r->ip_count < POD_IPS_MAX; i++)
		snprintf(r->ips[r->ip_count++], sizeof(r->ips[0]), "%s",
			 value_get_cstr(a, value_at(list, i), "ip"));
}

void pod_worker_recover(struct pod_worker *w)
{
	const struct value *status = value_get(&w->tree->pod, "status");
	const struct value *phase = value_get(status, "phase");
	struct runtime *r = w->pods->config.runtime;
	scoped_arena a = { 0 };
	POD_WORK(w);

	if (w->is_placeholder && pod_removal_is_set_aside(w))
		return;
	pod_record_from_status(&w->record, status, pod_worker_now(w));
	if (value_is(phase, "Succeeded") || value_is(phase, "Failed"))
		record_set(&w->record.declared_phase, value_cstr(&a, phase));
	for (size_t i = 0; i < w->record.count; i++) {
		struct pod_container *c = &w->record.containers[i];
		struct runtime_instance found = { .attempt = -1 };
		const char *bundle;

		r->ops->find_latest(
			r, arena_printf(&a, "%s/containers/%s/", pod_dir(&a, w), c->name), &found);
		pod_record_take_instance(&w->record, c, &found, pod_worker_now(w));
		bundle = pod_bundle(&a, w, c->name, c->restart_count);
		record_set(&c->stop_signal,
			   file_read_text(&a, arena_printf(&a, "%s/stop-signal", bundle),
					  SIGNAL_NAME_MAX));
		/* Its bundle may have lost the id, by which its root file system is found. */
		if (c->phase == CONTAINER_EXITED && c->id[0] != '\0')
			instance_cleanup_adopted(w, c->id, bundle, NULL);
		/* A resize changes only containers whose resources are known. */
		record_set(&c->resources, pod_resources_text(&a, c->spec));
	}
	/* For preStop hooks. The address in a saved status may belong to another pod by now. */
	if (pod_object_is(w, OBJECT_CURRENT))
		take_addresses(&a, &w->record, value_get(status, "podIPs"));
	pod_worker_adopt(w);
}

static void remove_if_unknown(void *data, const char *id)
{
	struct pod_worker *w = data;
	scoped_arena a = { 0 };

	if (!runtime_is_id(id) || instance_cleanup_has_id(w, id))
		return;
	for (size_t i = 0; i < w->run_count; i++)
		if (w->runs[i]->watch.internal != NULL &&
		    strcmp(w->record.containers[i].id, id) == 0)
			return;
	log_warn("removing a container whose files are lost", LOG_STR("pod", w->name),
		 LOG_STR("id", id));
	instance_cleanup_adopted(w, id, pod_bundle(&a, w, id, 0), NULL);
}

void pod_worker_remove_unknown(struct pod_worker *w)
{
	struct runtime *r = w->pods->config.runtime;
	scoped_arena a = { 0 };

	if (!runtime_is_cri(r))
		r->ops->each_cgroup(r, pod_cgroup(&a, w), remove_if_unknown, w);
}

bool pod_worker_lost_files(struct pod_worker *w)
{
	static const char *const files[] = { "pod", "etc/hosts", "etc/hostname",
					     "etc/resolv.conf" };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		if (access(arena_printf(&a, "%s/%s", pod_dir(&a, w), files[i]), F_OK) == 0)
			continue;
		/* Both operations keep what still exists. */
		w->record.volumes_ready = false;
		w->record.sandbox = SANDBOX_NONE;
		pod_worker_changed(w);
		return true;
	}
	return false;
}
