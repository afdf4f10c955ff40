/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: keeps a host with the namespace that used it first.
 *
 *   name -> its uses -> their Ingresses -> class        "below *.a.example" -> the uses of "b.a.example"
 *
 * Nodes and controllers give a host to the namespace with the earliest date (host_dates.h). An Ingress gets the
 * date of its namespace for a name, or else a later one than the owner's. A name that an Ingress gives up stays
 * with its namespace for a while, as a hold.
 *
 * Ingresses from before there were dates count from their creation. An earlier date could change which rules
 * apply, so such an Ingress gets that of its namespace only to give or refuse consent, or as the heir of the last
 * Ingress that had it.
 *
 * Only the names that a write adds are judged. A namespace that has a name already counts as agreed, until the
 * owner lists the namespaces that may share it.
 *
 * Rules without a host belong to all. So does a wildcard in `tls`, which gets no requests, and which each
 * team lists to use the same certificate.
 */
#include "api/machinery/tripod/hosts/host_owners.h"

#include "api/machinery/metadata.h"
#include "api/machinery/tripod/hosts/host_ledger.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_options.h"
#include "base/array.h"
#include "base/list.h"
#include "base/stable_hash.h"

#define BELOW "below " /* A prefix of names in the index that are no hosts. */
/* Of the holds in one shard, and of those of one namespace there. */
#define HOLDS_BYTES           ((size_t)64 * 1024)
#define HOLDS_NAMESPACE_BYTES ((size_t)4 * 1024)
#define HEIRS_MAX             256 /* Of one write. */

struct name {
	struct list uses;
	char text[];
};

struct use {
	struct list link;
	struct name *name;
	const struct name *host; /* Differs from `name` below a wildcard. */
	const struct user *user;
	int64_t since_s;
};

/* An Ingress or an IngressClass. */
struct user {
	struct arena arena; /* Has all the rest. */
	struct bytes key, ingress_class;
	const char *namespaces; /* For ingress_namespaces_have. */
	bool is_ours;           /* Of a class. */
	const char *ns, *id;
	struct host_dates dates;
	struct use *uses;
	size_t use_count;
};

/* ---- what an Ingress claims ---- */

struct claims {
	struct arena *a;
	const char **names;
	size_t count;
	struct map set;
};

static void add_name(struct claims *c, const char *name)
{
	if (name[0] == '\0' || map_set(&c->set, BYTES_STR(name), c) != NULL)
		return;
	ARENA_GROW_BY_COUNT(c->a, c->names, c->count);
	c->names[c->count++] = name;
}

static bool has_claim(const struct claims *c, const char *name)
{
	return map_get(&c->set, BYTES_STR(name)) != NULL;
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
	VALUE_FOR(rule, value_path(ingress, "spec.rules")) {
		const char *host = value_get_cstr(c->a, rule, "host");

		add_name(c, host[0] == '\0' ? "*" : host);
	}
	VALUE_FOR(tls, value_path(ingress, "spec.tls")) {
		VALUE_FOR(item, value_get(tls, "hosts")) {
			const char *host = value_cstr(c->a, item);

			add_name(c, host[0] == '*' ? arena_printf(c->a, HOST_CERTIFICATE "%s", host)
						   : host);
		}
	}
	add_aliases(c, ingress);
}

/* "*.example.com" for "a.example.com". A wildcard stands for one label. */
static const char *make_wildcard(struct arena *a, const char *host)
{
	return arena_printf(a, "*%s", strchrnul(host, '.'));
}

static bool belongs_to_all(const char *name)
{
	return strcmp(name, "*") == 0 ||
	       strncmp(name, HOST_CERTIFICATE, strlen(HOST_CERTIFICATE)) == 0;
}

static bool is_exact_host(const char *name)
{
	return name[0] != '*' && !belongs_to_all(name);
}

static struct user describe_ingress(struct arena *a, const struct value *ingress)
{
	const char *ns = metadata_namespace(a, ingress);
	const char *ingress_class = arena_text(a, ingress_class_name(ingress));

