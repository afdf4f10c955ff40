/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the source addresses of pods.
 *
 *   CNI result -> interface, MAC, IP addresses --+-> one transaction for all pods of the node
 *   namespaces -> source_prefixes (step) --------+
 *
 * Interfaces that are not in the list are not checked: a failure does not disconnect a pod. A new
 * pod waits for its rules, so only its elements are added. Other changes rewrite the table.
 */
#include "agent/network/pod/pod_sources.h"

#include <stdio.h>

#include "agent/network/pod/cni.h"
#include "base/closing.h"
#include "base/log.h"

#define LOG_COMPONENT "network"

struct pod_sources {
	struct client_watch namespaces; /* First member. */
	struct loop *loop;
	struct client *client;
	struct nft *nft;
	struct source_prefixes prefixes;
	struct map pods; /* uid -> struct pod_source */
	struct nft_run run;
	struct buf commands;
	/* While `is_current`, the table lacks nothing but these commands. */
	struct buf additions;
	bool is_current;
	struct list waiting;
	uint64_t transactions; /* Begun so far. */
	bool known;            /* The namespaces have been listed. */
	bool busy, changed;
	struct loop_later update, end;
	struct closing closing;
};

/* ---- step: CNI result and rules ---- */

/* The texts become part of commands. */
static bool copy_plain(struct bytes text, const char *characters, char *ret, size_t size)
{
	if (text.len == 0 || text.len >= size)
		return false;
	memcpy(ret, text.data, text.len);
	ret[text.len] = '\0';
	return ret[strspn(ret, characters)] == '\0';
}

/* [fields: unchecked] */
struct pod_source *pod_source_read(const char *ns, const char *uid, const struct value *result)
{
	const struct value *interfaces = value_get(result, "interfaces");
	struct pod_source *s = mem_zalloc(sizeof(*s) + strlen(uid) + 1);
	bool on_bridge = false;
	struct err *e;

	memcpy(s->uid, uid, strlen(uid) + 1);
	snprintf(s->ns, sizeof(s->ns), "%s", ns);
	/* The bridge, its port, the pod's end. Later interfaces are those of chained plugins. */
	for (size_t i = 0; i < value_count(interfaces) && s->mac[0] == '\0'; i++) {
		const struct value *v = value_at(interfaces, i);
		struct bytes name = value_get_bytes(v, "name");

		if (!value_empty(value_get(v, "sandbox")))
			copy_plain(value_get_bytes(v, "mac"), "0123456789abcdefABCDEF:", s->mac,
				   sizeof(s->mac));
		else if (bytes_eq_str(name, CNI_BRIDGE))
			on_bridge = true;
		else
			copy_plain(
				name,
				"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.",
				s->port, sizeof(s->port));
	}
	e = cni_result_ips(result, s->ips, POD_SOURCE_IPS_MAX, &s->ip_count);
	if (e == NULL && on_bridge && s->port[0] != '\0' && strlen(s->mac) == 17)
		return s;
	err_free(e);
	free(s);
	return NULL;
}

/* Writes a set of "port . mac . address"; family 0: without addresses. */
static void write_set(const char *name, const char *type, size_t family,
		      const struct pod_source *const *list, size_t count, struct buf *out)
{
	bool any = false;
	char text[IP_TEXT_MAX];

	buf_printf(out, "set %s { type ifname . ether_addr%s;", name, type);
	for (size_t i = 0; i < count; i++) {
		for (size_t j = 0; j < (family == 0 ? 1 : list[i]->ip_count); j++) {
			if (family != 0 && list[i]->ips[j].len != family)
				continue;
			buf_printf(out, "%s\"%s\" . %s%s%s", any ? ", " : " elements = { ",
				   list[i]->port, list[i]->mac, family == 0 ? "" : " . ",
				   family == 0 ? "" : ip_text(&list[i]->ips[j], text));
			any = true;
		}
	}
	buf_add_str(out, any ? " }; }\n" : " }\n");
}

/* The same for the networks that the namespaces of the pods allow. */
static void write_prefixes(const char *name, const char *type, uint8_t family,
			   const struct pod_source *const *list, size_t count,
			   const struct source_prefixes *prefixes, struct buf *out)
{
	bool any = false;
	char text[CIDR_TEXT_MAX];

	buf_printf(out, "set %s { type ifname . ether_addr . %s; flags interval;", name, type);
	for (size_t i = 0; i < count; i++) {
		const struct source_prefix_list *allowed =
			source_prefixes_get(prefixes, list[i]->ns);

		for (size_t j = 0; allowed != NULL && j < allowed->count; j++) {
			if (allowed->list[j].ip.len != family)
				continue;
			buf_printf(out, "%s\"%s\" . %s . %s", any ? ", " : " elements = { ",
				   list[i]->port, list[i]->mac,
				   cidr_text_short(&allowed->list[j], text));
			any = true;
		}
	}
	buf_add_str(out, any ? " }; }\n" : " }\n");
}

