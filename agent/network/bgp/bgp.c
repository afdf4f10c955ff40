/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: configures BIRD from BGPPeers, their passwords and the addresses of load balancers.
 *
 *   bgppeers -> routers -> sessions --> bird_config -> changed? -> bird_load
 *   secrets of these ----/             /
 *   addresses that this node can serve
 *
 * While sessions exist, their state is read at intervals. Events of the BGPPeer name changes.
 * Failures: if BIRD ends or refuses its configuration, both are repeated, at intervals that double.
 */
#include "agent/network/bgp/bgp.h"

#include "agent/network/bgp/bird.h"
#include "agent/storage/volume/sources.h"
#include "api/client/events.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/metadata.h"
#include "base/array.h"
#include "base/backoff.h"
#include "base/closing.h"
#include "base/log.h"
#include "base/metrics.h"

#define LOG_COMPONENT "bgp"
#define QUERY_MS      5000
#define FIRST_MS      1500 /* After a load, sessions need about a second. */
#define RETRY_MS      1000
#define RETRY_MS_MAX  4000
#define PASSWORDS_MS  2000
#define PART          "BGP"

METRIC_WITH(peers_known, .name = "tripod_bgp_sessions",
	    .help = "Routers that this node connects to", .type = METRIC_GAUGE_TYPE,
	    .on_use = true);
METRIC_WITH(peers_up, .name = "tripod_bgp_sessions_established",
	    .help = "Routers that know the addresses of this node", .type = METRIC_GAUGE_TYPE,
	    .on_use = true);

struct router {
	struct bgp *bgp;
	struct bgp_peer *peer;
	struct source_user secret; /* Attached if the peer has a password. */
	struct arena arena;        /* For the password. */
	struct bytes password;
	const char *
		refusal; /* Why the password cannot be used; static. NULL = it can, or is not known. */
	const char *reported; /* The last problem that was reported. */
	char state[120];      /* As reported last; "" = unknown. */
};

struct bgp {
	struct bgp_config config;
	struct client_watch watch;
	struct sources sources;
	struct events *events;
	struct map routers; /* By name. */
	bool synced, node_known, addresses_known;
	struct arena node_arena;
	struct value labels;
	struct ip *addresses;
	size_t address_count;
	struct bird *bird; /* NULL: not installed. */
	struct buf loaded; /* Its configuration; empty: none, or it must be loaded again. */
	struct buf next;   /* Being loaded. */
	bool loading, changed;
	uint64_t retry_ms;
	struct loop_later later;
	struct loop_timer retry, query;
	struct loop_timer passwords; /* Runs from the first list of BGPPeers. */
	struct closing closing;
};

static void update_sessions(struct bgp *b);

static void on_update_later(struct loop_later *later)
{
	update_sessions(container_of(later, struct bgp, later));
}

static void schedule_update(struct bgp *b)
{
	if (!b->closing.has_begun)
		loop_later(b->config.loop, &b->later, on_update_later);
}

/* ---- reports ---- */

static void emit_event(struct bgp *b, const struct bgp_peer *peer, bool good, const char *reason,
		       const char *text)
{
	scoped_free char *message = mem_printf("node \"%s\": %s", b->config.node_name, text);
	struct event_about about = { .api_version = "tripod.io/v1",
				     .kind = "BGPPeer",
				     .ns = "",
				     .name = peer->name,
				     .uid = peer->uid };

	if (b->events != NULL)
		events_emit(b->events, &about, good ? EVENT_NORMAL : EVENT_WARNING, reason,
			    message);
}

static void report_problem(struct router *r, const char *problem)
{
	if (problem != NULL && problem != r->reported) {
		log_warn("no BGP session", LOG_STR("peer", r->peer->name),
			 LOG_STR("reason", problem));
		emit_event(r->bgp, r->peer, false, "NoSession", problem);
	}
	r->reported = problem;
}

/* Columns become one space. */
static void copy_state(struct bytes state, char *text, size_t size)
{
	size_t n = 0;

	for (size_t i = 0; i < state.len && n + 1 < size; i++)
		if (state.data[i] != ' ' || (n > 0 && text[n - 1] != ' '))
			text[n++] = (char)state.data[i];
	text[n] = '\0';
}

