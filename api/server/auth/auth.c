/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the state of authentication and authorization, updated from files and the store.
 *
 *   roles and bindings, watched -> rbac_index -> snapshot at the end of the loop iteration,
 *                                                replaced under a lock
 *   pods, volumes, attachments, slices, ingresses, watched -> node_graph, which has its own lock
 *   files -> struct secrets, replaced by auth_reload
 *
 * The time for a snapshot grows with the number of bindings. After a snapshot the next one is
 * delayed by four times the duration of the last one, so that snapshots take at most a fifth of the
 * loop's time.
 */
#include <pthread.h>

#include "api/machinery/field_mask.h"
#include "api/server/auth/auth.h"
#include "api/server/prefix_watch.h"
#include "api/server/auth/authn_file.h"
#include "api/server/auth/authz_node.h"
#include "api/server/auth/bootstrap.h"
#include "api/server/auth/old_certificates.h"
#include "api/server/credentials/check.h"
#include "api/server/server_impl.h"

#define LOG_COMPONENT "api"
#include "api/machinery/storage_keys.h"
#include "base/os/file.h"
#include "base/log.h"
#include "base/metrics.h"

#define TOKEN_FILE_BYTES_MAX  (1024 * 1024)
#define SNAPSHOT_DELAY_FACTOR 4

static const char *const rbac_prefixes[] = {
	KEYS_CLUSTER_ROLES,
	KEYS_CLUSTER_ROLE_BINDINGS,
	KEYS_ROLES,
	KEYS_ROLE_BINDINGS,
};
enum { INGRESS_WATCH };
static const char *const node_prefixes[] = {
	[INGRESS_WATCH] = KEYS_INGRESSES, KEYS_INGRESS_CLASSES, KEYS_PODS,      KEYS_VOLUMES,
	KEYS_VOLUME_ATTACHMENTS,          KEYS_RESOURCE_SLICES, KEYS_BGP_PEERS,
};

/* Contents of the files. Immutable. */
struct secrets {
	uint32_t refs;
	struct token_keys *keys;
	struct token_file *file; /* NULL = none. */
	struct buf configuration, key_set;
};

struct api_auth {
	struct arena arena; /* Strings of the configuration, rules of system:node. */
	struct api_auth_config config;
	struct rbac_texts audiences;
	struct rbac_rules node_rules;
	struct rbac_rules agent_rules; /* Of tripod:node-network. */
	struct token_cache *cache;
	struct token_uses *uses;
	struct credential_check credentials;
	struct node_graph *graph;
	/* Replaced under the lock. */
	pthread_mutex_t lock;
	struct secrets *secrets;
	struct rbac_snapshot *rbac;
	_Atomic uint64_t rbac_version;
	/* Used on the loop only. */
	struct loop_post start;
	bool started;
	struct rbac_index *index;
	struct prefix_watch rbac_watches[ARRAY_SIZE(rbac_prefixes)];
	struct prefix_watch node_watches[ARRAY_SIZE(node_prefixes)];
	bool snapshot_pending;
	struct loop_later snapshot_later;
	struct loop_timer snapshot_timer;
	uint64_t snapshot_delay_until_us;
	bool has_roles; /* Written on the loop, read on any thread. */
};

/* ---- files ---- */

static void secrets_unref(struct secrets *s)
{
	if (s == NULL || __atomic_sub_fetch(&s->refs, 1, __ATOMIC_ACQ_REL) != 0)
		return;
	token_keys_unref(s->keys);
	token_file_free(s->file);
	buf_deinit(&s->configuration);
	buf_deinit(&s->key_set);
	free(s);
}

static struct err *fill_secrets(const struct api_auth *auth, struct secrets *s)
{
	const struct api_auth_config *c = &auth->config;
	scoped_arena a = { 0 };

	TRY(token_keys_open(c->sa_key_file, c->sa_public_files, &s->keys));
	if (c->token_file != NULL) {
		scoped_buf text = { 0 };

		TRY(file_read(c->token_file, TOKEN_FILE_BYTES_MAX, &text));
		TRY(err_wrap(token_file_parse(buf_bytes(&text), &s->file), "token file '%s'",
			     c->token_file));
		for (size_t i = 0; i < value_count(token_file_warnings(s->file)); i++)
			log_warn("token file needs attention", LOG_STR("file", c->token_file),
				 LOG_STR("why",
					 value_chars(value_at(token_file_warnings(s->file), i))));
	}
	openid_configuration_write(&a, c->issuer, c->external_address, s->keys, &s->configuration);
	openid_keys_write(s->keys, &s->key_set);
	return NULL;
}

