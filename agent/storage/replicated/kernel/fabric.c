/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: NVMe over TCP. The target is configured in configfs, the host through /dev/nvme-fabrics.
 *
 * A connection is never made again: the other machine may have restarted and lost its disk's cache.
 *
 * The writer reaches its own copy by TCP too, on the loopback interface. Only then can it give up
 * requests to a stalled disk: nvme-loop and loop devices lend the request's pages to that disk.
 */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <libgen.h>
#include <linux/major.h>
#include <linux/nvme_ioctl.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

#include "agent/network/wireguard/wg_mesh.h"
#include "agent/storage/replicated/filter_rules.h"
#include "agent/storage/replicated/kernel/kernel.h"

#define NVMET               "/sys/kernel/config/nvmet"
#define HOST_PARAMETERS     "/sys/module/nvme_tcp/parameters"
#define SUBSYSTEM_PREFIX    "nqn.2026-01.io.tripod:"
#define HOST_PREFIX         "nqn.2014-08.org.nvmexpress:uuid:"
#define OWN                 ".own" /* Follows the ID in the subsystem of the writer's own copy. */
#define NO_KEEP_ALIVE_S     86400  /* The kernel replaces 0 by its default. */
#define KEEP_ALIVE_S        5      /* A silent holder is noticed after 1 to 1.5 times this. */
#define OWN_TIMEOUT_MS      120000 /* Of a request. Other copies have the kernel's 30 s. */
#define ASYNC_EVENT_REQUEST 0x0c   /* An admin command of NVMe. */
#define CONNECT_S           3
#define QUEUES              2 /* The default is one for each CPU, with a connection and buffers each. */
#define QUEUE_SIZE          32 /* On a slow link, the last of the default 128 requests would time out. */

#define scoped_glob __attribute__((cleanup(globfree))) glob_t
static glob_t find_paths(const char *pattern)
{
	glob_t found = { 0 };

	(void)glob(pattern, 0, NULL, &found);
	return found;
}

static bool is_own(const struct kernel_volume *k)
{
	return k->request->job.address.len == 0;
}

/* A second namespace would be simpler, but a writer of an earlier release could take it for the copy. */
static const char *name_subsystem(const struct kernel_volume *k, enum copy_part part)
{
	return arena_printf(k->a, SUBSYSTEM_PREFIX "%s%s%s-%lld", k->id, is_own(k) ? OWN : "",
			    part == PART_CHECKSUMS ? STORAGE_CHECKSUMS : "",
			    (long long)k->request->job.session);
}

static bool is_for_checksums(const char *subsystem)
{
	return strstr(subsystem, STORAGE_CHECKSUMS) != NULL;
}

static int64_t session_of(const char *subsystem)
{
	return strtoll(strrchr(subsystem, '-') + 1, NULL, 10);
}

/* ---- the target ---- */

static glob_t find_subsystems(const struct kernel_volume *k)
{
	return find_paths(arena_printf(k->a, NVMET "/subsystems/" SUBSYSTEM_PREFIX "%s*-*", k->id));
}

static const char *port_dir(struct arena *a, int64_t port, bool for_own)
{
	return arena_printf(a, NVMET "/ports/%lld",
			    (long long)port + (for_own ? REPLICATED_PORTS : 0));
}

static bool has_subsystem(struct arena *a, const char *dir, const char *name)
{
	return access(arena_printf(a, "%s/subsystems/%s", dir, name), F_OK) == 0;
}

bool fabric_has_own(const struct kernel_volume *k)
{
	return has_subsystem(k->a, NVMET, name_subsystem(k, PART_DATA));
}

