/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets a running master use the keys that all masters share (CAs, key of service-account tokens) after
 * `tripod certs` replaced them.
 */
#ifndef MASTER_KEYS_KEY_RELOAD_H
#define MASTER_KEYS_KEY_RELOAD_H

#include "api/server/server.h"
#include "master/certificates.h"
#include "master/control/control.h"

/* Everything is borrowed until master_keys_stop. */
struct master_keys_config {
	const char *pki;
	struct store *store;
	struct loop *loop; /* Follows the stored keys. It does not run yet. */
	struct api_auth *auth;
	struct master_certificates *certificates;
	struct old_certificates *old_certificates, *old_etcd_certificates;
	struct control *control; /* NULL with storeOnly. */
};

struct master_keys {
	struct master_keys_config config;
	struct key_sync *sync;
	struct server_keys in_use;
};

/* Calls daemon_wake whenever master_keys_update is due. */
void master_keys_start(struct master_keys *k, const struct master_keys_config *config);
/* On the thread of the loop. */
void master_keys_stop(struct master_keys *k);
/* Writes newer keys from the store to the pki directory and uses them. Logs errors; call it again after
 * a while. Blocks; main thread. */
void master_keys_update(struct master_keys *k);

#endif
