/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: see download.h. */
#include "daemon/client/snapshot_download.h"

#include <errno.h>
#include <unistd.h>

#include "api/machinery/codec/wire.h"
#include "api/machinery/storage_keys.h"
#include "base/os/file.h"
#include "daemon/client/rpc.h"
#include "daemon/client/terminal.h"
#include "proto/out/etcd/rpc.pb-c.h"
#include "proto/out/etcd_numbers.h"
#include "store/database/backup.h"
#include "store/encryption/root_key.h"

#define READ_MS    30000
#define SILENCE_MS 600000 /* A master copies its database before it sends the first byte. */

struct download {
	struct rpc rpc;
	int fd;
};

static struct err *on_piece(struct rpc *r, struct bytes packed)
{
	int fd = container_of(r, struct download, rpc)->fd;

	progress_slowly("%lld MiB of the snapshot have arrived",
			(long long)lseek(fd, 0, SEEK_CUR) >> 20);
	return fd_write(fd, wire_payload(packed, NUMBER_OF(SnapshotResponse, blob)));
}

static struct err *download_from(struct request_target to, enum download_source from, int fd)
{
	Etcdserverpb__SnapshotRequest request = ETCDSERVERPB__SNAPSHOT_REQUEST__INIT;
	Etcdserverpb__RangeRequest read = ETCDSERVERPB__RANGE_REQUEST__INIT;
	struct download d = { { .on_response = on_piece, .silence_ms = SILENCE_MS }, fd };

	/* After a linearizable read, the master has applied all acknowledged writes. */
	read.key = (ProtobufCBinaryData){ strlen(KEYS_ROOT), (uint8_t *)KEYS_ROOT };
	to.timeout_ms = READ_MS;
	if (from == DOWNLOAD_FROM_MAJORITY)
		TRY(err_wrap(request_send(&to, "/etcdserverpb.KV/Range", &read.base),
			     "a current snapshot needs a majority of the masters"));
	return rpc_call(&d.rpc, &to, "/etcdserverpb.Maintenance/Snapshot", 0, &request.base);
}

struct err *download_snapshot(struct masters *m, enum download_source from, const char *path,
			      int fd)
{
	char proof[ROOT_KEY_PROOF_BYTES];
	/* Only a master whose Secrets are not encrypted asks for it. */
	scoped_err struct err *no_proof = root_key_proof(m->pki, proof);
	struct err *e = NULL;

	for (size_t i = 0; i < m->count && (i == 0 || e != NULL); i++) {
		struct request_target to;

		err_free(e);
		progress_slowly("asking %s for a snapshot", m->names[i]);
		if (ftruncate(fd, 0) != 0 || lseek(fd, 0, SEEK_SET) != 0)
			return err_errno(errno, "cannot write '%s'", path);
		TRY(masters_target(m, MASTERS_ETCD, m->addresses[i], &to));
		to.bearer = no_proof == NULL ? proof : NULL;
		e = err_wrap(download_from(to, from, fd), "%s", to.address.text)
			    ?: backup_check(path);
	}
	return e;
}
