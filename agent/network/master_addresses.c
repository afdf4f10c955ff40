/* SPDX-License-Identifier: Apache-2.0 */
/* step: see master_addresses.h. */
#include "agent/network/master_addresses.h"

void master_addresses_init(struct master_addresses *m, const struct address *configured,
			   size_t count)
{
	*m = (struct master_addresses){ .configured =
						mem_alloc((count + 1) * sizeof(struct cidr)) };
	for (size_t i = 0; i < count; i++) {
		struct bytes host, port;
		struct ip ip;

		if (address_split(configured[i].text, &host, &port) && ip_parse(host, &ip))
			m->configured[m->configured_count++] = cidr_of_ip(&ip);
	}
}

void master_addresses_deinit(struct master_addresses *m)
{
	free(m->configured);
}

bool master_addresses_set_virtual(struct master_addresses *m, const char *ip, const char *other)
{
	const char *const texts[] = { ip, other };
	struct ip ips[ARRAY_SIZE(m->virtual_ips)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(ips); i++)
		(void)ip_parse(BYTES_STR(texts[i]), &ips[i]);
	if (memcmp(ips, m->virtual_ips, sizeof(ips)) == 0)
		return false;
	memcpy(m->virtual_ips, ips, sizeof(ips));
	return true;
}

size_t master_addresses_list(const struct master_addresses *m, const struct services *services,
			     struct cidr *out)
{
	const struct service *row =
		map_get(&services->services, BYTES_STR("default/" MASTERS_SLICE));
	size_t count = m->configured_count;

	if (out != NULL && count > 0)
		memcpy(out, m->configured, count * sizeof(*out));
	for (size_t i = 0; i < ARRAY_SIZE(m->virtual_ips); i++) {
		if (m->virtual_ips[i].len == 0)
			continue;
		if (out != NULL)
			out[count] = cidr_of_ip(&m->virtual_ips[i]);
		count++;
	}
	if (row == NULL)
		return count;
	LIST_FOR(link, &row->slices) {
		const struct slice *slice = container_of(link, struct slice, link);

		for (size_t i = 0; i < slice->endpoint_count; i++, count++)
			if (out != NULL)
				out[count] = cidr_of_ip(&slice->endpoints[i].address);
	}
	return count;
}
