/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: gives tripod-announce its addresses and sockets, and remembers which addresses it holds.
 *
 * A new process resumes those before other nodes miss the claims, so a crash moves no address. The agent
 * keeps no socket. While the interface is missing or down, it opens new ones every second.
 *
 * Agent and standby, which may be of different releases, pass the held addresses on in a file with lines
 * "ADDRESS TERM". Without it, the addresses are elected again.
 */
#include "agent/network/balancer/announce.h"

#include <net/if.h>
#include <stdio.h>

#include "agent/edge/process.h"
#include "base/os/file.h"
#include "net/arp.h"
#include "net/ndp.h"

#define PART       "announcement of load balancers"
#define TITLE      "process that announces load balancers"
#define REOPEN_MS  1000
#define WRITE_MS   50 /* From a change to the file. */
#define FILE_BYTES ((size_t)16 << 20)
#define TAKEN_MS   1000 /* Between two calls of on_taken for an address, whatever the process says. */

struct row {
	struct election_claim claim; /* As last reported. */
	enum election_rank rank;
	uint64_t quiet_until_ms;
};

struct announce {
	struct announce_config config;
	char device[IF_NAMESIZE];
	struct edge_process *edge;
	struct edge_part part;
	struct row *rows; /* Sorted by address. */
	size_t count;
	struct link_neighbours neighbours;
	enum { SOCKETS_NONE, SOCKETS_WITHOUT_NDP, SOCKETS_ALL } sockets; /* That the process has. */
	struct arp arp; /* Closed; it names the interface of those. */
	char *path;     /* Of the file. */
	struct loop_timer reopen, write;
};

/* ---- sockets ---- */

static void send_socket(const struct announce *a, enum edge_type type, int fd)
{
	struct edge_message m = { .type = type,
				  .fd = fd,
				  .interface = { .index = a->arp.interface_index } };

	memcpy(m.interface.mac, a->arp.mac, sizeof(m.interface.mac));
	edge_process_send(a->edge, &m);
}

static struct err *send_arp_and_claims(struct announce *a)
{
	scoped_fd claims = -1;
	struct err *e;

	TRY(arp_open(a->device, &a->arp));
	e = claims_open(a->device, &a->config.node, &claims);
	if (e == NULL) {
		send_socket(a, EDGE_ANNOUNCE_ARP, a->arp.fd);
		send_socket(a, EDGE_ANNOUNCE_CLAIMS, claims);
		a->sockets = SOCKETS_WITHOUT_NDP;
	}
	arp_close(&a->arp);
	return e;
}

static struct err *send_ndp(struct announce *a)
{
	struct ndp ndp;

	TRY(ndp_open(a->arp.interface_index, a->arp.mac, &ndp));
	send_socket(a, EDGE_ANNOUNCE_GROUPS, ndp.group_fd);
	send_socket(a, EDGE_ANNOUNCE_NDP, ndp.fd);
	a->sockets = SOCKETS_ALL;
	ndp_close(&ndp);
	return NULL;
}

static bool serves_ipv6(const struct announce *a)
{
	for (size_t i = 0; i < a->count; i++) {
		if (a->rows[i].claim.ip.len == 16 && a->rows[i].rank != ELECTION_NOT)
			return true;
	}
	return false;
}

static void send_missing_sockets(struct announce *a)
{
	scoped_err struct err *e = NULL;

	if (!edge_process_runs(a->edge) || a->count == 0)
		return;
	if (a->sockets == SOCKETS_NONE)
		e = send_arp_and_claims(a);
	if (a->sockets == SOCKETS_WITHOUT_NDP && serves_ipv6(a))
		e = send_ndp(a);
	setup_report_error(a->config.setup, PART, e);
	if (e != NULL)
		loop_timer_start(&a->reopen, REOPEN_MS);
}

static void on_reopen(struct loop_timer *timer)
{
	send_missing_sockets(container_of(timer, struct announce, reopen));
}

/* ---- addresses ---- */