int64_t fabric_exported(const struct kernel_volume *k, const char *address, int64_t port)
{
	scoped_glob all = find_subsystems(k);
	const char *name = NULL, *dir;
	size_t count = 0;
	bool is_whole;

	for (size_t i = 0; i < all.gl_pathc; i++) {
		if (is_for_checksums(all.gl_pathv[i]))
			continue;
		name = strrchr(all.gl_pathv[i], '/') + 1;
		count++;
	}
	if (count != 1)
		return all.gl_pathc == 0 ? 0 : EXPORT_BROKEN;
	dir = port_dir(k->a, port, strstr(name, OWN) != NULL);
	if (strstr(name, OWN) != NULL) /* An array may use it while the record is unknown. */
		is_whole = port == 0 || has_subsystem(k->a, dir, name);
	else
		is_whole = strcmp(sysfs_read(k->a, dir, "addr_traddr"), address) == 0 &&
			   has_subsystem(k->a, dir, name);
	return is_whole ? session_of(name) : EXPORT_BROKEN;
}

bool fabric_exports_checksums(const struct kernel_volume *k)
{
	scoped_glob links = find_paths(arena_printf(
		k->a, NVMET "/ports/*/subsystems/" SUBSYSTEM_PREFIX "%s*" STORAGE_CHECKSUMS "-*",
		k->id));

	return links.gl_pathc > 0;
}

static struct err *remove_entry(const char *path)
{
	return remove(path) == 0 ? NULL : err_errno(errno, "cannot remove %s", path);
}

/*
 * The connections end first. A disabled namespace would answer with an error that a gate takes for the
 * disk's own and passes on. Disabling it then waits for the writes that are under way.
 */
static struct err *remove_subsystem(struct arena *a, const char *dir)
{
	scoped_glob links =
		find_paths(arena_printf(a, NVMET "/ports/*/subsystems%s", strrchr(dir, '/')));
	scoped_glob hosts = find_paths(arena_printf(a, "%s/allowed_hosts/*", dir));
	scoped_glob namespaces = find_paths(arena_printf(a, "%s/namespaces/*", dir));

	for (size_t i = 0; i < links.gl_pathc; i++) {
		TRY(remove_entry(links.gl_pathv[i]));
		*strstr(links.gl_pathv[i], "/subsystems/") = '\0';
		(void)!rmdir(links.gl_pathv[i]);
	}
	for (size_t i = 0; i < hosts.gl_pathc; i++) {
		TRY(remove_entry(hosts.gl_pathv[i]));
		(void)!rmdir(arena_printf(a, NVMET "/hosts%s", strrchr(hosts.gl_pathv[i], '/')));
	}
	for (size_t i = 0; i < namespaces.gl_pathc; i++) {
		TRY(sysfs_write(namespaces.gl_pathv[i], "enable", "0"));
		TRY(remove_entry(namespaces.gl_pathv[i]));
	}
	return remove_entry(dir);
}

struct err *fabric_unexport(const struct kernel_volume *k)
{
	scoped_glob all = find_subsystems(k);

	for (size_t i = 0; i < all.gl_pathc; i++)
		TRY(remove_subsystem(k->a, all.gl_pathv[i]));
	return NULL;
}

static struct err *make_entry(const char *path)
{
	return mkdir(path, 0700) == 0 || errno == EEXIST
		       ? NULL
		       : err_errno(errno, "cannot create %s", path);
}

static struct err *link_entry(struct arena *a, const char *path, const char *dir, const char *list)
{
	return symlink(path, arena_printf(a, "%s/%s%s", dir, list, strrchr(path, '/'))) == 0
		       ? NULL
		       : err_errno(errno, "cannot add to %s/%s", dir, list);
}

/* `path` is a file or a device. */
static struct err *add_subsystem(const struct kernel_volume *k, const char *name, const char *path)
{
	const char *subsystem = arena_printf(k->a, NVMET "/subsystems/%s", name);
	const char *host = arena_printf(k->a, NVMET "/hosts/" HOST_PREFIX "%s", k->request->uid);
	const char *ns = arena_printf(k->a, "%s/namespaces/1", subsystem);

	TRY(make_entry(subsystem));
	TRY(make_entry(host));
	TRY(link_entry(k->a, host, subsystem, "allowed_hosts"));
	TRY(make_entry(ns));
	TRY(sysfs_write(ns, "device_path", "%s", path));
	return sysfs_write(ns, "enable", "1");
}

static struct err *open_port(struct arena *a, const char *port, const char *subsystem)
{
	return link_entry(a, arena_printf(a, NVMET "/subsystems/%s", subsystem), port,
			  "subsystems");
}

