/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the client certificates in this master's pki directory.
 *
 *   revoked -> a new key and certificate -> admin.conf -> its record
 *
 * So no revocation locks all administrators out. After an error the next call continues.
 */
#define LOG_COMPONENT "credentials"
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <urcu/urcu-memb.h>

#include "api/server/request.h"
#include "base/log.h"
#include "base/os/broker.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "daemon/identity.h"
#include "master/blocking_write.h"
#include "master/credentials/keeper.h"
#include "net/tls/pki.h"

#define CERTIFICATE_BYTES_MAX 65536

struct own {
	struct credentials_keeper *keeper;
	struct arena *a;
	const char *name; /* Of its files, without the ending. */
	bool is_for_etcd;
	const char *path;
	Tripod__V1__Credential *record;
};

static struct err *read_own(struct own *o)
{
	scoped_buf pem = { 0 };
	struct tls_peer_id id;
	struct tls_peer peer;

	TRY(file_read(o->path, CERTIFICATE_BYTES_MAX, &pem));
	TRY(tls_peer_parse(buf_bytes(&pem), o->a, &peer, &id));
	o->record = credential_describe_certificate(o->a, &peer, id.text, o->is_for_etcd);
	o->record->machine = (char *)o->keeper->config->name;
	return NULL;
}

/* A master that joins has issued its certificate a moment ago, and could not record it then. */
static bool is_revoked(const struct own *o)
{
	struct credential c = { .user = o->record->user,
				.issued_s = o->record->issued_s + PKI_BACKDATE_S };

	memcpy(c.id, o->record->id, CREDENTIAL_ID_LEN);
	return credential_is_revoked(o->keeper->store, &c);
}

/* The keys of a store for other programs are theirs, so it gets a record only where a revocation demands one. */
static struct err *record_own(const struct own *o)
{
	struct credentials_keeper *k = o->keeper;
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	struct commit commit;

	if (k->config->store_only && credentials_user_revoked_s(k->store, o->record->user) == 0) {
		credential_uses_add(k->uses, o->record, true);
		return NULL;
	}
	o->record->recorded_s = system_wall_s();
	commit_init(&commit);
	if (!credential_commit(k->store, o->a, &commit, o->record))
		return NULL;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &commit.txn;
	return blocking_write(k->store, k->loop, &command);
}

/* The masters of a test cluster share the directory. Two at once would leave a key with the wrong certificate. */
static struct err *replace_own(struct own *o)
{
	const struct config *c = o->keeper->config;
	const char *lock_path = arena_printf(o->a, "%s/ca.key", c->pki);
	scoped_fd lock = broker_open(lock_path, O_RDONLY);
	bool changed;

	if (lock < 0)
		return err_errno(errno, "cannot open '%s'", lock_path);
	if (flock(lock, LOCK_EX | LOCK_NB) != 0)
		return errno == EWOULDBLOCK ? NULL
					    : err_errno(errno, "cannot lock '%s'", lock_path);
	TRY(read_own(o));
	if (!is_revoked(o))
		return NULL;
	TRY(identity_replace_client(c->pki, o->name));
	TRY(read_own(o));
	TRY(record_own(o));
	log_info("replaced a revoked certificate", LOG_STR("file", o->path),
		 LOG_STR("id", o->record->id));
	if (o->is_for_etcd || c->kubeconfig == NULL)
		return NULL;
	return identity_renew_admin(c->pki, c->kubeconfig, &changed);
}

static struct err *keep_own(struct credentials_keeper *k, const char *name, bool is_for_etcd)
{
	scoped_arena a = { 0 };
	struct own o = { k, &a, name, is_for_etcd,
			 arena_printf(&a, "%s/%s.crt", k->config->pki, name) };

	if (!broker_exists(o.path))
		return NULL;
	TRY(read_own(&o));
	return is_revoked(&o) ? replace_own(&o) : record_own(&o);
}

static void report_error(struct err *e)
{
	if (e != NULL && e->code != ERR_NO_SPACE)
		log_warn("cannot record or replace a certificate of this master", LOG_ERR(e));
	err_free(e);
}

void credentials_keep_own(struct credentials_keeper *k)
{
	struct store_status st;

	store_status_get(k->store, &st);
	if (!st.ready)
		return;
	urcu_memb_register_thread();
	report_error(keep_own(k, "admin", false));
	report_error(keep_own(k, "etcd-client", true));
	urcu_memb_unregister_thread();
}
