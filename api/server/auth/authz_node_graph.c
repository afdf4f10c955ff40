/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the graph of the node authorizer, shared by the loop that updates it and the API loops.
 *
 * There is one entry for each pod, so entries are compact: one allocation with the storage key, the
 * namespace and a packed list of references (type, name, NUL). A lookup scans the pods of one node,
 * about a hundred.
 *
 *   node -> its pods' entries
 *   storage key -> entry
 *   "ns/claim" -> entry of the bound volume
 *   Ingresses and their classes: authz_node_ingress.h, and for admission host_owners.h
 */
#include <pthread.h>

#include "api/machinery/codec/projection.h"
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/stored_pod.h"
#include "api/server/auth/authz_node.h"
#include "api/server/auth/authz_node_ingress.h"
#include "base/list.h"
#include "base/map.h"

enum entry_type { ENTRY_POD, ENTRY_VOLUME, ENTRY_OF_NODE };

/* An object. Its strings follow in the same allocation: key, node or claim, references. */
struct entry {
	struct list link; /* Pods: in node_pods.entries. */
	enum entry_type type;
	uint32_t key_len;
	const char *key;
	const char *ns; /* Pods: namespace. */
	const char *name;
	const char *node;  /* Pods, attachments, slices. */
	const char *claim; /* Volumes: "ns/name", "" = unbound. */
	/* Pods: type and name; volumes: 's' and "ns/name". Ends with an empty string. */
	const char *refs;
};
struct node_pods {
	struct list entries;
	char name[];
};
struct node_graph {
	pthread_rwlock_t lock;
	struct map entries;
	struct map nodes;
	struct map claims;
	struct node_ingresses ingresses;
	struct host_owners hosts;
	int64_t ingress_revision;
	const struct projection *of_pods; /* In `arena`. */
	struct arena arena;
};

/* The larger parts of a pod that refer to no object. */
static const char *const unread_of_pods[] = {
	"metadata.creationTimestamp",
	"metadata.labels",
	"metadata.managedFields",
	"metadata.ownerReferences",
	"spec.affinity",
	"spec.containers.args",
	"spec.containers.livenessProbe",
	"spec.containers.ports",
	"spec.containers.readinessProbe",
	"spec.containers.resources",
	"spec.containers.securityContext",
	"spec.containers.volumeMounts",
	"spec.tolerations",
	"spec.volumes.projected.sources.configMap.items",
	"spec.volumes.projected.sources.downwardAPI",
	"spec.volumes.projected.sources.serviceAccountToken",
	"status.conditions",
	"status.containerStatuses",
	NULL,
};

struct node_graph *node_graph_new(void)
{
	struct node_graph *g = NEW(struct node_graph);

	pthread_rwlock_init(&g->lock, NULL);
	g->of_pods = projection_without(&g->arena, type_builtin(K8S_CORE_V1_POD), unread_of_pods);
	return g;
}

/* ---- creating entries ---- */

static void add_ref(void *data, enum node_object type, struct bytes name)
{
	struct buf *refs = data;

	/* Stores each reference once: pods often use the same secret for many variables. */
	for (size_t at = 0; at < refs->len; at += strlen((const char *)refs->data + at) + 1) {
		if (refs->data[at] == (uint8_t)type &&
		    bytes_eq_str(name, (const char *)refs->data + at + 1))
			return;
	}
	buf_add_byte(refs, (uint8_t)type);
	buf_add(refs, name.data, name.len);
	buf_add_byte(refs, '\0');
}

static void add_secret(void *data, struct bytes ns, struct bytes name)
{
	struct buf *refs = data;

	buf_add_byte(refs, NODE_SECRET);
	buf_add(refs, ns.data, ns.len);
	buf_add_byte(refs, '/');
	buf_add(refs, name.data, name.len);
	buf_add_byte(refs, '\0');
}

