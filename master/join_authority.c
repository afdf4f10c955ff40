/* SPDX-License-Identifier: Apache-2.0 */
/* io: answers of tripod.v1.Join from the files of this master. */
#include "master/join_authority.h"

#include "api/machinery/codec/json.h"
#include "base/os/file.h"
#include "daemon/config/layers.h"
#include "daemon/identity.h"
#include "master/backup/key.h"
#include "net/tls/pki_verify.h"
#include "store/encryption/root_key.h"
#include "store/witness/witness_identity.h"

#define FILE_BYTES_MAX ((size_t)1024 * 1024)

static const struct cluster_authority *authority_of(const struct join_authority *j)
{
	return container_of(j, struct cluster_authority, join);
}

static struct err *read_ca(const struct join_authority *j, struct buf *ret)
{
	scoped_free char *path = mem_printf("%s/ca.crt", authority_of(j)->config->pki);

	return file_read(path, FILE_BYTES_MAX, ret);
}

static struct err *sign_node(const struct join_authority *j, const char *node, const char *address,
			     struct bytes request, struct buf *ret)
{
	return identity_sign_node(authority_of(j)->config->pki, node, address, request, ret);
}

static void add_file(struct arena *a, Tripod__V1__AdmitReply *reply, const char *name,
		     struct bytes content)
{
	Tripod__V1__SecretFile *file = ARENA_NEW(a, Tripod__V1__SecretFile);

	tripod__v1__secret_file__init(file);
	file->name = (char *)name;
	file->content.data = arena_dup(a, content.data, content.len);
	file->content.len = content.len;
	reply->pki[reply->n_pki++] = file;
}

static struct err *add_files(const char *pki, struct arena *a, Tripod__V1__AdmitReply *reply)
{
	static const char *const optional[] = { RECOVERY_KEY_FILE, ROOT_KEYS_FORMER_FILE };
	const char *const *names = identity_shared_files();
	size_t n = 0;

	while (names[n] != NULL)
		n++;
	reply->pki = arena_alloc(a, (n + ARRAY_SIZE(optional)) * sizeof(Tripod__V1__SecretFile *));
	for (size_t i = 0; i < n; i++) {
		scoped_buf content = { 0 };

		TRY(file_read(arena_printf(a, "%s/%s", pki, names[i]), FILE_BYTES_MAX, &content));
		add_file(a, reply, names[i], buf_bytes(&content));
		explicit_bzero(content.data, content.cap);
	}
	/* Last, since a key is among the former ones before it is replaced. */
	for (size_t i = 0; i < ARRAY_SIZE(optional); i++) {
		const char *text = file_read_text(a, arena_printf(a, "%s/%s", pki, optional[i]),
						  FILE_BYTES_MAX);

		if (text[0] != '\0')
			add_file(a, reply, optional[i], BYTES_STR(text));
	}
	return NULL;
}

/* From the file, which may have been edited since the start. */
static struct err *read_keys(const char *path, struct arena *a, enum config_scope least,
			     struct value *ret)
{
	struct config file;

	TRY(config_load(path, &file));
	*ret = value_copy_deep(a, &file.values);
	*ret = config_select(a, ret, CONFIG_MASTER, least);
	config_deinit(&file);
	return NULL;
}

static struct err *read_settings(const struct join_authority *j, struct buf *ret)
{
	scoped_arena a = { 0 };
	struct value shared;

	TRY(read_keys(authority_of(j)->config_file, &a, SCOPE_FIXED, &shared));
	json_write(ret, &shared);
	return NULL;
}

static bool prefers_crun(const struct join_authority *j)
{
	const struct config *keys = authority_of(j)->tuning->current;

	return keys->prefer_crun;
}

/* The keys that a new master should have too, but that are not copied. */
static struct err *add_other_keys(const char *path, struct arena *a, Tripod__V1__AdmitReply *reply)
{
	struct value keys;

	TRY(read_keys(path, a, SCOPE_ALIKE, &keys));
	reply->other_key = arena_alloc(a, (keys.len + 1) * sizeof(char *));
	for (EACH_CONFIG_KEY(k)) {
		if (k->scope == SCOPE_ALIKE && !value_empty(value_get(&keys, k->name)))
			reply->other_key[reply->n_other_key++] = (char *)k->name;
	}
	return NULL;
}

static struct err *add_master(const struct join_authority *j, struct arena *a,
			      Tripod__V1__AdmitReply *reply)
{
	const struct cluster_authority *own = authority_of(j);

	reply->cluster = arena_strdup(a, own->config->cluster);
	TRY(add_other_keys(own->config_file, a, reply));
	return add_files(own->config->pki, a, reply);
}

static struct err *add_witness(const struct join_authority *j, const char *name,
			       struct bytes request, struct arena *a, Tripod__V1__AdmitReply *reply)
{
	const struct config *c = authority_of(j)->config;
	const struct witness_issuer issuer = witness_issuer_in(a, c->cluster, c->pki);
	scoped_buf ca = { 0 }, cert = { 0 };

	TRY(witness_sign(&issuer, name, request, &cert));
	TRY(file_read(issuer.ca_cert, FILE_BYTES_MAX, &ca));
	reply->cluster = arena_strdup(a, c->cluster);
	reply->pki = arena_alloc(a, 2 * sizeof(Tripod__V1__SecretFile *));
	add_file(a, reply, "peer-ca.crt", buf_bytes(&ca));
	add_file(a, reply, WITNESS_CERT_FILE, buf_bytes(&cert));
	return NULL;
}

static struct err *sign_witness(const struct join_authority *j, const char *name,
				struct bytes request, struct buf *ret)
{
	const struct config *c = authority_of(j)->config;
	scoped_arena a = { 0 };
	const struct witness_issuer issuer = witness_issuer_in(&a, c->cluster, c->pki);

	return witness_sign(&issuer, name, request, ret);
}

static struct err *verify_holder(const struct join_authority *j,
				 const Tripod__V1__ReadmitRequest *m, struct arena *a,
				 struct pki_names *ret)
{
	const char *ca = arena_printf(a, "%s/%s.crt", authority_of(j)->config->pki,
				      m->witness ? "peer-ca" : "ca");

	return pki_verify_holder(ca, BYTES(m->certificate.data, m->certificate.len),
				 BYTES(m->request.data, m->request.len), a, ret);
}

static struct err *move_master(const struct join_authority *j,
			       const Tripod__V1__MoveRequest *request, bool *ret_restarts)
{
	return master_peers_move(authority_of(j)->peers, request, ret_restarts);
}

struct cluster_authority cluster_authority(const struct config *config, const char *config_file,
					   const struct master_tuning *tuning,
					   struct master_peers *peers)
{
	return (struct cluster_authority){ .join = { .virtual_ips = { config->virtual_ip,
								      config->other_virtual_ip },
						     .read_ca = read_ca,
						     .sign_node = sign_node,
						     .read_settings = read_settings,
						     .add_master = add_master,
						     .add_witness = add_witness,
						     .verify_holder = verify_holder,
						     .sign_witness = sign_witness,
						     .prefers_crun = prefers_crun,
						     .move = move_master },
					   .config = config,
					   .config_file = config_file,
					   .tuning = tuning,
					   .peers = peers };
}
