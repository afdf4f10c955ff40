/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: supplies the DNS server.
 *
 *   new process -> zone, settings, upstream servers, clients, all names -> sockets -> changes
 *
 * The sockets come last, so the queries that have waited in them are answered from complete tables.
 * Until both watches have delivered their lists, the names are those that the last agent has saved.
 * A socket that cannot be bound is reported and tried again.
 */
#include "agent/network/dns/dns_feed.h"

#include <errno.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/edge/standby.h"
#include "agent/network/dns/dns_saved.h"
#include "edge/services/dns_text.h"
#include "agent/network/dns/resolv_conf.h"
#include "base/array.h"
#include "base/log.h"
#include "base/os/file.h"
#include "net/conn/handover.h"

#define LOG_COMPONENT     "dns"
#define RECEIVE_BUFFER    (512 * 1024)
#define RESOLV_CONF_BYTES 65536

struct pod {
	struct arena arena;
	const char *ns;
	const struct ip *ips;
	size_t count;
};

struct dns_feed {
	struct dns_feed_config config;
	struct edge_part part;
	struct ip own;
	struct dns_saved *names;
	struct dns_watch *settings;
	struct edge_message nodes; /* Its ranges are on the heap. */
	struct map pods;           /* UID -> struct pod. */
	struct edge_message upstreams;
	struct timespec read_at; /* Modification time of resolv.conf. */
	int udp_fd, tcp_fd;      /* -1 = not bound; both or none. */
	bool serves_node_names;
};

/* ---- names ---- */

static void send_text(struct dns_feed *f, enum edge_type type, struct bytes text)
{
	edge_process_send(f->config.edge, &(struct edge_message){ .type = type, .text = text });
}

static void send_service(struct dns_feed *f, const struct service *row)
{
	scoped_buf line = { 0 };

	dns_text_write_service(&line, row);
	send_text(f, EDGE_DNS_ROW, buf_bytes(&line));
}

static void send_slice(struct dns_feed *f, const struct slice *slice)
{
	scoped_buf line = { 0 };

	dns_text_write_slice(&line, slice);
	send_text(f, EDGE_DNS_ROW, buf_bytes(&line));
}

static void send_all_names(struct dns_feed *f)
{
	const struct services *services = dns_saved_services(f->names);

	if (!services->known)
		return;
	edge_process_send(f->config.edge, &(struct edge_message){ .type = EDGE_DNS_BEGIN });
	MAP_FOR(const struct service, row, &services->services) {
		if (row->present)
			send_service(f, row);
	}
	MAP_FOR(const struct slice, slice, &services->slices)
		send_slice(f, slice);
	edge_process_send(f->config.edge, &(struct edge_message){ .type = EDGE_DNS_END });
}

/* Sends what the table has now, whatever the event was: it drops a slice that loses its label. */
static void send_change(struct dns_feed *f, struct bytes key, bool is_slice)
{
	const struct slice *slice = map_get(&f->config.services->slices, key);
	const struct service *row = services_get(f->config.services, key);

	if (is_slice && slice != NULL)
		send_slice(f, slice);
	else if (is_slice)
		send_text(f, EDGE_DNS_NO_SLICE, key);
	else if (row != NULL)
		send_service(f, row);
	else
		send_text(f, EDGE_DNS_NO_SERVICE, key);
}

void dns_feed_note(struct dns_feed *f, const struct client_event *event, bool is_slice)
{
	scoped_free char *key = NULL;

	dns_saved_changed(f->names);
	if (!f->config.services->known || !edge_process_runs(f->config.edge))
		return;
	if (event->type == CLIENT_SYNCED) {
		send_all_names(f);
		return;
	}
	key = mem_printf("%s/%s", event->ns, event->name);
	send_change(f, BYTES_STR(key), is_slice);
}

/* row NULL: removes the name. */
static void send_node(struct dns_feed *f, const char *name, const struct node_row *row)
{
	struct edge_message m = { .type = EDGE_DNS_NODE_NAME, .node.name = name };

	for (size_t i = 0; row != NULL && i < ARRAY_SIZE(row->addresses); i++) {
		if (row->addresses[i][0] != '\0')
			ip_parse(BYTES_STR(row->addresses[i]), &m.node.addresses[i]);
	}
	edge_process_send(f->config.edge, &m);
}

static void send_all_nodes(struct dns_feed *f)
{
	MAP_FOR(const struct node_row, row, &f->config.nodes->rows)
		send_node(f, row->name, f->serves_node_names ? row : NULL);
}

void dns_feed_set_node_names(struct dns_feed *f, bool are_served)
{
	if (f->serves_node_names == are_served)
		return;
	f->serves_node_names = are_served;
	send_all_nodes(f);
}

void dns_feed_note_node(struct dns_feed *f, const char *name)
{
	if (f->serves_node_names)
		send_node(f, name, node_rows_get(f->config.nodes, name));
}

