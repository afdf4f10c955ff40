/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: writes and reads messages. One function describes a body for both directions (base/fields.h).
 * The type comes first, so the agent never runs the code for a body that it does not expect.
 */
#include "edge/link/messages.h"

#include "base/cause/cause.h"

_Static_assert(EDGE_TYPE_COUNT <= 64, "a set of types has 64 bits");

static void describe_ip(struct fields *f, struct ip *ip)
{
	FIELDS_NUMBER(f, ip);
	f->failed |= ip->len != 0 && ip->len != 4 && ip->len != 16;
}

static void describe_counts(struct fields *f, struct edge_message *m)
{
	for (size_t i = 0; i < EDGE_COUNTS; i++) {
		FIELDS_NUMBER(f, &m->counts[i]);
		f->failed |= m->counts[i] < 0;
	}
}

static void describe_text(struct fields *f, struct edge_message *m)
{
	fields_bytes(f, &m->text);
}

static void describe_zone(struct fields *f, struct edge_message *m)
{
	fields_text(f, &m->zone.domain);
	describe_ip(f, &m->zone.address);
}

static void describe_node(struct fields *f, struct edge_message *m)
{
	fields_text(f, &m->node.name);
	for (size_t i = 0; i < ARRAY_SIZE(m->node.addresses); i++)
		describe_ip(f, &m->node.addresses[i]);
}

static void describe_clients(struct fields *f, struct edge_message *m)
{
	FIELDS_ARRAY(f, m->clients.items, m->clients.count, SIZE_MAX);
	for (size_t i = 0; i < m->clients.count; i++) {
		struct cidr *range = &m->clients.items[i];

		describe_ip(f, &range->ip);
		FIELDS_NUMBER(f, &range->bits);
		f->failed |= range->bits > ip_bits(&range->ip);
	}
}

static void describe_pods(struct fields *f, struct edge_message *m)
{
	size_t count;

	describe_clients(f, m);
	count = m->clients.count;
	FIELDS_ARRAY(f, m->clients.namespaces, count, SIZE_MAX);
	f->failed |= count != m->clients.count;
	for (size_t i = 0; i < count; i++)
		fields_text(f, &m->clients.namespaces[i]);
}

static void describe_upstreams(struct fields *f, struct edge_message *m)
{
	fields_count(f, &m->upstreams.count, EDGE_UPSTREAMS);
	for (size_t i = 0; i < m->upstreams.count; i++) {
		describe_ip(f, &m->upstreams.items[i].ip);
		FIELDS_NUMBER(f, &m->upstreams.items[i].zone);
	}
	FIELDS_NUMBER(f, &m->upstreams.cache_s);
}

static void describe_port(struct fields *f, struct edge_message *m)
{
	FIELDS_NUMBER(f, &m->port);
}

static void describe_question(struct fields *f, struct edge_message *m)
{
	size_t path = m->question.path;

	FIELDS_NUMBER(f, &m->question.id);
	FIELDS_NUMBER(f, &m->question.port);
	fields_count(f, &path, EDGE_PATH_PROXY_MODE);
	m->question.path = (enum edge_health_path)path;
	fields_bool(f, &m->question.prefers_protobuf);
}

static void describe_answer(struct fields *f, struct edge_message *m)
{
	FIELDS_NUMBER(f, &m->answer.id);
	FIELDS_NUMBER(f, &m->answer.status);
	fields_text(f, &m->answer.content_type);
	fields_text_or_null(f, &m->answer.weight);
	fields_bytes(f, &m->answer.body);
}

static void describe_users(struct fields *f, struct edge_message *m)
{
	struct edge_users *u = &m->users;

	fields_text(f, &u->name);
	fields_text(f, &u->secret);
	fields_bool(f, &u->is_known);
	fields_bool(f, &u->is_usable);
	fields_bytes(f, &u->file);
	FIELDS_ARRAY(f, u->items, u->count, SIZE_MAX);
	for (size_t i = 0; i < u->count; i++) {
		fields_text(f, &u->items[i].name);
		fields_bytes(f, &u->items[i].hash);
	}
}

static void describe_ingresses(struct fields *f, struct edge_message *m)
{
	FIELDS_ARRAY(f, m->ingresses.items, m->ingresses.count, SIZE_MAX);
	for (size_t i = 0; i < m->ingresses.count; i++) {
		fields_text(f, &m->ingresses.items[i].key);
		fields_text(f, &m->ingresses.items[i].realm);
		fields_text(f, &m->ingresses.items[i].users);
	}
}

static void describe_client(struct fields *f, struct edge_message *m)
{
	describe_ip(f, &m->client.ip);
	FIELDS_NUMBER(f, &m->client.port);
	f->failed |= m->client.ip.len == 0;
}

