/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: sets up the volumes of a pod, in a job: directories, file systems in memory, claims, and the files
 * of ConfigMaps, Secrets, tokens and fields of the pod.
 *
 * An error leaves existing files as they are, and the next run starts again.
 */
#include "agent/storage/volume/volumes_impl.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOG_COMPONENT "volume"
#include "agent/storage/disk/mount.h"
#include "agent/runtime/selinux/selinux_host.h"
#include "agent/storage/volume/atomic_writer.h"
#include "agent/storage/volume/kubelet_paths.h"
#include "agent/storage/volume/volume_host.h"
#include "agent/storage/volume/volume_job.h"
#include "agent/storage/volume/volume_metrics.h"
#include "agent/storage/volume/volume_share.h"
#include "api/machinery/codec/codec.h"
#include "base/os/file.h"
#include "base/log.h"

#define DEFAULT_MODE 0755

struct payload_of {
	struct volume_pod *pod;
	struct value **trees; /* In the order of the plan's sources; NULL = not decoded yet. */
};

static const struct value *find_object(void *data, enum source_kind kind, const char *name)
{
	struct payload_of *o = data;
	struct volume_pod *p = o->pod;

	for (size_t i = 0; i < p->plan.source_count; i++) {
		struct type t;

		if (p->plan.sources[i].kind != kind || strcmp(p->plan.sources[i].name, name) != 0)
			continue;
		if (p->objects[i] == NULL)
			return NULL;
		if (o->trees[i] == NULL) {
			struct value *tree = ARENA_NEW(&p->work, struct value);
			struct err *e =
				codec_storage_read(&p->work, blob_bytes(p->objects[i]), &t, tree);

			if (e != NULL) {
				log_error("cannot decode an object", LOG_STR("name", name),
					  LOG_ERR(e));
				err_free(e);
				return NULL;
			}
			o->trees[i] = tree;
		}
		return o->trees[i];
	}
	return NULL;
}

static struct err *find_certificate(void *data, const struct volume *v, size_t source,
				    struct bytes *ret_key, struct bytes *ret_chain)
{
	struct payload_of *o = data;

	return volume_certificates_get(o->pod->certificates, v->name, source, ret_key, ret_chain);
}

static struct bytes find_token(void *data, const struct volume *v, size_t source)
{
	struct payload_of *o = data;

	return volume_tokens_get(o->pod->tokens, v->name, source);
}

/*
 * A pod runs on after its ConfigMap was deleted, with the files that it has. Its other volumes must still
 * be updated, above all its token. Returns false if the volume has no files yet.
 */
static bool keep_files(struct volume_pod *p, const struct volume *v, const struct err *e)
{
	const struct volumes_config *config = &p->all->config;
	scoped_free char *data = mem_printf("%s/%s/..data", p->dir, v->dir);

	if (access(data, F_OK) != 0)
		return false;
	if (config->on_warning != NULL)
		config->on_warning(config->data, p->uid, "FailedMount", e->message);
	return true;
}

struct err *volume_files_make(struct volume_pod *p)
{
	struct payload_of o = { .pod = p };
	scoped_arena scratch = { 0 };
	struct payload_inputs in = {
		.pod = &p->pod,
		.plan = &p->plan,
		.object = find_object,
		.token = find_token,
		.certificate = find_certificate,
		.data = &o,
		.node = p->all->config.allocatable,
	};

	p->objects = arena_zalloc(&p->work, max(p->plan.source_count, 1) * sizeof(struct blob *));
	o.trees = arena_zalloc(&p->work, max(p->plan.source_count, 1) * sizeof(struct value *));
	for (size_t i = 0; i < p->plan.source_count; i++) {
		if (p->plan.sources[i].kind == SOURCE_TRUST_BUNDLES)
			TRY(source_read_all(&scratch, &p->sources[i].user, &in.trust_bundles));
		else
			p->objects[i] = source_object(&p->sources[i].user);
	}
	p->files = arena_zalloc(&p->work, max(p->plan.count, 1) * sizeof(*p->files));
	for (size_t i = 0; i < p->plan.count; i++) {
		const struct volume *v = &p->plan.volumes[i];
		struct err *e = volume_payload_make(&p->work, &in, v, &p->files[i]);

		p->files[i].root_id = volume_is_in_memory(v) ? p->root_id : 0;
		in.pod_bytes = p->files[i].pod_bytes;
		if (e == NULL)
			continue;
		e = err_wrap(e, "MountVolume.SetUp failed for volume \"%s\" ", v->name);
		if (!keep_files(p, v, e))
			return e;
		err_free(e);
		p->files[i].are_kept = true;
	}
	return NULL;
}

