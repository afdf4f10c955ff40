/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wiring: `tripod backup` writes what a master's Maintenance.Snapshot sends (etcd v3 API) to a
 * file. It tries one master after the other until a complete snapshot arrives.
 *
 *   FILE.part --complete, checksum verified, synced--> FILE
 */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/masters.h"
#include "cli/rpc.h"
#include "cli/up/cluster.h"
#include "cli/verb.h"
#include "proto/out/etcd/rpc.pb-c.h"
#include "store/history/backup.h"

#define CONNECT_MS 10000
#define SILENCE_MS 600000 /* A master copies its database before it sends the first byte. */

struct saver {
	struct rpc rpc;
	int fd;
	int64_t bytes;
};

static struct err *on_piece(struct rpc *r, struct bytes packed)
{
	struct saver *s = container_of(r, struct saver, rpc);
	Etcdserverpb__SnapshotResponse *piece =
		etcdserverpb__snapshot_response__unpack(NULL, packed.len, packed.data);
	struct err *e;

	if (piece == NULL)
		return NULL;
	e = fd_write(s->fd, BYTES(piece->blob.data, piece->blob.len));
	s->bytes += (int64_t)piece->blob.len;
	etcdserverpb__snapshot_response__free_unpacked(piece, NULL);
	return e;
}

static struct err *fetch_snapshot(struct saver *s, const char *host, int64_t port, struct tls *tls)
{
	struct rpc_target to = { .tls = tls, .server_name = host, .connect_ms = CONNECT_MS };
	Etcdserverpb__SnapshotRequest request = ETCDSERVERPB__SNAPSHOT_REQUEST__INIT;

	TRY(address_from_host(host, port, &to.address));
	return err_wrap(
		rpc_call(&s->rpc, &to, "/etcdserverpb.Maintenance/Snapshot", 0, &request.base),
		"%s", to.address.text);
}

static struct err *save_snapshot(const struct masters *m, struct tls *tls, const char *part, int fd,
				 int64_t *ret_bytes)
{
	struct saver s = { .rpc = { .on_response = on_piece, .silence_ms = SILENCE_MS }, .fd = fd };
	struct err *e = NULL;

	for (size_t i = 0; i < m->count; i++) {
		err_free(e);
		s.bytes = 0;
		if (ftruncate(fd, 0) != 0 || lseek(fd, 0, SEEK_SET) != 0) {
			e = err_errno(errno, "cannot write '%s'", part);
			break;
		}
		e = fetch_snapshot(&s, m->addresses[i], m->etcd_port, tls);
		if (e == NULL)
			break;
	}
	*ret_bytes = s.bytes;
	if (e == NULL && fsync(fd) != 0)
		e = err_errno(errno, "cannot sync '%s'", part);
	return e;
}

/* One that a killed call left is used again. File systems without locks or modes are accepted. */
static struct err *open_part(const char *part, int *ret_fd)
{
	struct stat opened, named;

	*ret_fd = open(part, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (*ret_fd < 0)
		return err_errno(errno, "cannot create '%s'", part);
	if ((flock(*ret_fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) ||
	    fstat(*ret_fd, &opened) != 0 || stat(part, &named) != 0 ||
	    opened.st_ino != named.st_ino)
		return err_new(ERR_CONFLICT, "another 'tripod backup' is writing '%s'", part);
	(void)!fchmod(*ret_fd, 0600);
	return NULL;
}

/* The directory is not created: it may be that of a disk that is not mounted. */
static struct err *open_directory(const char *file, int *ret_fd)
{
	scoped_free char *copy = mem_strdup(file);
	const char *dir = dirname(copy);
	struct stat st;

	if (stat(file, &st) == 0 && !S_ISREG(st.st_mode))
		return err_new(ERR_BAD_REQUEST,
			       "'%s' is not a regular file: name the file of the backup", file);
	*ret_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (*ret_fd < 0 && errno == ENOENT)
		return err_new(ERR_NOT_FOUND, "the directory '%s' does not exist: create it first",
			       dir);
	return *ret_fd < 0 ? err_errno(errno, "cannot open '%s'", dir) : NULL;
}

static struct err *write_backup(const struct masters *m, const char *file)
{
	scoped_free char *part = mem_printf("%s.part", file);
	scoped_fd dir = -1, fd = -1;
	struct tls *tls = NULL;
	int64_t bytes = 0;
	struct err *e;

	TRY(open_directory(file, &dir));
	TRY(open_part(part, &fd));
	e = masters_tls(m, "etcd-ca", "etcd-client", &tls);
	if (e == NULL)
		e = save_snapshot(m, tls, part, fd, &bytes);
	tls_unref(tls);
	if (e == NULL)
		e = backup_check(part);
	if (e == NULL && rename(part, file) != 0)
		e = err_errno(errno, "cannot rename '%s' to '%s'", part, file);
	if (e != NULL) {
		unlink(part);
		return e;
	}
	if (fsync(dir) != 0 && errno != EINVAL)
		return err_errno(errno, "cannot sync the directory of '%s'", file);
	printf("%s: %lld bytes, checksum verified\n", file, (long long)bytes);
	return NULL;
}

static struct err *run_backup(int argc, char **argv, int *ret_status)
{
	const char *dir = CLUSTER_DIR_DEFAULT, *config = NULL;
	const struct option_value options[] = {
		{ "dir", 'd', .text = &dir },
		{ "config", 'c', .text = &config },
		{ 0 },
	};
	struct masters masters;
	char **rest;
	bool done;
	struct err *e;

	TRY(options_parse(&verb_backup, argc, argv, options, 1, &rest, &done));
	if (done)
		return NULL;
	if (rest[0] == NULL)
		return err_new(
			ERR_BAD_REQUEST,
			"the name of the backup file is required (see 'tripod backup --help')");
	TRY(masters_find(dir, config, &masters));
	e = write_backup(&masters, rest[0]);
	masters_deinit(&masters);
	return e;
}

const struct command verb_backup = {
	.name = "backup",
	.summary = "save the state of the cluster to a file",
	.usage = "usage: tripod backup [--dir DIR | --config FILE] BACKUP\n\n"
		 "Saves the current state of a running cluster, with a checksum, for 'tripod\n"
		 "restore'. The file contains all Secrets: only its owner may read it.\n\n"
		 "  -d, --dir DIR      a cluster of 'tripod up' "
		 "(default " CLUSTER_DIR_DEFAULT ")\n"
		 "  -c, --config FILE  a master's configuration file\n"
		 "  -h, --help         this text\n",
	.run = run_backup,
};
