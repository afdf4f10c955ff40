/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: measurements for eviction.
 *
 * Available memory is the kernel's estimate (MemAvailable), which is the same with both cgroup
 * versions; kubelet's value (capacity minus the root cgroup's working set) is similar. Disk usage
 * of pods is only measured when needed, since that visits all their files.
 */
#include "agent/node/eviction/eviction_survey.h"

#include "agent/storage/disk/mount.h"
#include "agent/storage/volume/local_path.h"
#include "agent/storage/volume/volume.h"

#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>

#include "api/machinery/metadata.h"
#include "base/os/directory.h"

/* ---- Node ---- */

/* Reads the number after `key` at the beginning of a line. */
static uint64_t read_number(const char *path, const char *key)
{
	FILE *f = fopen(path, "re");
	char line[256];
	uint64_t n = 0;

	if (f == NULL)
		return 0;
	while (n == 0 && fgets(line, sizeof(line), f) != NULL)
		if (strncmp(line, key, strlen(key)) == 0)
			n = strtoull(line + strlen(key), NULL, 10);
	fclose(f);
	return n;
}

void eviction_measure(struct eviction_observation ret[EVICTION_SIGNALS])
{
	uint64_t pid_max = read_number("/proc/sys/kernel/pid_max", "");
	struct sysinfo info = { 0 };

	memset(ret, 0, EVICTION_SIGNALS * sizeof(*ret));
	ret[EVICTION_MEMORY] =
		(struct eviction_observation){ read_number("/proc/meminfo", "MemAvailable:") * 1024,
					       read_number("/proc/meminfo", "MemTotal:") * 1024 };
	if (sysinfo(&info) == 0)
		ret[EVICTION_PIDS] =
			(struct eviction_observation){ pid_max - min(pid_max, (uint64_t)info.procs),
						       pid_max };
}

/* ---- Pods ---- */

static void read_stats(struct eviction_survey *s, const char *cgroup, uint64_t *memory_bytes,
		       uint64_t *processes)
{
	struct runtime_stats stats = { 0 };
	struct err *e =
		cgroup[0] == '\0' ? NULL : s->runtime->ops->stats(s->runtime, cgroup, &stats);

	err_free(e); /* A cgroup that was removed meanwhile uses nothing. */
	*memory_bytes = stats.memory_needed_bytes;
	*processes = stats.pids;
}

static bool has_limit(const struct value *pod)
{
	const struct value *list = value_path(pod, "spec.volumes");
	bool any = eviction_disk_limit(pod) != 0;

	for (size_t i = 0; i < value_count(list) && !any; i++)
		any = eviction_volume_limit(value_at(list, i)) != 0;
	return any;
}

static void add_volumes(struct eviction_survey *s, struct surveyed_pod *p)
{
	const struct value *list = value_path(&p->pod, "spec.volumes");

	p->volumes_dir = arena_printf(&s->arena, "%s/pods/%s/volumes", s->dir, p->uid);
	p->volumes = arena_zalloc(&s->arena, (value_count(list) + 1) * sizeof(*p->volumes));
	VALUE_FOR(v, list) {
		if (eviction_volume_limit(v) != 0)
			p->volumes[p->volume_count++].name = value_get_cstr(&s->arena, v, "name");
	}
}

static void add_pod(void *data, const struct value *pod, const struct value *status,
		    const char *cgroup)
{
	struct eviction_survey *s = data;
	const struct value *phase = value_get(status, "phase");
	struct surveyed_pod *p;

	if (value_is(phase, "Succeeded") || value_is(phase, "Failed") ||
	    s->pod_count == s->pod_capacity || (s->kind == SURVEY_LIMITS && !has_limit(pod)))
		return;
	p = &s->pods[s->pod_count++];
	p->pod = value_copy_deep(&s->arena, pod);
	p->uid = metadata_uid(&s->arena, &p->pod);
	add_volumes(s, p);
	if (s->kind == SURVEY_DISKS && s->claims_device != 0)
		p->claim_count =
			volumes_list_directories(s->volumes, p->uid, &s->arena, &p->claims);
	p->containers =
		arena_zalloc(&s->arena, (value_count(value_path(pod, "spec.containers")) +
					 value_count(value_path(pod, "spec.initContainers")) +
					 value_count(value_path(pod, "spec.ephemeralContainers"))) *
						sizeof(*p->containers));
	read_stats(s, cgroup, &p->memory_bytes, &p->processes);
}

static void add_container(void *data, const struct pod_container_view *view)
{
	struct eviction_survey *s = data;
	struct surveyed_pod *p = NULL;
	struct surveyed_container *c;
	uint64_t processes;
	char *logs;

	for (size_t i = 0; i < s->pod_count && p == NULL; i++)
		if (strcmp(s->pods[i].uid, view->pod_uid) == 0)
			p = &s->pods[i];
	if (p == NULL || view->id[0] == '\0')
		return;
	c = &p->containers[p->container_count++];
	c->usage.name = arena_strdup(&s->arena, view->name);
	c->layer = arena_strdup(&s->arena, view->layer);
	c->bundle = arena_strdup(&s->arena, view->bundle);
	logs = arena_strdup(&s->arena, view->log_path);
	if (logs[0] != '\0')
		*strrchr(logs, '/') = '\0';
	c->logs = logs;
	read_stats(s, view->cgroup, &c->usage.memory_bytes, &processes);
}

