/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the steps of a rotation.
 *
 *   a CA:    add -> masters and nodes trust it -> switch -> they have certificates of it -> nobody uses the
 *            old one -> drop
 *   tokens:  add -> masters accept it -> switch
 *
 * Only machines that can be reached are waited for. A master or node that returns later gets the present files
 * at once: until then its certificate is of a CA that the others still trust, and the new serving certificates
 * come with a cross certificate of the old CA. Only masters have to be up when their own CA is dropped.
 */
#include "cli/certs/rotation.h"

#include <time.h>
#include <unistd.h>

#include "api/machinery/metadata.h"
#include "base/os/system_clock.h"
#include "cli/certs/ca_bundles.h"
#include "daemon/identity.h"
#include "master/keys/key_files.h"
#include "net/tls/pki.h"
#include "store/witness/witness_identity.h"
#include "daemon/client/terminal.h"

#define SECRETS     "/api/v1/namespaces/kube-system/secrets"
#define SECRET_TYPE "tripod.io/cluster-keys"
#define JOIN_TOKENS SECRETS "?fieldSelector=type%3Dbootstrap.kubernetes.io%2Ftoken"
#define POLL_MS     500
#define FOLLOW_MS   (90 * 1000) /* Nodes learn of new keys from answers to heartbeats. */
#define SA_KEYS_MAX 8

/* ---- the stored keys ---- */

/* Finds a master to talk to; also after its certificate or ours was replaced. */
static struct err *find_api(struct rotation *r)
{
	struct ready_masters ready;

	TRY(query_ready(r->masters, NULL, &ready));
	r->api = ready.targets[0];
	return NULL;
}

/* NOT_FOUND: there is none, or it is older than the files, and perhaps sealed with an earlier key. */
static struct err *read_secret(struct rotation *r)
{
	const char *pki = r->masters->pki;
	struct arena *a = r->a;
	struct value secret;
	int64_t generation;

	TRY(request_api(&r->api, "GET", SECRETS "/" CLUSTER_KEYS_SECRET, NULL, a, &secret));
	r->revision = metadata_resource_version(a, &secret);
	generation = cluster_keys_generation_of(&secret);
	if (generation != 0 && generation < key_files_generation(pki))
		return err_new(ERR_NOT_FOUND, "the stored keys are older than the files");
	TRY(key_files_unseal(
		pki, a, request_decode(a, value_path(&secret, "data." CLUSTER_KEYS_DATA)),
		request_decode(a, value_path(&secret, "data." CLUSTER_KEYS_OLD_DATA)), &r->keys));
	return key_files_complete(pki, a, &r->keys);
}

struct err *rotation_open(struct rotation *r)
{
	const char *pki = r->masters->pki;
	struct err *e;

	TRY(find_api(r));
	r->revision = "";
	e = read_secret(r);
	if (e != NULL && e->code != ERR_NOT_FOUND)
		return e;
	/* Never replaced, or the store was restored from a backup of an earlier time. */
	if (e != NULL || r->keys.generation < key_files_generation(pki)) {
		err_free(e);
		return key_files_read(pki, r->a, &r->keys);
	}
	return NULL;
}

static void add_data(struct rotation *r, struct value *secret, const char *name,
		     const char *peer_key)
{
	struct arena *a = r->a;
	scoped_buf sealed = { 0 };

	cluster_keys_seal(&r->keys, BYTES_STR(peer_key), &sealed);
	value_set(a, value_need_object(a, secret, "data"), name,
		  request_encode(a, buf_bytes(&sealed)));
}

static struct err *write_keys(struct rotation *r)
{
	struct arena *a = r->a;
	struct value secret = value_object(), *meta = value_need_object(a, &secret, "metadata"),
		     answer;
	bool exists = r->revision[0] != '\0';

	value_set_str(a, &secret, "apiVersion", "v1");
	value_set_str(a, &secret, "kind", "Secret");
	value_set_str(a, &secret, "type", SECRET_TYPE);
	value_set_str(a, meta, "name", CLUSTER_KEYS_SECRET);
	if (exists)
		value_set_str(a, meta, "resourceVersion", r->revision);
	value_set(a, value_need_object(a, meta, "annotations"), CLUSTER_KEYS_ANNOTATION,
		  value_str(arena_printf(a, "%lld", (long long)r->keys.generation)));
	add_data(r, &secret, CLUSTER_KEYS_DATA, r->keys.ca[KEYS_PEER_CA].key);
	if (r->keys.peer_old_key[0] != '\0')
		add_data(r, &secret, CLUSTER_KEYS_OLD_DATA, r->keys.peer_old_key);
	TRY(err_wrap(request_api(&r->api, exists ? "PUT" : "POST",
				 exists ? SECRETS "/" CLUSTER_KEYS_SECRET : SECRETS, &secret, a,
				 &answer),
		     "cannot store the keys; is another rotation running?"));
	r->revision = metadata_resource_version(a, &answer);
	return NULL;
}