static struct err *make_tcp_port(const char *port, const char *address, unsigned number)
{
	TRY(make_entry(port));
	TRY(sysfs_write(port, "addr_trtype", "tcp"));
	TRY(sysfs_write(port, "addr_adrfam", strchr(address, ':') != NULL ? "ipv6" : "ipv4"));
	TRY(sysfs_write(port, "addr_traddr", "%s", address));
	return sysfs_write(port, "addr_trsvcid", "%u", number);
}

static struct err *add_part(const struct kernel_volume *k, enum copy_part part)
{
	const char *path = storage_direct_file(k, part);
	uint8_t block[LAYOUT_BLOCK];

	if (path == NULL)
		TRY(storage_attach(k, part, &path));
	/* A stalled disk keeps this job waiting, and not the writer. */
	err_free(device_transfer(path, false, 0, block, sizeof(block)));
	return add_subsystem(k, name_subsystem(k, part), path);
}

struct err *fabric_export_checksums(const struct kernel_volume *k)
{
	const char *name = name_subsystem(k, PART_CHECKSUMS);

	TRY(storage_require_checksums(k));
	if (has_subsystem(k->a, NVMET, name)) /* From an attempt that has failed. */
		TRY(remove_subsystem(k->a, arena_printf(k->a, NVMET "/subsystems/%s", name)));
	TRY(add_part(k, PART_CHECKSUMS));
	return open_port(k->a, port_dir(k->a, k->request->job.port, is_own(k)), name);
}

/* The data comes last: a writer that reaches it but not the checksums continues without them. */
static struct err *add_export(const struct kernel_volume *k)
{
	const struct volume_job *job = &k->request->job;
	const char *port = port_dir(k->a, job->port, is_own(k));
	scoped_err struct err *no_checksums = storage_require_checksums(k);

	TRY(add_part(k, PART_DATA));
	TRY(make_tcp_port(port, is_own(k) ? FILTER_OWN_ADDRESS : arena_ip_text(k->a, &job->address),
			  job->port));
	if (no_checksums == NULL)
		TRY(fabric_export_checksums(k));
	return open_port(k->a, port, name_subsystem(k, PART_DATA));
}

struct err *fabric_export(const struct kernel_volume *k)
{
	struct err *e;

	TRY(fabric_unexport(k));
	if (k->request->job.session == 0)
		return NULL;
	e = add_export(k);
	if (e == NULL || !is_own(k))
		return e;
	buf_printf(k->warning, LOOP_WARNING "%s", e->message);
	err_free(e);
	return fabric_unexport(k);
}

/* ---- the host ---- */

/* Writes 1 to a file of each controller of the volume. One may disappear meanwhile. */
static struct err *tell_controllers(const struct kernel_volume *k, const char *file,
				    const struct session_set *except)
{
	const char *prefix = arena_printf(k->a, SUBSYSTEM_PREFIX "%s", k->id);
	scoped_glob all = find_paths("/sys/class/nvme/nvme*");

	for (size_t i = 0; i < all.gl_pathc; i++) {
		const char *subsystem = sysfs_read(k->a, all.gl_pathv[i], "subsysnqn");
		struct err *e;

		if (strncmp(subsystem, prefix, strlen(prefix)) != 0 ||
		    session_set_has(except, session_of(subsystem)))
			continue;
		e = sysfs_write(all.gl_pathv[i], file, "1");
		if (e != NULL && e->code != ERR_NOT_FOUND)
			return e;
		err_free(e);
	}
	return NULL;
}

struct err *fabric_rescan(const struct kernel_volume *k)
{
	return tell_controllers(k, "rescan_controller", &(struct session_set){ 0 });
}

struct err *fabric_disconnect_others(const struct kernel_volume *k, const struct session_set *kept)
{
	return tell_controllers(k, "delete_controller", kept);
}

/* In sysfs; NULL = none. With native multipathing a disk belongs to a subsystem instead. */
static const char *find_controller(struct arena *a, const char *path)
{
	const char *device = arena_printf(a, "/sys/dev/block/%s/device", path);
	scoped_glob all = find_paths(arena_printf(a, "%s/nvme*/transport", device));
	scoped_free char *real =
		realpath(all.gl_pathc > 0 ? dirname(all.gl_pathv[0]) : device, NULL);

	return real != NULL ? arena_strdup(a, real) : NULL;
}

