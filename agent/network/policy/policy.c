/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: connects policy_rows (step), policy_rules (step) and nft (io) on the loop.
 *
 *   watches, connected pods -> rows -> (delay) -> commands -> changed? -> transaction
 *                                                                             |
 *   connected pods that wait for it are reported as ready  <------------------+
 *
 * Without policies no pod waits, and only policies are watched. Until the first lists arrive, the
 * rules of the previous run stay in place and pods wait. That wait is limited if the cluster had no
 * policy when it was last heard, since an agent that cannot reach it must still restart its pods. A file
 * remembers this, because the kernel's rules do not survive a reboot.
 *
 * HAProxy serves before the first lists too, by its standby, and isolated pods admit it only by its translated
 * source. So another file keeps the commands for that part of the table, in case the table is lost.
 */
#include "agent/network/policy/policy.h"

#include <stdio.h>
#include <unistd.h>

#include "agent/network/policy/policy_proxy.h"
#include "agent/network/policy/policy_scope.h"
#include "api/machinery/tripod/diagnosis.h"
#include "base/closing.h"
#include "base/os/file.h"
#include "base/limits.h"
#include "base/log.h"

#define LOG_COMPONENT "network"

#define PAUSE_MS     500           /* Minimum interval between transactions while no pod waits. */
#define UNKNOWN_MS   3000          /* Maximum time to wait for the first policy. */
#define SOURCE_BYTES (1024 * 1024) /* 5,000 nodes need a third of it. */

struct watch {
	struct client_watch watch; /* First member. */
	struct policies *policies;
	enum policy_kind kind;
	bool begun, synced;
};

/* A request that was received here and is passed on to the next pod_network. */
struct guarded {
	struct pod_network_request inner;
	struct pod_network_request *outer;
	struct policies *policies;
	struct list link;  /* In `waiting`: connected, but the rules are not applied yet. */
	bool add, covered; /* covered: the running transaction includes this pod. */
};

struct policies {
	struct pod_network network; /* First member: the interface for pods. */
	struct loop *loop;
	struct client *client;
	struct events *events; /* NULL = none. */
	struct nft *nft;       /* NULL: a provider enforces the policies. */
	struct pod_network *pods;
	bool v6;
	char *marker; /* Path of the file that exists while there are policies. */
	bool marked;
	char *source_file;
	struct buf source; /* Its content. */
	uint16_t http_port, https_port;
	struct policy_rows rows;
	struct watch watches[POLICY_KINDS];
	struct nft_run run;
	/* Commands of the running transaction, and of the last successful one. */
	struct buf commands, applied;
	struct list waiting;
	size_t passed_on; /* Number of requests passed on. */
	struct loop_timer timer, unknown;
	bool busy, dirty, refuses;
	bool was_known; /* All lists have arrived once. */
	void (*on_change)(void *data);
	void *data;
	bool lost; /* The kernel's table may differ from `applied`. */
	struct loop_later later;
	struct closing closing;
};

/* ---- closing ---- */

static void on_closed(struct loop_later *later)
{
	struct policies *p = container_of(later, struct policies, later);
	const struct closing closing = p->closing;

	policy_rows_deinit(&p->rows);
	buf_deinit(&p->commands);
	buf_deinit(&p->applied);
	buf_deinit(&p->source);
	free(p->source_file);
	free(p->marker);
	free(p);
	closing_end(closing);
}

static void check_closed(struct policies *p)
{
	if (p->closing.has_begun && !p->busy && p->passed_on == 0)
		loop_later(p->loop, &p->later, on_closed);
}

/* ---- waiting pods ---- */

/* Takes ownership of e. */
static void complete_request(struct guarded *g, struct err *e)
{
	struct pod_network_request *outer = g->outer;

	list_remove(&g->link);
	free(g);
	outer->done(outer, e);
}

static void complete_covered(struct policies *p)
{
	struct list covered;

	/* The callback may submit new requests. */
	list_init(&covered);
	LIST_FOR_SAFE(link, &p->waiting) {
		if (!container_of(link, struct guarded, link)->covered)
			continue;
		list_remove(link);
		list_push_back(&covered, link);
	}
	while (!list_empty(&covered))
		complete_request(container_of(list_first(&covered), struct guarded, link), NULL);
}