static struct entry *entry_new(enum entry_type type, struct bytes key, struct bytes ns,
			       struct bytes name, struct bytes target, const struct buf *refs)
{
	struct entry *e =
		mem_zalloc(sizeof(*e) + key.len + ns.len + name.len + target.len + refs->len + 5);
	char *p = (char *)(e + 1);
	const struct bytes texts[] = { key, ns, name, target, buf_bytes(refs) };
	char *starts[ARRAY_SIZE(texts)];

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		starts[i] = p;
		if (texts[i].len > 0)
			memcpy(p, texts[i].data, texts[i].len);
		p += texts[i].len + 1; /* The memory is zeroed, so this leaves a NUL. */
	}
	list_init(&e->link);
	e->type = type;
	e->key = starts[0];
	e->key_len = (uint32_t)key.len;
	e->ns = starts[1];
	e->name = starts[2];
	e->node = type == ENTRY_VOLUME ? "" : starts[3];
	e->claim = type == ENTRY_VOLUME ? starts[3] : "";
	e->refs = starts[4];
	return e;
}

static struct entry *create_entry(struct bytes key, struct type t, const struct value *v)
{
	struct bytes ns = metadata_namespace_bytes(v), name = metadata_name_bytes(v);
	struct bytes node = value_bytes(value_path(v, "spec.nodeName"));
	scoped_buf refs = { 0 };
	scoped_buf claim = { 0 };

	if (type_eq(t, type_builtin(K8S_CORE_V1_POD))) {
		if (node.len == 0)
			return NULL;
		/* Mirror pods grant nothing, since the node itself creates them. */
		if (metadata_annotation(v, "kubernetes.io/config.mirror") == NULL)
			node_refs_of_pod(v, add_ref, &refs);
		return entry_new(ENTRY_POD, key, ns, name, node, &refs);
	}
	if (type_eq(t, type_builtin(K8S_CORE_V1_PERSISTENT_VOLUME))) {
		struct bytes claim_ns = value_bytes(value_path(v, "spec.claimRef.namespace"));
		struct bytes claim_name = value_bytes(value_path(v, "spec.claimRef.name"));

		if (claim_name.len == 0)
			return NULL;
		buf_add(&claim, claim_ns.data, claim_ns.len);
		buf_add_byte(&claim, '/');
		buf_add(&claim, claim_name.data, claim_name.len);
		node_secrets_of_volume(v, add_secret, &refs);
		return entry_new(ENTRY_VOLUME, key, BYTES(NULL, 0), name, buf_bytes(&claim), &refs);
	}
	if (type_eq(t, type_builtin(K8S_STORAGE_V1_VOLUME_ATTACHMENT)) ||
	    type_eq(t, type_builtin(K8S_RESOURCE_V1_RESOURCE_SLICE)))
		return node.len == 0
			       ? NULL
			       : entry_new(ENTRY_OF_NODE, key, BYTES(NULL, 0), name, node, &refs);
	return NULL;
}

/* ---- updates ---- */

static void drop_entry(struct node_graph *g, struct bytes key)
{
	struct entry *e = map_remove(&g->entries, key);

	if (e == NULL)
		return;
	if (e->type == ENTRY_POD) {
		struct node_pods *pods = map_get(&g->nodes, BYTES_STR(e->node));

		list_remove(&e->link);
		if (pods != NULL && list_empty(&pods->entries)) {
			map_remove(&g->nodes, BYTES_STR(e->node));
			free(pods);
		}
	}
	/* If two volumes name the same claim, the last one is in the map. */
	if (e->type == ENTRY_VOLUME && map_get(&g->claims, BYTES_STR(e->claim)) == e)
		map_remove(&g->claims, BYTES_STR(e->claim));
	free(e);
}

static void add_entry(struct node_graph *g, struct entry *e)
{
	map_set(&g->entries, BYTES(e->key, e->key_len), e);
	if (e->type == ENTRY_POD) {
		struct node_pods *pods = map_get(&g->nodes, BYTES_STR(e->node));

		if (pods == NULL) {
			pods = mem_alloc(sizeof(*pods) + strlen(e->node) + 1);
			list_init(&pods->entries);
			memcpy(pods->name, e->node, strlen(e->node) + 1);
			map_set(&g->nodes, BYTES_STR(pods->name), pods);
		}
		list_push_back(&pods->entries, &e->link);
	} else if (e->type == ENTRY_VOLUME) {
		/* The map borrows the key from the old entry, so that is removed first. */
		map_remove(&g->claims, BYTES_STR(e->claim));
		map_set(&g->claims, BYTES_STR(e->claim), e);
	}
}