/* Measures the volumes <directory>/<plugin>/<volume>, except those that are mounts. */
static void measure_plugin(struct surveyed_pod *p, const char *plugin)
{
	scoped_free char *directory = mem_printf("%s/%s", p->volumes_dir, plugin);
	scoped_dir *dir = opendir(directory);

	DIR_FOR(d, dir) {
		scoped_free char *path = mem_printf("%s/%s", directory, d->d_name);
		struct disk_usage usage = { 0 };

		if (d->d_name[0] == '.' || disk_is_mount(path))
			continue;
		disk_usage_add(path, &usage);
		p->disk.bytes += usage.bytes;
		p->disk.inodes += usage.inodes;
		for (size_t i = 0; i < p->volume_count; i++)
			if (strcmp(p->volumes[i].name, d->d_name) == 0)
				p->volumes[i].disk = usage;
	}
}

static void measure_volumes(struct surveyed_pod *p)
{
	scoped_dir *dir = opendir(p->volumes_dir);

	DIR_FOR(d, dir)
		if (d->d_name[0] != '.')
			measure_plugin(p, d->d_name);
}

static void measure_claims(struct surveyed_pod *p, uint64_t device)
{
	for (size_t i = 0; i < p->claim_count; i++) {
		const struct volume_directory *c = &p->claims[i];
		struct disk_usage usage = { 0 };
		int64_t bytes = c->bytes;
		struct stat st;

		if (stat(c->path, &st) != 0 || st.st_dev != device)
			continue;
		if (c->is_local_path)
			bytes = max(bytes, local_path_read_size(c->path));
		disk_usage_add(c->path, &usage);
		p->claims_excess_bytes += usage.bytes - min(usage.bytes, (uint64_t)bytes);
	}
}

static bool counts_use(const struct eviction_survey *s, enum space_use use)
{
	return s->kind == SURVEY_LIMITS || s->uses[use];
}

static void run_measure(struct loop_job *job)
{
	struct eviction_survey *s = container_of(job, struct eviction_survey, job);

	if (s->kind == SURVEY_MEMORY)
		return; /* Measured by eviction_survey_start. */
	for (size_t i = 0; i < s->pod_count; i++) {
		struct surveyed_pod *p = &s->pods[i];

		measure_claims(p, s->claims_device);
		if (counts_use(s, SPACE_FOR_NODE))
			measure_volumes(p);
		for (size_t k = 0; k < p->container_count; k++) {
			struct surveyed_container *c = &p->containers[k];

			if (counts_use(s, SPACE_FOR_IMAGES))
				disk_usage_add(c->layer, &c->usage.disk);
			if (counts_use(s, SPACE_FOR_NODE))
				disk_usage_add_growth(c->bundle, &c->usage.disk);
			if (counts_use(s, SPACE_FOR_LOGS))
				disk_usage_add(c->logs, &c->usage.disk);
			p->disk.bytes += c->usage.disk.bytes;
			p->disk.inodes += c->usage.disk.inodes;
		}
	}
}

static void on_measured(struct loop_job *job)
{
	struct eviction_survey *s = container_of(job, struct eviction_survey, job);

	s->done(s);
}

bool eviction_survey_start(struct eviction_survey *s, struct worker *counter, struct pods *pods,
			   enum survey_kind kind)
{
	s->kind = kind;
	arena_init(&s->arena, 0);
	s->pod_count = 0;
	s->pod_capacity = agent_pods_count(pods);
	s->pods = arena_zalloc(&s->arena, (s->pod_capacity + 1) * sizeof(*s->pods));
	agent_pods_each_pod(pods, add_pod, s);
	if (s->pod_count == 0) {
		arena_deinit(&s->arena);
		return false;
	}
	agent_pods_each(pods, add_container, s);
	worker_submit(counter, &s->job, run_measure, on_measured);
	return true;
}

void eviction_survey_deinit(struct eviction_survey *s)
{
	arena_deinit(&s->arena);
}

struct eviction_pod *eviction_survey_pods(struct eviction_survey *s)
{
	struct eviction_pod *pods = arena_zalloc(&s->arena, (s->pod_count + 1) * sizeof(*pods));

	for (size_t i = 0; i < s->pod_count; i++) {
		const struct surveyed_pod *p = &s->pods[i];
		struct eviction_container *containers =
			arena_alloc(&s->arena, (p->container_count + 1) * sizeof(*containers));

		for (size_t k = 0; k < p->container_count; k++)
			containers[k] = p->containers[k].usage;
		pods[i] = (struct eviction_pod){ .pod = &p->pod,
						 .memory_bytes = p->memory_bytes,
						 .processes = p->processes,
						 .disk = p->disk,
						 .containers = containers,
						 .container_count = p->container_count,
						 .volumes = p->volumes,
						 .volume_count = p->volume_count,
						 .claims_excess_bytes = p->claims_excess_bytes };
	}
	return pods;
}
