/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: cgroups through their files.
 *
 * The OCI runtime creates and removes the cgroups of containers; those above are ours, and neither
 * runc nor crun removes them. In version 1 each controller has a hierarchy (kernel documentation,
 * admin-guide/cgroup-v1). Version 2 has one hierarchy, in which a parent enables controllers for
 * its children (admin-guide/cgroup-v2, "Enabling and Disabling"). Hybrid systems have version 1
 * with an unused unified hierarchy beside it; runc creates cgroups there too, so they are removed
 * from it as well.
 *
 * If processes do not exit within KILL_WAIT_MS, their cgroup stays and the caller retries.
 */
#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/runtime/cgroup.h"
#include "base/cause/cause.h"
#include "base/os/directory.h"

#define KILL_WAIT_MS 1000

/* ---- Layout ---- */

static const struct cause *cause_of_missing(const char *controller)
{
	return strcmp(controller, "memory") == 0 ? CAUSE(MemoryCgroupOff)
						 : CAUSE(CgroupControllerMissing);
}

/* Takes the error. Here EROFS says nothing about a disk. */
static struct err *classify_write(struct err *e)
{
	return err_because(e->eno == EROFS ? CAUSE(KernelFilesReadOnly) : NULL, e);
}

/* Mount options are separated by commas, the controllers of version 2 by blanks. */
static bool has_word(const char *list, const char *word)
{
	size_t len = strlen(word);

	for (const char *p = list; (p = strstr(p, word)) != NULL; p += len)
		if ((p == list || p[-1] == ',' || p[-1] == ' ') && strcspn(p, ", \n") == len)
			return true;
	return false;
}

const char *cgroup_v1_mount(const struct cgroup_layout *l, const char *controller)
{
	for (size_t i = 0; i < l->v1_count; i++)
		if (has_word(l->v1[i].options, controller))
			return l->v1[i].path;
	return NULL;
}

/* admin-guide/cgroup-v2, "Mounting". */
static void read_unified(struct cgroup_layout *l, const char *path, const char *options)
{
	static const char *const known[] = { "nsdelegate",
					     "favordynmods",
					     "memory_localevents",
					     "memory_recursiveprot",
					     "memory_hugetlb_accounting",
					     "pids_localevents" };
	size_t n = 0;

	_Static_assert(ARRAY_SIZE(known) < CGROUP_OPTIONS_MAX, "room for the final NULL");
	strcpy(l->unified, path);
	for (size_t i = 0; i < ARRAY_SIZE(known); i++)
		if (has_word(options, known[i]))
			l->options[n++] = known[i];
	l->options[n] = NULL;
}

struct err *cgroup_layout_parse(const char *mounts, struct cgroup_layout *ret)
{
	static const char *const needed[] = { "cpu", "cpuacct", "memory", "pids" };
	struct cgroup_layout *l = ret;

	*l = (struct cgroup_layout){ 0 };
	for (const char *line = mounts; *line != '\0';) {
		size_t len = strcspn(line, "\n");
		char path[256], type[32], options[256];

		if (sscanf(line, "%*s %255s %31s %255s", path, type, options) == 3) {
			if (strcmp(type, "cgroup2") == 0)
				read_unified(l, path, options);
			if (strcmp(type, "cgroup") == 0 && l->v1_count < CGROUP_MOUNTS_MAX) {
				strcpy(l->v1[l->v1_count].path, path);
				strcpy(l->v1[l->v1_count].options, options);
				l->v1_count++;
			}
		}
		line += len + (line[len] == '\n');
	}
	l->v2 = l->unified[0] != '\0' && cgroup_v1_mount(l, "memory") == NULL &&
		cgroup_v1_mount(l, "cpu") == NULL;
	for (size_t i = 0; i < ARRAY_SIZE(needed) && !l->v2; i++)
		if (cgroup_v1_mount(l, needed[i]) == NULL)
			return err_because(
				cause_of_missing(needed[i]),
				err_new(ERR_UNIMPLEMENTED,
					"no control group hierarchy has the controller %s",
					needed[i]));
	return NULL;
}

