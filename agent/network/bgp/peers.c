/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads BGPPeer objects and their passwords. */
#include "agent/network/bgp/peers.h"

#include <ctype.h>

#include "api/machinery/metadata.h"

#define PASSWORD_BYTES_MAX 80 /* TCP_MD5SIG_MAXKEYLEN */

static bool read_nodes(struct bgp_peer *p, const struct value *selector)
{
	struct err *e;

	p->every_node = selector == NULL;
	if (p->every_node)
		return true;
	e = selector_from_value(&p->arena, selector, &p->nodes);
	err_free(e);
	return e == NULL;
}

struct bgp_peer *bgp_peer_new(const struct value *object)
{
	const struct value *spec = value_get(object, "spec"),
			   *secret = value_get(spec, "passwordSecret");
	struct bgp_peer *p;
	struct arena a;

	arena_init(&a, 256);
	p = ARENA_NEW(&a, struct bgp_peer);
	p->arena = a;
	p->name = metadata_name(&p->arena, object);
	p->uid = metadata_uid(&p->arena, object);
	p->local_asn = (uint32_t)value_integer(value_get(spec, "localASN"));
	p->peer_asn = (uint32_t)value_integer(value_get(spec, "peerASN"));
	p->port = (uint16_t)value_integer(value_get(spec, "peerPort"));
	p->hold_s = (uint16_t)value_integer(value_get(spec, "holdTimeSeconds"));
	p->bfd = value_true(value_get(spec, "bfd"));
	p->secret_ns = value_get_cstr(&p->arena, secret, "namespace");
	p->secret_name = value_get_cstr(&p->arena, secret, "name");
	p->seen = true;
	if (ip_parse(value_get_bytes(spec, "peerAddress"), &p->address) &&
	    read_nodes(p, value_get(spec, "nodeSelector")))
		return p;
	bgp_peer_free(p);
	return NULL;
}

void bgp_peer_free(struct bgp_peer *p)
{
	struct arena arena;

	if (p == NULL)
		return;
	arena = p->arena;
	arena_deinit(&arena);
}

bool bgp_peer_selects(const struct bgp_peer *p, const struct value *labels)
{
	return p->every_node || selector_match_labels(p->nodes, labels);
}

const char *bgp_password_read(struct bytes value, struct bytes *ret)
{
	if (value.len > 0 && value.data[value.len - 1] == '\n')
		value.len--;
	if (value.len > 0 && value.data[value.len - 1] == '\r')
		value.len--;
	if (value.len == 0)
		return "the Secret has no value for the key \"password\"";
	if (value.len > PASSWORD_BYTES_MAX)
		return "the password is longer than 80 bytes";
	for (size_t i = 0; i < value.len; i++)
		if (!isprint(value.data[i]) || value.data[i] == '"')
			return "the password has a quotation mark, or a character that is not "
			       "printable ASCII";
	*ret = value;
	return NULL;
}