static bool is_unbound_pod(struct bytes key, struct bytes stored)
{
	return bytes_has_prefix(key, BYTES_STR(KEYS_PODS)) && codec_is_envelope(stored) &&
	       stored_pod_node_name(stored).len == 0;
}

void node_graph_put(struct node_graph *g, struct bytes key, struct bytes stored)
{
	struct entry *entry = NULL;
	struct value v;
	struct type t;
	struct err *e;
	scoped_arena a = { 0 };

	if (is_unbound_pod(key, stored)) {
		node_graph_remove(g, key);
		return;
	}
	arena_init(&a, 16384);
	e = projection_read(&a, g->of_pods, stored, &t, &v);
	if (e == NULL)
		entry = create_entry(key, t, &v);
	pthread_rwlock_wrlock(&g->lock);
	drop_entry(g, key);
	if (entry != NULL)
		add_entry(g, entry);
	if (e == NULL)
		node_ingresses_put(&g->ingresses, key, t, &v);
	else
		node_ingresses_remove(&g->ingresses, key);
	if (e != NULL)
		host_owners_remove(&g->hosts, key);
	else if (type_eq(t, type_builtin(K8S_NETWORKING_V1_INGRESS)))
		host_owners_put_ingress(&g->hosts, key, &v);
	else if (type_eq(t, type_builtin(K8S_NETWORKING_V1_INGRESS_CLASS)))
		host_owners_put_class(&g->hosts, key, &v);
	pthread_rwlock_unlock(&g->lock);
	err_free(e);
}

void node_graph_remove(struct node_graph *g, struct bytes key)
{
	pthread_rwlock_wrlock(&g->lock);
	drop_entry(g, key);
	node_ingresses_remove(&g->ingresses, key);
	host_owners_remove(&g->hosts, key);
	pthread_rwlock_unlock(&g->lock);
}

void node_graph_clear(struct node_graph *g, struct bytes prefix)
{
	struct bytes key;
	size_t pos = 0;

	pthread_rwlock_wrlock(&g->lock);
	while (map_next(&g->entries, &pos, &key, NULL)) {
		if (bytes_has_prefix(key, prefix))
			drop_entry(g, key);
	}
	node_ingresses_clear(&g->ingresses, prefix);
	host_owners_clear(&g->hosts, prefix);
	if (bytes_eq_str(prefix, KEYS_INGRESSES))
		g->ingress_revision = 0;
	pthread_rwlock_unlock(&g->lock);
}

void node_graph_free(struct node_graph *g)
{
	if (g == NULL)
		return;
	node_graph_clear(g, BYTES("", 0));
	map_deinit(&g->entries);
	map_deinit(&g->nodes);
	map_deinit(&g->claims);
	pthread_rwlock_destroy(&g->lock);
	arena_deinit(&g->arena);
	free(g);
}

/* ---- lookups ---- */

static bool has_ref(const struct entry *e, enum node_object type, const char *name)
{
	for (const char *r = e->refs; *r != '\0'; r += strlen(r) + 1) {
		if (*r == (char)type && strcmp(r + 1, name) == 0)
			return true;
	}
	return false;
}

/* Does the volume behind one of the pod's claims use the secret "ns/name"? */
static bool has_volume_secret(struct node_graph *g, const struct entry *pod, const char *secret)
{
	for (const char *r = pod->refs; *r != '\0'; r += strlen(r) + 1) {
		scoped_buf claim = { 0 };
		const struct entry *volume;

		if (*r != NODE_CLAIM)
			continue;
		buf_printf(&claim, "%s/%s", pod->ns, r + 1);
		volume = map_get(&g->claims, buf_bytes(&claim));
		if (volume != NULL && has_ref(volume, NODE_SECRET, secret))
			return true;
	}
	return false;
}

