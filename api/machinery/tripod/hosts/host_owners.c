/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: keeps a host with the namespace that used it first.
 *
 *   name -> its uses -> their Ingresses -> class        "below *.a.example" -> the uses of "b.a.example"
 *
 * Nodes and controllers give a host to its oldest Ingress. So a write is refused if it adds another
 * namespace's host without consent, or if it would make another Ingress the oldest of that host. Only what
 * a write adds is judged: a guest that is there already keeps its paths, and can renew its certificates.
 *
 * Rules without a host belong to all. So does a wildcard in `tls`, which gets no requests, and which each
 * team lists to use the same certificate.
 */
#include "api/machinery/tripod/hosts/host_owners.h"

#include "api/machinery/metadata.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_options.h"
#include "base/array.h"
#include "base/list.h"
#include "base/stable_hash.h"

#define ADMINISTRATORS "kube-system"
#define CHALLENGES     "/.well-known/acme-challenge/"
/* Prefixes of names in the index that are no hosts. */
#define BELOW       "below "
#define CERTIFICATE "tls "

struct name {
	struct list uses;
	char text[];
};

struct use {
	struct list link;
	struct name *name;
	const struct name *host; /* Differs from `name` below a wildcard. */
	const struct user *user;
};

/* An Ingress or an IngressClass. */
struct user {
	struct arena arena; /* Has all the rest. */
	struct bytes key, ingress_class;
	const char *namespaces; /* For ingress_namespaces_have. */
	bool is_ours;           /* Of a class. */
	const char *ns, *created, *id;
	struct use *uses;
	size_t use_count;
};

/* ---- what an Ingress claims ---- */

struct claim {
	const char *host;
	const char *path;  /* "": the name alone. */
	const char *match; /* How the path is compared with requests. */
};

struct claims {
	struct arena *a;
	struct claim *items;
	size_t count, cap;
	struct map keys;
};

static struct bytes make_key(struct arena *a, struct claim claim)
{
	const char *key = arena_printf(a, "%s %s %s", claim.host, claim.match, claim.path);

	return BYTES_STR(key);
}

static void add_claim(struct claims *c, struct claim claim)
{
	if (claim.host[0] == '\0' || map_set(&c->keys, make_key(c->a, claim), c) != NULL)
		return;
	ARENA_GROW(c->a, c->items, c->count, c->cap);
	c->items[c->count++] = claim;
}

static void add_name(struct claims *c, const char *host)
{
	add_claim(c, (struct claim){ host, "", "" });
}

static void add_aliases(struct claims *c, const struct value *ingress)
{
	struct value reduced = value_object(),
		     *meta = value_need_object(c->a, &reduced, "metadata");
	struct ingress_options options;

	value_take(c->a, value_need_object(c->a, meta, "annotations"),
		   metadata_annotations(ingress), INGRESS_ANNOTATIONS "server-alias");
	ingress_options_read(c->a, &reduced, &options);
	for (size_t i = 0; i < options.alias_count; i++)
		add_name(c, options.aliases[i]);
}

static void add_hosts(struct claims *c, const struct value *ingress)
{
	VALUE_FOR(rule, value_path(ingress, "spec.rules"))
		add_name(c, value_get_cstr(c->a, rule, "host"));
	VALUE_FOR(tls, value_path(ingress, "spec.tls")) {
		VALUE_FOR(item, value_get(tls, "hosts")) {
			const char *host = value_cstr(c->a, item);

			add_name(c, host[0] == '*' ? arena_printf(c->a, CERTIFICATE "%s", host)
						   : host);
		}
	}
	add_aliases(c, ingress);
}

/* "/b" as an expression also gets "/billing", so it is another claim. */
static const char *describe_match(struct arena *a, const struct ingress_options *options,
				  const struct value *item)
{
	const char *type = value_get_cstr(a, item, "pathType");
	const bool is_pattern = ingress_options_pattern(options, value_get_bytes(item, "path"),
							strcmp(type, "Exact") == 0);

	return arena_printf(a, "%s,%d,%d", type, is_pattern, (int)options->matcher);
}