bool fabric_is_connected(const struct kernel_volume *k, const char *path)
{
	const char *controller = find_controller(k->a, path);

	if (controller == NULL)
		return strtol(path, NULL, 10) == LOOP_MAJOR;
	return strcmp(sysfs_read(k->a, controller, "state"), "live") == 0;
}

bool fabric_is_loop(const struct kernel_volume *k, const char *path)
{
	const char *controller = find_controller(k->a, path);

	if (controller == NULL)
		return strtol(path, NULL, 10) == LOOP_MAJOR;
	return strcmp(sysfs_read(k->a, controller, "transport"), "loop") == 0;
}

/*
 * Deleting a controller would wait for its requests, and resetting it would connect again. But the
 * kernel gives up a connection at the first timeout, so this sends a command that gets no answer.
 */
static struct err *abort_connection(struct arena *a, const struct gate *g, const char *disk)
{
	struct nvme_admin_cmd command = { .opcode = ASYNC_EVENT_REQUEST, .timeout_ms = 1 };
	const char *controller = find_controller(a, disk);
	scoped_fd fd = -1;

	if (controller == NULL || strcmp(sysfs_read(a, controller, "transport"), "tcp") != 0)
		return err_new(ERR_UNIMPLEMENTED, "%s does not use TCP, and must wait for its disk",
			       g->name);
	fd = open(arena_printf(a, "/dev%s", strrchr(controller, '/')), O_RDWR | O_CLOEXEC);
	if (fd < 0 || (ioctl(fd, NVME_IOCTL_ADMIN_CMD, &command) < 0 && errno != EINTR))
		return err_errno(errno, "cannot abort the connection of %s", g->name);
	return NULL;
}

struct err *fabric_abort(const struct kernel_volume *k)
{
	struct gates all;

	TRY(gates_list(k, &all));
	GATES_FOR(g, &all)
		for (enum copy_part part = 0; part < COPY_PARTS && g->disks[part] != NULL; part++)
			if (session_set_has(&k->request->job.members, g->facts.session) &&
			    fabric_is_connected(k, g->disks[part]))
				TRY(abort_connection(k->a, g, g->disks[part]));
	return NULL;
}

/* The kernel makes one connection at a time, and would try a dead machine for two minutes. */
static struct err *probe_port(int fd, const struct ip *source, const struct ip *address,
			      uint16_t port)
{
	struct sockaddr_storage from, to;
	const socklen_t from_len = ip_to_socket(source, 0, &from),
			to_len = ip_to_socket(address, port, &to);
	const struct timeval timeout = { .tv_sec = CONNECT_S };
	const struct cidr tunnel = wg_copy_range(ip_is_v6(address));
	char text[IP_TEXT_MAX];
	int error;

	ip_text(address, text);
	if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) == 0 &&
	    bind(fd, (struct sockaddr *)&from, from_len) == 0 &&
	    connect(fd, (struct sockaddr *)&to, to_len) == 0)
		return NULL;
	error = errno == EINPROGRESS ? ETIMEDOUT : errno;
	if (cidr_has(&tunnel, address))
		return err_errno(
			error,
			"cannot reach the copy through WireGuard (UDP port %d) at %s, TCP port %u",
			WG_PORT, text, port);
	return err_errno(error, "cannot reach the copy at %s, TCP port %u", text, port);
}

/* With native multipathing each path has a hidden disk too, which has no file in /dev. */
static const char *find_disk(const struct kernel_volume *k, const char *subsystem)
{
	scoped_glob all = find_paths("/sys/block/nvme*");

	for (size_t i = 0; i < all.gl_pathc; i++) {
		const char *device = arena_printf(k->a, "/dev%s", strrchr(all.gl_pathv[i], '/'));
		scoped_fd fd = strcmp(sysfs_read(k->a, all.gl_pathv[i], "device/subsysnqn"),
				      subsystem) == 0
				       ? open(device, O_RDONLY | O_CLOEXEC)
				       : -1;

		if (fd >= 0)
			return device;
	}
	return NULL;
}