static void mark_all_covered(struct policies *p)
{
	LIST_FOR(link, &p->waiting) {
		container_of(link, struct guarded, link)->covered = true;
	}
}

static void fail_all_requests(struct policies *p, const struct err *e)
{
	struct list all;

	list_init(&all);
	LIST_FOR_SAFE(link, &p->waiting) {
		list_remove(link);
		list_push_back(&all, link);
	}
	while (!list_empty(&all))
		complete_request(container_of(list_first(&all), struct guarded, link),
				 err_new(e->code, "network policies: %s", e->message));
}

/* ---- transactions ---- */

static bool is_known(const struct policies *p)
{
	if (!p->watches[POLICY_POLICIES].synced)
		return false;
	return p->rows.rows[POLICY_POLICIES].count == 0 ||
	       (p->watches[POLICY_NAMESPACES].synced && p->watches[POLICY_PODS].synced);
}

static void on_done(struct nft_run *run, struct err *err);

static char *describe_cut(const struct policy_row *row)
{
	scoped_arena a = { 0 };

	if (policy_read_scope(&a, row).unreadable)
		return mem_strdup("the policy or its podSelector cannot be read; it isolates all "
				  "pods of its namespace and allows nothing");
	return mem_printf("the policy has more than %d lists of pods, networks or ports, or an "
			  "invalid peer, or those of its namespace have too many peers for so "
			  "many pods; some of its rules allow nothing",
			  (int)LIMIT_POLICY_SETS);
}

static void report_cut(const struct policies *p, struct policy_row *row)
{
	const struct event_about about = { .api_version = "networking.k8s.io/v1",
					   .kind = "NetworkPolicy",
					   .ns = row->ns,
					   .name = row->key + strlen(row->ns) + 1,
					   .uid = row->uid };
	scoped_free char *message = NULL;

	if (row->reported)
		return;
	row->reported = true;
	message = describe_cut(row);
	log_warn("rules of a NetworkPolicy are left out", LOG_STR("policy", row->key),
		 LOG_STR("reason", message));
	if (p->events != NULL)
		events_emit(p->events, &about, EVENT_WARNING, "RulesLeftOut", message);
}

static void write_rules(struct policies *p)
{
	struct map cut = { 0 };

	policy_rules(&p->rows, false, &p->commands, &cut);
	if (p->v6)
		policy_rules(&p->rows, true, &p->commands, &cut);
	MAP_FOR(void, row, &cut)
		report_cut(p, row);
	map_deinit(&cut);
}

static void save_source(struct policies *p)
{
	scoped_buf source = { 0 };
	scoped_err struct err *e = NULL;

	for (int v6 = 0; v6 <= p->v6; v6++)
		policy_proxy_write_source_alone(&p->rows, v6, &source);
	if (bytes_eq(buf_bytes(&source), buf_bytes(&p->source)))
		return;
	buf_reset(&p->source);
	buf_add(&p->source, source.data, source.len);
	e = file_replace(p->source_file, buf_bytes(&source), 0600);
	if (e != NULL)
		log_warn("cannot save the source address of the proxy", LOG_ERR(e));
}

static void load_source(struct policies *p)
{
	scoped_err struct err *e = file_read(p->source_file, SOURCE_BYTES, &p->source);

	if (e != NULL)
		buf_reset(&p->source);
}

static bool needs_saved_source(const struct policies *p)
{
	return (p->lost || p->applied.len == 0) && p->source.len > 0 && policy_proxy_runs(&p->rows);
}