static void add_paths(struct claims *c, const struct value *ingress)
{
	struct ingress_options options;

	ingress_options_read(c->a, ingress, &options);
	VALUE_FOR(rule, value_path(ingress, "spec.rules")) {
		const char *host = value_get_cstr(c->a, rule, "host");

		if (value_path(ingress, "spec.defaultBackend") != NULL)
			add_claim(c, (struct claim){ host, "default", "" });
		VALUE_FOR(item, value_path(rule, "http.paths")) {
			const char *path = value_get_cstr(c->a, item, "path");

			add_claim(c, (struct claim){ host, path[0] == '\0' ? "/" : path,
						     describe_match(c->a, &options, item) });
		}
	}
}

/* "*.example.com" for "a.example.com". A wildcard stands for one label. */
static const char *make_wildcard(struct arena *a, const char *host)
{
	return arena_printf(a, "*%s", strchrnul(host, '.'));
}

static bool is_certificate(const char *host)
{
	return strncmp(host, CERTIFICATE, strlen(CERTIFICATE)) == 0;
}

static struct user describe_ingress(struct arena *a, const struct value *ingress)
{
	const char *ns = metadata_namespace(a, ingress);
	const char *ingress_class = arena_text(a, ingress_class_name(ingress));

	return (struct user){
		.ingress_class = BYTES_STR(ingress_class),
		.namespaces = ingress_namespaces_read(a, ingress, INGRESS_HOST_NAMESPACES),
		.ns = ns,
		.created = value_cstr(a, value_path(ingress, "metadata.creationTimestamp")),
		.id = arena_printf(a, "%s/%s", ns, metadata_name(a, ingress)),
	};
}

/* ---- the index ---- */

static struct name *add_use(struct host_owners *o, struct user *user, const char *text,
			    const struct name *host)
{
	struct name *name = map_get(&o->names, BYTES_STR(text));
	struct use *use = &user->uses[user->use_count++];

	if (name == NULL) {
		name = mem_alloc(sizeof(*name) + strlen(text) + 1);
		list_init(&name->uses);
		memcpy(name->text, text, strlen(text) + 1);
		map_set(&o->names, BYTES_STR(name->text), name);
	}
	*use = (struct use){ .name = name, .host = host ?: name, .user = user };
	list_push_back(&name->uses, &use->link);
	return name;
}

static void free_user(struct host_owners *o, struct user *user)
{
	struct arena arena = user->arena;

	for (size_t i = 0; i < user->use_count; i++) {
		struct name *name = user->uses[i].name;

		list_remove(&user->uses[i].link);
		if (list_empty(&name->uses))
			free(map_remove(&o->names, BYTES_STR(name->text)));
	}
	arena_deinit(&arena);
}

void host_owners_remove(struct host_owners *o, struct bytes key)
{
	struct user *user = map_remove(&o->classes, key);

	if (user != NULL)
		map_remove(&o->class_names, user->ingress_class);
	else
		user = map_remove(&o->ingresses, key);
	if (user != NULL)
		free_user(o, user);
}

void host_owners_put_ingress(struct host_owners *o, struct bytes key, const struct value *ingress)
{
	scoped_arena scratch = { 0 };
	struct claims c = { .a = &scratch };
	struct user *user;
	struct arena a;

	host_owners_remove(o, key);
	add_hosts(&c, ingress);
	map_deinit(&c.keys);
	arena_init(&a, 512);
	user = ARENA_NEW(&a, struct user);
	*user = describe_ingress(&a, ingress);
	user->key = BYTES(arena_dup(&a, key.data, key.len), key.len);
	user->uses = arena_alloc(&a, 2 * c.count * sizeof(*user->uses));
	user->arena = a;
	for (size_t i = 0; i < c.count; i++) {
		const char *host = c.items[i].host;
		const struct name *name = add_use(o, user, host, NULL);

		if (host[0] != '*' && !is_certificate(host))
			add_use(o, user,
				arena_printf(&scratch, BELOW "%s", make_wildcard(&scratch, host)),
				name);
	}
	map_set(&o->ingresses, user->key, user);
}

void host_owners_put_class(struct host_owners *o, struct bytes key,
			   const struct value *ingress_class)
{
	struct user *user;
	const char *name;
	struct arena a;

	host_owners_remove(o, key);
	arena_init(&a, 512);
	name = metadata_name(&a, ingress_class);
	user = ARENA_NEW(&a, struct user);
	user->key = BYTES(arena_dup(&a, key.data, key.len), key.len);
	user->ingress_class = BYTES_STR(name);
	user->namespaces = ingress_namespaces_read(&a, ingress_class, INGRESS_HOST_NAMESPACES);
	user->is_ours = ingress_class_is_ours(user->ingress_class, ingress_class);
	user->arena = a;
	map_set(&o->classes, user->key, user);
	map_remove(&o->class_names, user->ingress_class); /* The map borrows its keys. */
	map_set(&o->class_names, user->ingress_class, user);
}