/* Reads at most max - 1 bytes and terminates them with NUL. */
static struct err *read_file(const char *path, char *text, size_t max)
{
	scoped_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	size_t len = 0;

	if (fd < 0)
		return err_errno(errno, "cannot open %s", path);
	while (len < max - 1) {
		ssize_t n = read(fd, text + len, max - 1 - len);

		if (n < 0)
			return err_errno(errno, "cannot read %s", path);
		if (n == 0)
			break;
		len += (size_t)n;
	}
	text[len] = '\0';
	return NULL;
}

struct err *cgroup_layout_read(struct cgroup_layout *ret)
{
	scoped_free char *text = mem_alloc(256 * 1024);

	TRY(read_file("/proc/self/mounts", text, 256 * 1024));
	return cgroup_layout_parse(text, ret);
}

/* Calls fn with the cgroup's directory in every hierarchy, also after errors; returns the first
 * error. */
static struct err *for_each_dir(const struct cgroup_layout *l, const char *path,
				struct err *(*fn)(const char *dir, void *data), void *data)
{
	struct err *first = NULL;

	for (size_t i = 0; i <= l->v1_count; i++) {
		const char *mount = i < l->v1_count ? l->v1[i].path : l->unified;
		char dir[1024];
		struct err *e;

		if (mount[0] == '\0')
			continue;
		snprintf(dir, sizeof(dir), "%s%s", mount, path);
		e = fn(dir, data);
		first = err_keep_first(first, e);
	}
	return first;
}

/* ---- Reading and writing files ---- */

static struct err *read_number(const char *dir, const char *file, uint64_t *ret)
{
	char path[1200], text[64];

	snprintf(path, sizeof(path), "%s/%s", dir, file);
	TRY(read_file(path, text, sizeof(text)));
	*ret = strncmp(text, "max", 3) == 0 ? UINT64_MAX : strtoull(text, NULL, 10);
	return NULL;
}

/* The number in a line "name number"; 0 if there is no such line. */
static uint64_t find_number(const char *text, const char *name)
{
	size_t len = strlen(name);

	for (const char *line = text; *line != '\0';) {
		size_t line_len = strcspn(line, "\n");

		if (strncmp(line, name, len) == 0 && line[len] == ' ')
			return strtoull(line + len + 1, NULL, 10);
		line += line_len + (line[line_len] == '\n');
	}
	return 0;
}

static struct err *write_file(const char *dir, const char *file, const char *text)
{
	char path[1200];
	scoped_fd fd = -1;

	snprintf(path, sizeof(path), "%s/%s", dir, file);
	fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0)
		return classify_write(err_errno(errno, "cannot open %s", path));
	if (write(fd, text, strlen(text)) < 0)
		return err_errno(errno, "cannot write '%s' to %s", text, path);
	return NULL;
}

static struct err *write_number(const char *dir, const char *file, int64_t number)
{
	char text[32];

	snprintf(text, sizeof(text), "%lld", (long long)number);
	return write_file(dir, file, text);
}

struct err *cgroup_check_controllers(const struct cgroup_layout *l)
{
	static const char *const needed[] = { "cpu", "memory", "pids" };
	char path[1200], have[512];

	if (!l->v2)
		return NULL;
	snprintf(path, sizeof(path), "%s/cgroup.controllers", l->unified);
	TRY(read_file(path, have, sizeof(have)));
	for (size_t i = 0; i < ARRAY_SIZE(needed); i++)
		if (!has_word(have, needed[i]))
			return err_because(cause_of_missing(needed[i]),
					   err_new(ERR_UNIMPLEMENTED, "%s lacks the controller %s",
						   l->unified, needed[i]));
	return NULL;
}

bool cgroup_bounds_huge_pages(const struct cgroup_layout *l)
{
	char path[1200], have[512];
	struct err *e;

	if (!l->v2)
		return cgroup_v1_mount(l, "hugetlb") != NULL;
	snprintf(path, sizeof(path), "%s/cgroup.controllers", l->unified);
	e = read_file(path, have, sizeof(have));
	err_free(e);
	return e == NULL && strstr(have, "hugetlb") != NULL;
}