/* This file exists once the pod's group owns the volumes. Ownership is not changed again, since
 * containers may have changed it. */
static char *ownership_marker(const struct volume_pod *p)
{
	return mem_printf("%s/volumes/given", p->dir);
}

bool volume_files_group_is_set(const struct volume_pod *p)
{
	scoped_free char *marker = ownership_marker(p);

	return access(marker, F_OK) == 0;
}

static struct err *set_claim_group(struct volume_pod *p, const struct volume *v)
{
	const bool sets_group = !p->group_is_set && volume_claims_sets_group(p->claims, v->name);
	const struct volume_share share = { .pod_dir = p->dir,
					    .source =
						    volume_claims_local_source(p->claims, v->name),
					    .path = volume_claims_path(p->claims, v->name),
					    .group = sets_group ? p->plan.fs_group : -1,
					    .root_only = !p->plan.fs_group_change };
	int64_t kept;

	if (share.group >= 0 && volume_claims_is_replicated(p->claims, v->name))
		return volume_job_set_group(share.path, share.group, share.root_only);
	if (share.source == NULL)
		return share.group < 0 ? NULL
				       : host_set_group(share.path, share.group, share.root_only);
	TRY(volume_share_join(&share, &kept));
	if (kept >= 0)
		p->group_warning = arena_printf(&p->work,
						"The requested fsGroup is %lld, but the volume %s "
						"has GID %lld. The volume may not be shareable.",
						(long long)share.group, v->name, (long long)kept);
	return NULL;
}

/* Only a new file system still belongs to the node's root. */
static struct err *give_to_pod(const char *path, uint32_t root_id)
{
	struct stat st;

	if (root_id != 0 && (stat(path, &st) != 0 ||
			     (st.st_uid == 0 && chown(path, root_id, root_id + st.st_gid) != 0)))
		return err_errno(errno, "cannot set the owner of %s", path);
	return NULL;
}

static struct err *write_volume(struct volume_pod *p, const struct volume *v,
				const struct volume_files *files)
{
	scoped_free char *path = mem_printf("%s/%s", p->dir, v->dir);
	int64_t group = p->plan.fs_group;
	bool group_is_set = p->group_is_set;
	scoped_arena a = { 0 };

	switch (v->kind) {
	case VOLUME_EMPTY_DIR:
		/* After a reboot, volumes in memory are new. */
		group_is_set &= !volume_is_in_memory(v) || disk_is_mount(path);
		if (v->page_bytes > 0)
			TRY(host_mount_huge_pages(path, v->page_bytes));
		else if (v->memory)
			TRY(host_mount_tmpfs(
				path,
				volume_memory_size(v, p->memory_bytes,
						   p->all->config.allocatable.memory_bytes),
				01777));
		else
			TRY(host_make_empty_dir(path));
		TRY(give_to_pod(path, files->root_id));
		return group < 0 || group_is_set ? NULL
						 : host_set_group(path, files->root_id + group,
								  !p->plan.fs_group_change);
	case VOLUME_HOST_PATH:
		if (p->live) /* As with kubelet, the path may vanish while the pod runs. */
			return NULL;
		arena_init(&a, 256);
		return host_path_check(value_get_cstr(&a, v->value, "path"),
				       value_get_cstr(&a, v->value, "type"));
	case VOLUME_CLAIM:
		TRY(volume_claims_mount(p->claims, v->name, path));
		return set_claim_group(p, v);
	case VOLUME_CONFIG_MAP:
	case VOLUME_SECRET:
	case VOLUME_DOWNWARD_API:
	case VOLUME_PROJECTED:
		if (files->are_kept)
			return NULL;
		if (v->memory)
			TRY(host_mount_tmpfs(path, 0, DEFAULT_MODE));
		else
			TRY(dir_make(path, DEFAULT_MODE));
		TRY(give_to_pod(path, files->root_id));
		return atomic_write(path, files, group, p->wall_ms);
	case VOLUME_IMAGE:
		return NULL;
	}
	return NULL;
}

static bool takes_label(struct volume_pod *p, const struct volume *v)
{
	if (v->kind == VOLUME_CLAIM)
		return volume_claims_sets_label(p->claims, v->name);
	return v->kind != VOLUME_HOST_PATH && v->kind != VOLUME_IMAGE;
}

/* Gives a volume the SELinux label of its containers, if they have one. */
static struct err *label_volume(struct volume_pod *p, const struct volume *v)
{
	scoped_free char *path = mem_printf("%s/%s", p->dir, v->dir);
	struct selinux_volume label;
	scoped_arena a = { 0 };