static void start_transaction(struct policies *p)
{
	if (p->busy || p->refuses || !p->dirty)
		return;
	buf_reset(&p->commands);
	if (is_known(p) && p->rows.site.nodes != NULL) {
		write_rules(p);
		save_source(p);
		mark_all_covered(p);
	} else if (needs_saved_source(p)) {
		buf_add(&p->commands, p->source.data, p->source.len);
	} else {
		return;
	}
	p->dirty = false;
	if (!p->lost && bytes_eq(buf_bytes(&p->commands), buf_bytes(&p->applied))) {
		complete_covered(p);
		return;
	}
	p->lost = false;
	p->run = (struct nft_run){ .table = NFT_TABLE_POLICIES, .done = on_done };
	p->run.commands = BYTES(NULL, p->commands.len);
	buf_add_byte(&p->commands, '\0');
	p->run.commands.data = p->commands.data;
	p->busy = true;
	nft_submit(p->nft, &p->run);
}

static void on_timer(struct loop_timer *timer)
{
	start_transaction(container_of(timer, struct policies, timer));
}

static void schedule_transaction(struct policies *p, uint64_t ms)
{
	if (p->busy || p->refuses || p->nft == NULL)
		return;
	if (!loop_timer_active(&p->timer) || ms == 0)
		loop_timer_start(&p->timer, ms);
}

static void on_rows_changed(struct policies *p)
{
	p->dirty = true;
	schedule_transaction(p, list_empty(&p->waiting) && !p->lost ? PAUSE_MS : 0);
	if (p->on_change != NULL && !p->refuses)
		p->on_change(p->data);
}

static void restore_table(void *data)
{
	struct policies *p = data;

	p->lost = true;
	on_rows_changed(p);
}

static void on_done(struct nft_run *run, struct err *err)
{
	struct policies *p = container_of(run, struct policies, run);

	p->busy = false;
	p->commands.len = run->commands.len; /* Without the terminating NUL. */
	if (err != NULL) {
		buf_reset(&p->applied);
		fail_all_requests(p, err);
	} else {
		struct buf before = p->applied;

		p->applied = p->commands;
		p->commands = before;
		complete_covered(p);
	}
	if (p->dirty)
		on_rows_changed(p);
	err_free(err);
	check_closed(p);
}

/* ---- watches ---- */

static void on_event(struct client_watch *watch, const struct client_event *event);

static void begin_watch(struct policies *p, enum policy_kind kind)
{
	static const struct client_target targets[POLICY_KINDS] = {
		[POLICY_POLICIES] = { "networking.k8s.io", "v1", "networkpolicies", "", "", "" },
		[POLICY_NAMESPACES] = { "", "v1", "namespaces", "", "", "" },
		[POLICY_PODS] = { "", "v1", "pods", "", "", "" },
	};
	struct watch *w = &p->watches[kind];

	if (w->begun)
		return;
	*w = (struct watch){ .watch = { .target = targets[kind],
					.only_changes_of = policy_row_fields[kind],
					.on_event = on_event },
			     .policies = p,
			     .kind = kind,
			     .begun = true };
	client_watch(p->client, &w->watch);
}

static void end_watch(struct policies *p, enum policy_kind kind)
{
	struct watch *w = &p->watches[kind];

	if (!w->begun)
		return;
	client_unwatch(p->client, &w->watch);
	w->begun = w->synced = false;
	policy_rows_mark(&p->rows, kind);
	(void)policy_rows_sweep(&p->rows, kind);
}

static void update_marker(struct policies *p)
{
	bool some = p->rows.rows[POLICY_POLICIES].count > 0;
	scoped_err struct err *e = NULL;

	if (p->nft == NULL || some == p->marked || (!some && !p->watches[POLICY_POLICIES].synced))
		return;
	if (some)
		e = file_replace_durably(p->marker, BYTES_STR(""), 0644);
	else
		unlink(p->marker);
	if (e != NULL)
		log_warn("cannot note that the cluster has network policies", LOG_ERR(e));
	p->marked = some && e == NULL;
}

/* Watches namespaces and pods only while there are policies. */
static void update_watches(struct policies *p)
{
	if (!p->watches[POLICY_POLICIES].synced)
		return;
	for (int kind = POLICY_NAMESPACES; kind < POLICY_KINDS; kind++) {
		if (p->rows.rows[POLICY_POLICIES].count > 0)
			begin_watch(p, (enum policy_kind)kind);
		else
			end_watch(p, (enum policy_kind)kind);
	}
}