/* ---- waiting ---- */

static bool has_followed(const struct rotation *r, const Tripod__V1__MemberStatus *master)
{
	return master != NULL && master->keys >= r->keys.generation &&
	       master->cas == cluster_keys_cas_id(&r->keys);
}

/* It has only the CA of the peers, and a certificate of the one that signs. */
static bool witness_is_late(const struct rotation *r, const Tripod__V1__MemberStatus *witness)
{
	return r->ca == KEYS_PEER_CA && strcmp(witness->role, "down") != 0 &&
	       witness->cas != witness_ca_id(BYTES_STR(r->keys.ca[KEYS_PEER_CA].certs));
}

/* The first reachable member or node that has not followed; "" = none. */
static const char *find_late(struct rotation *r, const struct query *q, bool nodes)
{
	uint64_t ca = ca_file_id(BYTES_STR(r->keys.ca[KEYS_API_CA].certs));

	for (size_t i = 0; i < q->count; i++) {
		const Tripod__V1__ClusterStatus *c = q->masters[i].answer;

		if (c == NULL)
			continue;
		if (!has_followed(r, c->self))
			return arena_strdup(r->a, q->masters[i].name);
		for (size_t k = 0; nodes && k < c->n_agent; k++) {
			if (c->agent[k]->ca != ca)
				return arena_strdup(r->a, c->agent[k]->name);
		}
	}
	for (size_t i = 0; i < q->other_count; i++) {
		if (witness_is_late(r, q->others[i]))
			return arena_strdup(r->a, q->others[i]->name);
	}
	return "";
}

static struct err *wait_followed(struct rotation *r, bool nodes)
{
	struct wait w = { FOLLOW_MS, POLL_MS };

	do {
		scoped_query q = { 0 };

		TRY(query_masters(r->masters, &q));
		w.subject = find_late(r, &q, nodes);
		if (w.subject[0] == '\0')
			return find_api(r);
	} while (wait_again(&w));
	return err_new(ERR_TIMEOUT,
		       "'%s' has not taken over the keys: see its "
		       "log, and repeat this command",
		       w.subject);
}

/* ---- the CA ---- */

/* The files exist only until they are stored. */
static struct err *create_ca(struct rotation *r, const char *cert_file, const char *key_file)
{
	const char *pki = r->masters->pki, *file = keys_ca_names[r->ca].file, *cert, *key;
	struct arena *a = r->a;
	scoped_buf cross = { 0 };
	time_t now = system_wall_s();
	char day[32];
	struct pki_request request = { 0 };

	/* Another name than that of the old one, by which some clients look for the CA. */
	strftime(day, sizeof(day), "%Y%m%d%H%M%S", gmtime(&now));
	request.common_name = arena_printf(a, "tripod-%s-%s", file, day);
	TRY(pki_create_authority(&request, cert_file, key_file));
	TRY(pki_cross_certify(arena_printf(a, "%s/%s.crt", pki, file),
			      arena_printf(a, "%s/%s.key", pki, file), cert_file, &cross));
	TRY(key_files_text(r->masters->pki, basename(cert_file), r->a, &cert));
	TRY(key_files_text(r->masters->pki, basename(key_file), r->a, &key));
	cluster_keys_add_ca(a, &r->keys, r->ca, cert, key, arena_text(a, buf_bytes(&cross)));
	return NULL;
}

static struct err *add_ca(struct rotation *r)
{
	const char *cert = arena_printf(r->a, "%s/ca-next.crt", r->masters->pki);
	const char *key = arena_printf(r->a, "%s/ca-next.key", r->masters->pki);
	struct err *e;

	progress("1/3 adding a new CA: %s will trust it besides the old one",
		 r->ca == KEYS_API_CA ? "masters and nodes" : "masters");
	e = create_ca(r, cert, key);
	unlink(cert);
	unlink(key);
	return e != NULL ? e : write_keys(r);
}

static struct err *switch_ca(struct rotation *r)
{
	TRY(wait_followed(r, r->ca == KEYS_API_CA));
	if (r->ca == KEYS_API_CA)
		TRY(ca_bundles_extend(&r->api, r->keys.ca[r->ca].certs));
	progress("2/3 issuing certificates%s from the new CA",
		 r->ca == KEYS_API_CA ? " and kubeconfigs" : "");
	cluster_keys_switch_ca(r->a, &r->keys, r->ca);
	return write_keys(r);
}