	if (p->all->config.selinux == NULL || !takes_label(p, v))
		return NULL;
	arena_init(&a, 1024);
	TRY(selinux_volume_decide(&a, p->all->config.selinux, &p->pod, v->name, NULL, false,
				  &label));
	if (label.recursive[0] == '\0')
		return NULL;
	if (volume_claims_is_replicated(p->claims, v->name))
		return volume_job_set_label(volume_claims_path(p->claims, v->name),
					    label.recursive);
	return selinux_tree_label(v->kind == VOLUME_CLAIM ? volume_claims_path(p->claims, v->name)
							  : path,
				  label.recursive);
}

static struct err *write_ownership_marker(const struct volume_pod *p)
{
	scoped_free char *directory = mem_printf("%s/volumes", p->dir);
	scoped_free char *marker = ownership_marker(p);
	scoped_fd fd = -1;

	TRY(dir_make(directory, DEFAULT_MODE));
	fd = open(marker, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	return fd >= 0 ? NULL : err_errno(errno, "cannot make %s", marker);
}

static struct err *set_up_volume(struct volume_pod *p, size_t i)
{
	const struct volume *v = &p->plan.volumes[i];
	uint64_t begin_us = loop_now_us(p->all->config.loop);
	struct err *e = write_volume(p, v, &p->files[i]);
	char plugin[VOLUME_PLUGIN_MAX];

	if (e == NULL)
		e = label_volume(p, v);
	volume_plugin_name(p->claims, v, plugin);
	volume_count_mount(plugin, e == NULL, loop_now_us(p->all->config.loop) - begin_us);
	return e;
}

const char *volume_files_kubelet_path(struct volume_pod *p, const struct volume *v)
{
	const char *bound = volume_claims_bound_name(p->claims, v->name);
	const bool is_block = volume_claims_is_block(p->claims, v->name);
	char plugin[VOLUME_PLUGIN_MAX];

	if (p->kubelet_dir == NULL || v->kind == VOLUME_HOST_PATH || v->kind == VOLUME_IMAGE ||
	    (v->kind == VOLUME_CLAIM && !is_block && !volume_claims_will_mount(p->claims, v->name)))
		return NULL;
	volume_plugin_name(p->claims, v, plugin);
	*strchr(plugin, '/') = '~';
	return arena_printf(&p->work, "%s/%s/%s/%s", p->kubelet_dir,
			    is_block ? "volumeDevices" : "volumes", plugin,
			    bound != NULL ? bound : v->name);
}

static struct err *add_kubelet_paths(struct volume_pod *p)
{
	TRY(kubelet_paths_add_pod(p->kubelet_dir, p->dir));
	for (size_t i = 0; i < p->plan.count; i++) {
		const struct volume *v = &p->plan.volumes[i];
		const char *path = volume_files_kubelet_path(p, v);
		const char *source = arena_printf(&p->work, "%s/%s", p->dir, v->dir);
		enum kubelet_path_kind kind = KUBELET_PATH_OWN;

		if (v->kind == VOLUME_CLAIM) {
			source = volume_claims_path(p->claims, v->name);
			kind = volume_claims_is_block(p->claims, v->name) ? KUBELET_PATH_DEVICE
									  : KUBELET_PATH_PERSISTENT;
		}
		if (path != NULL)
			TRY(kubelet_paths_add_volume(path, kind, source));
	}
	return NULL;
}

void volume_files_write(struct loop_job *job)
{
	struct volume_pod *p = container_of(job, struct volume_pod, job);

	for (size_t i = 0; i < p->plan.count; i++) {
		const struct volume *v = &p->plan.volumes[i];
		struct err *e;

		/* The pod may be running, so its tokens are renewed even after a failure. */
		if (p->error != NULL && v->kind != VOLUME_PROJECTED)
			continue;
		e = set_up_volume(p, i);
		if (e != NULL && v->kind != VOLUME_CLAIM) /* Errors of claims name the volume. */
			e = err_wrap(e, "MountVolume.SetUp failed for volume \"%s\" ", v->name);
		p->error = err_keep_first(p->error, e);
	}
	if (p->error == NULL && p->plan.fs_group >= 0 && !p->group_is_set) {
		p->error = write_ownership_marker(p);
		p->group_is_set = p->error == NULL;
	}
	if (p->error == NULL && p->kubelet_dir != NULL)
		p->kubelet_error = add_kubelet_paths(p);
}