/* A session that is being established has a state without an error ("Connect"), which is no news. */
static bool report_state(struct router *r, struct bytes state)
{
	bool up = bytes_eq_str(state, BIRD_ESTABLISHED),
	     was_up = strcmp(r->state, BIRD_ESTABLISHED) == 0;
	char text[sizeof(r->state)];

	copy_state(state, text, sizeof(text));
	if (strcmp(text, r->state) == 0 || (!up && !was_up && strchr(text, ' ') == NULL))
		return up;
	memcpy(r->state, text, sizeof(text));
	if (up) {
		log_info("BGP session established", LOG_STR("peer", r->peer->name));
		emit_event(r->bgp, r->peer, true, "SessionEstablished", "session established");
	} else {
		log_warn("BGP session is down", LOG_STR("peer", r->peer->name),
			 LOG_STR("state", text));
		emit_event(r->bgp, r->peer, false, "SessionDown", text);
	}
	return up;
}

static void report_states(struct bgp *b, struct bytes text)
{
	size_t count = 0, up = 0;
	struct bytes state;

	MAP_FOR(struct router, r, &b->routers) {
		if (!bird_state_read(text, r->peer, &state))
			continue;
		count++;
		up += report_state(r, state);
	}
	metric_set(&peers_known, (int64_t)count);
	metric_set(&peers_up, (int64_t)up);
}

/* ---- sessions ---- */

/* The reason why this node has no session with a router that selects it. */
static const char *find_problem(const struct bgp *b, const struct router *r)
{
	if (b->bird == NULL)
		return "the program bird is not installed (Debian package bird2)";
	if (!bgp_node_reaches(&b->config.node, r->peer))
		return "the node has no address of the router's IP family";
	return r->refusal;
}

static size_t gather_sessions(struct bgp *b, struct arena *a, struct bgp_session **ret)
{
	size_t count = 0;

	*ret = arena_alloc(a, (b->routers.count + 1) * sizeof(**ret));
	MAP_FOR(struct router, r, &b->routers) {
		const char *problem;

		if (!bgp_peer_selects(r->peer, &b->labels))
			continue;
		problem = find_problem(b, r);
		report_problem(r, problem);
		if (problem == NULL && (r->peer->secret_name[0] == '\0' || r->password.len > 0))
			(*ret)[count++] = (struct bgp_session){ r->peer, r->password };
	}
	return count;
}

static int compare_session(const void *x, const void *y)
{
	const struct bgp_session *a = x, *b = y;

	return strcmp(a->peer->name, b->peer->name);
}

static void stop_bird(struct bgp *b)
{
	if (b->bird != NULL && bird_runs(b->bird)) {
		log_info("no router selects this node; stopping bird");
		bird_stop(b->bird);
		metric_set(&peers_known, 0);
		metric_set(&peers_up, 0);
	}
	setup_report(b->config.setup, PART, NULL);
	buf_reset(&b->loaded);
	loop_timer_stop(&b->query);
}

/* Only the sessions of BIRD's first configuration restart gracefully. */
static bool waits_for_password(const struct bgp *b)
{
	if (!loop_timer_active(&b->passwords))
		return false;
	MAP_FOR(const struct router, r, &b->routers) {
		if (r->peer->secret_name[0] != '\0' && r->password.len == 0 && r->refusal == NULL)
			return true;
	}
	return false;
}

static void on_passwords_due(struct loop_timer *timer)
{
	schedule_update(container_of(timer, struct bgp, passwords));
}

static void update_sessions(struct bgp *b)
{
	struct bgp_session *sessions;
	scoped_arena a = { 0 };
	size_t count;

	if (!b->synced || !b->node_known || !b->addresses_known || b->closing.has_begun ||
	    waits_for_password(b))
		return;
	if (b->bird != NULL && bird_busy(b->bird)) {
		b->changed = true;
		return;
	}
	count = gather_sessions(b, &a, &sessions);
	if (count == 0) {
		stop_bird(b);
		return;
	}
	qsort(sessions, count, sizeof(*sessions), compare_session);
	buf_reset(&b->next);
	bird_config_write(&b->config.node, sessions, count, b->addresses, b->address_count,
			  &b->next);
	if (bird_runs(b->bird) && bytes_eq(buf_bytes(&b->next), buf_bytes(&b->loaded)))
		return;
	if (loop_timer_active(&b->retry))
		return;
	b->loading = true;
	bird_load(b->bird, buf_bytes(&b->next));
}

static void retry_later(struct bgp *b)
{
	buf_reset(&b->loaded);
	loop_timer_start(&b->retry, b->retry_ms);
	b->retry_ms = backoff_next(b->retry_ms, 0, RETRY_MS_MAX);
}

