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
#include "cli/up/cluster.h"
#include "cli/verb.h"
#include "net/grpc/grpc.h"
#include "proto/out/etcd/rpc.pb-c.h"
#include "store/history/backup.h"

#define CONNECT_MS 10000
#define SILENCE_MS 600000 /* A master copies its database before it sends the first byte. */

struct saver {
	struct loop *loop;
	struct grpc_client *client;
	struct grpc_client_call *call;
	struct loop_timer silence;
	int fd;
	int64_t bytes;
	struct err *error;
};

static void on_down(void *data, const struct err *e)
{
	struct saver *s = data;

	s->client = NULL;
	loop_timer_stop(&s->silence);
	if (e != NULL && s->error == NULL)
		s->error = err_new(e->code, "%s", e->message);
	loop_stop(s->loop);
}

static void on_silence(struct loop_timer *timer)
{
	struct saver *s = container_of(timer, struct saver, silence);

	if (s->error == NULL)
		s->error = err_new(ERR_TIMEOUT, "nothing was sent for %d s", SILENCE_MS / 1000);
	grpc_client_cancel(s->call);
}

static void on_message(struct grpc_client_call *call, struct bytes packed)
{
	struct saver *s = grpc_client_call_data(call);
	Etcdserverpb__SnapshotResponse *piece =
		etcdserverpb__snapshot_response__unpack(NULL, packed.len, packed.data);

	loop_timer_start(&s->silence, SILENCE_MS);
	if (piece == NULL)
		return;
	if (s->error == NULL) {
		s->error = fd_write(s->fd, BYTES(piece->blob.data, piece->blob.len));
		s->bytes += (int64_t)piece->blob.len;
		if (s->error != NULL)
			grpc_client_cancel(call);
	}
	etcdserverpb__snapshot_response__free_unpacked(piece, NULL);
}

static void on_done(struct grpc_client_call *call, int status, const struct err *e)
{
	struct saver *s = grpc_client_call_data(call);

	if (e != NULL && s->error == NULL)
		s->error = err_new(e->code, "%s", e->message);
	loop_timer_stop(&s->silence);
	if (s->client != NULL)
		grpc_client_close(s->client);
}

static struct err *start_snapshot(struct saver *s, const char *host, int64_t port, struct tls *tls)
{
	static const struct grpc_client_call_ops ops = { .on_message = on_message,
							 .on_done = on_done };
	scoped_free char *address = mem_address(host, port);
	struct grpc_client_config config = { .tls = tls,
					     .server_name = host,
					     .connect_timeout_ms = CONNECT_MS,
					     .on_down = on_down,
					     .data = s };
	Etcdserverpb__SnapshotRequest request = ETCDSERVERPB__SNAPSHOT_REQUEST__INIT;
	struct err *e;

	TRY(address_parse(address, &config.address));
	TRY(grpc_client_open(s->loop, &config, &s->client));
	s->call = grpc_client_call(s->client, "/etcdserverpb.Maintenance/Snapshot", 0, &ops, s);
	grpc_client_send(s->call, &request.base);
	grpc_client_half_close(s->call);
	loop_timer_start(&s->silence, SILENCE_MS);
	loop_run(s->loop);
	e = s->error;
	s->error = NULL;
	return err_wrap(e, "%s", address);
}

static struct err *save_snapshot(const struct masters *m, struct tls *tls, const char *part, int fd,
				 int64_t *ret_bytes)
{
	struct saver s = { .loop = loop_new("backup"), .fd = fd };
	struct err *e = NULL;

	loop_timer_init(&s.silence, s.loop, on_silence);
	for (size_t i = 0; i < m->count; i++) {
		err_free(e);
		s.bytes = 0;
		if (ftruncate(fd, 0) != 0 || lseek(fd, 0, SEEK_SET) != 0) {
			e = err_errno(errno, "cannot write '%s'", part);
			break;
		}
		e = start_snapshot(&s, m->addresses[i], m->etcd_port, tls);
		if (e == NULL)
			break;
	}
	loop_free(s.loop);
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
