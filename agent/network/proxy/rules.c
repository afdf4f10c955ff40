/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: connects proxy (step) and nft (io) on the loop.
 *
 *   change -> later -> collect commands -> transaction on the worker -> done -> more? -> ...
 *                          ^                                         |
 *                          +---- full resync, after a delay    <-----+ failed
 *
 * The first transaction replaces all content of a previous run. If the existing tables have a
 * different layout it fails, and a later one recreates them. Changes during a transaction are
 * combined into the next one. A table that another program changed gets a full resync too.
 */
#include "agent/network/proxy/rules.h"

#include "agent/network/proxy/change_times.h"
#include "agent/network/proxy/listeners.h"
#include "agent/network/sysctl.h"
#include "base/closing.h"
#include "base/log.h"

#define LOG_COMPONENT "network"

/* Rows in one transaction, so that a burst of changes does not block for seconds. */
#define ROWS_MAX 2000

/* NEXT_NOTHING: everything failed; waits for restore_table. */
enum next { NEXT_CHANGES, NEXT_RESYNC, NEXT_NOTHING };

struct rules {
	struct loop *loop;
	struct services *services;
	struct proxy *proxy;
	struct proxy_own_addresses own;
	struct listeners *listeners; /* NULL until a Service uses the node's own addresses. */
	char *listeners_file;
	struct nft *nft;
	struct nft_run run;
	/* Commands of the running transaction, and those that arrived meanwhile. */
	struct buf commands, pending;
	struct arena arena; /* Flows of the running transaction. */
	struct loop_later later;
	enum next next;
	enum proxy_resync resync; /* For NEXT_RESYNC. */
	bool begun, busy, healthy, tried;
	bool lost;            /* The kernel's table may differ from what was written. */
	bool avoided_changed; /* Since the last transaction that had all changes. */
	struct change_times changes;
	int64_t taken_revision, applied_revision; /* With the last transaction, and after it. */
	int64_t begun_ms, synced_ms;              /* Unix time. */
	struct closing closing;
};

static void on_done(struct nft_run *run, struct err *err);

/* Returns whether their ports have changed. */
static bool scan_listeners(struct rules *r)
{
	const uint64_t now_ms = loop_now_ms(r->loop);

	if (r->listeners == NULL)
		r->listeners = listeners_new("/proc", r->listeners_file, now_ms);
	if (!listeners_scan(r->listeners, &r->own, now_ms))
		return false;
	proxy_set_listeners(r->proxy, listeners_ports(r->listeners));
	return true;
}

static void collect_commands(struct rules *r, struct proxy_flow_list *flows)
{
	if (r->services->on_nodes > 0 && r->services->addresses_changed)
		scan_listeners(r);
	buf_reset(&r->commands);
	arena_reset(&r->arena);
	if (r->next == NEXT_CHANGES) {
		buf_add(&r->commands, r->pending.data, r->pending.len);
		proxy_step(r->proxy, r->services, ROWS_MAX, &r->commands, &r->arena, flows);
	} else {
		/* Processes all pending changes first, then writes the complete state. */
		proxy_step(r->proxy, r->services, SIZE_MAX, &r->commands, &r->arena, flows);
		buf_reset(&r->commands);
		proxy_resync(r->proxy, r->resync, &r->commands);
		proxy_add_all_flows(r->proxy, &r->arena, flows);
	}
	buf_reset(&r->pending);
}

/* The next SYN of a connection must find the rules without the endpoint that did not answer its first. */
static void add_avoided(struct rules *r)
{
	const struct services *s = r->services;

	if (r->avoided_changed && s->avoided_count > 0) {
		r->run.avoided =
			arena_dup(&r->arena, s->avoided, s->avoided_count * sizeof(*s->avoided));
		r->run.avoided_count = s->avoided_count;
	}
	r->avoided_changed &= !list_empty(&s->changed);
}

static void plan_resync(struct rules *r)
{
	r->next = NEXT_RESYNC;
	r->resync = RESYNC_IN_PARTS;
}

static void finish_changes(struct rules *r)
{
	change_times_finish(&r->changes, (int64_t)loop_wall_ms(r->loop));
	r->applied_revision = r->taken_revision;
}

static void start_transaction(struct rules *r)
{
	if (!r->begun || r->busy || r->closing.has_begun)
		return;
	if (r->lost && r->next != NEXT_RESYNC)
		plan_resync(r);
	r->lost = false;
	if (r->next == NEXT_NOTHING) {
		buf_reset(&r->pending);
		return;
	}
	r->run = (struct nft_run){ .table = NFT_TABLE_SERVICES, .done = on_done };
	collect_commands(r, &r->run.flows);
	add_avoided(r);
	if (list_empty(&r->services->changed)) {
		change_times_take(&r->changes);
		r->taken_revision = r->services->known_revision;
	}
	if (r->commands.len == 0 && r->run.flows.count == 0) {
		finish_changes(r);
		return;
	}
	r->run.commands = BYTES(NULL, r->commands.len);
	buf_add_byte(&r->commands, 0);
	r->run.commands.data = r->commands.data;
	r->busy = true;
	nft_submit(r->nft, &r->run);
}

static void on_changes(struct loop_later *later)
{
	start_transaction(container_of(later, struct rules, later));
}

