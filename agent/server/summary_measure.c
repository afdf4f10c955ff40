/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: measurements for a summary: control groups, directory trees, network interfaces.
 *
 * Counting a tree reads the metadata of every file, and monitoring requests summaries every few
 * seconds. Results are therefore reused for a minute (kubelet's volumeStatsAggPeriod).
 */
#include <stdio.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "agent/storage/disk/mount.h"
#include "agent/runtime/cgroup.h"
#include "agent/server/summary.h"
#include "base/array.h"
#include "base/os/directory.h"
#include "base/os/file.h"

#define TREE_HOLDS_MS    (60 * 1000)
#define RATE_MS          1000 /* A shorter interval gives no useful rate. */
#define NETWORK_FILE_MAX (1024 * 1024)

/* ---- control groups ---- */

static void compute_rate(struct summary *s, const struct summary *before, struct summary_use *use)
{
	const struct summary_use *was =
		before != NULL ? map_get(&before->uses, BYTES_STR(use->cgroup)) : NULL;
	int64_t passed = was != NULL ? use->at_ms - was->at_ms : 0;

	use->nano_cores = -1;
	if (was != NULL && passed < RATE_MS)
		use->nano_cores = was->nano_cores;
	else if (was != NULL && use->stats.cpu_usage_ns >= was->stats.cpu_usage_ns)
		use->nano_cores = (int64_t)((use->stats.cpu_usage_ns - was->stats.cpu_usage_ns) *
					    1000 / (uint64_t)passed);
	/* Keeps the previous sample as the start of the interval. */
	if (was != NULL && passed < RATE_MS) {
		struct summary_use *copy = ARENA_NEW(&s->a, struct summary_use);

		*copy = *was;
		copy->cgroup = use->cgroup;
		map_set(&s->uses, BYTES_STR(copy->cgroup), copy);
	} else {
		map_set(&s->uses, BYTES_STR(use->cgroup), use);
	}
}

static void measure_group(struct summary *s, const struct summary *before, struct runtime *r,
			  struct summary_use *use)
{
	struct err *e = r->ops->stats(r, use->cgroup, &use->stats);

	if (e != NULL) { /* The control group no longer exists. */
		err_free(e);
		return;
	}
	use->at_ms = s->now_ms;
	compute_rate(s, before, use);
}

/* ---- block devices ---- */

static const char *find_device_name(struct arena *a, unsigned major, unsigned minor)
{
	char link[48], target[256];
	ssize_t n;

	snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", major, minor);
	n = readlink(link, target, sizeof(target) - 1);
	if (n <= 0)
		return arena_printf(a, "%u:%u", major, minor);
	target[n] = '\0';
	return arena_printf(a, "/dev/%s", strrchr(target, '/') + 1);
}

static void measure_devices(struct arena *a, struct runtime *r, struct summary_container *c)
{
	struct runtime_disk disks[SUMMARY_DEVICES_MAX];

	c->device_count = r->ops->disks(r, c->use.cgroup, disks, ARRAY_SIZE(disks));
	c->devices = arena_alloc(a, c->device_count * sizeof(*c->devices) + 1);
	for (size_t i = 0; i < c->device_count; i++)
		c->devices[i] = (struct summary_device){
			.name = find_device_name(a, disks[i].major, disks[i].minor), .io = disks[i]
		};
}

/* ---- files ---- */

static void measure_tree(struct summary *s, const struct summary *before, struct summary_tree *t)
{
	const struct summary_tree *was =
		before != NULL ? map_get(&before->trees, BYTES_STR(t->path)) : NULL;

	if (t->path[0] == '\0')
		return;
	if (was != NULL && s->now_ms - was->at_ms < TREE_HOLDS_MS) {
		t->at_ms = was->at_ms;
		t->usage = was->usage;
	} else if (s->disks) {
		t->at_ms = s->now_ms;
		disk_usage_add(t->path, &t->usage);
		if (t->bundle != NULL)
			disk_usage_add_growth(t->bundle, &t->usage);
	} else {
		return;
	}
	map_set(&s->trees, BYTES_STR(t->path), t);
}

/* Volumes are in <pod>/volumes/<kind>/<name>. Claims are measured by agent/storage/volume. */
static void find_volumes(struct arena *a, struct summary_pod *p)
{
	scoped_dir *kinds = opendir(p->volumes_dir);
	size_t capacity = 0;

	DIR_FOR(kind, kinds) {
		const char *directory = arena_printf(a, "%s/%s", p->volumes_dir, kind->d_name);
		bool listed = kind->d_name[0] != '.' &&
			      strcmp(kind->d_name, "kubernetes.io~claim") != 0 &&
			      strcmp(kind->d_name, "kubernetes.io~nfs") != 0;
		scoped_dir *d = listed ? opendir(directory) : NULL;

		DIR_FOR(volume, d) {
			const char *path = arena_printf(a, "%s/%s", directory, volume->d_name);

			if (volume->d_name[0] == '.')
				continue;
			ARENA_GROW(a, p->volumes, p->volume_count, capacity);
			p->volumes[p->volume_count++] =
				(struct summary_volume){ .name = arena_strdup(a, volume->d_name),
							 .memory = disk_is_mount(path),
							 .tree = { .path = path } };
		}
	}
}

/* ---- network ---- */

void summary_read_network(struct arena *a, const char *text, struct summary_network *ret)
{
	size_t lines = 1;

	for (const char *p = text; (p = strchr(p, '\n')) != NULL; p++)
		lines++;
	ret->items = arena_zalloc(a, lines * sizeof(*ret->items));
	while (text != NULL && *text != '\0') {
		struct summary_interface i = { 0 };
		char name[64];
		unsigned long long rx[4], tx[4];

		/* name: bytes packets errors drop fifo frame compressed multicast, then the same
		 * for sent data */
		if (sscanf(text,
			   " %63[^: ]: %llu %llu %llu %llu %*u %*u %*u %*u %llu %llu %llu %llu",
			   name, &rx[0], &rx[1], &rx[2], &rx[3], &tx[0], &tx[1], &tx[2],
			   &tx[3]) == 9 &&
		    strcmp(name, "lo") != 0) {
			i = (struct summary_interface){ .name = arena_strdup(a, name),
							.rx_bytes = rx[0],
							.rx_packets = rx[1],
							.rx_errors = rx[2],
							.rx_dropped = rx[3],
							.tx_bytes = tx[0],
							.tx_packets = tx[1],
							.tx_errors = tx[2],
							.tx_dropped = tx[3] };
			ret->items[ret->count++] = i;
		}
		text = strchr(text, '\n');
		text = text != NULL ? text + 1 : NULL;
	}
	if (ret->main == NULL)
		ret->main = ret->count > 0 ? ret->items[0].name : "";
}

static void measure_network(struct arena *a, const char *process, struct summary_network *ret)
{
	scoped_buf text = { 0 };

	err_free(file_read(arena_printf(a, "/proc/%s/net/dev", process), NETWORK_FILE_MAX, &text));
	buf_add_byte(&text, '\0');
	summary_read_network(a, (const char *)text.data, ret);
}

static void measure_pod_network(struct arena *a, struct summary_pod *p)
{
	int pid = p->pidfile != NULL ? atoi(file_read_text(a, p->pidfile, 32)) : 0;

	if (pid > 0)
		measure_network(a, arena_printf(a, "%d", pid), &p->network);
}

/* Finds the interface of the default route: "eth0 00000000 ...". */
static const char *find_main_interface(struct arena *a)
{
	FILE *f = fopen("/proc/self/net/route", "re");
	char line[256], name[64];
	unsigned to = 1;

	while (f != NULL && to != 0 && fgets(line, sizeof(line), f) != NULL)
		if (sscanf(line, "%63s %x", name, &to) != 2)
			to = 1;
	if (f != NULL)
		fclose(f);
	return to == 0 ? arena_strdup(a, name) : NULL;
}

/* ---- node ---- */

/* Sum of all ticks except idle and iowait (proc(5)). */
static uint64_t read_node_cpu(void)
{
	unsigned long long t[8] = { 0 };
	FILE *f = fopen("/proc/stat", "re");
	int got = f == NULL ? 0
			    : fscanf(f, "cpu %llu %llu %llu %llu %llu %llu %llu %llu", &t[0], &t[1],
				     &t[2], &t[3], &t[4], &t[5], &t[6], &t[7]);

	if (f != NULL)
		fclose(f);
	return got != 8 ? 0
			: (t[0] + t[1] + t[2] + t[5] + t[6] + t[7]) *
				  (UINT64_C(1000000000) / (uint64_t)sysconf(_SC_CLK_TCK));
}

/* Like cAdvisor's working set of the root group: usage without inactive page cache. */
static void read_node_memory(struct runtime_stats *ret)
{
	static const char *const keys[] = { "MemTotal:",  "MemFree:", "Inactive(file):",
					    "AnonPages:", "Cached:",  "SwapTotal:",
					    "SwapFree:" };
	uint64_t bytes[ARRAY_SIZE(keys)] = { 0 };
	FILE *f = fopen("/proc/meminfo", "re");
	char line[256];

	while (f != NULL && fgets(line, sizeof(line), f) != NULL)
		for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
			if (strncmp(line, keys[i], strlen(keys[i])) == 0)
				bytes[i] = strtoull(line + strlen(keys[i]), NULL, 10) * 1024;
	if (f != NULL)
		fclose(f);
	ret->memory_limit_bytes = bytes[0];
	ret->memory_usage_bytes = bytes[0] - min(bytes[1], bytes[0]);
	ret->memory_working_set_bytes =
		ret->memory_usage_bytes - min(bytes[2], ret->memory_usage_bytes);
	ret->memory_rss_bytes = bytes[3];
	ret->memory_cache_bytes = bytes[4];
	ret->swap = RUNTIME_SWAP_HAS_LIMIT;
	ret->swap_limit_bytes = bytes[5];
	ret->memory_swap_bytes = bytes[5] - min(bytes[6], bytes[5]);
}

void summary_node_stats(struct runtime_stats *ret)
{
	*ret = (struct runtime_stats){ .cpu_usage_ns = read_node_cpu() };
	read_node_memory(ret);
}

static void measure_node(struct summary *s, const struct summary *before, const char *image_dir)
{
	struct sysinfo info = { 0 };
	scoped_buf max = { 0 };

	s->cpus = sysconf(_SC_NPROCESSORS_ONLN);
	s->node.cgroup = "";
	s->node.at_ms = s->now_ms;
	summary_node_stats(&s->node.stats);
	cgroup_pressure_read("/proc/pressure", "", &s->node.stats);
	compute_rate(s, before, &s->node);
	(void)disk_space_read(s->dir, &s->node_disk);
	(void)disk_space_read(image_dir ?: arena_printf(&s->a, "%s/images", s->dir),
			      &s->image_disk);
	s->network.main = find_main_interface(&s->a);
	measure_network(&s->a, "self", &s->network);
	if (sysinfo(&info) == 0) {
		s->boot_ms = s->now_ms - info.uptime * 1000;
		s->processes = info.procs;
	}
	err_free(file_read("/proc/sys/kernel/pid_max", 32, &max));
	buf_add_byte(&max, '\0');
	s->processes_max = atoll((const char *)max.data);
}

void summary_measure(struct summary *s, const struct summary *before, struct runtime *runtime)
{
	measure_node(s, before, runtime->image_dir);
	if (s->system.pods.cgroup != NULL) {
		summary_measure_processes(s, before, runtime);
		compute_rate(s, before, &s->system.agent);
		if (s->system.monitors.at_ms != 0)
			compute_rate(s, before, &s->system.monitors);
		measure_group(s, before, runtime, &s->system.pods);
	}
	for (size_t i = 0; i < s->pod_count; i++) {
		struct summary_pod *p = &s->pods[i];

		measure_group(s, before, runtime, &p->use);
		measure_pod_network(&s->a, p);
		if (s->disks || before != NULL) /* The next summary reuses their sizes. */
			find_volumes(&s->a, p);
		for (size_t k = 0; k < p->volume_count; k++)
			measure_tree(s, before, &p->volumes[k].tree);
		for (size_t k = 0; k < p->container_count; k++) {
			struct summary_container *c = &p->containers[k];

			measure_group(s, before, runtime, &c->use);
			if (s->devices)
				measure_devices(&s->a, runtime, c);
			measure_tree(s, before, &c->layer);
			measure_tree(s, before, &c->logs);
		}
	}
}

void summary_free(struct summary *s)
{
	if (s == NULL)
		return;
	map_deinit(&s->uses);
	map_deinit(&s->trees);
	arena_deinit(&s->a);
	free(s);
}