void dns_feed_sweep_nodes(struct dns_feed *f)
{
	MAP_FOR(const struct node_row, row, &f->config.nodes->rows) {
		if (!row->seen)
			send_node(f, row->name, NULL);
	}
}

static void send_settings(void *data)
{
	struct dns_feed *f = data;

	send_text(f, EDGE_DNS_SETTINGS, dns_watch_settings(f->settings));
}

/* ---- clients ---- */

static void send_pods(const struct dns_feed *f)
{
	struct edge_message m = { .type = EDGE_DNS_PODS };
	scoped_arena a = { 0 };
	size_t count = 0;

	MAP_FOR(const struct pod, pod, &f->pods)
		count += pod->count;
	m.clients.items = arena_alloc(&a, count * sizeof(*m.clients.items));
	m.clients.namespaces = arena_alloc(&a, count * sizeof(*m.clients.namespaces));
	MAP_FOR(const struct pod, pod, &f->pods) {
		for (size_t i = 0; i < pod->count; i++) {
			m.clients.items[m.clients.count] = cidr_of_ip(&pod->ips[i]);
			m.clients.namespaces[m.clients.count++] = pod->ns;
		}
	}
	edge_process_send(f->config.edge, &m);
}

static void free_pod(struct pod *pod)
{
	if (pod != NULL)
		arena_deinit(&pod->arena);
	free(pod);
}

void dns_feed_set_pod(struct dns_feed *f, const char *uid, const char *ns, const struct ip *ips,
		      size_t count)
{
	free_pod(map_remove(&f->pods, BYTES_STR(uid)));
	if (count > 0) {
		struct pod *pod = NEW(struct pod);

		arena_init(&pod->arena, 256);
		pod->ns = arena_strdup(&pod->arena, ns);
		pod->ips = arena_dup(&pod->arena, ips, count * sizeof(*ips));
		pod->count = count;
		map_set(&f->pods, BYTES_STR(arena_strdup(&pod->arena, uid)), pod);
	}
	send_pods(f);
}

void dns_feed_set_nodes(struct dns_feed *f, const struct cidr *ranges, size_t count)
{
	struct edge_message *m = &f->nodes;

	m->clients.count = count;
	ARRAY_RESIZE(m->clients.items, count + 1);
	for (size_t i = 0; i < count; i++)
		m->clients.items[i] = ranges[i];
	edge_process_send(f->config.edge, m);
}

static void allow_own_node(struct dns_feed *f)
{
	struct cidr ranges[ARRAY_SIZE(f->config.node_addresses)];
	size_t count = 0;

	for (size_t i = 0; i < ARRAY_SIZE(ranges); i++) {
		if (f->config.node_addresses[i] != NULL)
			count += cidr_parse_network(BYTES_STR(f->config.node_addresses[i]),
						    &ranges[count]);
	}
	dns_feed_set_nodes(f, ranges, count);
}

/* ---- upstream servers ---- */

/* "fe80::1%eth0", as routers announce themselves. *ret_zone is 0 without one. */
static bool parse_server(const char *text, struct ip *ret, unsigned *ret_zone)
{
	size_t len = strcspn(text, "%");

	*ret_zone = 0;
	if (!ip_parse(BYTES(text, len), ret))
		return false;
	if (text[len] == '\0')
		return true;
	*ret_zone = if_nametoindex(text + len + 1);
	if (*ret_zone == 0)
		*ret_zone = (unsigned)strtoul(text + len + 1, NULL, 10);
	return ip_is_v6(ret) && *ret_zone != 0;
}

/* The server's own address is skipped, since it would cause a forwarding loop. */
static void read_upstreams(struct dns_feed *f)
{
	struct edge_message *m = &f->upstreams;
	const char *names[EDGE_UPSTREAMS];
	scoped_buf text = { 0 };
	scoped_arena a = { 0 };
	size_t count;

	/* Without the file there are no servers, and of a long one the beginning counts. */
	err_free(file_read(f->config.resolv_conf, RESOLV_CONF_BYTES, &text));
	count = resolv_conf_nameservers(&a, buf_bytes(&text), names, ARRAY_SIZE(names));
	m->upstreams.count = 0;
	for (size_t i = 0; i < count; i++) {
		struct edge_upstream server = { 0 };

		if (!parse_server(names[i], &server.ip, &server.zone))
			log_warn("ignoring a nameserver that is not an IP address",
				 LOG_STR("nameserver", names[i]));
		else if (ip_eq(&f->own, &server.ip))
			log_warn("ignoring a nameserver that is this server itself",
				 LOG_STR("nameserver", names[i]));
		else
			m->upstreams.items[m->upstreams.count++] = server;
	}
}

static void follow_resolv_conf(struct dns_feed *f)
{
	struct stat st = { 0 };

	if (stat(f->config.resolv_conf, &st) != 0)
		st.st_mtim = (struct timespec){ 0 };
	if (st.st_mtim.tv_sec == f->read_at.tv_sec && st.st_mtim.tv_nsec == f->read_at.tv_nsec)
		return;
	f->read_at = st.st_mtim;
	read_upstreams(f);
	edge_process_send(f->config.edge, &f->upstreams);
}