static struct err *read_secrets(const struct api_auth *auth, struct secrets **ret)
{
	struct secrets *s = NEW(struct secrets);
	struct err *e;

	s->refs = 1;
	e = fill_secrets(auth, s);
	if (e != NULL) {
		secrets_unref(s);
		return e;
	}
	*ret = s;
	return NULL;
}

static struct secrets *get_secrets(struct api_auth *auth)
{
	struct secrets *s;

	pthread_mutex_lock(&auth->lock);
	s = auth->secrets;
	__atomic_add_fetch(&s->refs, 1, __ATOMIC_RELAXED);
	pthread_mutex_unlock(&auth->lock);
	return s;
}

struct err *auth_reload(struct api_auth *auth)
{
	struct secrets *fresh, *old;

	TRY(read_secrets(auth, &fresh));
	pthread_mutex_lock(&auth->lock);
	old = auth->secrets;
	auth->secrets = fresh;
	pthread_mutex_unlock(&auth->lock);
	secrets_unref(old);
	return NULL;
}

/* ---- RBAC from the store ---- */

/* Does the index contain all bootstrap roles and bindings? */
static bool has_bootstrap_roles(const struct rbac_index *index)
{
	struct bootstrap_object wanted;
	scoped_arena a = { 0 };

	for (size_t i = 0; bootstrap_object(&a, i, &wanted); i++) {
		if (strcmp(type_group(wanted.type), RBAC_GROUP) == 0 &&
		    !rbac_index_has(index, BYTES_STR(wanted.key)))
			return false;
	}
	return true;
}

static void replace_snapshot(struct api_auth *auth)
{
	uint64_t before_us = loop_now_us(auth->config.loop), after_us;
	struct rbac_snapshot *fresh = rbac_index_snapshot(auth->index), *old;

	auth->snapshot_pending = false;
	pthread_mutex_lock(&auth->lock);
	old = auth->rbac;
	auth->rbac = fresh;
	auth->rbac_version++;
	pthread_mutex_unlock(&auth->lock);
	rbac_snapshot_unref(old);
	after_us = loop_now_us(auth->config.loop);
	auth->snapshot_delay_until_us = after_us + SNAPSHOT_DELAY_FACTOR * (after_us - before_us);
	if (!auth->has_roles && has_bootstrap_roles(auth->index)) {
		__atomic_store_n(&auth->has_roles, true, __ATOMIC_RELEASE);
		auth->config.on_roles(auth->config.on_roles_data);
	}
}

static void on_snapshot_later(struct loop_later *later)
{
	replace_snapshot(container_of(later, struct api_auth, snapshot_later));
}

static void on_snapshot_timer(struct loop_timer *timer)
{
	replace_snapshot(container_of(timer, struct api_auth, snapshot_timer));
}

static void on_rbac_changed(void *data)
{
	struct api_auth *auth = data;
	uint64_t now_us = loop_now_us(auth->config.loop);

	if (auth->snapshot_pending)
		return;
	auth->snapshot_pending = true;
	if (now_us >= auth->snapshot_delay_until_us)
		loop_later(auth->config.loop, &auth->snapshot_later, on_snapshot_later);
	else
		loop_timer_start(&auth->snapshot_timer,
				 (auth->snapshot_delay_until_us - now_us) / 1000 + 1);
}

static void clear_rbac(void *data, struct bytes prefix)
{
	rbac_index_clear(((struct api_auth *)data)->index, prefix);
}

static void put_rbac(void *data, struct bytes key, struct bytes value)
{
	rbac_index_put(((struct api_auth *)data)->index, key, value);
}

static void remove_rbac(void *data, struct bytes key)
{
	rbac_index_remove(((struct api_auth *)data)->index, key);
}

static void clear_graph(void *data, struct bytes prefix)
{
	node_graph_clear(((struct api_auth *)data)->graph, prefix);
}

static void put_graph(void *data, struct bytes key, struct bytes value)
{
	node_graph_put(((struct api_auth *)data)->graph, key, value);
}

static void remove_graph(void *data, struct bytes key)
{
	node_graph_remove(((struct api_auth *)data)->graph, key);
}

static void on_graph_changed(void *data)
{
	struct api_auth *auth = data;

	node_graph_set_ingress_revision(auth->graph, auth->node_watches[INGRESS_WATCH].revision);
}

/* Most changes of a pod are those of its status, which grants nothing to its node. */
static struct store_watch_value select_changes(struct api_auth *auth, const char *prefix)
{
	const struct schema_kind *pod = schema_resource("", "v1", "pods");

	if (strcmp(prefix, KEYS_PODS) != 0)
		return (struct store_watch_value){ 0 };
	return (struct store_watch_value){
		.equal = field_mask_equal,
		.name = field_mask_parse(&auth->arena, &schema_builtin, pod,
					 "metadata.annotations,spec"),
	};
}