/* ---- Creation and limits ---- */

/* Version 2: enables all available controllers for the children. */
static struct err *enable_controllers(const char *dir)
{
	static const char *const controllers[] = { "cpu", "memory",  "pids",
						   "io",  "hugetlb", "cpuset" };
	char path[1200], have[512];

	snprintf(path, sizeof(path), "%s/cgroup.controllers", dir);
	TRY(read_file(path, have, sizeof(have)));
	for (size_t i = 0; i < ARRAY_SIZE(controllers); i++) {
		char text[32];

		if (!has_word(have, controllers[i]))
			continue;
		snprintf(text, sizeof(text), "+%s", controllers[i]);
		TRY(write_file(dir, "cgroup.subtree_control", text));
	}
	return NULL;
}

/* Version 1: copies the CPUs and memory nodes of the parent, since a new cpuset has none and
 * accepts no processes. */
static struct err *inherit_cpuset(const char *dir)
{
	static const char *const files[] = { "cpuset.cpus", "cpuset.mems" };

	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		char path[1200], text[1024];

		snprintf(path, sizeof(path), "%s/%s", dir, files[i]);
		TRY(read_file(path, text, sizeof(text)));
		if (text[0] != '\0' && text[0] != '\n')
			continue;
		snprintf(path, sizeof(path), "%s/../%s", dir, files[i]);
		TRY(read_file(path, text, sizeof(text)));
		TRY(write_file(dir, files[i], text));
	}
	return NULL;
}

/* mkdir -p below the hierarchy's mount point. */
static struct err *make_dirs(const char *mount, const char *path, bool v2, bool cpuset)
{
	char dir[1024];
	size_t len = (size_t)snprintf(dir, sizeof(dir), "%s", mount);

	for (const char *p = path; *p != '\0';) {
		size_t part = 1 + strcspn(p + 1, "/");

		if (len + part >= sizeof(dir))
			return err_new(ERR_INVALID, "control group path %s is too long", path);
		if (v2)
			TRY(enable_controllers(dir));
		memcpy(dir + len, p, part);
		len += part;
		dir[len] = '\0';
		if (mkdir(dir, 0755) != 0 && errno != EEXIST)
			return classify_write(
				err_errno(errno, "cannot make control group %s", dir));
		if (cpuset)
			TRY(inherit_cpuset(dir));
		p += part;
	}
	return NULL;
}

/* The limit of memory+swap must never be below that of memory, so it is written first when the
 * limits grow and last when they shrink. */
static struct err *set_memory_v1(const char *dir, int64_t bytes, bool no_swap)
{
	static const char memory[] = "memory.limit_in_bytes",
			  both[] = "memory.memsw.limit_in_bytes";
	struct err *e = write_number(dir, memory, bytes);

	if (!no_swap)
		return e;
	if (e != NULL) {
		err_free(e);
		TRY(write_number(dir, both, bytes));
		return write_number(dir, memory, bytes);
	}
	e = write_number(dir, both, bytes);
	if (e != NULL && e->code == ERR_NOT_FOUND) { /* The kernel has no swap accounting. */
		err_free(e);
		return NULL;
	}
	return e;
}

static struct err *set_huge_pages(const char *dir, const char *suffix,
				  const struct runtime_limits *limits)
{
	for (size_t i = 0; i < limits->huge_page_count; i++) {
		const struct runtime_huge_pages *h = &limits->huge_pages[i];
		char file[64];
		struct err *e;

		snprintf(file, sizeof(file), "hugetlb.%s.%s", h->size, suffix);
		e = write_number(dir, file, h->bytes);
		if (e != NULL && (e->code != ERR_NOT_FOUND || h->bytes > 0))
			return e;
		err_free(e); /* The controller is not delegated to this cgroup. */
		/* With a limit of reservations, mmap fails instead of a later access, by SIGBUS. */
		snprintf(file, sizeof(file), "hugetlb.%s.rsvd.%s", h->size, suffix);
		e = write_number(dir, file, h->bytes);
		if (e != NULL && e->code != ERR_NOT_FOUND)
			return e;
		err_free(e);
	}
	return NULL;
}

