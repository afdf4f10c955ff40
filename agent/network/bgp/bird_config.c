/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: writes BIRD's configuration (BIRD 2, https://bird.network.cz).
 *
 *   protocol static   one route for each address; no kernel protocol, so this node's routes do not change
 *   protocol bgp      one for each BGPPeer: exports these routes with the node as next hop, imports nothing
 *
 * Sessions have names made of the BGPPeer's uid, so that a change of one peer does not restart the others.
 */
#include "agent/network/bgp/bird_config.h"

#include <stdio.h>

/* How long a router keeps the routes while the agent restarts (RFC 4724). */
#define RESTART_S 10
/* How long a new BIRD waits for a router that is down, before it gives routes to the others. */
#define RECOVERY_S    4
#define NAME_MAX_TEXT 64

/* BIRD's symbols have letters, digits and underscores. */
static const char *name_session(const struct bgp_peer *peer, char text[NAME_MAX_TEXT])
{
	snprintf(text, NAME_MAX_TEXT, "peer_%s", peer->uid);
	for (char *c = text; *c != '\0'; c++)
		if (*c == '-')
			*c = '_';
	return text;
}

bool bgp_node_reaches(const struct bgp_node *node, const struct bgp_peer *peer)
{
	return node->addresses[peer->address.len == 16].len != 0;
}

/* BIRD requires an IPv4 address, which only has to differ between the routers of a network. */
static void write_router_id(const struct bgp_node *node, struct buf *out)
{
	const struct ip *v4 = &node->addresses[0], *v6 = &node->addresses[1];
	struct ip id = *v4;
	char text[IP_TEXT_MAX];

	if (v4->len == 0) {
		id = (struct ip){ .len = 4 };
		for (size_t i = 0; i < 16; i++)
			id.bytes[i % 4] ^= v6->bytes[i];
		id.bytes[0] |= 1;
	}
	buf_printf(out, "router id %s;\n", ip_text(&id, text));
}

static void write_routes(const struct ip *addresses, size_t count, uint8_t ip_len, struct buf *out)
{
	char text[IP_TEXT_MAX];
	int version = ip_len == 16 ? 6 : 4;

	buf_printf(out, "protocol static addresses%d {\n\tipv%d;\n", version, version);
	for (size_t i = 0; i < count; i++)
		if (addresses[i].len == ip_len)
			buf_printf(out, "\troute %s/%d blackhole;\n", ip_text(&addresses[i], text),
				   ip_len * 8);
	buf_printf(out, "}\n");
}

static void write_channels(const struct bgp_node *node, struct buf *out)
{
	char text[IP_TEXT_MAX];

	for (size_t v6 = 0; v6 < 2; v6++)
		if (node->addresses[v6].len != 0)
			buf_printf(out,
				   "\tipv%d { import none; export all; next hop address %s; };\n",
				   v6 ? 6 : 4, ip_text(&node->addresses[v6], text));
}

static void write_session(const struct bgp_node *node, const struct bgp_session *s, struct buf *out)
{
	const struct bgp_peer *p = s->peer;
	bool v6 = p->address.len == 16;
	char name[NAME_MAX_TEXT], own[IP_TEXT_MAX], peer[IP_TEXT_MAX];

	buf_printf(out, "protocol bgp %s {\n", name_session(p, name));
	buf_printf(out, "\tlocal %s as %u;\n", ip_text(&node->addresses[v6], own),
		   (unsigned)p->local_asn);
	buf_printf(out, "\tneighbor %s port %u as %u;\n", ip_text(&p->address, peer),
		   (unsigned)p->port, (unsigned)p->peer_asn);
	buf_printf(out, "\t%s;\n", cidr_has(&node->links[v6], &p->address) ? "direct" : "multihop");
	buf_printf(out, "\thold time %u;\n", (unsigned)p->hold_s);
	buf_printf(out, "\tconnect delay time 1;\n\tconnect retry time 5;\n"
			"\terror wait time 1, 5;\n");
	buf_printf(out, "\tgraceful restart on;\n\tgraceful restart time %d;\n", RESTART_S);
	if (s->password.len > 0)
		buf_printf(out, "\tpassword \"%.*s\";\n", BYTES_ARGS(s->password));
	if (p->bfd)
		buf_printf(out, "\tbfd on;\n");
	write_channels(node, out);
	buf_printf(out, "}\n");
}

void bird_config_write(const struct bgp_node *node, const struct bgp_session *sessions,
		       size_t session_count, const struct ip *addresses, size_t address_count,
		       struct buf *out)
{
	bool bfd = false;

	for (size_t i = 0; i < session_count; i++)
		bfd |= sessions[i].peer->bfd;
	buf_printf(out, "log \"bird.log\" 1000000 \"bird.log.1\" { info, remote, warning, error, "
			"auth, fatal, bug };\n");
	write_router_id(node, out);
	buf_printf(out, "graceful restart wait %d;\n", RECOVERY_S);
	buf_printf(out, "protocol device { }\n");
	if (bfd)
		buf_printf(out, "protocol bfd {\n"
				"\tinterface \"*\" { interval 100 ms; multiplier 3; };\n"
				"\tmultihop { interval 200 ms; multiplier 3; };\n}\n");
	write_routes(addresses, address_count, 4, out);
	write_routes(addresses, address_count, 16, out);
	for (size_t i = 0; i < session_count; i++)
		write_session(node, &sessions[i], out);
}

/* ---- state ---- */

/* Removes the first word and the spaces after it from *line. */
static struct bytes take_word(struct bytes *line)
{
	struct bytes word = *line;
	size_t n = 0;

	while (n < line->len && line->data[n] != ' ')
		n++;
	word.len = n;
	while (n < line->len && line->data[n] == ' ')
		n++;
	*line = BYTES(line->data + n, line->len - n);
	return word;
}

/* "peer_1  BGP  ---  up  19:01:58.716  Established   ": name, protocol, table, state, since, info. */
bool bird_state_read(struct bytes text, const struct bgp_peer *peer, struct bytes *ret_state)
{
	char name[NAME_MAX_TEXT];

	name_session(peer, name);
	while (text.len > 0) {
		const uint8_t *end = memchr(text.data, '\n', text.len);
		size_t len = end == NULL ? text.len : (size_t)(end - text.data);
		struct bytes line = BYTES(text.data, len);

		text = BYTES(text.data + len, text.len - len);
		if (text.len > 0)
			text = BYTES(text.data + 1, text.len - 1);
		if (!bytes_eq_str(take_word(&line), name))
			continue;
		for (int i = 0; i < 4; i++)
			take_word(&line);
		while (line.len > 0 && line.data[line.len - 1] == ' ')
			line.len--;
		*ret_state = line;
		return true;
	}
	return false;
}