static int compare_with_row(const void *ip, const void *row)
{
	return ip_cmp(ip, &((const struct row *)row)->claim.ip);
}

static struct row *find_row(const struct announce *a, const struct ip *ip)
{
	if (a->count == 0)
		return NULL;
	return bsearch(ip, a->rows, a->count, sizeof(*a->rows), compare_with_row);
}

/* Returns whether an address or a rank has changed. */
static bool replace_rows(struct announce *a, const struct election_address *list, size_t count)
{
	struct row *rows = mem_alloc((count + 1) * sizeof(*rows));
	bool has_changed = count != a->count;

	for (size_t i = 0; i < count; i++) {
		const struct row *old = find_row(a, &list[i].ip);

		if (old != NULL)
			rows[i] = *old;
		else
			rows[i] = (struct row){ .claim = { .ip = list[i].ip, .released = true } };
		rows[i].rank = list[i].rank;
		has_changed |= old == NULL || old->rank != list[i].rank;
	}
	free(a->rows);
	a->rows = rows;
	a->count = count;
	return has_changed;
}

static void send_addresses(const struct announce *a)
{
	scoped_free struct election_address *list = mem_alloc((a->count + 1) * sizeof(*list));
	const struct edge_message m = { .type = EDGE_ANNOUNCE_ADDRESSES,
					.addresses = { a->config.node, list, a->count,
						       a->neighbours } };

	for (size_t i = 0; i < a->count; i++)
		list[i] = (struct election_address){ .ip = a->rows[i].claim.ip,
						     .rank = a->rows[i].rank };
	edge_process_send(a->edge, &m);
}

static void write_held(struct loop_timer *timer)
{
	const struct announce *a = container_of(timer, struct announce, write);
	scoped_buf lines = { 0 };
	char text[IP_TEXT_MAX];

	for (size_t i = 0; i < a->count; i++) {
		const struct election_claim *c = &a->rows[i].claim;

		if (!c->released)
			buf_printf(&lines, "%s %llu\n", ip_text(&c->ip, text),
				   (unsigned long long)c->term);
	}
	err_free(file_replace(a->path, buf_bytes(&lines), 0600));
}

static void schedule_write(struct announce *a)
{
	if (!loop_timer_active(&a->write))
		loop_timer_start(&a->write, WRITE_MS);
}

static void read_held(const struct announce *a)
{
	scoped_arena arena = { 0 };
	char *rest = arena_strdup(&arena, file_read_text(&arena, a->path, FILE_BYTES));

	while (rest != NULL) {
		const char *line = strsep(&rest, "\n");
		const size_t len = strcspn(line, " ");
		struct ip ip;
		struct row *row = ip_parse(BYTES(line, len), &ip) ? find_row(a, &ip) : NULL;

		if (row == NULL)
			continue;
		row->claim.term = strtoull(line + len, NULL, 10);
		row->claim.released = false;
	}
}

static void note_change(struct announce *a, const struct election_claim *claim)
{
	const uint64_t now_ms = loop_now_ms(a->config.loop);
	struct row *row = find_row(a, &claim->ip);

	if (row == NULL)
		return;
	row->claim.term = claim->term;
	row->claim.released = claim->released;
	schedule_write(a);
	if (a->config.on_taken == NULL || claim->released || now_ms < row->quiet_until_ms)
		return;
	row->quiet_until_ms = now_ms + TAKEN_MS;
	a->config.on_taken(a->config.data, &row->claim.ip);
}

/* ---- the process ---- */

static void on_start(struct edge_part *part)
{
	struct announce *a = container_of(part, struct announce, part);

	send_addresses(a);
	for (size_t i = 0; i < a->count; i++) {
		const struct edge_message m = { .type = EDGE_ANNOUNCE_RESUME,
						.claim = a->rows[i].claim };

		if (!m.claim.released)
			edge_process_send(a->edge, &m);
	}
	a->sockets = SOCKETS_NONE;
	send_missing_sockets(a);
}