/* The cgroup's directory for each controller that limits pods; "" = not mounted. */
struct dirs_v1 {
	char cpu[1024], memory[1024], pids[1024], cpuset[1024], hugetlb[1024];
};

static struct err *make_dir_v1(const struct cgroup_layout *l, const char *controller,
			       const char *path, char ret[1024])
{
	const char *mount = cgroup_v1_mount(l, controller);

	ret[0] = '\0';
	if (mount == NULL)
		return NULL;
	snprintf(ret, 1024, "%s%s", mount, path);
	return make_dirs(mount, path, false, strcmp(controller, "cpuset") == 0);
}

static struct err *make_dirs_v1(const struct cgroup_layout *l, const char *path,
				struct dirs_v1 *ret)
{
	TRY(make_dir_v1(l, "cpu", path, ret->cpu));
	TRY(make_dir_v1(l, "memory", path, ret->memory));
	TRY(make_dir_v1(l, "pids", path, ret->pids));
	TRY(make_dir_v1(l, "cpuset", path, ret->cpuset));
	return make_dir_v1(l, "hugetlb", path, ret->hugetlb);
}

static struct err *set_limits_v1(const struct cgroup_layout *l, const char *path,
				 const struct runtime_limits *limits)
{
	struct dirs_v1 dirs;

	TRY(make_dirs_v1(l, path, &dirs));
	if (limits->cpu_shares != 0)
		TRY(write_number(dirs.cpu, "cpu.shares", (int64_t)limits->cpu_shares));
	TRY(write_number(dirs.cpu, "cpu.cfs_quota_us",
			 limits->cpu_quota_us != 0 ? limits->cpu_quota_us : -1));
	TRY(set_memory_v1(dirs.memory, limits->memory_bytes != 0 ? limits->memory_bytes : -1,
			  limits->no_swap));
	if (limits->pids != 0)
		TRY(write_number(dirs.pids, "pids.max", limits->pids));
	return set_huge_pages(dirs.hugetlb, "limit_in_bytes", limits);
}

/* KEP-2254: converts shares (2 to 262144) to weight (1 to 10000). */
static uint64_t linear_weight(uint64_t shares)
{
	return 1 + (shares - 2) * 9999 / 262142;
}

/* Newer releases of runc and crun use a parabola of the logarithms, so that 1024 becomes 100. */
static uint64_t curved_weight(uint64_t shares)
{
	const double bits = log2((double)shares);

	return (uint64_t)ceil(pow(10, (bits - 1) * (bits + 126) / 612));
}

/* A resized container keeps the scale of its runtime, which the others of its pod have too. */
static struct err *set_weight_v2(const char *dir, uint64_t shares, uint64_t former_shares)
{
	uint64_t weight = linear_weight(shares), present = 0;

	if (former_shares != 0) {
		TRY(read_number(dir, "cpu.weight", &present));
		if (present == curved_weight(former_shares))
			weight = curved_weight(shares);
		else if (present != linear_weight(former_shares) &&
			 present == curved_weight(shares))
			return NULL; /* An earlier attempt has set it. */
	}
	return write_number(dir, "cpu.weight", (int64_t)weight);
}

/* 0 = no limit. */
static struct err *set_max_v2(const char *dir, const char *file, int64_t limit)
{
	return limit != 0 ? write_number(dir, file, limit) : write_file(dir, file, "max");
}

static struct err *set_swap_v2(const char *dir, int64_t bytes)
{
	struct err *e = bytes == RUNTIME_SWAP_UNLIMITED
				? write_file(dir, "memory.swap.max", "max")
				: write_number(dir, "memory.swap.max", bytes);

	if (e == NULL || e->code != ERR_NOT_FOUND)
		return e;
	err_free(e); /* The kernel has no swap accounting. */
	return NULL;
}