static void on_start(struct loop_post *post)
{
	static const struct prefix_watch_ops rbac_ops = { clear_rbac, put_rbac, remove_rbac,
							  on_rbac_changed };
	static const struct prefix_watch_ops graph_ops = { clear_graph, put_graph, remove_graph,
							   on_graph_changed };
	struct api_auth *auth = container_of(post, struct api_auth, start);

	auth->started = true;
	for (size_t i = 0; i < ARRAY_SIZE(rbac_prefixes); i++)
		prefix_watch_start(&auth->rbac_watches[i], auth->config.store, auth->config.loop,
				   rbac_prefixes[i], (struct store_watch_value){ 0 }, &rbac_ops,
				   auth);
	for (size_t i = 0; i < ARRAY_SIZE(node_prefixes); i++)
		prefix_watch_start(&auth->node_watches[i], auth->config.store, auth->config.loop,
				   node_prefixes[i], select_changes(auth, node_prefixes[i]),
				   &graph_ops, auth);
	log_debug("authorization watches the store",
		  LOG_UINT("roles_and_bindings", rbac_index_count(auth->index)));
}

/* ---- opening and closing ---- */

static const char *copy_text(struct arena *a, const char *text)
{
	return text == NULL ? NULL : arena_strdup(a, text);
}

static const char *const *copy_list(struct arena *a, const char *const *list, size_t *ret_count)
{
	size_t count = 0;
	const char **items;

	while (list != NULL && list[count] != NULL)
		count++;
	items = arena_alloc(a, (count + 1) * sizeof(*items));
	for (size_t i = 0; i < count; i++)
		items[i] = arena_strdup(a, list[i]);
	items[count] = NULL;
	*ret_count = count;
	return items;
}

static void copy_config(struct api_auth *auth, const struct api_auth_config *config)
{
	struct arena *a = &auth->arena;
	struct api_auth_config *c = &auth->config;
	const char *only_issuer[] = { NULL, NULL };
	size_t ignored;

	*c = *config;
	c->sa_key_file = copy_text(a, config->sa_key_file);
	c->sa_public_files = copy_list(a, config->sa_public_files, &ignored);
	c->token_file = copy_text(a, config->token_file);
	c->issuer = arena_strdup(a, config->issuer == NULL ? AUTH_ISSUER : config->issuer);
	only_issuer[0] = c->issuer;
	c->audiences = copy_list(a,
				 config->audiences == NULL || config->audiences[0] == NULL
					 ? only_issuer
					 : config->audiences,
				 &auth->audiences.count);
	auth->audiences.items = c->audiences;
	if (config->external_address != NULL)
		c->external_address = arena_strdup(a, config->external_address);
	else
		c->external_address =
			strncmp(c->issuer, "https://", 8) == 0 ? c->issuer + 8 : c->issuer;
}

struct err *auth_open(const struct api_auth_config *config, struct api_auth **ret)
{
	struct api_auth *auth = NEW(struct api_auth);
	struct err *e;

	copy_config(auth, config);
	e = read_secrets(auth, &auth->secrets);
	if (e != NULL) {
		arena_deinit(&auth->arena);
		free(auth);
		return e;
	}
	pthread_mutex_init(&auth->lock, NULL);
	auth->node_rules = bootstrap_role_rules(&auth->arena, "system:node");
	auth->agent_rules = bootstrap_role_rules(&auth->arena, "tripod:node-network");
	auth->cache = token_cache_new();
	auth->uses = token_uses_new();
	auth->credentials.store = config->store;
	auth->graph = node_graph_new();
	auth->index = rbac_index_new();
	auth->rbac = rbac_index_snapshot(auth->index);
	auth->has_roles = config->on_roles == NULL;
	loop_timer_init(&auth->snapshot_timer, config->loop, on_snapshot_timer);
	/* The store is read on the loop's thread. Until then, only system:masters are allowed
	 * anything. */
	loop_post(config->loop, &auth->start, on_start);
	*ret = auth;
	return NULL;
}

void auth_close(struct api_auth *auth)
{
	if (auth == NULL)
		return;
	ASSERT(auth->started); /* The post cannot be cancelled, so the loop must have run. */
	for (size_t i = 0; i < ARRAY_SIZE(rbac_prefixes); i++)
		prefix_watch_stop(&auth->rbac_watches[i]);
	for (size_t i = 0; i < ARRAY_SIZE(node_prefixes); i++)
		prefix_watch_stop(&auth->node_watches[i]);
	loop_later_cancel(auth->config.loop, &auth->snapshot_later);
	loop_timer_stop(&auth->snapshot_timer);
	rbac_index_free(auth->index);
	rbac_snapshot_unref(auth->rbac);
	node_graph_free(auth->graph);
	token_cache_free(auth->cache);
	token_uses_free(auth->uses);
	secrets_unref(auth->secrets);
	pthread_mutex_destroy(&auth->lock);
	arena_deinit(&auth->arena);
	free(auth);
}

