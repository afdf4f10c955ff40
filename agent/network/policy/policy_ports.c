/* SPDX-License-Identifier: Apache-2.0 */
/* step: see policy_ports.h. */
#include "agent/network/policy/policy_ports.h"

void policy_ports_add(struct policy_ports *p, uint16_t first, uint16_t last)
{
	size_t begin = 0, end;

	while (begin < p->count && p->ranges[begin].last + 1 < first)
		begin++;
	for (end = begin; end < p->count && p->ranges[end].first <= last + 1; end++) {
		first = min(first, p->ranges[end].first);
		last = max(last, p->ranges[end].last);
	}
	if (begin == end && p->count == POLICY_PORT_RANGES)
		return;
	memmove(p->ranges + begin + 1, p->ranges + end, (p->count - end) * sizeof(*p->ranges));
	p->count = p->count + 1 - (end - begin);
	p->ranges[begin] = (struct policy_port_range){ first, last };
}

static bool is_tcp(const struct value *port)
{
	const struct value *protocol = value_get(port, "protocol");

	return !value_is(protocol, "UDP") && !value_is(protocol, "SCTP");
}

static void add_numbers(struct policy_ports *p, int64_t first, int64_t last)
{
	if (first > 0 && max(first, last) <= UINT16_MAX)
		policy_ports_add(p, (uint16_t)first, (uint16_t)max(first, last));
}

static void add_name(struct policy_ports *p, struct bytes name, const struct value *named)
{
	VALUE_FOR(port, named)
		if (is_tcp(port) && bytes_eq(value_get_bytes(port, "name"), name))
			add_numbers(p, value_integer(value_get(port, "containerPort")), 0);
}

void policy_ports_add_rule(struct policy_ports *p, const struct value *ports,
			   const struct value *named)
{
	if (value_count(ports) == 0)
		*p = policy_ports_all();
	VALUE_FOR(item, ports) {
		const struct value *port = value_get(item, "port");

		if (!is_tcp(item))
			continue;
		if (port == NULL)
			*p = policy_ports_all();
		else if (port->type == VALUE_INT)
			add_numbers(p, port->integer, value_integer(value_get(item, "endPort")));
		else
			add_name(p, value_bytes(port), named);
	}
}

struct policy_ports policy_ports_all(void)
{
	return (struct policy_ports){ 1, { { 1, UINT16_MAX } } };
}

struct policy_ports policy_ports_intersect(const struct policy_ports *a,
					   const struct policy_ports *b)
{
	struct policy_ports both = { 0 };

	for (size_t i = 0, k = 0; i < a->count && k < b->count;) {
		const struct policy_port_range x = a->ranges[i], y = b->ranges[k];

		if (max(x.first, y.first) <= min(x.last, y.last))
			policy_ports_add(&both, max(x.first, y.first), min(x.last, y.last));
		i += x.last <= y.last;
		k += y.last <= x.last;
	}
	return both;
}

bool policy_ports_has(const struct policy_ports *p, uint16_t port)
{
	for (size_t i = 0; i < p->count; i++)
		if (port >= p->ranges[i].first && port <= p->ranges[i].last)
			return true;
	return false;
}

bool policy_ports_equal(const struct policy_ports *a, const struct policy_ports *b)
{
	return a->count == b->count &&
	       memcmp(a->ranges, b->ranges, a->count * sizeof(*a->ranges)) == 0;
}

void policy_ports_write(const struct policy_ports *p, struct buf *out)
{
	if (p->count == 0)
		buf_add_byte(out, '-');
	for (size_t i = 0; i < p->count; i++)
		buf_printf(out, "%s%u-%u", i == 0 ? "" : ",", p->ranges[i].first,
			   p->ranges[i].last);
}
