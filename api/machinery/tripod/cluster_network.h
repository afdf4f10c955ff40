/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Address ranges, node ports and domain of the cluster. They are the same in the whole cluster and do not
 * change while a process runs, so every module reads them here.
 */
#ifndef API_MACHINERY_TRIPOD_CLUSTER_NETWORK_H
#define API_MACHINERY_TRIPOD_CLUSTER_NETWORK_H

#include "base/err.h"
#include "base/ip.h"
#include "base/mem.h"

struct ip_range {
	struct cidr net;  /* Host bits are clear. */
	const char *text; /* "10.96.0.0/16" */
};

/* One range, or one of each IP family. The first is that of objects that request no family. */
struct ip_ranges {
	struct ip_range items[2];
	size_t count;
	const char *text; /* "10.96.0.0/16,fd00:10:96::/112" */
};

struct cluster_network {
	struct ip_ranges services; /* The first address is that of the Service `kubernetes`. */
	struct ip_ranges pods;
	/* Each node gets a range of this prefix length for its pods. */
	unsigned node_bits, node_bits_v6;
	unsigned node_port_min, node_port_max;
	const char *domain;
};

/* For clusters with IPv6. */
#define CLUSTER_SERVICES_V6 "fd00:10:96::/112"
#define CLUSTER_PODS_V6     "fd00:10:244::/48"

/* Defaults of kubeadm. Only changed at start, before other threads run. */
extern struct cluster_network cluster_network;

/* Parses "10.96.0.0/16"; the text is in the arena. BAD_REQUEST: another syntax, or bits in the host part. */
struct err *ip_range_parse(struct arena *a, struct bytes text, struct ip_range *ret) MUST_CHECK;
/* Parses "10.96.0.0/16" or "10.96.0.0/16,fd00:10:96::/112"; the text is in the arena. BAD_REQUEST: another
 * syntax, two ranges of one family, or bits in the host part. */
struct err *ip_ranges_parse(struct arena *a, const char *text, struct ip_ranges *ret) MUST_CHECK;
/* Parses "30000-32767". */
struct err *node_ports_parse(const char *text, unsigned *ret_min, unsigned *ret_max) MUST_CHECK;
/* Checks that the ranges are large enough and do not overlap. BAD_REQUEST: the reason names the keys of the
 * configuration. */
struct err *cluster_network_check(const struct cluster_network *n) MUST_CHECK;
/* One line that is equal if and only if the settings are. */
const char *cluster_network_text(struct arena *a, const struct cluster_network *n);
/* The prefix length of a node's part of this pod range. */
unsigned cluster_network_node_bits(const struct cluster_network *n, const struct ip_range *pods);

static inline bool ip_range_is_v6(const struct ip_range *r)
{
	return ip_is_v6(&r->net.ip);
}

/* The range of this family; NULL = none. */
const struct ip_range *ip_ranges_find(const struct ip_ranges *r, bool v6);

/*
 * Networks with `bits` in a range are numbered from 0; with the length of an address these are its addresses.
 * At most 64 bits may lie between both prefixes.
 */
void ip_range_at(const struct ip_range *r, unsigned bits, uint64_t n, struct ip *ret);
uint64_t ip_range_number(const struct ip_range *r, unsigned bits, const struct ip *ip);
/* The n-th address of a range: "10.96.0.10". */
const char *ip_range_address(struct arena *a, const struct ip_range *r, uint64_t n);

#endif
