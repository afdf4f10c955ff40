/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see scsi.h. The tree of an iSCSI disk:
 *
 *   class/iscsi_host/host3/device/session1/iscsi_session/session1/targetname
 *                                 session1/connection1:0/iscsi_connection/connection1:0/{address,port}
 *                                 session1/target3:0:0/3:0:0:7/block/sdb
 */
#include "agent/storage/san/scsi.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/address.h"
#include "base/array.h"
#include "base/os/directory.h"
#include "base/os/file.h"

#define TEXT_MAX 4096

/* ---- directories ---- */

/* Names that begin with the prefix, in the arena. */
static size_t list_names(struct arena *a, const char *directory, const char *prefix,
			 const char ***ret)
{
	scoped_dir *dir = opendir(directory);
	const char **names = NULL;
	size_t count = 0, cap = 0;

	DIR_FOR(d, dir) {
		if (d->d_name[0] == '.' || strncmp(d->d_name, prefix, strlen(prefix)) != 0)
			continue;
		ARENA_GROW(a, names, count, cap);
		names[count++] = arena_strdup(a, d->d_name);
	}
	*ret = names;
	return count;
}

static struct err *write_text(const char *path, const char *text)
{
	scoped_fd fd = open(path, O_WRONLY | O_CLOEXEC);

	if (fd < 0)
		return err_errno(errno, "cannot open %s", path);
	return fd_write(fd, BYTES_STR(text));
}

/* ---- iSCSI ---- */

static const char *read_portal(struct arena *a, const char *connection, const char *prefix)
{
	const char *address =
		file_read_text(a, arena_printf(a, "%s/%saddress", connection, prefix), TEXT_MAX);
	const char *port =
		file_read_text(a, arena_printf(a, "%s/%sport", connection, prefix), TEXT_MAX);

	return arena_address_text(a, arena_host(a, address), port);
}

static void read_session(struct arena *a, struct iscsi_session *s)
{
	const char **connections;

	s->portals[0] = s->portals[1] = "";
	if (list_names(a, s->directory, "connection", &connections) > 0) {
		const char *connection = arena_printf(a, "%s/%s/iscsi_connection/%s", s->directory,
						      connections[0], connections[0]);

		s->portals[0] = read_portal(a, connection, "");
		s->portals[1] = read_portal(a, connection, "persistent_");
	}
}

size_t iscsi_sessions_list(struct arena *a, const struct scsi_roots *r, const char *target,
			   const struct iscsi_session **ret)
{
	const char *top = arena_printf(a, "%s/class/iscsi_host", r->sys), **hosts, **sessions;
	size_t host_count = list_names(a, top, "host", &hosts), count = 0;
	struct iscsi_session *list = arena_alloc(a, (host_count + 1) * sizeof(*list));

	for (size_t i = 0; i < host_count; i++) {
		const char *device = arena_printf(a, "%s/%s/device", top, hosts[i]), *name;
		struct iscsi_session *s = &list[count];

		if (list_names(a, device, "session", &sessions) == 0)
			continue;
		s->host = atoi(hosts[i] + strlen("host"));
		s->directory = arena_printf(a, "%s/%s", device, sessions[0]);
		name = arena_printf(a, "%s/iscsi_session/%s/targetname", s->directory, sessions[0]);
		if (strcmp(file_read_text(a, name, TEXT_MAX), target) != 0)
			continue;
		read_session(a, s);
		count++;
	}
	*ret = list;
	return count;
}

const struct iscsi_session *iscsi_session_find(struct arena *a, const struct scsi_roots *r,
					       const char *target, const char *portal)
{
	const struct iscsi_session *list;
	size_t count = iscsi_sessions_list(a, r, target, &list);

	for (size_t i = 0; i < count; i++)
		if (strcmp(list[i].portals[0], portal) == 0 ||
		    strcmp(list[i].portals[1], portal) == 0)
			return &list[i];
	return NULL;
}

size_t iscsi_session_disks(struct arena *a, const struct iscsi_session *s, int64_t lun,
			   const char ***ret)
{
	const char *target = arena_printf(a, "%s/target%d:0:0", s->directory, s->host), **luns;
	const char *prefix = lun < 0 ? arena_printf(a, "%d:0:0:", s->host)
				     : arena_printf(a, "%d:0:0:%lld", s->host, (long long)lun);
	size_t lun_count = list_names(a, target, prefix, &luns), count = 0;
	const char **disks = arena_alloc(a, (lun_count + 1) * sizeof(*disks)), **found;

	for (size_t i = 0; i < lun_count; i++) {
		if (lun >= 0 && strcmp(luns[i], prefix) != 0)
			continue;
		if (list_names(a, arena_printf(a, "%s/%s/block", target, luns[i]), "", &found) > 0)
			disks[count++] = found[0];
	}
	*ret = disks;
	return count;
}

