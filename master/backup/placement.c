/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see placement.h. While the current node works, a round reads only that Node and the former ones.
 * The age of a Node decides between equals, so that masters agree without coordination.
 */
#define LOG_COMPONENT "backup"
#include "master/backup/placement.h"

#include <stdio.h>

#include "api/machinery/codec/codec.h"
#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "api/server/proxy/node_proxy.h"
#include "api/server/verbs/prefix_state.h"
#include "base/address.h"
#include "base/log.h"
#include "base/os/file.h"
#include "ctrl/volume/backup/choice.h"
#include "master/backup/place.h"

/* A line with the name of the current node, and one for each former node. */
#define NODES_FILE BACKUP_DIRECTORY "/.nodes"
#define ZONE_LABEL "topology.kubernetes.io/zone"

/* ---- the names ---- */

static void load_names(struct placement *p)
{
	scoped_free char *path = mem_printf("%s/" NODES_FILE, p->data_dir);
	scoped_buf text = { 0 };
	char *rest;

	err_free(file_read(path, sizeof(p->former) + sizeof(p->current.name), &text));
	buf_add_byte(&text, '\0');
	rest = (char *)text.data;
	snprintf(p->current.name, sizeof(p->current.name), "%s", strsep(&rest, "\n"));
	for (size_t i = 0; i < PLACEMENT_FORMER_MAX && rest != NULL; i++)
		snprintf(p->former[i], sizeof(p->former[i]), "%s", strsep(&rest, "\n"));
	p->is_loaded = true;
}

static struct err *save_names(struct placement *p)
{
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };

	buf_printf(&text, "%s\n", p->current.name);
	for (size_t i = 0; i < PLACEMENT_FORMER_MAX; i++) {
		if (p->former[i][0] != '\0')
			buf_printf(&text, "%s\n", p->former[i]);
	}
	TRY(dir_make(arena_printf(&a, "%s/" BACKUP_DIRECTORY, p->data_dir), 0700));
	TRY(file_replace_durably(arena_printf(&a, "%s/" NODES_FILE, p->data_dir), buf_bytes(&text),
				 0600));
	p->is_unsaved = false;
	return NULL;
}

static char *find_former(struct placement *p, const char *name)
{
	for (size_t i = 0; i < PLACEMENT_FORMER_MAX && name[0] != '\0'; i++) {
		if (strcmp(p->former[i], name) == 0)
			return p->former[i];
	}
	return NULL;
}

static void forget_former(struct placement *p, const char *name)
{
	char *former = find_former(p, name);

	if (former == NULL)
		return;
	former[0] = '\0';
	p->is_unsaved = true;
}

static void set_current(struct placement *p, const struct upload_node *node)
{
	size_t gap = 0;

	if (strcmp(p->current.name, node->name) != 0) {
		log_info("the node for copies of the backups changes",
			 LOG_STR("from", p->current.name), LOG_STR("to", node->name));
		forget_former(p, node->name);
		while (gap < PLACEMENT_FORMER_MAX - 1 && p->former[gap][0] != '\0')
			gap++;
		memmove(p->former + 1, p->former, gap * sizeof(*p->former));
		strcpy(p->former[0], p->current.name);
		p->is_unsaved = true;
	}
	p->current = *node;
}

/* ---- Nodes ---- */

/* One that is absent or damaged is empty. */
static struct value read_node(struct arena *a, const struct store_kv *kv)
{
	scoped_err struct err *e = NULL;
	struct value node;
	struct type type;

	if (kv == NULL)
		return value_object();
	e = codec_storage_read(a, store_kv_value(kv), &type, &node);
	return e == NULL ? node : value_object();
}

/* False: its agent stores no backups, or has no address. */
static bool locate_node(struct arena *a, const struct store_kv *kv, struct value *ret_node,
			struct upload_node *ret)
{
	scoped_err struct err *e = NULL;
	const char *host;
	uint16_t port;

	if (kv == NULL || memmem(store_kv_value(kv).data, kv->value_len, BACKUP_STORE_FREE_NOTE,
				 strlen(BACKUP_STORE_FREE_NOTE)) == NULL)
		return false;
	*ret_node = read_node(a, kv);
	e = node_location_of(a, ret_node, &host, &port);
	if (e != NULL || metadata_annotation(ret_node, BACKUP_STORE_FREE_NOTE) == NULL)
		return false;
	ret->created = kv->create_revision;
	snprintf(ret->name, sizeof(ret->name), "%s", metadata_name(a, ret_node));
	snprintf(ret->address, sizeof(ret->address), "%s", arena_address(a, host, port));
	return true;
}

static bool is_ready(const struct value *node)
{
	return condition_is(value_get(node, "status"), "Ready", "True");
}

/* Zeroed if locate_node fails. */
static struct upload_node find_node(const struct placement *p, const char *name, bool must_be_ready)
{
	scoped_arena a = { 0 };
	struct store_kv *kv =
		store_get_now(p->store, BYTES_STR(arena_printf(&a, KEYS_NODES "%s", name)), NULL);
	struct upload_node at;
	struct value node;