struct err *cgroup_protect(const struct cgroup_layout *l, const char *path,
			   const struct memory_qos *qos)
{
	scoped_free char *dir = mem_printf("%s%s", l->unified, path);

	TRY(write_number(dir, "memory.min", qos->min));
	return write_number(dir, "memory.low", qos->low);
}

static struct err *set_limits_v2(const struct cgroup_layout *l, const char *path,
				 const struct runtime_limits *limits)
{
	char dir[1024], text[64];

	TRY(make_dirs(l->unified, path, true, false));
	snprintf(dir, sizeof(dir), "%s%s", l->unified, path);
	if (limits->cpu_shares != 0)
		TRY(set_weight_v2(dir, limits->cpu_shares, limits->former_cpu_shares));
	if (limits->cpu_quota_us != 0)
		snprintf(text, sizeof(text), "%lld 100000", (long long)limits->cpu_quota_us);
	else
		strcpy(text, "max 100000");
	TRY(write_file(dir, "cpu.max", text));
	TRY(set_max_v2(dir, "memory.max", limits->memory_bytes));
	if (limits->sets_qos) {
		TRY(set_max_v2(dir, "memory.high", limits->qos.high));
		TRY(cgroup_protect(l, path, &limits->qos));
	}
	TRY(set_swap_v2(dir, limits->swap_bytes));
	TRY(set_max_v2(dir, "pids.max", limits->pids));
	return set_huge_pages(dir, "max", limits);
}

bool cgroup_exists(const struct cgroup_layout *l, const char *path)
{
	const char *mount = l->v2 ? l->unified : cgroup_v1_mount(l, "memory");
	char dir[1024];

	snprintf(dir, sizeof(dir), "%s%s", mount, path);
	return access(dir, F_OK) == 0;
}

struct err *cgroup_set(const struct cgroup_layout *l, const char *path,
		       const struct runtime_limits *limits)
{
	return l->v2 ? set_limits_v2(l, path, limits) : set_limits_v1(l, path, limits);
}

static struct err *set_share_v1(const struct cgroup_layout *l, const char *path,
				uint64_t cpu_shares, const int64_t *memory_bytes)
{
	struct dirs_v1 dirs;

	TRY(make_dirs_v1(l, path, &dirs));
	TRY(write_number(dirs.cpu, "cpu.shares", (int64_t)cpu_shares));
	if (memory_bytes == NULL)
		return NULL;
	return set_memory_v1(dirs.memory, *memory_bytes != 0 ? *memory_bytes : -1, false);
}

static struct err *set_share_v2(const struct cgroup_layout *l, const char *path,
				uint64_t cpu_shares, const int64_t *memory_bytes)
{
	scoped_free char *dir = mem_printf("%s%s", l->unified, path);

	TRY(make_dirs(l->unified, path, true, false));
	TRY(set_weight_v2(dir, cpu_shares, 0));
	return memory_bytes != NULL ? set_max_v2(dir, "memory.max", *memory_bytes) : NULL;
}

struct err *cgroup_set_share(const struct cgroup_layout *l, const char *path, uint64_t cpu_shares,
			     const int64_t *memory_bytes)
{
	return l->v2 ? set_share_v2(l, path, cpu_shares, memory_bytes)
		     : set_share_v1(l, path, cpu_shares, memory_bytes);
}

static struct err *move_listed(const struct cgroup_layout *l, const char *from, const char *to)
{
	scoped_free char *source = mem_printf("%s%s/cgroup.procs", l->unified, from);
	scoped_free char *target = mem_printf("%s%s", l->unified, to);
	FILE *procs = fopen(source, "re");
	struct err *e = NULL;
	int pid;

	if (procs == NULL)
		return err_errno(errno, "cannot open %s", source);
	while (e == NULL && fscanf(procs, "%d", &pid) == 1) {
		if (pid <= 0 || pid == getpid())
			continue;
		e = write_number(target, "cgroup.procs", pid);
		if (e != NULL && kill(pid, 0) != 0) { /* It has exited meanwhile. */
			err_free(e);
			e = NULL;
		}
	}
	fclose(procs);
	return e;
}