static void describe_identity(struct fields *f, struct edge_message *m)
{
	fields_bytes(f, &m->identity.chain);
	fields_bytes(f, &m->identity.authorities);
}

static void describe_process(struct fields *f, struct edge_message *m)
{
	FIELDS_NUMBER(f, &m->process.id);
	fields_text(f, &m->process.nonce);
}

static void describe_signing(struct fields *f, struct edge_message *m)
{
	fields_bytes(f, &m->signing.text);
	FIELDS_NUMBER(f, &m->signing.hash_bits);
	fields_bool(f, &m->signing.is_pss);
}

bool edge_is_word(struct bytes text, size_t max)
{
	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] <= ' ' || text.data[i] > '~')
			return false;
	}
	return text.len <= max;
}

static void describe_word(struct fields *f, const char **text, size_t max)
{
	struct bytes word = f->out != NULL ? BYTES_STR(*text) : BYTES("", 0);

	fields_bytes(f, &word);
	f->failed |= !edge_is_word(word, max);
	*text = (const char *)word.data;
}

static void describe_request(struct fields *f, struct edge_message *m)
{
	describe_word(f, &m->request.method, EDGE_WORD_BYTES);
	describe_word(f, &m->request.route, EDGE_WORD_BYTES);
	fields_count(f, &m->request.part_count, UINT8_MAX);
	describe_word(f, &m->request.token, EDGE_TOKEN_BYTES);
	f->failed |= m->request.token[0] == '\0';
}

static void describe_traffic(struct fields *f, struct edge_message *m)
{
	struct traffic_route parts;

	describe_word(f, &m->traffic.route, TRAFFIC_ROUTE_BYTES);
	FIELDS_NUMBER(f, &m->traffic.traffic);
	if (!f->failed && m->traffic.route[0] != '\0')
		f->failed = !traffic_parse_route(BYTES_STR(m->traffic.route), &parts);
}

static void describe_probe(struct fields *f, struct edge_message *m)
{
	struct edge_probe *p = &m->probe;
	size_t kind = p->kind;

	FIELDS_NUMBER(f, &p->id);
	fields_count(f, &kind, EDGE_GRPC_PROBE);
	p->kind = (enum edge_probe_kind)kind;
	fields_text(f, &p->address);
	FIELDS_NUMBER(f, &p->timeout_ms);
	fields_text(f, &p->user_agent);
	if (p->kind == EDGE_GRPC_PROBE) {
		fields_text(f, &p->service);
		return;
	}
	fields_bool(f, &p->tls);
	fields_text(f, &p->host);
	FIELDS_NUMBER(f, &p->port);
	fields_text(f, &p->path);
	FIELDS_ARRAY(f, p->headers, p->header_count, SIZE_MAX);
	for (size_t i = 0; i < p->header_count; i++) {
		fields_text(f, &p->headers[i].name);
		fields_bytes(f, &p->headers[i].value);
	}
}

static void describe_probe_id(struct fields *f, struct edge_message *m)
{
	FIELDS_NUMBER(f, &m->probe_id);
}

static void describe_result(struct fields *f, struct edge_message *m)
{
	/* The agent takes no other cause from a process that parses the answers of pods. */
	static const struct cause *const causes[] = { NULL, CAUSE(ProbeRefused),
						      CAUSE(ProbeTimedOut), CAUSE(ProbePathMissing),
						      CAUSE(ProbeDenied) };
	size_t verdict = m->result.verdict, cause = ARRAY_SIZE(causes) - 1;

	while (cause > 0 && causes[cause] != m->result.cause)
		cause--;
	FIELDS_NUMBER(f, &m->result.id);
	fields_count(f, &verdict, EDGE_UNREACHED);
	m->result.verdict = (enum edge_verdict)verdict;
	fields_bytes(f, &m->result.reason);
	f->failed |= m->result.reason.len > EDGE_REASON_BYTES;
	fields_count(f, &cause, ARRAY_SIZE(causes) - 1);
	m->result.cause = f->failed ? NULL : causes[cause];
}

static void describe_addresses(struct fields *f, struct edge_message *m)
{
	describe_ip(f, &m->addresses.node);
	FIELDS_ARRAY(f, m->addresses.items, m->addresses.count, SIZE_MAX);
	for (size_t i = 0; i < m->addresses.count; i++) {
		struct election_address *address = &m->addresses.items[i];
		size_t rank = address->rank;

		describe_ip(f, &address->ip);
		fields_count(f, &rank, ELECTION_PREFERRED);
		address->rank = (enum election_rank)rank;
	}
	describe_ip(f, &m->addresses.neighbours.router);
	for (size_t i = 0; i < LINK_NODES_MAX; i++)
		describe_ip(f, &m->addresses.neighbours.nodes[i]);
}