/* The hash of the CA in a token is public and only checked by the client, so it ends no token. */
static struct err *revoke_join_tokens(struct rotation *r)
{
	struct value answer;

	if (r->ca != KEYS_API_CA)
		return NULL;
	return err_wrap(request_api(&r->api, "DELETE", JOIN_TOKENS, NULL, r->a, &answer),
			"cannot revoke the tokens of 'tripod token list'");
}

static struct err *drop_ca(struct rotation *r)
{
	const char *users;

	TRY(wait_followed(r, r->ca == KEYS_API_CA));
	if (r->force)
		progress("3/3 dropping the old CA");
	else
		progress("3/3 dropping the old CA, if nobody uses it for %lld s",
			 (long long)r->quiet_s);
	for (int64_t s = r->quiet_s; s > 0 && !r->force; s--) {
		if (s % 60 == 0)
			progress_slowly("%lld min are left", (long long)s / 60);
		request_pause(1000);
	}
	TRY(find_api(r));
	TRY(rotation_find_ca_users(r, r->ca, &users));
	if (users[0] != '\0' && !r->force)
		return err_new(ERR_CONFLICT,
			       "the old CA stays trusted, since it is still in use:\n"
			       "%sRepeat this command later, or drop it with --force",
			       users);
	/* A repeated command would not come back here after the write. */
	TRY(revoke_join_tokens(r));
	cluster_keys_drop_ca(r->a, &r->keys, r->ca);
	TRY(write_keys(r));
	TRY(wait_followed(r, false));
	return revoke_join_tokens(r); /* Until now, the old CA's users could create tokens. */
}

struct err *rotation_replace_ca(struct rotation *r)
{
	do {
		switch (cluster_keys_ca_phase(&r->keys, r->ca)) {
		case KEYS_SETTLED:
			TRY(add_ca(r));
			break;
		case KEYS_ADDED:
			TRY(switch_ca(r));
			break;
		case KEYS_SWITCHED:
			TRY(drop_ca(r));
			break;
		}
	} while (cluster_keys_ca_phase(&r->keys, r->ca) != KEYS_SETTLED);
	return NULL;
}

/* ---- the key of tokens ---- */

static struct err *create_sa(struct rotation *r, const char *key_file, const char *public_file)
{
	const char *key, *public_key;

	TRY(pki_create_key_pair(key_file, public_file));
	TRY(key_files_text(r->masters->pki, basename(key_file), r->a, &key));
	TRY(key_files_text(r->masters->pki, basename(public_file), r->a, &public_key));
	cluster_keys_add_sa(r->a, &r->keys, public_key, key);
	return NULL;
}

static struct err *add_sa(struct rotation *r)
{
	const char *key = arena_printf(r->a, "%s/sa-next.key", r->masters->pki);
	const char *public_key = arena_printf(r->a, "%s/sa-next.pub", r->masters->pki);
	struct err *e;

	if (pem_count(r->keys.sa_public) >= SA_KEYS_MAX)
		return err_new(ERR_CONFLICT,
			       "there are %d keys: drop the earlier ones first with 'tripod certs "
			       "drop-service-account-keys'",
			       SA_KEYS_MAX);
	progress("1/2 adding a new key: masters will accept its tokens");
	e = create_sa(r, key, public_key);
	unlink(key);
	unlink(public_key);
	return e != NULL ? e : write_keys(r);
}

struct err *rotation_replace_sa(struct rotation *r)
{
	if (cluster_keys_sa_phase(&r->keys) != KEYS_ADDED)
		TRY(add_sa(r));
	TRY(wait_followed(r, false));
	progress("2/2 signing tokens with the new key");
	cluster_keys_switch_sa(r->a, &r->keys, system_wall_s());
	TRY(write_keys(r));
	return wait_followed(r, false);
}

struct err *rotation_drop_sa(struct rotation *r)
{
	const char *users;

	if (cluster_keys_sa_phase(&r->keys) == KEYS_ADDED)
		return err_new(ERR_CONFLICT, "the new key does not sign yet: repeat 'tripod certs "
					     "rotate-service-account-key' first");
	if (cluster_keys_sa_phase(&r->keys) == KEYS_SETTLED)
		return err_new(ERR_CONFLICT, "there are no earlier keys");
	TRY(rotation_find_sa_users(r, &users));
	if (users[0] != '\0' && !r->force)
		return err_new(
			ERR_CONFLICT,
			"tokens of earlier keys may still be in use:\n%sEnd them with --force",
			users);
	cluster_keys_drop_sa(r->a, &r->keys);
	TRY(write_keys(r));
	return wait_followed(r, false);
}