static void on_retry(struct loop_timer *timer)
{
	schedule_update(container_of(timer, struct bgp, retry));
}

static void on_bird_loaded(struct bgp *b, const struct err *err)
{
	b->loading = false;
	if (err != NULL) {
		setup_report_error(b->config.setup, PART, err);
		retry_later(b);
		return;
	}
	buf_reset(&b->loaded);
	buf_add(&b->loaded, b->next.data, b->next.len);
	loop_timer_start(&b->query, FIRST_MS);
}

static void on_bird_done(void *data, const struct err *err, struct bytes text)
{
	struct bgp *b = data;

	if (b->loading) {
		on_bird_loaded(b, err);
	} else {
		if (err == NULL)
			report_states(b, text);
		if (err == NULL && b->loaded.len > 0)
			setup_report(b->config.setup, PART, NULL);
		b->retry_ms = err == NULL ? RETRY_MS : b->retry_ms;
		loop_timer_start(&b->query, QUERY_MS);
	}
	if (b->changed)
		schedule_update(b);
	b->changed = false;
}

static void on_bird_end(void *data, const struct err *err)
{
	struct bgp *b = data;

	setup_report_error(b->config.setup, PART, err);
	retry_later(b);
}

static void on_query(struct loop_timer *timer)
{
	struct bgp *b = container_of(timer, struct bgp, query);

	if (bird_busy(b->bird) || !bird_runs(b->bird))
		loop_timer_start(&b->query, QUERY_MS);
	else
		bird_query(b->bird);
}

/* ---- routers ---- */

static const char *read_password(struct router *r, struct blob *object)
{
	struct value secret;
	struct bytes password = { 0 };
	const char *problem;
	struct type type;
	struct err *e;
	scoped_arena a = { 0 };

	if (object == NULL)
		return "the Secret of the password does not exist";
	e = codec_storage_read(&a, blob_bytes(object), &type, &secret);
	if (e != NULL) {
		err_free(e);
		return "the Secret of the password cannot be read";
	}
	problem = bgp_password_read(value_bytes(value_path(&secret, "data.password")), &password);
	r->password = BYTES(arena_dup(&r->arena, password.data, password.len), password.len);
	return problem;
}

static void on_secret(struct source_user *user)
{
	struct router *r = container_of(user, struct router, secret);
	struct blob *object;

	if (!source_synced(user))
		return;
	object = source_object(user);
	arena_reset(&r->arena);
	r->password = BYTES(NULL, 0);
	r->refusal = read_password(r, object);
	blob_unref(object);
	schedule_update(r->bgp);
}

static void remove_router(struct bgp *b, struct bytes name)
{
	struct router *r = map_remove(&b->routers, name);

	if (r == NULL)
		return;
	source_detach(&b->sources, &r->secret);
	arena_deinit(&r->arena);
	bgp_peer_free(r->peer);
	free(r);
}

static void add_router(struct bgp *b, struct bgp_peer *peer)
{
	struct router *r = NEW(struct router);

	arena_init(&r->arena, 128);
	r->bgp = b;
	r->peer = peer;
	r->secret.on_change = on_secret;
	map_set(&b->routers, BYTES_STR(peer->name), r);
	if (peer->secret_name[0] != '\0')
		source_attach(&b->sources, SOURCE_SECRET, peer->secret_ns, peer->secret_name,
			      &r->secret);
}

static bool is_same_router(const struct bgp_peer *a, const struct bgp_peer *b)
{
	return strcmp(a->uid, b->uid) == 0 && strcmp(a->secret_ns, b->secret_ns) == 0 &&
	       strcmp(a->secret_name, b->secret_name) == 0;
}

/* Keeps the password, so that the session continues. */
static void replace_peer(struct bgp *b, struct router *r, struct bgp_peer *peer)
{
	map_remove(&b->routers, BYTES_STR(r->peer->name));
	bgp_peer_free(r->peer);
	r->peer = peer;
	map_set(&b->routers, BYTES_STR(peer->name), r);
}

static void put_peer(struct bgp *b, const struct client_event *event)
{
	struct router *old = map_get(&b->routers, BYTES_STR(event->name));
	struct bgp_peer *peer;
	struct value object;
	scoped_arena a = { 0 };

	if (!client_event_read(&a, event, &object))
		return;
	peer = bgp_peer_new(&object);
	if (old != NULL && peer != NULL && is_same_router(old->peer, peer)) {
		replace_peer(b, old, peer);
		return;
	}
	remove_router(b, BYTES_STR(event->name));
	if (peer != NULL)
		add_router(b, peer);
}