static bool has_pod_ref(struct node_graph *g, const char *node, enum node_object type,
			const char *ns, const char *name)
{
	const struct node_pods *pods = map_get(&g->nodes, BYTES_STR(node));
	scoped_buf secret = { 0 };

	if (pods == NULL)
		return false;
	buf_printf(&secret, "%s/%s", ns, name);
	buf_add_byte(&secret, '\0');
	LIST_FOR(link, &pods->entries) {
		const struct entry *e = container_of(link, struct entry, link);

		if (strcmp(e->ns, ns) == 0 &&
		    (type == NODE_POD ? strcmp(e->name, name) == 0 : has_ref(e, type, name)))
			return true;
		if (type == NODE_SECRET && has_volume_secret(g, e, (const char *)secret.data))
			return true;
	}
	return false;
}

static const struct entry *find_entry(struct node_graph *g, const char *prefix, const char *name)
{
	scoped_buf key = { 0 };

	buf_printf(&key, "%s%s", prefix, name);
	return map_get(&g->entries, buf_bytes(&key));
}

static bool is_volume_used(struct node_graph *g, const char *node, const char *name)
{
	const struct entry *volume = find_entry(g, KEYS_VOLUMES, name);
	const char *slash = volume == NULL ? NULL : strchr(volume->claim, '/');
	char *ns;
	bool reaches;

	if (slash == NULL)
		return false;
	ns = mem_strndup(volume->claim, (size_t)(slash - volume->claim));
	reaches = has_pod_ref(g, node, NODE_CLAIM, ns, slash + 1);
	free(ns);
	return reaches;
}

static bool belongs_to_node(struct node_graph *g, const char *node, const char *prefix,
			    const char *name)
{
	const struct entry *e = find_entry(g, prefix, name);

	return e != NULL && strcmp(e->node, node) == 0;
}

static bool is_reachable(struct node_graph *g, const char *node, enum node_object type,
			 const char *ns, const char *name)
{
	switch (type) {
	case NODE_VOLUME:
		return is_volume_used(g, node, name);
	case NODE_ATTACHMENT:
		return belongs_to_node(g, node, KEYS_VOLUME_ATTACHMENTS, name);
	case NODE_SLICE:
		return belongs_to_node(g, node, KEYS_RESOURCE_SLICES, name);
	case NODE_SECRET:
	case NODE_CONFIG_MAP:
	case NODE_CLAIM:
	case NODE_RESOURCE_CLAIM:
	case NODE_SERVICE_ACCOUNT:
	case NODE_POD:
		return has_pod_ref(g, node, type, ns, name);
	}
	return false;
}

bool node_graph_reaches(struct node_graph *g, const char *node, enum node_object type,
			const char *ns, const char *name)
{
	bool ret;

	pthread_rwlock_rdlock(&g->lock);
	ret = is_reachable(g, node, type, ns, name);
	pthread_rwlock_unlock(&g->lock);
	return ret;
}

bool node_graph_serves(struct node_graph *g, bool config_map, const char *ns, const char *name)
{
	bool ret;

	pthread_rwlock_rdlock(&g->lock);
	ret = node_ingresses_name(&g->ingresses, config_map, ns, name);
	pthread_rwlock_unlock(&g->lock);
	return ret;
}

void node_graph_set_ingress_revision(struct node_graph *g, int64_t revision)
{
	pthread_rwlock_wrlock(&g->lock);
	g->ingress_revision = revision;
	pthread_rwlock_unlock(&g->lock);
}

struct host_dates node_graph_date_hosts(struct node_graph *g, struct arena *a,
					const struct host_write *w)
{
	struct host_dates ret;

	pthread_rwlock_rdlock(&g->lock);
	ret = host_owners_date(&g->hosts, a, w);
	pthread_rwlock_unlock(&g->lock);
	return ret;
}

struct host_ruling node_graph_judge_hosts(struct node_graph *g, struct arena *a,
					  const struct host_write *w, int64_t *ret_revision)
{
	struct host_ruling ret;

	pthread_rwlock_rdlock(&g->lock);
	ret = host_owners_judge(&g->hosts, a, w);
	*ret_revision = g->ingress_revision;
	pthread_rwlock_unlock(&g->lock);
	return ret;
}

const char *node_graph_find_usurper(struct node_graph *g, struct arena *a,
				    const struct value *ingress_class)
{
	const char *ret;

	pthread_rwlock_rdlock(&g->lock);
	ret = host_owners_find_usurper(&g->hosts, a, ingress_class);
	pthread_rwlock_unlock(&g->lock);
	return ret;
}