struct err *cgroup_move_others(const struct cgroup_layout *l, const char *from, const char *to)
{
	TRY(move_listed(l, from, to));
	return move_listed(l, from, to); /* A process may have forked before its turn. */
}

/* ---- Statistics ---- */

/* The kernel drops clean pages of files before it kills, also those that were read repeatedly. */
static void set_needed_memory(struct runtime_stats *s, uint64_t active_file, uint64_t unwritten)
{
	const uint64_t clean = active_file - min(active_file, unwritten);

	s->memory_needed_bytes =
		s->memory_working_set_bytes - min(clean, s->memory_working_set_bytes);
}

static struct err *stats_v1(const struct cgroup_layout *l, const char *path,
			    struct runtime_stats *ret)
{
	char dir[1024], file[1200], stat[8192];
	uint64_t limit = 0, inactive;
	struct err *e;

	snprintf(dir, sizeof(dir), "%s%s", cgroup_v1_mount(l, "cpuacct"), path);
	TRY(read_number(dir, "cpuacct.usage", &ret->cpu_usage_ns));
	snprintf(file, sizeof(file), "%s%s/cpu.stat", cgroup_v1_mount(l, "cpu"), path);
	e = read_file(file, stat, sizeof(stat));
	if (e == NULL) { /* A kernel without CFS bandwidth control has no such file. */
		ret->cpu_periods = find_number(stat, "nr_periods");
		ret->cpu_throttled_periods = find_number(stat, "nr_throttled");
		ret->cpu_throttled_ns = find_number(stat, "throttled_time");
	}
	err_free(e);
	snprintf(dir, sizeof(dir), "%s%s", cgroup_v1_mount(l, "memory"), path);
	TRY(read_number(dir, "memory.usage_in_bytes", &ret->memory_usage_bytes));
	TRY(read_number(dir, "memory.limit_in_bytes", &limit));
	/* Without a limit the file has the largest page-aligned number. */
	ret->memory_limit_bytes = limit < (UINT64_C(1) << 62) ? limit : 0;
	snprintf(file, sizeof(file), "%s/memory.stat", dir);
	TRY(read_file(file, stat, sizeof(stat)));
	inactive = find_number(stat, "total_inactive_file");
	ret->memory_rss_bytes = find_number(stat, "total_rss");
	ret->memory_cache_bytes = find_number(stat, "total_cache");
	ret->memory_swap_bytes = find_number(stat, "total_swap");
	ret->page_faults = find_number(stat, "total_pgfault");
	ret->major_page_faults = find_number(stat, "total_pgmajfault");
	ret->memory_working_set_bytes =
		ret->memory_usage_bytes - min(inactive, ret->memory_usage_bytes);
	set_needed_memory(ret, find_number(stat, "total_active_file"),
			  find_number(stat, "total_dirty") + find_number(stat, "total_writeback"));
	snprintf(dir, sizeof(dir), "%s%s", cgroup_v1_mount(l, "pids"), path);
	return read_number(dir, "pids.current", &ret->pids);
}

static struct err *stats_v2(const struct cgroup_layout *l, const char *path,
			    struct runtime_stats *ret)
{
	char dir[1024], file[1200], stat[8192];
	uint64_t limit = 0, inactive;
	struct err *e;