void pod_sources_rules(const struct pod_source *const *list, size_t count,
		       const struct source_prefixes *prefixes, struct buf *out)
{
	buf_add_str(out, "add table bridge tripod_sources\ndelete table bridge tripod_sources\n"
			 "table bridge tripod_sources {\n");
	write_set("macs", "", 0, list, count, out);
	write_set("v4", " . ipv4_addr", 4, list, count, out);
	write_set("v6", " . ipv6_addr", 16, list, count, out);
	write_prefixes("prefixes_v4", "ipv4_addr", 4, list, count, prefixes, out);
	write_prefixes("prefixes_v6", "ipv6_addr", 16, list, count, prefixes, out);
	buf_add_str(out, "set ports { type ifname;");
	for (size_t i = 0; i < count; i++)
		buf_printf(out, "%s\"%s\"", i > 0 ? ", " : " elements = { ", list[i]->port);
	buf_add_str(out, count > 0 ? " }; }\n" : " }\n");
	/* 0.0.0.0 and "::" ask whether an address is in use; IPv6 needs link-local addresses. */
	buf_add_str(out, "chain check {\n"
			 "type filter hook prerouting priority -310; policy accept;\n"
			 "iifname != @ports accept\n"
			 "iifname . ether saddr . ip saddr @v4 accept\n"
			 "iifname . ether saddr . arp saddr ip @v4 accept\n"
			 "arp saddr ip 0.0.0.0 iifname . ether saddr @macs accept\n"
			 "iifname . ether saddr . ip6 saddr @v6 accept\n"
			 "ip6 saddr { ::, fe80::/10 } iifname . ether saddr @macs accept\n"
			 "iifname . ether saddr . ip saddr @prefixes_v4 accept\n"
			 "iifname . ether saddr . arp saddr ip @prefixes_v4 accept\n"
			 "iifname . ether saddr . ip6 saddr @prefixes_v6 accept\n"
			 "counter drop\n}\n}\n");
}

static void write_addition(const struct pod_source *p, struct buf *out)
{
	static const char add[] = "add element bridge tripod_sources";
	char text[IP_TEXT_MAX];

	buf_printf(out, "%s ports { \"%s\" }\n", add, p->port);
	buf_printf(out, "%s macs { \"%s\" . %s }\n", add, p->port, p->mac);
	for (size_t i = 0; i < p->ip_count; i++)
		buf_printf(out, "%s %s { \"%s\" . %s . %s }\n", add,
			   ip_is_v6(&p->ips[i]) ? "v6" : "v4", p->port, p->mac,
			   ip_text(&p->ips[i], text));
}

/* ---- wiring ---- */

static void finish_close(struct loop_later *later)
{
	struct pod_sources *s = container_of(later, struct pod_sources, end);
	const struct closing closing = s->closing;

	MAP_FOR(void, p, &s->pods)
		free(p);
	map_deinit(&s->pods);
	source_prefixes_deinit(&s->prefixes);
	buf_deinit(&s->commands);
	buf_deinit(&s->additions);
	free(s);
	closing_end(closing);
}

static void write_rules(struct loop_later *later);

static void on_written(struct nft_run *run, struct err *e)
{
	struct pod_sources *s = container_of(run, struct pod_sources, run);

	s->is_current &= e == NULL;
	err_free(e);
	s->busy = false;
	LIST_FOR_SAFE(link, &s->waiting) {
		struct pod_sources_wait *w = container_of(link, struct pod_sources_wait, link);

		if (w->transaction > s->transactions)
			break;
		list_remove(link);
		w->done(w);
	}
	if (s->closing.has_begun)
		loop_later(s->loop, &s->end, finish_close);
	else if (s->changed)
		loop_later(s->loop, &s->update, write_rules);
}

static void write_rules(struct loop_later *later)
{
	struct pod_sources *s = container_of(later, struct pod_sources, update);
	const struct pod_source **list = mem_alloc(s->pods.count * sizeof(struct pod_source *));
	size_t count = 0;

	MAP_FOR(void, p, &s->pods)
		list[count++] = p;
	buf_reset(&s->commands);
	if (s->is_current)
		buf_add(&s->commands, s->additions.data, s->additions.len);
	else
		pod_sources_rules(list, count, &s->prefixes, &s->commands);
	buf_reset(&s->additions);
	s->is_current = true;
	buf_add_byte(&s->commands, '\0');
	free(list);
	s->changed = false;
	s->busy = true;
	s->transactions++;
	s->run = (struct nft_run){ .table = NFT_TABLE_SOURCES,
				   .commands = BYTES(s->commands.data, s->commands.len - 1),
				   .done = on_written };
	nft_submit(s->nft, &s->run);
}