static struct err *add_controller(const struct kernel_volume *k, const char *subsystem,
				  const char *transport, const char **ret_device)
{
	unsigned rounds = 0;

	TRY(sysfs_write("/dev", "nvme-fabrics",
			"%s,nqn=%s,hostnqn=" HOST_PREFIX
			"%s,hostid=%s,nr_io_queues=%d,queue_size=%d",
			transport, subsystem, k->request->uid, k->request->uid,
			is_for_checksums(subsystem) ? 1 : QUEUES, QUEUE_SIZE));
	while ((*ret_device = find_disk(k, subsystem)) == NULL)
		if (!kernel_wait(&rounds))
			return err_new(ERR_TIMEOUT, "the disk of %s has not appeared", subsystem);
	return NULL;
}

/*
 * A process on the CPU of a queue sends its request itself. If the queue's worker preempts that
 * process, the worker polls for its lock at a higher priority (nvme_tcp_io_work), and the volume
 * stalls for seconds. New queues without a CPU leave all sending to the worker. Linux 6.1 has neither
 * the polling nor the parameter.
 */
static void unbind_new_queues(const struct kernel_volume *k)
{
	scoped_err struct err *e = NULL;

	if (strcmp(sysfs_read(k->a, HOST_PARAMETERS, "wq_unbound"), "N") != 0)
		return;
	e = sysfs_write(HOST_PARAMETERS, "wq_unbound", "Y");
	if (e != NULL)
		buf_printf(k->warning, "the volume may stall under load: %s. ", e->message);
}

static struct err *add_tcp_controller(const struct kernel_volume *k, const char *subsystem,
				      const struct ip *source, const struct ip *address,
				      const char **ret_device)
{
	const struct volume_job *job = &k->request->job;
	/* Any answer counts as a sign of life. On a saturated link the checksums may get none for long. */
	const bool is_watched = job->address.len > 0 && !is_for_checksums(subsystem);
	const char *transport =
		arena_printf(k->a,
			     "traddr=%s,trsvcid=%u,transport=tcp,host_traddr=%s,"
			     "keep_alive_tmo=%d,ctrl_loss_tmo=0",
			     arena_ip_text(k->a, address), job->port, arena_ip_text(k->a, source),
			     is_watched ? KEEP_ALIVE_S : NO_KEEP_ALIVE_S);
	/* It stays open: targets mishandle a connection that ends before they have accepted it. */
	scoped_fd probe =
		socket(ip_is_v6(source) ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	TRY(probe_port(probe, source, address, job->port));
	return add_controller(k, subsystem, transport, ret_device);
}

/* If all disks are slow at once, the own copy outlasts the others. Of two disks one has the file. */
static void extend_timeout(struct arena *a, const char *subsystem)
{
	scoped_glob all = find_paths("/sys/block/nvme*");

	for (size_t i = 0; i < all.gl_pathc; i++)
		if (strcmp(sysfs_read(a, all.gl_pathv[i], "device/subsysnqn"), subsystem) == 0)
			err_free(sysfs_write(all.gl_pathv[i], "queue/io_timeout", "%d",
					     OWN_TIMEOUT_MS));
}

struct err *fabric_connect(const struct kernel_volume *k, enum copy_part part,
			   const char **ret_device)
{
	const char *subsystem = name_subsystem(k, part);
	struct ip loopback;

	/* An earlier job of this session may have connected checksums that it then did not use. */
	if (part == PART_CHECKSUMS && (*ret_device = find_disk(k, subsystem)) != NULL)
		return NULL;
	unbind_new_queues(k);
	if (!is_own(k))
		return add_tcp_controller(k, subsystem, &k->request->source,
					  &k->request->job.address, ret_device);
	ip_parse(BYTES_STR(FILTER_OWN_ADDRESS), &loopback);
	TRY(add_tcp_controller(k, subsystem, &loopback, &loopback, ret_device));
	extend_timeout(k->a, subsystem);
	return NULL;
}
