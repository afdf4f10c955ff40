/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads, extends and writes a ledger of hosts. */
#include "api/machinery/tripod/hosts/host_ledger.h"

#include "base/array.h"

#define LINE_BYTES 24 /* Besides host and namespace. */

static size_t *need_namespace_bytes(struct host_ledger *l, const char *ns)
{
	size_t *bytes = map_get(&l->by_namespace, BYTES_STR(ns));

	if (bytes == NULL) {
		const char *key = arena_strdup(l->a, ns);

		bytes = ARENA_NEW(l->a, size_t);
		map_set(&l->by_namespace, BYTES_STR(key), bytes);
	}
	return bytes;
}

static size_t weigh_line(const char *host, const char *ns)
{
	return strlen(host) + strlen(ns) + LINE_BYTES;
}

static void insert_entry(struct host_ledger *l, struct host_entry *entry)
{
	const size_t bytes = weigh_line(entry->host, entry->user.ns);

	ARENA_GROW_BY_COUNT(l->a, l->entries, l->count);
	l->entries[l->count++] = entry;
	entry->next_of_host = map_set(&l->by_host, BYTES_STR(entry->host), entry);
	l->bytes += bytes;
	*need_namespace_bytes(l, entry->user.ns) += bytes;
}

void host_ledger_read(struct host_ledger *l, struct bytes text, int64_t now_s)
{
	for (char *rest = arena_text(l->a, text); rest != NULL;) {
		char *line = strsep(&rest, "\n");
		struct host_entry entry = { .host = strsep(&line, " ") };

		entry.user.ns = strsep(&line, " ");
		if (host_time_parse(strsep(&line, " "), &entry.user.since_s) &&
		    host_time_parse(line, &entry.until_s) &&
		    (entry.until_s == 0 || entry.until_s > now_s))
			insert_entry(l, arena_dup(l->a, &entry, sizeof(entry)));
	}
}

void host_ledger_deinit(struct host_ledger *l)
{
	map_deinit(&l->by_host);
	map_deinit(&l->by_namespace);
}

struct host_entry *host_ledger_list(const struct host_ledger *l, const char *host)
{
	return map_get(&l->by_host, BYTES_STR(host));
}

struct host_entry *host_ledger_find(const struct host_ledger *l, const char *host, const char *ns)
{
	struct host_entry *entry = host_ledger_list(l, host);

	while (entry != NULL && strcmp(entry->user.ns, ns) != 0)
		entry = entry->next_of_host;
	return entry;
}

struct host_entry *host_ledger_add(struct host_ledger *l, const char *host, struct host_user user)
{
	const size_t bytes = weigh_line(host, user.ns);
	struct host_entry *entry;

	if (l->bytes + bytes > l->bytes_max ||
	    *need_namespace_bytes(l, user.ns) + bytes > l->namespace_bytes_max)
		return NULL;
	entry = ARENA_NEW(l->a, struct host_entry);
	entry->host = arena_strdup(l->a, host);
	entry->user = (struct host_user){ arena_strdup(l->a, user.ns), user.since_s };
	insert_entry(l, entry);
	return entry;
}

struct bytes host_ledger_write(const struct host_ledger *l)
{
	scoped_buf text = { 0 };

	for (size_t i = 0; i < l->count; i++) {
		const struct host_entry *e = l->entries[i];

		if (!e->is_void)
			buf_printf(&text, "%s %s %lld %lld\n", e->host, e->user.ns,
				   (long long)e->user.since_s, (long long)e->until_s);
	}
	return BYTES(arena_text(l->a, buf_bytes(&text)), text.len);
}
