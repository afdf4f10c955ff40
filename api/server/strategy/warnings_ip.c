/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Step: warnings about addresses in a form that Kubernetes accepts but discourages (apimachinery:
 * GetWarningsForIP, GetWarningsForCIDR). Validation has already rejected forms that are no longer
 * accepted, except in fields that it does not check.
 */
#include "api/machinery/go_print.h"
#include "api/server/strategy/warnings.h"
#include "base/ip.h"

void warn_of_ip(struct api_request *r, const struct field_path *p, struct bytes text)
{
	struct ip ip;
	const char *canonical;

	if (!ip_parse_sloppy(text, &ip))
		return;
	canonical = arena_ip_text(r->a, &ip);
	if (ip_ambiguities(text) != 0)
		warn_at(r, p,
			"non-standard IP address %s will be considered invalid in a future "
			"Kubernetes release: use \"%s\"",
			go_quoted(r->a, text), canonical);
	else if (ip_is_v6(&ip) && !bytes_eq_str(text, canonical))
		warn_at(r, p, "IPv6 address %s should be in RFC 5952 canonical format (\"%s\")",
			go_quoted(r->a, text), canonical);
}

void warn_of_cidr(struct api_request *r, const struct field_path *p, struct bytes text)
{
	struct cidr c;
	const char *canonical;

	if (!cidr_parse_sloppy(text, &c) || !ip_is_v6(&c.ip) ||
	    (ip_ambiguities(text) & IP_MAPPED) != 0)
		return;
	canonical = arena_cidr_text(r->a, &c);
	if (!bytes_eq_str(text, canonical))
		warn_at(r, p, "IPv6 CIDR value %s should be in RFC 5952 canonical format (\"%s\")",
			go_quoted(r->a, text), canonical);
}

static void warn_of_cidrs(struct api_request *r, const struct field_path *p,
			  const struct value *list)
{
	for (EACH(i, list))
		warn_of_cidr(r, AT(p, i), value_bytes(value_at(list, i)));
}

void warn_node(struct api_request *r)
{
	if (!value_empty(value_path(&r->object, "spec.externalID")))
		warn_at(r, ROOT("spec.externalID"),
			"this field is deprecated, and is unused by Kubernetes");
	warn_of_cidrs(r, ROOT("spec.podCIDRs"), value_path(&r->object, "spec.podCIDRs"));
}

void warn_endpoints(struct api_request *r)
{
	static const char *const lists[] = { "addresses", "notReadyAddresses" };
	const struct value *subsets = value_get(&r->object, "subsets");

	for (EACH(i, subsets)) {
		for (size_t l = 0; l < ARRAY_SIZE(lists); l++) {
			const struct value *list = value_get(value_at(subsets, i), lists[l]);

			for (EACH(j, list))
				warn_of_ip(r, IN(AT(IN(AT(ROOT("subsets"), i), lists[l]), j), "ip"),
					   value_bytes(value_get(value_at(list, j), "ip")));
		}
	}
}

void warn_network_policy(struct api_request *r)
{
	static const char *const directions[][2] = { { "ingress", "from" }, { "egress", "to" } };

	for (size_t d = 0; d < ARRAY_SIZE(directions); d++) {
		const struct value *rules =
			value_get(value_get(&r->object, "spec"), directions[d][0]);

		for (EACH(i, rules)) {
			const struct value *peers = value_get(value_at(rules, i), directions[d][1]);

			for (EACH(j, peers)) {
				const struct value *block =
					value_get(value_at(peers, j), "ipBlock");
				const struct field_path *p =
					IN(AT(IN(AT(IN(ROOT("spec"), directions[d][0]), i),
						 directions[d][1]),
					      j),
					   "ipBlock");

				warn_of_cidr(r, IN(p, "cidr"),
					     value_bytes(value_get(block, "cidr")));
				warn_of_cidrs(r, IN(p, "except"), value_get(block, "except"));
			}
		}
	}
}
