/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keys that all masters share and that can be replaced while the cluster runs: the CAs and the key
 * of service-account tokens.
 *
 * All are replaced in the same steps. Each is one change of the whole set, which the masters take over
 * from the store (key_sync.h):
 *
 *   add      the new key is trusted, the old one signs
 *   switch   the new key signs, the old one is trusted
 *   drop     only the new key is trusted
 *
 * Lists are PEM blocks one after the other; the first is that of the key that signs. Pure.
 */
#ifndef MASTER_KEYS_CLUSTER_KEYS_H
#define MASTER_KEYS_CLUSTER_KEYS_H

#include "api/machinery/value.h"
#include "base/mem.h"

enum keys_ca { KEYS_API_CA, KEYS_ETCD_CA, KEYS_PEER_CA, KEYS_FRONT_PROXY_CA, KEYS_CAS };
/* Files of a CA in the pki directory: <file>.crt, <file>.key and <file>-cross.crt. */
struct keys_ca_name {
	const char *file;
	const char *name; /* For users: "etcd". */
};
extern const struct keys_ca_name keys_ca_names[KEYS_CAS];

/* Texts are PEM, "" = none, and borrowed or in the arena of the call that made them. */
struct ca_keys {
	const char *certs;    /* The CA, and those that are trusted besides it. */
	const char *key;      /* Of the first. */
	const char *next_key; /* Between add and switch: of the last. */
	const char *cross; /* The newest CA's certificate by the one before (pki_cross_certify). */
};

struct cluster_keys {
	int64_t generation; /* Grows with every change. */
	struct ca_keys ca[KEYS_CAS];
	/* While the masters' CA is switched: its key before, by which masters that were down read the set. */
	const char *peer_old_key;
	const char *sa_public, *sa_key, *sa_next_key; /* The same for tokens. */
	int64_t sa_switched_s;                        /* Unix time of the last switch; 0 = none. */
};

/* The Secret in kube-system that contains the sealed set, and the keys of its data: with the present key of the masters' CA,
 * and while that CA is switched also with the one before. */
#define CLUSTER_KEYS_SECRET   "tripod-cluster-keys"
#define CLUSTER_KEYS_DATA     "keys"
#define CLUSTER_KEYS_OLD_DATA "keysForEarlierCA"
/* The set's generation, so that masters with newer files do not read it. */
#define CLUSTER_KEYS_ANNOTATION "tripod.io/generation"

/* Generation of keys that were never replaced. */
#define CLUSTER_KEYS_FIRST 1
/* That of a stored Secret; 0: an earlier version has written it. */
int64_t cluster_keys_generation_of(const struct value *secret);

enum keys_phase { KEYS_SETTLED, KEYS_ADDED, KEYS_SWITCHED };
enum keys_phase cluster_keys_ca_phase(const struct cluster_keys *k, enum keys_ca ca);
enum keys_phase cluster_keys_sa_phase(const struct cluster_keys *k);

/* The steps; each raises the generation. */
void cluster_keys_add_ca(struct arena *a, struct cluster_keys *k, enum keys_ca ca, const char *cert,
			 const char *key, const char *cross);
void cluster_keys_switch_ca(struct arena *a, struct cluster_keys *k, enum keys_ca ca);
void cluster_keys_drop_ca(struct arena *a, struct cluster_keys *k, enum keys_ca ca);
void cluster_keys_add_sa(struct arena *a, struct cluster_keys *k, const char *public,
			 const char *key);
void cluster_keys_switch_sa(struct arena *a, struct cluster_keys *k, int64_t now_s);
void cluster_keys_drop_sa(struct arena *a, struct cluster_keys *k);

size_t pem_count(const char *text);
/* Identifies the files of all CAs like ca_file_id. */
uint64_t cluster_keys_cas_id(const struct cluster_keys *k);

/* Takes the next block from a text of PEM blocks; empty: there is none. Text between blocks is
 * skipped. */
struct bytes pem_next(struct bytes *text);

/*
 * For a CA bundle that others keep, such as that of a webhook: if it has one of the cluster's CAs, returns it
 * with all of them. NULL: nothing is to be added.
 */
const char *ca_bundle_extend(struct arena *a, struct bytes bundle, const char *ca_certs);

/*
 * The set as a text that only the masters can read and write: JSON, encrypted and authenticated
 * (AES-256-GCM) with a key derived from `secret`, the key of the masters' own CA.
 */
void cluster_keys_seal(const struct cluster_keys *k, struct bytes secret, struct buf *out);
/* CORRUPT: made with another secret, changed or incomplete. */
struct err *cluster_keys_unseal(struct arena *a, struct bytes sealed, struct bytes secret,
				struct cluster_keys *ret) MUST_CHECK;

#endif
