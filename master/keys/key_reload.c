/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: every part of a master that holds keys of the cluster gets the new ones. */
#include <stdatomic.h>

#define LOG_COMPONENT "master"
#include "base/log.h"
#include "api/server/auth/auth.h"
#include "api/server/auth/old_certificates.h"
#include "daemon/identity.h"
#include "master/keys/key_files.h"
#include "master/keys/key_sync.h"
#include "master/keys/key_reload.h"
#include "net/tls/pki.h"

static struct err *watch_old_certificates(const char *pki, enum keys_ca ca,
					  struct old_certificates *old)
{
	scoped_free char *file = mem_printf("%s/%s.crt", pki, keys_ca_names[ca].file);
	uint64_t authority;

	TRY(pki_authority_id(file, &authority));
	old_certificates_set_authority(old, authority);
	return NULL;
}

/* Reports the generation only when everything uses it: then the next step of a rotation may follow. */
static struct err *use_keys(struct master_keys *k, int64_t generation)
{
	const struct master_keys_config *c = &k->config;
	struct cluster_keys keys;
	scoped_arena a = { 0 };

	TRY(auth_reload(c->auth));
	TRY(master_certificates_replace(c->certificates));
	TRY(store_identity_replace(c->store));
	TRY(key_files_read(c->pki, &a, &keys));
	if (c->control != NULL)
		control_set_cas(c->control, keys.ca[KEYS_API_CA].certs,
				keys.ca[KEYS_FRONT_PROXY_CA].certs);
	TRY(watch_old_certificates(c->pki, KEYS_API_CA, c->old_certificates));
	TRY(watch_old_certificates(c->pki, KEYS_ETCD_CA, c->old_etcd_certificates));
	atomic_store(&k->in_use.ca, ca_file_id(BYTES_STR(keys.ca[KEYS_API_CA].certs)));
	atomic_store(&k->in_use.token_keys, ca_file_id(BYTES_STR(keys.sa_public)));
	atomic_store(&k->in_use.cas, cluster_keys_cas_id(&keys));
	atomic_store(&k->in_use.generation, generation);
	return NULL;
}

void master_keys_update(struct master_keys *k)
{
	int64_t generation;
	struct err *e = key_sync_install(k->config.store, k->config.pki, &generation);

	if (e == NULL && generation != atomic_load(&k->in_use.generation)) {
		e = use_keys(k, generation);
		if (e == NULL)
			log_info("using the keys of the cluster",
				 LOG_INT("generation", generation));
	}
	if (e != NULL)
		log_error("cannot take over the keys of the cluster", LOG_ERR(e));
	err_free(e);
}