	if (!locate_node(&a, kv, &node, &at) || (must_be_ready && !is_ready(&node)))
		at = (struct upload_node){ 0 };
	store_kv_unref(kv);
	return at;
}

/* A witness has no backups, so its machine counts as a node. */
static bool is_on_master(struct arena *a, const struct store_status *st,
			 const struct upload_node *node)
{
	for (const struct store_member *m = st->members; m < st->members + st->member_count; m++) {
		const char *host = arena_host(a, address_of_url(m->peer_url) ?: m->peer_url);

		if (!m->witness && (strcmp(m->name, node->name) == 0 ||
				    strcmp(host, arena_host(a, node->address)) == 0))
			return true;
	}
	return false;
}

static const char *read_zone(struct arena *a, const struct value *node)
{
	return arena_text(a, value_bytes(metadata_label(node, ZONE_LABEL)));
}

/* They have the data and its key, also without a Node. Returns their number. */
static size_t list_masters(struct arena *a, const struct placement *p,
			   const struct store_status *st, struct backup_node *ret)
{
	size_t count = 0;

	for (const struct store_member *m = st->members; m < st->members + st->member_count; m++) {
		struct store_kv *kv = store_get_now(
			p->store, BYTES_STR(arena_printf(a, KEYS_NODES "%s", m->name)), NULL);
		const struct value node = read_node(a, kv);

		if (!m->witness)
			ret[count++] = (struct backup_node){ m->name, read_zone(a, &node),
							     .is_reader = true };
		store_kv_unref(kv);
	}
	return count;
}

/* ---- the choice ---- */

static int64_t measure_backups(const struct placement *p)
{
	scoped_free char *dir = mem_printf("%s/" BACKUP_DIRECTORY, p->data_dir);
	struct catalog c = { 0 };
	int64_t bytes = 0;

	err_free(backup_place_list(&(struct backup_place){ .dir = dir }, "", &c));
	for (size_t i = 0; i < c.count; i++)
		bytes += c.series[i].bytes;
	catalog_deinit(&c);
	return bytes;
}

/* Returns a name, or "". */
static const char *choose_node(struct arena *a, struct placement *p,
			       const struct placement_round *round)
{
	struct store_range_result all = { 0 };
	struct backup_node *nodes;
	const struct backup_node *chosen = NULL;
	bool any_is_ready = false;
	size_t masters, count;

	prefix_range(p->store, a, KEYS_NODES, &all);
	nodes = arena_alloc(a, (all.kv_count + round->status.member_count) * sizeof(*nodes));
	count = masters = list_masters(a, p, &round->status, nodes);
	for (size_t i = 0; i < all.kv_count; i++) {
		scoped_arena scratch = { 0 };
		struct upload_node at;
		struct value node;
		bool is_current;

		if (!locate_node(&scratch, all.kvs[i], &node, &at) ||
		    is_on_master(&scratch, &round->status, &at))
			continue;
		is_current = strcmp(at.name, p->current.name) == 0;
		any_is_ready |= is_ready(&node);
		nodes[count++] = (struct backup_node){
			.name = arena_strdup(a, at.name),
			.created = at.created,
			.free_bytes = strtoll(
				value_cstr(&scratch,
					   metadata_annotation(&node, BACKUP_STORE_FREE_NOTE)),
				NULL, 10),
			.zone = read_zone(a, &node),
			.is_usable = is_ready(&node),
			.is_store = is_current,
			.has_failed =
				is_current ? round->has_failed : find_former(p, at.name) != NULL,
		};
	}
	for (size_t i = 0; i < all.kv_count; i++)
		store_kv_unref(all.kvs[i]);
	if (count > masters)
		chosen = backup_choose_lasting_store(nodes, count, measure_backups(p));
	p->lacks_room = chosen == NULL && any_is_ready;
	return chosen != NULL ? chosen->name : "";
}

static struct upload_node find_current(struct placement *p, const struct placement_round *round)
{
	const struct upload_node at = find_node(p, p->current.name, false);
	scoped_arena a = { 0 };

	if (!round->has_failed && at.created != 0 && !is_on_master(&a, &round->status, &at))
		return at;
	return find_node(p, choose_node(&a, p, round), false);
}

/* A deleted Node stays in the list, since its machine may join again with the files. */
static struct upload_node find_node_to_clear(const struct placement *p)
{
	struct upload_node at = { 0 };

	for (size_t i = 0; i < PLACEMENT_FORMER_MAX && at.created == 0; i++)
		at = find_node(p, p->former[i], true);
	return at;
}

struct err *placement_update(struct placement *p, const struct backup_settings *settings,
			     const struct placement_round *round)
{
	struct upload_node current = { 0 };

	if (!p->is_loaded)
		load_names(p);
	forget_former(p, round->cleared);
	p->lacks_room = false;
	p->host = find_node(p, settings->directory != NULL ? settings->directory->node : "", false);
	if (settings->s3 == NULL && settings->directory == NULL)
		current = find_current(p, round);
	set_current(p, &current);
	p->to_clear = find_node_to_clear(p);
	return p->is_unsaved ? save_names(p) : NULL;
}