static void describe_interface(struct fields *f, struct edge_message *m)
{
	FIELDS_NUMBER(f, &m->interface.index);
	fields_raw(f, m->interface.mac, sizeof(m->interface.mac));
}

static void describe_claim(struct fields *f, struct edge_message *m)
{
	describe_ip(f, &m->claim.ip);
	FIELDS_NUMBER(f, &m->claim.term);
	fields_bool(f, &m->claim.released);
}

/* Types without a row have neither body nor socket. */
static const struct format {
	void (*describe)(struct fields *f, struct edge_message *m);
	bool has_socket;
} formats[EDGE_TYPE_COUNT] = {
	[EDGE_PONG] = { describe_counts },
	[EDGE_DNS_ZONE] = { describe_zone },
	[EDGE_DNS_ROW] = { describe_text },
	[EDGE_DNS_NO_SERVICE] = { describe_text },
	[EDGE_DNS_NO_SLICE] = { describe_text },
	[EDGE_DNS_SETTINGS] = { describe_text },
	[EDGE_DNS_NODES] = { describe_clients },
	[EDGE_DNS_NODE_NAME] = { describe_node },
	[EDGE_DNS_PODS] = { describe_pods },
	[EDGE_DNS_UPSTREAMS] = { describe_upstreams },
	[EDGE_DNS_UDP] = { .has_socket = true },
	[EDGE_DNS_TCP] = { .has_socket = true },
	[EDGE_HEALTH_OPEN] = { describe_port, .has_socket = true },
	[EDGE_HEALTH_CLOSE] = { describe_port },
	[EDGE_HEALTH_QUESTION] = { describe_question },
	[EDGE_HEALTH_ANSWER] = { describe_answer },
	[EDGE_HEALTH_FALLBACK] = { describe_answer },
	[EDGE_LOGIN_USERS] = { describe_users },
	[EDGE_LOGIN_INGRESSES] = { describe_ingresses },
	[EDGE_LOGIN_SOCKET] = { .has_socket = true },
	[EDGE_PORT_SOCKET] = { .has_socket = true },
	[EDGE_PORT_CLIENT] = { describe_client },
	[EDGE_PORT_IDENTITY] = { describe_identity },
	[EDGE_PORT_SERVE] = { describe_process, .has_socket = true },
	[EDGE_PORT_KILL] = { describe_process },
	[EDGE_SIGN] = { describe_signing },
	[EDGE_SIGNATURE] = { describe_text },
	[EDGE_PROOF] = { describe_text },
	[EDGE_REQUEST] = { describe_request },
	[EDGE_ADMITTED] = { .has_socket = true },
	[EDGE_REFUSED] = { describe_answer },
	[EDGE_TRAFFIC_PIPE] = { .has_socket = true },
	[EDGE_TRAFFIC_COUNTS] = { describe_traffic },
	[EDGE_PROBE_START] = { describe_probe },
	[EDGE_PROBE_CANCEL] = { describe_probe_id },
	[EDGE_PROBE_RESULT] = { describe_result },
	[EDGE_ANNOUNCE_ADDRESSES] = { describe_addresses },
	[EDGE_ANNOUNCE_RESUME] = { describe_claim },
	[EDGE_ANNOUNCE_ARP] = { describe_interface, .has_socket = true },
	[EDGE_ANNOUNCE_CLAIMS] = { .has_socket = true },
	[EDGE_ANNOUNCE_GROUPS] = { .has_socket = true },
	[EDGE_ANNOUNCE_NDP] = { .has_socket = true },
	[EDGE_ANNOUNCE_CHANGE] = { describe_claim },
};

bool edge_type_has_socket(enum edge_type type)
{
	return formats[type].has_socket;
}

void edge_message_write(const struct edge_message *m, struct buf *out)
{
	struct edge_message copy = *m;
	struct fields f = { .out = out };

	buf_add_byte(out, (uint8_t)m->type);
	if (formats[m->type].describe != NULL)
		formats[m->type].describe(&f, &copy);
}

struct err *edge_message_read(struct arena *a, struct bytes in, uint64_t types,
			      struct edge_message *ret)
{
	struct fields f = { .a = a, .in = in };
	uint8_t type;

	FIELDS_NUMBER(&f, &type);
	if (f.failed || type >= EDGE_TYPE_COUNT || (types & EDGE_TYPE(type)) == 0)
		return err_new(ERR_PROTOCOL, "a confined process sent an unexpected message");
	memset(ret, 0, sizeof(*ret));
	ret->type = type;
	ret->fd = -1;
	if (formats[type].describe != NULL)
		formats[type].describe(&f, ret);
	return fields_end(&f);
}