static void mark_or_sweep(struct bgp *b, bool sweep)
{
	size_t pos = 0;
	struct bytes key;
	void *p;

	while (map_next(&b->routers, &pos, &key, &p)) {
		struct router *r = p;

		if (!sweep)
			r->peer->seen = false;
		else if (!r->peer->seen)
			remove_router(b, key);
	}
}

static void on_event(struct client_watch *watch, const struct client_event *event)
{
	struct bgp *b = container_of(watch, struct bgp, watch);

	switch (event->type) {
	case CLIENT_RESET:
		mark_or_sweep(b, false);
		return;
	case CLIENT_PUT:
		put_peer(b, event);
		break;
	case CLIENT_DELETE:
		remove_router(b, BYTES_STR(event->name));
		break;
	case CLIENT_SYNCED:
		mark_or_sweep(b, true);
		if (!b->synced)
			loop_timer_start(&b->passwords, PASSWORDS_MS);
		b->synced = true;
		break;
	case CLIENT_PROGRESS:
		return;
	}
	schedule_update(b);
}

/* ---- interface ---- */

void bgp_set_node(struct bgp *b, const struct value *node)
{
	const struct value none = value_object(), *labels = metadata_labels(node) ?: &none;
	scoped_arena a = { 0 };

	if (b->node_known && value_equal(&a, labels, &b->labels))
		return;
	arena_reset(&b->node_arena);
	b->labels = value_copy_deep(&b->node_arena, labels);
	b->node_known = true;
	schedule_update(b);
}

void bgp_set_addresses(struct bgp *b, const struct ip *addresses, size_t count)
{
	bool same = b->addresses_known && count == b->address_count;

	for (size_t i = 0; same && i < count; i++)
		same = ip_cmp(&addresses[i], &b->addresses[i]) == 0;
	if (same)
		return;
	ARRAY_RESIZE(b->addresses, count + 1);
	if (count > 0)
		memcpy(b->addresses, addresses, count * sizeof(*addresses));
	b->address_count = count;
	b->addresses_known = true;
	schedule_update(b);
}

struct bgp *bgp_open(const struct bgp_config *config)
{
	struct bgp *b = NEW(struct bgp);

	b->config = *config;
	b->retry_ms = RETRY_MS;
	arena_init(&b->node_arena, 512);
	sources_init(&b->sources, config->client);
	loop_timer_init(&b->retry, config->loop, on_retry);
	loop_timer_init(&b->passwords, config->loop, on_passwords_due);
	loop_timer_init(&b->query, config->loop, on_query);
	if (config->clock != NULL)
		b->events = events_open(config->client, config->clock, "tripod-load-balancer",
					config->node_name);
	b->bird = bird_new(&(struct bird_config){ .loop = config->loop,
						  .dir = config->dir,
						  .on_done = on_bird_done,
						  .on_end = on_bird_end,
						  .data = b });
	b->watch = (struct client_watch){ .target = { "tripod.io", "v1", "bgppeers", "", "", "" },
					  .on_event = on_event };
	client_watch(config->client, &b->watch);
	return b;
}

static void on_bird_closed(void *data)
{
	struct bgp *b = data;
	const struct closing closing = b->closing;

	buf_deinit(&b->loaded);
	buf_deinit(&b->next);
	arena_deinit(&b->node_arena);
	free(b->addresses);
	free(b);
	closing_end(closing);
}

static void on_close_later(struct loop_later *later)
{
	on_bird_closed(container_of(later, struct bgp, later));
}

void bgp_close(struct bgp *b, void (*closed)(void *data), void *data)
{
	size_t pos = 0;
	struct bytes key;

	closing_begin(&b->closing, closed, data);
	loop_later_cancel(b->config.loop, &b->later);
	loop_timer_stop(&b->retry);
	loop_timer_stop(&b->passwords);
	loop_timer_stop(&b->query);
	client_unwatch(b->config.client, &b->watch);
	while (map_next(&b->routers, &pos, &key, NULL))
		remove_router(b, key);
	map_deinit(&b->routers);
	sources_deinit(&b->sources);
	events_close(b->events);
	if (b->bird != NULL)
		bird_close(b->bird, on_bird_closed, b);
	else
		loop_later(b->config.loop, &b->later, on_close_later);
}