static void restore_table(void *data)
{
	struct rules *r = data;

	r->lost = true;
	rules_update(r);
}

static void on_done(struct nft_run *run, struct err *err)
{
	struct rules *r = container_of(run, struct rules, run);

	r->tried = true;
	r->busy = false;
	if (r->commands.cap > 65536)
		buf_deinit(&r->commands);
	if (err != NULL) {
		change_times_fail(&r->changes);
		r->healthy = false;
		if (r->next == NEXT_CHANGES)
			plan_resync(r);
		else if (r->resync < RESYNC_RECREATE_IN_PARTS)
			r->resync++;
		else
			r->next = NEXT_NOTHING;
	} else {
		finish_changes(r);
		if (r->next != NEXT_CHANGES)
			log_info("rules of services are applied",
				 LOG_UINT("elements", proxy_element_count(r->proxy)),
				 LOG_UINT("took_us", run->took_us));
		/* sysctl_needs.route_loopback, as soon as the rules allow it. */
		if (!r->healthy)
			network_sysctl("net/ipv4/conf/all/route_localnet", "1");
		r->next = NEXT_CHANGES;
		r->healthy = true;
		r->synced_ms = loop_wall_ms(r->loop);
	}
	err_free(err);
	if (r->closing.has_begun)
		closing_end(r->closing);
	else
		loop_later(r->loop, &r->later, on_changes);
}

struct rules *rules_new(struct loop *loop, struct worker *worker, const struct proxy_config *config,
			struct services *services, const char *dir)
{
	struct rules *r = NEW(struct rules);

	r->loop = loop;
	r->services = services;
	r->proxy = proxy_new(config);
	r->listeners_file = mem_printf("%s/listening-ports", dir);
	r->nft = nft_new(worker);
	plan_resync(r);
	nft_keep(r->nft, NFT_TABLE_SERVICES, restore_table, r);
	return r;
}

void rules_free(struct rules *r)
{
	if (r == NULL)
		return;
	ASSERT(!r->busy);
	loop_later_cancel(r->loop, &r->later);
	proxy_free(r->proxy, r->services);
	listeners_free(r->listeners);
	free(r->listeners_file);
	nft_free(r->nft);
	buf_deinit(&r->commands);
	buf_deinit(&r->pending);
	arena_deinit(&r->arena);
	free(r);
}

static void on_idle_close(struct loop_later *later)
{
	struct rules *r = container_of(later, struct rules, later);

	closing_end(r->closing);
}

void rules_close(struct rules *r, void (*closed)(void *data), void *data)
{
	closing_begin(&r->closing, closed, data);
	loop_later_cancel(r->loop, &r->later);
	if (!r->busy)
		loop_later(r->loop, &r->later, on_idle_close);
}

void rules_update(struct rules *r)
{
	if (r->begun && !r->busy && !r->closing.has_begun)
		loop_later(r->loop, &r->later, on_changes);
}

void rules_update_avoided(struct rules *r)
{
	r->avoided_changed = true;
	proxy_recheck_tunnels(r->proxy, r->services);
	rules_update(r);
}

void rules_measure(struct rules *r, int64_t changed_ms)
{
	if (r->begun && changed_ms > r->begun_ms)
		change_times_add(&r->changes, changed_ms);
}

void rules_begin(struct rules *r)
{
	r->begun = true;
	r->begun_ms = (int64_t)loop_wall_ms(r->loop);
	rules_update(r);
}

void rules_set_nodes(struct rules *r, const char *const *pod_cidrs, size_t cidr_count,
		     const char *const *own_cidrs, size_t own_count,
		     const char *const *node_addresses, size_t address_count)
{
	proxy_set_nodes(r->proxy, pod_cidrs, cidr_count, own_cidrs, own_count, node_addresses,
			address_count);
	proxy_recheck_tunnels(r->proxy, r->services);
	rules_update(r);
}

void rules_set_reserved(struct rules *r, const struct cidr *list, size_t count)
{
	proxy_set_reserved(r->proxy, r->services, list, count);
	rules_update(r);
}

void rules_set_own_node(struct rules *r, const struct node_row *node)
{
	r->own.count = 0;
	for (size_t i = 0; node != NULL && !node->excluded && i < node->ip_count; i++)
		if (ip_is_global_unicast(&node->ips[i]))
			r->own.ips[r->own.count++] = node->ips[i];
	proxy_set_own_addresses(r->proxy, r->services, &r->own);
	rules_update(r);
}

void rules_check_listeners(struct rules *r)
{
	if (r->listeners != NULL && scan_listeners(r))
		rules_update(r);
}

void rules_set_host_ports(struct rules *r, const char *uid, const struct ip *pods, size_t pod_count,
			  const struct proxy_host_port *ports, size_t count)
{
	proxy_set_host_ports(r->proxy, uid, pods, pod_count, ports, count, &r->pending);
	rules_update(r);
}

struct nft *rules_nft(struct rules *r)
{
	return r->nft;
}

bool rules_healthy(const struct rules *r)
{
	return r->healthy;
}

bool rules_were_tried(const struct rules *r)
{
	return r->tried;
}

int64_t rules_applied_revision(const struct rules *r)
{
	return r->applied_revision;
}

int64_t rules_synced_ms(const struct rules *r)
{
	return r->synced_ms;
}