static void on_message(struct edge_part *part, const struct edge_message *m)
{
	struct announce *a = container_of(part, struct announce, part);

	if (m->type == EDGE_ANNOUNCE_CHANGE) {
		note_change(a, &m->claim);
		return;
	}
	a->sockets = SOCKETS_NONE;
	loop_timer_start(&a->reopen, REOPEN_MS);
}

static void on_process_end(void *data)
{
	const struct announce *a = data;

	if (a->count > 0) {
		edge_process_start(a->edge);
		return;
	}
	setup_report(a->config.setup, PART, NULL);
	setup_report(a->config.setup, TITLE, NULL);
}

struct announce *announce_new(const struct announce_config *config)
{
	struct announce *a = NEW(struct announce);
	const struct edge_process_config process = {
		.loop = config->loop,
		.setup = config->setup,
		.role = EDGE_ANNOUNCE,
		.title = TITLE,
		.on_idle = on_process_end,
		.data = a,
	};

	a->config = *config;
	snprintf(a->device, sizeof(a->device), "%s", config->device);
	loop_timer_init(&a->reopen, config->loop, on_reopen);
	loop_timer_init(&a->write, config->loop, write_held);
	a->path = mem_printf("%s/announced", config->dir);
	a->edge = edge_process_new(&process);
	a->part = (struct edge_part){
		.on_start = on_start,
		.accepts = EDGE_TYPE(EDGE_ANNOUNCE_CHANGE) | EDGE_TYPE(EDGE_ANNOUNCE_NO_LINK),
		.on_message = on_message,
	};
	edge_process_add(a->edge, &a->part);
	return a;
}

/* The state for the standby. */
static void describe_state(struct fields *f, struct announce *a)
{
	fields_raw(f, a->device, sizeof(a->device));
	FIELDS_NUMBER(f, &a->config.node);
	FIELDS_NUMBER(f, &a->neighbours);
	FIELDS_NUMBER(f, &a->count);
	if (f->out == NULL)
		a->rows = mem_zalloc(a->count * sizeof(*a->rows));
	for (size_t i = 0; i < a->count; i++) {
		FIELDS_NUMBER(f, &a->rows[i].claim.ip);
		FIELDS_NUMBER(f, &a->rows[i].rank);
	}
}

struct err *announce_serve_saved(const struct standby_input *input, struct announce **ret)
{
	struct announce *a = announce_new(
		&(struct announce_config){ .loop = input->loop, .dir = input->dir, .device = "" });
	struct fields f = { .in = input->state };

	describe_state(&f, a);
	for (size_t i = 0; i < a->count; i++) {
		a->rows[i].claim.released = true;
		if (a->rows[i].rank != ELECTION_NOT)
			a->rows[i].rank = ELECTION_LAST_RESORT;
	}
	read_held(a);
	edge_process_start(a->edge);
	*ret = a;
	return fields_end(&f);
}

void announce_set(struct announce *a, const struct election_address *list, size_t count,
		  const struct link_neighbours *neighbours)
{
	const bool has_new_neighbours =
		count > 0 && memcmp(&a->neighbours, neighbours, sizeof(*neighbours)) != 0;
	scoped_buf state = { 0 };

	if (count == 0)
		standby_clear(a->config.standby);
	if (!replace_rows(a, list, count) && !has_new_neighbours)
		return;
	a->neighbours = *neighbours;
	if (standby_is_serving(a->config.standby))
		read_held(a);
	schedule_write(a);
	send_addresses(a);
	send_missing_sockets(a);
	if (count == 0)
		return;
	edge_process_start(a->edge);
	describe_state(&(struct fields){ .out = &state }, a);
	standby_save(a->config.standby, buf_bytes(&state), NULL, 0);
}

void announce_close(struct announce *a, void (*closed)(void *data), void *data)
{
	edge_process_close(a->edge, closed, data);
	loop_timer_stop(&a->reopen);
	loop_timer_stop(&a->write);
	free(a->path);
	free(a->rows);
	free(a);
}
