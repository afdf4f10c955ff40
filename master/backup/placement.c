/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see placement.h. While the current node works, a round decodes only that Node and the former ones.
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
#include "base/address.h"
#include "base/log.h"
#include "base/os/file.h"
#include "master/backup/node_choice.h"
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

static const struct store_kv *find_node(const struct placement_round *round, const char *name)
{
	scoped_free char *key = mem_printf(KEYS_NODES "%s", name);

	for (size_t i = 0; i < round->count && name[0] != '\0'; i++) {
		if (bytes_eq_str(store_kv_key(round->nodes[i]), key))
			return round->nodes[i];
	}
	return NULL;
}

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

static struct value list_master_zones(struct arena *a, const struct placement_round *round)
{
	struct value zones = value_list();

	for (size_t i = 0; i < round->status.member_count; i++) {
		const struct store_member *m = &round->status.members[i];
		const struct value node = read_node(a, find_node(round, m->name));

		if (!m->witness)
			value_append(a, &zones,
				     value_str(value_cstr(a, metadata_label(&node, ZONE_LABEL))));
	}
	return zones;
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
	struct backup_candidate *nodes = arena_alloc(a, round->count * sizeof(*nodes));
	const struct value zones = list_master_zones(a, round);
	const struct backup_candidate *chosen = NULL;
	bool any_is_ready = false;
	size_t count = 0;

	for (size_t i = 0; i < round->count; i++) {
		scoped_arena scratch = { 0 };
		struct upload_node at;
		struct value node;
		bool is_current;

		if (!locate_node(&scratch, round->nodes[i], &node, &at) ||
		    is_on_master(&scratch, &round->status, &at))
			continue;
		is_current = strcmp(at.name, p->current.name) == 0;
		any_is_ready |= is_ready(&node);
		nodes[count++] = (struct backup_candidate){
			.name = arena_strdup(a, at.name),
			.created = at.created,
			.free_bytes = strtoll(
				value_cstr(&scratch,
					   metadata_annotation(&node, BACKUP_STORE_FREE_NOTE)),
				NULL, 10),
			.is_ready = is_ready(&node),
			.shares_zone = value_list_has(
				&zones,
				BYTES_STR(value_cstr(&scratch, metadata_label(&node, ZONE_LABEL)))),
			.is_current = is_current,
			.has_failed =
				is_current ? round->has_failed : find_former(p, at.name) != NULL,
		};
	}
	if (count > 0)
		chosen = backup_choose_node(nodes, count, measure_backups(p));
	p->lacks_room = chosen == NULL && any_is_ready;
	return chosen != NULL ? chosen->name : "";
}

static struct upload_node find_current(struct placement *p, const struct placement_round *round)
{
	scoped_arena a = { 0 };
	struct upload_node at;
	struct value node;

	p->lacks_room = false;
	if (round->has_bucket)
		return (struct upload_node){ 0 };
	if (!round->has_failed && locate_node(&a, find_node(round, p->current.name), &node, &at) &&
	    !is_on_master(&a, &round->status, &at))
		return at;
	if (locate_node(&a, find_node(round, choose_node(&a, p, round)), &node, &at))
		return at;
	return (struct upload_node){ 0 };
}

/* A deleted Node stays in the list, since its machine may join again with the files. */
static struct upload_node find_node_to_clear(const struct placement *p,
					     const struct placement_round *round)
{
	for (size_t i = 0; i < PLACEMENT_FORMER_MAX; i++) {
		scoped_arena a = { 0 };
		struct upload_node at;
		struct value node;

		if (locate_node(&a, find_node(round, p->former[i]), &node, &at) && is_ready(&node))
			return at;
	}
	return (struct upload_node){ 0 };
}

struct err *placement_update(struct placement *p, const struct placement_round *round)
{
	struct upload_node current;

	if (!p->is_loaded)
		load_names(p);
	forget_former(p, round->cleared);
	current = find_current(p, round);
	set_current(p, &current);
	p->to_clear = find_node_to_clear(p, round);
	return p->is_unsaved ? save_names(p) : NULL;
}