	snprintf(dir, sizeof(dir), "%s%s", l->unified, path);
	snprintf(file, sizeof(file), "%s/cpu.stat", dir);
	TRY(read_file(file, stat, sizeof(stat)));
	ret->cpu_usage_ns = find_number(stat, "usage_usec") * 1000;
	ret->cpu_periods = find_number(stat, "nr_periods");
	ret->cpu_throttled_periods = find_number(stat, "nr_throttled");
	ret->cpu_throttled_ns = find_number(stat, "throttled_usec") * 1000;
	TRY(read_number(dir, "memory.current", &ret->memory_usage_bytes));
	TRY(read_number(dir, "memory.max", &limit));
	ret->memory_limit_bytes = limit == UINT64_MAX ? 0 : limit;
	snprintf(file, sizeof(file), "%s/memory.stat", dir);
	TRY(read_file(file, stat, sizeof(stat)));
	inactive = find_number(stat, "inactive_file");
	ret->memory_rss_bytes = find_number(stat, "anon");
	ret->memory_cache_bytes = find_number(stat, "file");
	e = read_number(dir, "memory.swap.current", &ret->memory_swap_bytes);
	if (e == NULL)
		e = read_number(dir, "memory.swap.max", &ret->swap_limit_bytes);
	if (e == NULL)
		ret->swap = ret->swap_limit_bytes == UINT64_MAX ? RUNTIME_SWAP_NO_LIMIT
								: RUNTIME_SWAP_HAS_LIMIT;
	err_free(e); /* The kernel has no swap accounting. */
	cgroup_pressure_read(dir, ".pressure", ret);
	ret->page_faults = find_number(stat, "pgfault");
	ret->major_page_faults = find_number(stat, "pgmajfault");
	ret->memory_working_set_bytes =
		ret->memory_usage_bytes - min(inactive, ret->memory_usage_bytes);
	set_needed_memory(ret, find_number(stat, "active_file"),
			  find_number(stat, "file_dirty") + find_number(stat, "file_writeback"));
	return read_number(dir, "pids.current", &ret->pids);
}

struct err *cgroup_stats(const struct cgroup_layout *l, const char *path, struct runtime_stats *ret)
{
	struct runtime_stats stats = { 0 };

	TRY(l->v2 ? stats_v2(l, path, &stats) : stats_v1(l, path, &stats));
	*ret = stats;
	return NULL;
}

/* ---- Removal ---- */

/* Kills a process and waits until it has exited. */
static void kill_process(int pid)
{
	scoped_fd fd = pidfd_open(pid, 0);
	struct pollfd poll_fd = { .fd = fd, .events = POLLIN };

	/* 0 stands for processes in other PID namespaces. */
	if (pid <= 0 || pid == getpid() || fd < 0 || pidfd_send_signal(fd, SIGKILL, NULL, 0) != 0)
		return;
	poll(&poll_fd, 1, KILL_WAIT_MS);
}

static struct err *kill_tree(const char *dir, void *data)
{
	char path[1280];
	FILE *procs;
	scoped_dir *d = NULL;
	int pid;

	snprintf(path, sizeof(path), "%s/cgroup.procs", dir);
	procs = fopen(path, "re");
	if (procs != NULL) {
		while (fscanf(procs, "%d", &pid) == 1)
			kill_process(pid);
		fclose(procs);
	}
	d = opendir(dir);
	DIR_FOR(entry, d) {
		if (entry->d_type != DT_DIR || entry->d_name[0] == '.')
			continue;
		/* A path that is cut could name this directory again. */
		if (snprintf(path, sizeof(path), "%s/%s", dir, entry->d_name) < (int)sizeof(path))
			err_free(kill_tree(path, data));
	}
	return NULL;
}

static struct err *remove_tree(const char *dir, void *data)
{
	char path[1280];
	DIR *d = opendir(dir);
	struct dirent *entry;
	struct err *e = NULL;

	if (d == NULL)
		return errno == ENOENT ? NULL : err_errno(errno, "cannot read %s", dir);
	while (e == NULL && (entry = readdir(d)) != NULL) {
		if (entry->d_type != DT_DIR || entry->d_name[0] == '.')
			continue;
		if (snprintf(path, sizeof(path), "%s/%s", dir, entry->d_name) < (int)sizeof(path))
			e = remove_tree(path, data);
		else
			e = err_errno(ENAMETOOLONG, "cannot remove the control groups in %s", dir);
	}
	closedir(d);
	if (e == NULL && rmdir(dir) != 0 && errno != ENOENT)
		e = err_errno(errno, "cannot remove control group %s", dir);
	return e;
}

struct err *cgroup_remove(const struct cgroup_layout *l, const char *path)
{
	ASSERT(path[0] == '/' && path[1] != '\0');
	err_free(for_each_dir(l, path, kill_tree, NULL));
	return for_each_dir(l, path, remove_tree, NULL);
}