static bool put_object(struct policies *p, enum policy_kind kind, const struct client_event *event)
{
	struct value object;
	scoped_arena a = { 0 };

	if (client_event_read(&a, event, &object))
		return policy_rows_put(&p->rows, kind, &object);
	if (kind != POLICY_POLICIES)
		return false;
	policy_rows_put_undecodable(&p->rows, event->ns, event->name);
	return true;
}

static void on_event(struct client_watch *watch, const struct client_event *event)
{
	struct watch *w = (struct watch *)watch;
	struct policies *p = w->policies;
	bool different = false;
	char key[512];

	switch (event->type) {
	case CLIENT_RESET:
		policy_rows_mark(&p->rows, w->kind);
		return;
	case CLIENT_PUT:
		different = put_object(p, w->kind, event);
		break;
	case CLIENT_DELETE:
		snprintf(key, sizeof(key), "%s%s%s", event->ns, event->ns[0] != '\0' ? "/" : "",
			 event->name);
		different = policy_rows_remove(&p->rows, w->kind, BYTES_STR(key));
		break;
	case CLIENT_SYNCED:
		different = policy_rows_sweep(&p->rows, w->kind) || !w->synced;
		w->synced = true;
		break;
	case CLIENT_PROGRESS:
		return;
	}
	if (w->kind == POLICY_POLICIES) {
		update_marker(p);
		update_watches(p);
	}
	p->was_known |= is_known(p);
	if (different)
		on_rows_changed(p);
}

/* ---- interface for pods ---- */

/* The policies did not arrive in time: waiting pods continue with the rules of the previous run.
 * If there are policies, pods wait for the other lists, which take long in a large cluster. */
static void on_lists_timeout(struct loop_timer *timer)
{
	struct policies *p = container_of(timer, struct policies, unknown);

	if (is_known(p) || p->rows.rows[POLICY_POLICIES].count > 0 || list_empty(&p->waiting))
		return;
	if (p->marked) {
		log_warn("pods wait for a master, since the cluster had network policies");
		return;
	}
	log_warn("network policies are not known yet; starting pods with the rules of the previous "
		 "run",
		 LOG_STR("why", "no list from the cluster"));
	mark_all_covered(p);
	complete_covered(p);
}

static void on_request(struct pod_network_request *r, struct err *e)
{
	struct guarded *g = container_of(r, struct guarded, inner);
	struct pod_network_request *outer = g->outer;
	struct policies *p = g->policies;
	struct ip ips[POD_IPS_MAX];
	size_t count = 0;
	bool none; /* Without policies, pods do not wait. */

	p->passed_on--;
	memcpy(outer->ips, r->ips, sizeof(outer->ips));
	outer->ip_count = r->ip_count;
	for (int i = 0; i < r->ip_count && g->add; i++)
		count += ip_parse(BYTES_STR(r->ips[i]), &ips[count]);
	if (e == NULL)
		policy_rows_set_local(&p->rows, r->ns, r->name, r->uid, r->pod, ips, count);
	none = is_known(p) && p->rows.rows[POLICY_POLICIES].count == 0;
	if (!g->add || e != NULL || p->refuses || none) {
		if (e == NULL && !none && !p->refuses)
			on_rows_changed(p);
		complete_request(g, e);
		check_closed(p);
		return;
	}
	list_push_back(&p->waiting, &g->link);
	if (!is_known(p) && !loop_timer_active(&p->unknown))
		loop_timer_start(&p->unknown, UNKNOWN_MS);
	on_rows_changed(p);
}

static void submit_request(struct pod_network *n, struct pod_network_request *r, bool add)
{
	struct policies *p = container_of(n, struct policies, network);
	struct guarded *g = NEW(struct guarded);

	g->inner = *r;
	g->inner.done = on_request;
	g->outer = r;
	g->policies = p;
	g->add = add;
	list_init(&g->link);
	p->passed_on++;
	if (add)
		p->pods->ops->add(p->pods, &g->inner);
	else
		p->pods->ops->remove(p->pods, &g->inner);
}