static void remove_with_prefix(struct host_owners *o, const struct map *users, struct bytes prefix)
{
	struct bytes key;
	size_t pos = 0;

	while (map_next(users, &pos, &key, NULL))
		if (bytes_has_prefix(key, prefix))
			host_owners_remove(o, key);
}

void host_owners_clear(struct host_owners *o, struct bytes prefix)
{
	remove_with_prefix(o, &o->ingresses, prefix);
	remove_with_prefix(o, &o->classes, prefix);
	if (prefix.len > 0)
		return;
	map_deinit(&o->ingresses);
	map_deinit(&o->classes);
	map_deinit(&o->class_names);
	map_deinit(&o->names);
}

/* ---- decisions ---- */

/* The users of a name, as one namespace sees them. */
struct holders {
	const struct user *owner; /* NULL: there are none. */
	bool has_own;
};

struct hearing {
	const struct host_owners *o;
	struct arena *a;
	struct user writer;
	bool is_create;
	struct map holders; /* By name. */
};

static bool is_served(const struct host_owners *o, struct bytes name)
{
	const struct user *ingress_class = map_get(&o->class_names, name);

	return ingress_class != NULL ? ingress_class->is_ours : ingress_class_is_ours(name, NULL);
}

/* The order of agent/network/ingress/rows.c. */
static bool is_older(const struct user *x, const struct user *y)
{
	return (strcmp(x->created, y->created) ?: strcmp(x->id, y->id)) < 0;
}

static const struct holders *find_holders(struct hearing *h, const char *text)
{
	const struct name *name = map_get(&h->o->names, BYTES_STR(text));
	struct holders *found = map_get(&h->holders, BYTES_STR(text));

	if (found != NULL)
		return found;
	found = ARENA_NEW(h->a, struct holders);
	map_set(&h->holders, BYTES_STR(text), found);
	if (name == NULL)
		return found;
	LIST_FOR(link, &name->uses) {
		const struct user *user = container_of(link, struct use, link)->user;

		if (!is_served(h->o, user->ingress_class))
			continue;
		found->has_own |= strcmp(user->ns, h->writer.ns) == 0;
		if (found->owner == NULL || is_older(user, found->owner))
			found->owner = user;
	}
	return found;
}

static const char *get_namespaces(const struct hearing *h, const struct user *owner)
{
	const struct user *ingress_class = map_get(&h->o->class_names, owner->ingress_class);

	return owner->namespaces ?: ingress_class != NULL ? ingress_class->namespaces : NULL;
}

static bool has_consent(const struct hearing *h, const struct user *owner)
{
	return strcmp(owner->ns, h->writer.ns) == 0 ||
	       ingress_namespaces_have(get_namespaces(h, owner), h->writer.ns);
}

static struct host_ruling object_to(struct hearing *h, enum host_objection objection,
				    const char *host)
{
	host += is_certificate(host) ? strlen(CERTIFICATE) : 0;
	return (struct host_ruling){ .objection = objection, .host = arena_strdup(h->a, host) };
}

/* For a name that has no owner yet. Administrators' wildcards are for all, unless they say otherwise. */
static struct host_ruling judge_above(struct hearing *h, const char *host)
{
	const char *wildcard = make_wildcard(h->a, host);
	const struct user *owner = find_holders(h, wildcard)->owner;

	if (owner == NULL || has_consent(h, owner) ||
	    (strcmp(owner->ns, ADMINISTRATORS) == 0 && get_namespaces(h, owner) == NULL))
		return (struct host_ruling){ 0 };
	return object_to(h, HOST_NEEDS_CONSENT, wildcard);
}

/* A wildcard gets a name when that loses its Ingress, and can exclude names that are newer than itself. */
static struct host_ruling judge_below(struct hearing *h, const char *wildcard, bool is_first)
{
	const char *text = arena_printf(h->a, BELOW "%s", wildcard);
	const struct name *below = map_get(&h->o->names, BYTES_STR(text));