/* ---- access for other files ---- */

struct api_auth *auth_of(const struct api_server *s)
{
	return s->config.auth;
}

/* Of kube-apiserver: from half an hour to a year. */
static const uint32_t certificate_bounds_s[METRIC_BUCKETS] = { 0,        1800,    3600,    7200,
							       21600,    43200,   86400,   172800,
							       345600,   604800,  2592000, 7776000,
							       15552000, 31104000 };
METRIC_WITH(certificate_expiration, .name = "apiserver_client_certificate_expiration_seconds",
	    .help = "[ALPHA] Distribution of the remaining lifetime on the certificate used to "
		    "authenticate a request.",
	    .type = METRIC_HISTOGRAM_TYPE, .bounds_us = certificate_bounds_s, .in_seconds = true,
	    .on_use = true);

void auth_note_certificate(const struct api_server *s, const struct tls_peer *peer, int64_t now_s)
{
	if (s->config.old_certificates != NULL)
		old_certificates_note(s->config.old_certificates, peer, now_s);
	metric_observe_s(&certificate_expiration, (uint64_t)max(peer->not_after_s - now_s, 0));
}

bool auth_is_local(const struct api_server *s)
{
	return s->config.unlimited;
}

bool auth_has_roles(const struct api_auth *auth)
{
	return __atomic_load_n(&auth->has_roles, __ATOMIC_ACQUIRE);
}

struct store *auth_store(const struct api_auth *auth)
{
	return auth->config.store;
}

struct rbac_snapshot *auth_rbac(struct api_auth *auth)
{
	struct rbac_snapshot *s;

	pthread_mutex_lock(&auth->lock);
	s = rbac_snapshot_ref(auth->rbac);
	pthread_mutex_unlock(&auth->lock);
	return s;
}

uint64_t auth_rbac_version(const struct api_auth *auth)
{
	return auth->rbac_version;
}

struct token_keys *auth_keys(struct api_auth *auth)
{
	struct secrets *s = get_secrets(auth);
	struct token_keys *keys = token_keys_ref(s->keys);

	secrets_unref(s);
	return keys;
}

bool auth_token_file_find(struct api_auth *auth, struct bytes token, struct arena *a,
			  struct user *ret)
{
	struct secrets *s = get_secrets(auth);
	bool found = s->file != NULL && token_file_find(s->file, token, a, ret);

	secrets_unref(s);
	return found;
}

const char *auth_issuer(const struct api_auth *auth)
{
	return auth->config.issuer;
}

struct rbac_texts auth_audiences(const struct api_auth *auth)
{
	return auth->audiences;
}

struct token_uses *auth_token_uses(struct api_auth *auth)
{
	return auth->uses;
}

struct credential_check *auth_credentials(struct api_auth *auth)
{
	return &auth->credentials;
}

struct token_cache *auth_token_cache(struct api_auth *auth)
{
	return auth->cache;
}

struct node_graph *auth_node_graph(struct api_auth *auth)
{
	return auth->graph;
}

struct loop *auth_loop(const struct api_auth *auth)
{
	return auth->config.loop;
}

int64_t auth_node_graph_update(struct api_auth *auth)
{
	int64_t revision = INT64_MAX;

	for (size_t i = 0; i < ARRAY_SIZE(node_prefixes); i++)
		revision = min(revision, prefix_watch_update(&auth->node_watches[i]));
	return revision;
}

const struct rbac_rules *auth_node_rules(const struct api_auth *auth)
{
	return &auth->node_rules;
}

const struct rbac_rules *auth_agent_rules(const struct api_auth *auth)
{
	return &auth->agent_rules;
}

static struct bytes copy_document(struct arena *a, const struct buf *text)
{
	return BYTES(arena_dup(a, text->data, text->len), text->len);
}

struct bytes auth_openid_configuration(struct api_auth *auth, struct arena *a)
{
	struct secrets *s = get_secrets(auth);
	struct bytes ret = copy_document(a, &s->configuration);

	secrets_unref(s);
	return ret;
}

struct bytes auth_openid_keys(struct api_auth *auth, struct arena *a)
{
	struct secrets *s = get_secrets(auth);
	struct bytes ret = copy_document(a, &s->key_set);

	secrets_unref(s);
	return ret;
}