static void schedule_rules(struct pod_sources *s)
{
	s->changed = true;
	if (s->known && !s->busy && !s->closing.has_begun)
		loop_later(s->loop, &s->update, write_rules);
}

static void rewrite_table(void *data)
{
	struct pod_sources *s = data;

	s->is_current = false;
	schedule_rules(s);
}

static bool put_namespace(struct pod_sources *s, const struct client_event *event)
{
	struct value object;
	struct bytes invalid;
	bool changed;
	scoped_arena a = { 0 };

	if (!client_event_read(&a, event, &object))
		return false;
	changed = source_prefixes_put(&s->prefixes, &object, &invalid);
	if (invalid.len > 0)
		log_warn("a part of the annotation " SOURCE_PREFIXES_NOTE
			 " is no network, or there are too many",
			 LOG_STR("namespace", event->name), LOG_BYTES("part", invalid));
	return changed;
}

static void on_namespace(struct client_watch *watch, const struct client_event *event)
{
	struct pod_sources *s = (struct pod_sources *)watch;
	bool changed = false;

	switch (event->type) {
	case CLIENT_RESET:
		source_prefixes_mark(&s->prefixes);
		break;
	case CLIENT_PUT:
		changed = put_namespace(s, event);
		break;
	case CLIENT_DELETE:
		changed = source_prefixes_remove(&s->prefixes, event->name);
		break;
	case CLIENT_SYNCED:
		changed = source_prefixes_sweep(&s->prefixes) || (!s->known && s->changed);
		s->known = true;
		break;
	case CLIENT_PROGRESS:
		break;
	}
	if (changed)
		rewrite_table(s);
}

struct pod_sources *pod_sources_new(struct loop *loop, struct client *client, struct nft *nft)
{
	struct pod_sources *s = NEW(struct pod_sources);

	s->namespaces = (struct client_watch){ .target = { "", "v1", "namespaces", "", "", "" },
					       .only_changes_of = "metadata.annotations",
					       .on_event = on_namespace };
	s->loop = loop;
	s->client = client;
	s->nft = nft;
	list_init(&s->waiting);
	nft_keep(nft, NFT_TABLE_SOURCES, rewrite_table, s);
	client_watch(client, &s->namespaces);
	return s;
}

/* NULL: the pod has no rules. */
static bool is_same_source(const struct pod_source *a, const struct pod_source *b)
{
	if (a == NULL || b == NULL)
		return a == b;
	return strcmp(a->port, b->port) == 0 && strcmp(a->mac, b->mac) == 0 &&
	       a->ip_count == b->ip_count &&
	       memcmp(a->ips, b->ips, a->ip_count * sizeof(a->ips[0])) == 0 &&
	       strcmp(a->ns, b->ns) == 0;
}

void pod_sources_set(struct pod_sources *s, const char *ns, const char *uid,
		     const struct value *result)
{
	struct pod_source *old = map_remove(&s->pods, BYTES_STR(uid)),
			  *new = result == NULL ? NULL : pod_source_read(ns, uid, result);
	bool same = is_same_source(old, new);

	if (new != NULL)
		map_set(&s->pods, BYTES_STR(new->uid), new);
	if (old == NULL && new != NULL && source_prefixes_get(&s->prefixes, ns) == NULL) {
		write_addition(new, &s->additions);
		schedule_rules(s);
	} else if (!same) {
		rewrite_table(s);
	}
	free(old);
}

bool pod_sources_await(struct pod_sources *s, struct pod_sources_wait *w)
{
	if (!s->known || (!s->changed && !s->busy))
		return false;
	w->transaction = s->transactions + s->changed;
	list_push_back(&s->waiting, &w->link);
	return true;
}

size_t pod_sources_count(const struct pod_sources *s)
{
	return s->pods.count;
}

void pod_sources_ports(const struct pod_sources *s, struct map *out)
{
	MAP_FOR(void, p, &s->pods)
		map_set(out, BYTES_STR(((struct pod_source *)p)->port), p);
}

void pod_sources_close(struct pod_sources *s, void (*closed)(void *data), void *data)
{
	closing_begin(&s->closing, closed, data);
	client_unwatch(s->client, &s->namespaces);
	loop_later_cancel(s->loop, &s->update);
	if (!s->busy)
		loop_later(s->loop, &s->end, finish_close);
}