	return (struct user){
		.ingress_class = BYTES_STR(ingress_class),
		.namespaces = ingress_namespaces_read(a, ingress, INGRESS_HOST_NAMESPACES),
		.ns = ns,
		.dates = host_dates_read(a, ingress),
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
	use->since_s = host_dates_get(&user->dates, use->host->text);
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
	map_deinit(&c.set);
	arena_init(&a, 512);
	user = ARENA_NEW(&a, struct user);
	*user = describe_ingress(&a, ingress);
	user->key = BYTES(arena_dup(&a, key.data, key.len), key.len);
	user->uses = arena_alloc(&a, 2 * c.count * sizeof(*user->uses));
	user->arena = a;
	for (size_t i = 0; i < c.count; i++) {
		const char *host = c.names[i];
		const struct name *name = add_use(o, user, host, NULL);

		if (is_exact_host(host))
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

/* ---- the holders of a name ---- */

struct holders {
	struct host_user owner;    /* Zeroed: there are none. */
	const struct use *speaker; /* Of the owner's Ingress that gives consent; NULL = none. */
	bool has_writer;           /* Its namespace is among them, */
	int64_t writer_since_s;    /* with this date. */
};

struct hearing {
	const struct host_owners *o;
	struct arena *a;
	const struct host_write *w;
	struct user writer;
	struct claims before, after; /* Of the old and the new Ingress, if they are served. */
	struct map holders;          /* By name. */
	struct host_ledger *holds[HOST_SHARDS]; /* Read on demand. */
	struct map held_below; /* Wildcard -> struct value, a list of hosts. Filled on demand. */
	bool has_held_below, changes_consent;
	struct host_ruling ruling;
};

static bool is_served(const struct host_owners *o, struct bytes name)
{
	const struct user *ingress_class = map_get(&o->class_names, name);

	return ingress_class != NULL ? ingress_class->is_ours : ingress_class_is_ours(name, NULL);
}

static bool is_claim(const struct host_owners *o, const struct use *use)
{
	return use->since_s != HOST_EXCLUDED_S && is_served(o, use->user->ingress_class);
}

static unsigned find_shard(const char *name)
{
	return (unsigned)(stable_hash(BYTES_STR(name)) % HOST_SHARDS);
}

static uint64_t shard_bit(const char *name)
{
	return UINT64_C(1) << find_shard(name);
}

static struct host_ledger *need_holds(struct hearing *h, unsigned shard)
{
	if (h->holds[shard] == NULL) {
		h->holds[shard] = ARENA_NEW(h->a, struct host_ledger);
		*h->holds[shard] = (struct host_ledger){ h->a, HOLDS_BYTES, HOLDS_NAMESPACE_BYTES };
		host_ledger_read(h->holds[shard], h->w->holds[shard], h->w->now_s);
	}
	return h->holds[shard];
}

static struct host_user get_user(const struct use *use)
{
	return (struct host_user){ use->user->ns, use->since_s };
}

/* The order of agent/network/ingress/hosts.c. */
static bool speaks_before(const struct use *x, const struct use *y)
{
	const struct user *a = x->user, *b = y->user;
	const int order = host_user_compare(get_user(x), get_user(y))
				  ?: (a->namespaces == NULL) - (b->namespaces == NULL);

	if (order != 0)
		return order < 0;
	if (a->dates.created_s != b->dates.created_s)
		return a->dates.created_s < b->dates.created_s;
	return strcmp(a->id, b->id) < 0;
}

static void add_holder(struct hearing *h, struct holders *holders, struct host_user user)
{
	if (strcmp(user.ns, h->writer.ns) == 0) {
		holders->has_writer = true;
		holders->writer_since_s = min(holders->writer_since_s, user.since_s);
	}
	if (holders->owner.ns == NULL || host_user_compare(user, holders->owner) < 0)
		holders->owner = user;
}

/* A hold that is waived ends with this write, or its namespace could come back as the owner. */
static void add_holds(struct hearing *h, struct holders *holders, const char *name)
{
	for (struct host_entry *e = host_ledger_list(need_holds(h, find_shard(name)), name);
	     e != NULL; e = e->next_of_host) {
		e->is_void = ingress_namespaces_have(h->w->waived, e->user.ns);
		if (e->is_void)
			h->ruling.changed |= shard_bit(name);
		else
			add_holder(h, holders, e->user);
	}
}

static void add_uses(struct hearing *h, struct holders *holders, const struct name *name)
{
	LIST_FOR(link, &name->uses) {
		const struct use *use = container_of(link, struct use, link);

		if (is_claim(h->o, use))
			add_holder(h, holders, get_user(use));
	}
	LIST_FOR(link, &name->uses) {
		const struct use *use = container_of(link, struct use, link);

		if (is_claim(h->o, use) && strcmp(use->user->ns, holders->owner.ns) == 0 &&
		    (holders->speaker == NULL || speaks_before(use, holders->speaker)))
			holders->speaker = use;
	}
}

static const struct holders *find_holders(struct hearing *h, const char *text)
{
	const struct name *name = map_get(&h->o->names, BYTES_STR(text));
	struct holders *found = map_get(&h->holders, BYTES_STR(text));

	if (found != NULL)
		return found;
	found = ARENA_NEW(h->a, struct holders);
	found->writer_since_s = INT64_MAX;
	map_set(&h->holders, BYTES_STR(text), found);
	add_holds(h, found, text);
	if (name != NULL)
		add_uses(h, found, name);
	return found;
}

static void index_holds_by_wildcard(struct hearing *h)
{
	h->has_held_below = true;
	for (unsigned shard = 0; shard < HOST_SHARDS; shard++) {
		const struct host_ledger *holds = need_holds(h, shard);

		for (size_t i = 0; i < holds->count; i++) {
			const char *host = holds->entries[i]->host;
			const char *wildcard = make_wildcard(h->a, host);
			struct value *list = map_get(&h->held_below, BYTES_STR(wildcard));

			if (list == NULL) {
				list = ARENA_NEW(h->a, struct value);
				*list = value_list();
				map_set(&h->held_below, BYTES_STR(wildcard), list);
			}
			if (is_exact_host(host))
				value_append(h->a, list, value_str(host));
		}
	}
}

static void begin_hearing(struct hearing *h)
{
	const struct host_write *w = h->w;

	h->before.a = h->after.a = h->a;
	h->writer = describe_ingress(h->a, w->ingress->type == VALUE_NULL ? w->old : w->ingress);
	if (w->old->type != VALUE_NULL && is_served(h->o, ingress_class_name(w->old)))
		add_hosts(&h->before, w->old);
	if (w->ingress->type != VALUE_NULL && is_served(h->o, h->writer.ingress_class))
		add_hosts(&h->after, w->ingress);
}

static void end_hearing(struct hearing *h)
{
	for (unsigned i = 0; i < HOST_SHARDS; i++)
		if (h->holds[i] != NULL)
			host_ledger_deinit(h->holds[i]);
	map_deinit(&h->before.set);
	map_deinit(&h->after.set);
	map_deinit(&h->holders);
	map_deinit(&h->held_below);
}

/* ---- consent ---- */

static const char *get_namespaces(const struct hearing *h, const struct holders *holders)
{
	const struct user *user, *ingress_class;

	if (holders->speaker == NULL)
		return NULL;
	user = holders->speaker->user;
	ingress_class = map_get(&h->o->class_names, user->ingress_class);
	return user->namespaces ?: ingress_class != NULL ? ingress_class->namespaces : NULL;
}

static bool is_of_writer(const struct hearing *h, const struct holders *holders)
{
	return holders->owner.ns != NULL && strcmp(holders->owner.ns, h->writer.ns) == 0;
}

static bool has_consent(const struct hearing *h, const struct holders *holders)
{
	return holders->owner.ns == NULL || is_of_writer(h, holders) ||
	       ingress_namespaces_have(get_namespaces(h, holders), h->writer.ns);
}

/* Returns false, as the functions that follow do with an objection. */
static bool object_to(struct hearing *h, enum host_objection objection, const char *name)
{
	h->ruling.objection = objection;
	h->ruling.host = arena_strdup(h->a, name);
	h->ruling.owner = arena_strdup(h->a, find_holders(h, name)->owner.ns);
	return false;
}

static bool check_consent(struct hearing *h, const char *name)
{
	const struct holders *holders = find_holders(h, name);

	return has_consent(h, holders) ||
	       object_to(h, holders->speaker == NULL ? HOST_IS_HELD : HOST_NEEDS_CONSENT, name);
}

/* Administrators' wildcards are for all, unless they say otherwise. */
static bool check_above(struct hearing *h, const char *host)
{
	const char *wildcard = make_wildcard(h->a, host);
	const struct holders *holders = find_holders(h, wildcard);

	if (holders->owner.ns != NULL && strcmp(holders->owner.ns, HOST_ADMINISTRATORS) == 0 &&
	    get_namespaces(h, holders) == NULL)
		return true;
	return strcmp(wildcard, "*") == 0 || check_consent(h, wildcard);
}

/* A wildcard gets the requests of a name that loses its Ingress. */
static bool check_below(struct hearing *h, const char *wildcard)
{
	const char *text = arena_printf(h->a, BELOW "%s", wildcard);
	const struct name *below = map_get(&h->o->names, BYTES_STR(text));

	if (strcmp(h->writer.ns, HOST_ADMINISTRATORS) == 0)
		return true;
	if (!h->has_held_below)
		index_holds_by_wildcard(h);
	VALUE_FOR(host, (const struct value *)map_get(&h->held_below, BYTES_STR(wildcard)))
		if (!check_consent(h, value_cstr(h->a, host)))
			return false;
	if (below == NULL)
		return true;
	LIST_FOR(link, &below->uses)
		if (!check_consent(h, container_of(link, struct use, link)->host->text))
			return false;
	return true;
}

static bool check_name(struct hearing *h, const char *name)
{
	const struct holders *holders = find_holders(h, name);

	if (belongs_to_all(name))
		return true;
	if (holders->owner.ns == NULL)
		return name[0] == '*' ? check_below(h, name) : check_above(h, name);
	if (holders->has_writer && get_namespaces(h, holders) == NULL)
		return true;
	return check_consent(h, name);
}

/* Whether the host keeps its owner with the date that the Ingress has for it. */
static bool check_date(struct hearing *h, const char *name)
{
	const struct host_user owner = find_holders(h, name)->owner;
	const struct host_user writer = { h->writer.ns, host_dates_get(&h->writer.dates, name) };

	if (owner.ns == NULL)
		return true;
	if (strcmp(owner.ns, writer.ns) == 0 ? writer.since_s <= owner.since_s
					     : host_user_compare(owner, writer) < 0)
		return true;
	return object_to(h, HOST_NEEDS_NEW_DATE, name);
}

/* ---- dates ---- */

static bool was_excluded(const struct hearing *h, const struct host_dates *old, const char *name)
{
	return has_claim(&h->before, name) && host_dates_get(old, name) == HOST_EXCLUDED_S;
}

static bool changes_consent(const struct hearing *h)
{
	const char *before = ingress_namespaces_read(h->a, h->w->old, INGRESS_HOST_NAMESPACES);

	return h->writer.namespaces != NULL &&
	       (before == NULL || strcmp(before, h->writer.namespaces) != 0);
}

/* The owner of a wildcard can withdraw its consent only from later names. */
static struct host_user find_predecessor(struct hearing *h, const char *name)
{
	const struct host_user owner = find_holders(h, name)->owner;
	struct host_user above;

	if (owner.ns != NULL || !is_exact_host(name) || strchr(name, '.') == NULL)
		return owner;
	above = find_holders(h, make_wildcard(h->a, name))->owner;
	return above.ns != NULL && strcmp(above.ns, h->writer.ns) != 0 ? above : owner;
}

static int64_t choose_date(struct hearing *h, const struct host_dates *old, const char *name)
{
	const struct holders *holders = find_holders(h, name);
	int64_t since_s = h->writer.dates.created_s;
	struct host_user predecessor;

	if (was_excluded(h, old, name)) {
		if (!check_name(h, name))
			return HOST_EXCLUDED_S;
	} else if (has_claim(&h->before, name)) {
		return min(host_dates_get(old, name),
			   h->changes_consent ? holders->writer_since_s : INT64_MAX);
	}
	if (holders->has_writer)
		return holders->writer_since_s;
	if (h->w->old->type != VALUE_NULL)
		since_s = max(since_s, h->w->now_s);
	predecessor = find_predecessor(h, name);
	return predecessor.ns == NULL ? since_s : max(since_s, predecessor.since_s + 1);
}

struct host_dates host_owners_date(const struct host_owners *o, struct arena *a,
				   const struct host_write *w)
{
	const struct host_dates old = host_dates_read(a, w->old);
	struct hearing h = { .o = o, .a = a, .w = w };
	struct host_dates dates;

	begin_hearing(&h);
	h.changes_consent = changes_consent(&h);
	dates = (struct host_dates){ .created_s = h.writer.dates.created_s };
	if (h.after.count > 0)
		qsort(h.after.names, h.after.count, sizeof(*h.after.names), text_compare);
	for (size_t i = 0; i < h.after.count; i++) {
		const char *name = h.after.names[i];
		const struct host_date date = { name, choose_date(&h, &old, name) };

		if (date.since_s == dates.created_s)
			continue;
		ARENA_GROW_BY_COUNT(a, dates.items, dates.count);
		dates.items[dates.count++] = date;
	}
	end_hearing(&h);
	return dates;
}

/* ---- rulings ---- */

/* A name depends on its wildcard, and a wildcard on names that can be in any shard. */
static bool claim_name(struct hearing *h, const char *name)
{
	h->ruling.changed |= shard_bit(name);
	h->ruling.read |= shard_bit(name);
	if (is_exact_host(name))
		h->ruling.read |= shard_bit(make_wildcard(h->a, name));
	else if (!belongs_to_all(name))
		h->ruling.read = UINT64_MAX;
	return check_name(h, name) && check_date(h, name);
}

static void hold_name(struct hearing *h, const char *name, int64_t since_s)
{
	struct host_ledger *holds = need_holds(h, find_shard(name));
	struct host_entry *entry = host_ledger_find(holds, name, h->writer.ns);

	if (entry == NULL)
		entry = host_ledger_add(holds, name, (struct host_user){ h->writer.ns, since_s });
	if (entry == NULL)
		return;
	entry->user.since_s = min(entry->user.since_s, since_s);
	entry->until_s = h->w->now_s + HOST_HOLD_S;
	h->ruling.changed |= shard_bit(name);
}

static struct host_heir *need_heir(struct hearing *h, const char *id)
{
	struct host_ruling *r = &h->ruling;

	for (size_t i = 0; i < r->heir_count; i++)
		if (strcmp(r->heirs[i].id, id) == 0)
			return &r->heirs[i];
	if (r->heir_count == HEIRS_MAX)
		return NULL;
	ARENA_GROW_BY_COUNT(h->a, r->heirs, r->heir_count);
	r->heirs[r->heir_count] = (struct host_heir){ .id = arena_strdup(h->a, id) };
	return &r->heirs[r->heir_count++];
}

static void hand_over(struct hearing *h, const struct use *to, struct host_date date)
{
	struct host_heir *heir = need_heir(h, to->user->id);

	if (heir == NULL)
		return;
	ARENA_GROW_BY_COUNT(h->a, heir->dates, heir->count);
	heir->dates[heir->count++] = date;
}

/* Nodes know no holds, so the date passes to the best of the namespace's other Ingresses with the name. */
static void bequeath_date(struct hearing *h, struct host_date date)
{
	const struct name *name = map_get(&h->o->names, BYTES_STR(date.name));
	const struct use *best = NULL;

	if (name == NULL || belongs_to_all(date.name))
		return;
	LIST_FOR(link, &name->uses) {
		const struct use *use = container_of(link, struct use, link);

		if (strcmp(use->user->ns, h->writer.ns) != 0 ||
		    strcmp(use->user->id, h->writer.id) == 0 || !is_claim(h->o, use))
			continue;
		if (use->since_s > date.since_s) /* The others may be going at this moment. */
			h->ruling.read |= shard_bit(date.name);
		if (best == NULL || speaks_before(use, best))
			best = use;
	}
	if (best != NULL && best->since_s > date.since_s)
		hand_over(h, best, date);
}

/* The Ingresses that the writer's list keeps out are still stored, and must not return when that list goes. */
static void keep_excluded(struct hearing *h, const char *text)
{
	const struct name *name = map_get(&h->o->names, BYTES_STR(text));
	const struct holders *holders;

	if (name == NULL || belongs_to_all(text))
		return;
	holders = find_holders(h, text);
	if (get_namespaces(h, holders) == NULL ||
	    strcmp(holders->speaker->user->id, h->writer.id) != 0)
		return;
	LIST_FOR(link, &name->uses) {
		const struct use *use = container_of(link, struct use, link);

		if (is_claim(h->o, use) && strcmp(use->user->ns, h->writer.ns) != 0 &&
		    !ingress_namespaces_have(get_namespaces(h, holders), use->user->ns))
			hand_over(h, use, (struct host_date){ text, HOST_EXCLUDED_S });
	}
}

static bool is_new_claim(const struct hearing *h, const struct host_dates *old, const char *name)
{
	return !has_claim(&h->before, name) ||
	       (was_excluded(h, old, name) &&
		host_dates_get(&h->writer.dates, name) != HOST_EXCLUDED_S);
}

static void judge_old_name(struct hearing *h, struct host_date date)
{
	/* The update that removes the last finalizer deletes the Ingress. */
	const bool goes = !has_claim(&h->after, date.name) || metadata_is_deleting(h->w->old);

	if (date.since_s == HOST_EXCLUDED_S)
		return;
	if (goes || (h->writer.namespaces == NULL &&
		     metadata_annotation(h->w->old, INGRESS_HOST_NAMESPACES) != NULL))
		keep_excluded(h, date.name);
	if (!goes)
		return;
	hold_name(h, date.name, date.since_s);
	bequeath_date(h, date);
}

struct host_ruling host_owners_judge(const struct host_owners *o, struct arena *a,
				     const struct host_write *w)
{
	const struct host_dates old = host_dates_read(a, w->old);
	struct hearing h = { .o = o, .a = a, .w = w };

	begin_hearing(&h);
	for (size_t i = 0; i < h.after.count; i++)
		if (is_new_claim(&h, &old, h.after.names[i]) && !claim_name(&h, h.after.names[i]))
			break;
	for (size_t i = 0; i < h.before.count; i++)
		judge_old_name(&h, (struct host_date){ h.before.names[i],
						       host_dates_get(&old, h.before.names[i]) });
	for (unsigned i = 0; i < HOST_SHARDS; i++)
		if ((h.ruling.changed >> i & 1) != 0)
			h.ruling.holds[i] = host_ledger_write(need_holds(&h, i));
	end_hearing(&h);
	return h.ruling;
}

static bool may_join(struct hearing *h, const struct user *user)
{
	h->writer = *user;
	map_deinit(&h->holders); /* They depend on the writer. */
	for (size_t i = 0; i < user->use_count; i++) {
		const char *name = user->uses[i].host->text;

		if (belongs_to_all(name) || is_of_writer(h, find_holders(h, name)))
			continue;
		if (!check_name(h, name) || !check_date(h, name))
			return false;
	}
	return true;
}

/* The Ingresses of the class are not compared with each other: they have shared their hosts at another controller. */
const char *host_owners_find_usurper(const struct host_owners *o, struct arena *a,
				     const struct value *ingress_class)
{
	const char *name = metadata_name(a, ingress_class), *usurper = NULL;
	const struct host_write without_holds = { 0 };
	struct hearing h = { .o = o, .a = a, .w = &without_holds };

	if (!ingress_class_is_ours(BYTES_STR(name), ingress_class) || is_served(o, BYTES_STR(name)))
		return NULL;
	MAP_FOR(const struct user, user, &o->ingresses)
		if (usurper == NULL && bytes_eq_str(user->ingress_class, name) &&
		    !may_join(&h, user))
			usurper = arena_strdup(a, user->id);
	end_hearing(&h);
	return usurper;
}