	if (below == NULL || strcmp(h->writer.ns, ADMINISTRATORS) == 0)
		return (struct host_ruling){ 0 };
	LIST_FOR(link, &below->uses) {
		const char *host = container_of(link, struct use, link)->host->text;
		const struct user *owner = find_holders(h, host)->owner;

		if (owner != NULL && !has_consent(h, owner) &&
		    (is_first || is_older(&h->writer, owner)))
			return object_to(h, HOST_NEEDS_CONSENT, host);
	}
	return (struct host_ruling){ 0 };
}

static bool is_challenge(const char *path)
{
	return strncmp(path, CHALLENGES, strlen(CHALLENGES)) == 0 && strchr(path, '|') == NULL;
}

static struct host_ruling judge_claim(struct hearing *h, struct claim claim)
{
	const struct holders *holders = find_holders(h, claim.host);
	const struct user *owner = holders->owner;
	const bool is_name = claim.path[0] == '\0';

	if (owner != NULL && strcmp(owner->ns, h->writer.ns) != 0) {
		if (!has_consent(h, owner) && !is_certificate(claim.host) &&
		    !(holders->has_own && (is_name || is_challenge(claim.path))))
			return object_to(h, HOST_NEEDS_CONSENT, claim.host);
		if (is_name && is_older(&h->writer, owner))
			return object_to(
				h, h->is_create ? HOST_NEEDS_NEXT_SECOND : HOST_NEEDS_NEW_INGRESS,
				claim.host);
	}
	if (!is_name || is_certificate(claim.host))
		return (struct host_ruling){ 0 };
	if (claim.host[0] == '*')
		return judge_below(h, claim.host, owner == NULL);
	return owner == NULL ? judge_above(h, claim.host) : (struct host_ruling){ 0 };
}

static uint64_t shard_bit(const char *host)
{
	return UINT64_C(1) << stable_hash(BYTES_STR(host)) % HOST_SHARDS;
}

/* A name depends on its wildcard, and a wildcard on names that can be in any shard. */
static void add_shards(struct arena *a, const char *host, struct host_ruling *ruling)
{
	ruling->changed |= shard_bit(host);
	ruling->read |=
		host[0] == '*' ? UINT64_MAX : shard_bit(host) | shard_bit(make_wildcard(a, host));
}

struct host_ruling host_owners_judge(const struct host_owners *o, struct arena *a,
				     const struct value *ingress, const struct value *old)
{
	struct hearing h = { .o = o,
			     .a = a,
			     .writer = describe_ingress(a, ingress),
			     .is_create = old->type == VALUE_NULL };
	struct claims c = { .a = a };
	struct host_ruling ruling = { 0 };
	size_t first;

	if (!is_served(o, h.writer.ingress_class))
		return ruling;
	if (!h.is_create && is_served(o, ingress_class_name(old))) {
		add_hosts(&c, old);
		add_paths(&c, old);
	}
	first = c.count;
	add_hosts(&c, ingress);
	add_paths(&c, ingress);
	for (size_t i = first; i < c.count && ruling.objection == HOST_NO_OBJECTION; i++)
		ruling = judge_claim(&h, c.items[i]);
	for (size_t i = first; i < c.count; i++)
		if (c.items[i].path[0] == '\0')
			add_shards(a, c.items[i].host, &ruling);
	map_deinit(&c.keys);
	map_deinit(&h.holders);
	return ruling;
}

static bool would_displace(struct hearing *h, const struct user *user)
{
	for (size_t i = 0; i < user->use_count; i++) {
		const char *host = user->uses[i].host->text;
		const struct user *owner = find_holders(h, host)->owner;

		if (owner != NULL && !is_certificate(host) && strcmp(owner->ns, user->ns) != 0 &&
		    is_older(user, owner))
			return true;
	}
	return false;
}

const char *host_owners_find_usurper(const struct host_owners *o, struct arena *a,
				     const struct value *ingress_class)
{
	const char *name = metadata_name(a, ingress_class), *usurper = NULL;
	struct hearing h = { .o = o, .a = a, .writer.ns = "" };

	if (!ingress_class_is_ours(BYTES_STR(name), ingress_class))
		return NULL;
	MAP_FOR(const struct user, user, &o->ingresses)
		if (usurper == NULL && bytes_eq_str(user->ingress_class, name) &&
		    would_displace(&h, user))
			usurper = arena_strdup(a, user->id);
	map_deinit(&h.holders);
	return usurper;
}