void dns_feed_set_cache(struct dns_feed *f, uint32_t ttl_max_s)
{
	if (f->upstreams.upstreams.cache_s == ttl_max_s)
		return;
	f->upstreams.upstreams.cache_s = ttl_max_s;
	edge_process_send(f->config.edge, &f->upstreams);
}

/* ---- sockets ---- */

static struct err *bind_udp(const char *address, uint16_t port, int *ret_fd)
{
	const int one = 1, size = RECEIVE_BUFFER;
	struct sockaddr_storage to;
	scoped_fd fd = -1;
	socklen_t len;
	struct ip ip;

	if (!ip_parse(BYTES_STR(address), &ip))
		return err_new(ERR_INVALID, "'%s' is not an IP address", address);
	len = ip_to_socket(&ip, port, &to);
	fd = socket(to.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return err_errno(errno, "cannot create a socket");
	if (ip.len == 4)
		setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &one, sizeof(one));
	else
		setsockopt(fd, IPPROTO_IPV6, IPV6_FREEBIND, &one, sizeof(one));
	setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
	if (bind(fd, (struct sockaddr *)&to, len) != 0)
		return err_errno(errno, "cannot bind UDP port %u of %s", port, address);
	*ret_fd = fd;
	fd = -1;
	return NULL;
}

static struct err *bind_sockets(struct dns_feed *f)
{
	const char *address = f->config.endpoint != NULL ? f->config.endpoint : f->config.address;
	struct listener_config tcp = { .freebind = true };
	scoped_fd udp_fd = -1;
	struct ip ip = { 0 };

	ip_parse(BYTES_STR(address), &ip);
	udp_fd = standby_copy_socket(f->config.standby, SOCK_DGRAM, &ip, f->config.port);
	if (udp_fd < 0)
		TRY(bind_udp(address, f->config.port, &udp_fd));
	TRY(address_from_host(address, f->config.port, &tcp.address));
	f->tcp_fd = standby_copy_socket(f->config.standby, SOCK_STREAM, &ip, f->config.port);
	if (f->tcp_fd < 0)
		TRY(listener_bind(&tcp, &f->tcp_fd));
	f->udp_fd = udp_fd;
	udp_fd = -1;
	return NULL;
}

static void send_sockets(struct dns_feed *f)
{
	if (f->udp_fd < 0)
		return;
	edge_process_send(f->config.edge,
			  &(struct edge_message){ .type = EDGE_DNS_UDP, .fd = f->udp_fd });
	edge_process_send(f->config.edge,
			  &(struct edge_message){ .type = EDGE_DNS_TCP, .fd = f->tcp_fd });
}

void dns_feed_check(struct dns_feed *f)
{
	scoped_err struct err *e = NULL;

	follow_resolv_conf(f);
	if (f->udp_fd >= 0)
		return;
	e = bind_sockets(f);
	setup_report_error(f->config.setup, "DNS server", e);
	send_sockets(f);
}

/* ---- open and close ---- */

static void on_start(struct edge_part *part)
{
	struct dns_feed *f = container_of(part, struct dns_feed, part);
	const struct edge_message zone = { .type = EDGE_DNS_ZONE,
					   .zone = { f->config.domain, f->own } };

	edge_process_send(f->config.edge, &zone);
	send_settings(f);
	edge_process_send(f->config.edge, &f->upstreams);
	edge_process_send(f->config.edge, &f->nodes);
	send_pods(f);
	send_all_nodes(f);
	send_all_names(f);
	send_sockets(f);
}

struct dns_feed *dns_feed_open(const struct dns_feed_config *config)
{
	struct dns_feed *f = NEW(struct dns_feed);

	f->config = *config;
	f->part.on_start = on_start;
	f->nodes.type = EDGE_DNS_NODES;
	f->upstreams.type = EDGE_DNS_UPSTREAMS;
	f->read_at.tv_nsec = -1;
	f->udp_fd = f->tcp_fd = -1;
	ip_parse(BYTES_STR(config->address), &f->own);
	f->names = dns_saved_open(config->loop, config->dir, config->services);
	f->settings = dns_watch_new(&(struct dns_watch_config){ .client = config->client,
								.events = config->events,
								.dir = config->dir,
								.domain = config->domain,
								.address = config->address,
								.on_change = send_settings,
								.data = f });
	allow_own_node(f);
	edge_process_add(config->edge, &f->part);
	dns_feed_check(f);
	return f;
}

void dns_feed_close(struct dns_feed *f, void (*closed)(void *data), void *data)
{
	fd_cleanup(&f->udp_fd);
	fd_cleanup(&f->tcp_fd);
	dns_watch_free(f->settings);
	dns_saved_close(f->names, closed, data);
	free(f->nodes.clients.items);
	MAP_FOR(struct pod, pod, &f->pods)
		free_pod(pod);
	map_deinit(&f->pods);
	free(f);
}