static void add_pod(struct pod_network *n, struct pod_network_request *r)
{
	submit_request(n, r, true);
}

static void remove_pod(struct pod_network *n, struct pod_network_request *r)
{
	submit_request(n, r, false);
}

/* ---- open and close ---- */

static void cancel_waiting(struct policies *p)
{
	static const struct err canceled = ERR_STATIC(ERR_CANCELED, "the network is closed");

	p->refuses = true;
	fail_all_requests(p, &canceled);
}

static void stop_requests(struct pod_network *n)
{
	struct policies *p = container_of(n, struct policies, network);

	cancel_waiting(p);
	if (p->pods->ops->stop != NULL)
		p->pods->ops->stop(p->pods);
}

struct policies *policies_open(struct loop *loop, struct client *client, struct events *events,
			       struct nft *nft, struct pod_network *pods, const char *dir, bool v6)
{
	static const struct pod_network_ops ops = { .add = add_pod,
						    .remove = remove_pod,
						    .stop = stop_requests };
	struct policies *p = NEW(struct policies);

	p->network.ops = &ops;
	p->loop = loop;
	p->client = client;
	p->events = events;
	p->nft = nft;
	p->pods = pods;
	p->v6 = v6;
	p->marker = mem_printf("%s/has-policies", dir);
	p->marked = access(p->marker, F_OK) == 0;
	list_init(&p->waiting);
	loop_timer_init(&p->timer, loop, on_timer);
	loop_timer_init(&p->unknown, loop, on_lists_timeout);
	if (nft == NULL)
		return p;
	p->source_file = mem_printf("%s/proxy-source.nft", dir);
	load_source(p);
	nft_keep(nft, NFT_TABLE_POLICIES, restore_table, p);
	begin_watch(p, POLICY_POLICIES);
	return p;
}

void policies_subscribe(struct policies *p, void (*on_change)(void *data), void *data)
{
	p->on_change = on_change;
	p->data = data;
}

bool policies_await(struct policies *p)
{
	if (!p->refuses)
		begin_watch(p, POLICY_POLICIES);
	return p->was_known && p->rows.site.nodes != NULL;
}

const struct policy_rows *policies_get_rows(const struct policies *p)
{
	ASSERT(p->was_known);
	return is_known(p) && p->rows.rows[POLICY_POLICIES].count > 0 ? &p->rows : NULL;
}

void policies_add_running(struct policies *p, const char *ns, const char *name, const char *uid,
			  const struct ip *ips, size_t count)
{
	/* A crash has left that record, and its removal will not pass through here. */
	if (strcmp(ns, DIAGNOSIS_POD) == 0)
		return;
	policy_rows_set_local(&p->rows, ns, name, uid, NULL, ips, count);
}

void policies_set_ingress_ports(struct policies *p, uint16_t http, uint16_t https)
{
	p->http_port = http;
	p->https_port = https;
}

void policies_set_site(struct policies *p, const struct policy_site *site)
{
	const bool is_first = p->rows.site.nodes == NULL;

	p->rows.site = *site;
	on_rows_changed(p);
	if (is_first)
		schedule_transaction(p, 0);
}

void policies_set_listeners(struct policies *p, struct proxy_listeners listeners)
{
	p->rows.ingress_ports[0] = listeners.http ? p->http_port : 0;
	p->rows.ingress_ports[1] = listeners.https ? p->https_port : 0;
	p->rows.has_gateways = listeners.gateways;
	p->dirty = true;
	schedule_transaction(p, 0);
}

struct pod_network *policies_pods(struct policies *p)
{
	return &p->network;
}

void policies_close(struct policies *p, void (*closed)(void *data), void *data)
{
	closing_begin(&p->closing, closed, data);
	loop_timer_stop(&p->timer);
	loop_timer_stop(&p->unknown);
	for (int kind = 0; kind < POLICY_KINDS; kind++)
		if (p->watches[kind].begun)
			client_unwatch(p->client, &p->watches[kind].watch);
	cancel_waiting(p);
	check_closed(p);
}