/* ---- names of udev ---- */

static const char *follow_link(struct arena *a, const char *path)
{
	scoped_free char *real = realpath(path, NULL);

	return real == NULL ? "" : arena_strdup(a, strrchr(real, '/') + 1);
}

const char *scsi_disk_by_path(struct arena *a, const struct scsi_roots *r, const char *part)
{
	const char *top = arena_printf(a, "%s/disk/by-path", r->dev), **names;
	size_t count = list_names(a, top, "", &names);

	for (size_t i = 0; i < count; i++) {
		const char *found = strstr(names[i], part);

		/* Not LUN 12 for LUN 1, and no partition. */
		if (found != NULL && found[strlen(part)] == '\0')
			return follow_link(a, arena_printf(a, "%s/%s", top, names[i]));
	}
	return "";
}

const char *scsi_disk_by_id(struct arena *a, const struct scsi_roots *r, const char *name)
{
	return follow_link(a, arena_printf(a, "%s/disk/by-id/%s", r->dev, name));
}

/* ---- multipath ---- */

size_t scsi_multipath_disks(struct arena *a, const struct scsi_roots *r, const char *device,
			    const char ***ret)
{
	return list_names(a, arena_printf(a, "%s/block/%s/slaves", r->sys, device), "", ret);
}

/* LVM and dm-crypt make other devices of the device mapper, also from the content of a pod's raw disk. */
static bool is_multipath(struct arena *a, const struct scsi_roots *r, const char *device)
{
	const char *path = arena_printf(a, "%s/block/%s/dm/uuid", r->sys, device);

	return bytes_has_prefix(BYTES_STR(file_read_text(a, path, TEXT_MAX)), BYTES_STR("mpath-"));
}

const char *scsi_multipath_of(struct arena *a, const struct scsi_roots *r, const char *disk)
{
	const char **devices;
	size_t count = list_names(a, arena_printf(a, "%s/block", r->sys), "dm-", &devices);

	for (size_t i = 0; i < count; i++)
		if (access(arena_printf(a, "%s/block/%s/slaves/%s", r->sys, devices[i], disk),
			   F_OK) == 0 &&
		    is_multipath(a, r, devices[i]))
			return devices[i];
	return "";
}

/* ---- changes ---- */

struct err *scsi_scan(const struct scsi_roots *r, int host, const char *what)
{
	const char **hosts;
	scoped_arena a = { 0 };
	size_t count;

	if (host >= 0)
		return write_text(arena_printf(&a, "%s/class/scsi_host/host%d/scan", r->sys, host),
				  what);
	count = list_names(&a, arena_printf(&a, "%s/class/scsi_host", r->sys), "host", &hosts);
	for (size_t i = 0; i < count; i++)
		TRY(write_text(arena_printf(&a, "%s/class/scsi_host/%s/scan", r->sys, hosts[i]),
			       what));
	return NULL;
}

/* For a block device, O_EXCL fails with EBUSY if a mount or another opener has claimed it. */
static int open_alone(const struct scsi_roots *r, const char *disk)
{
	scoped_free char *path = mem_printf("%s/%s", r->dev, disk);

	return open(path, O_RDONLY | O_EXCL | O_CLOEXEC);
}

bool scsi_is_used(const struct scsi_roots *r, const char *disk)
{
	scoped_fd fd = open_alone(r, disk);

	return fd < 0 && errno == EBUSY;
}

/* Writes what a program has left in the page cache. */
static struct err *flush_disk(const struct scsi_roots *r, const char *disk)
{
	scoped_fd fd = open_alone(r, disk);

	if (fd < 0 && errno == EBUSY)
		return err_new(ERR_UNAVAILABLE, "disk %s is still used on the node", disk);
	if (fd >= 0)
		ioctl(fd, BLKFLSBUF, 0);
	return NULL;
}

struct err *scsi_remove(const struct scsi_roots *r, const char *disk)
{
	scoped_free char *path = mem_printf("%s/block/%s/device/delete", r->sys, disk);
	struct err *e;

	TRY(flush_disk(r, disk));
	e = write_text(path, "1");
	if (e == NULL || e->code != ERR_NOT_FOUND)
		return e;
	err_free(e); /* It is gone already. */
	return NULL;
}
