/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Answers DNS queries for names of the cluster, and decides which queries to forward. Pure.
 *
 * Names follow the "Kubernetes DNS-Based Service Discovery" specification, version 1.1.0
 * (github.com/kubernetes/dns/blob/master/docs/specification.md). What it leaves open is done as in
 * CoreDNS' kubernetes plugin: TTL 5, `pods insecure`, other reverse lookups are forwarded.
 */
#ifndef EDGE_DNS_DNS_H
#define EDGE_DNS_DNS_H

#include "edge/dns/dns_nodes.h"
#include "edge/services/services.h"
#include "api/machinery/tripod/dns_settings.h"

#define DNS_HEADER_BYTES 12
#define DNS_TTL          5
#define DNS_NAME_MAX     256
#define DNS_RECORDS_MAX  4000 /* Addresses in one answer that fit into a message. */
#define DNS_UDP_PAYLOAD  1232 /* Announced by EDNS, as DNS Flag Day 2020 recommends. */

struct dns_config {
	const struct services *services;
	const char *domain; /* "cluster.local": lower case, without the final dot. */
	struct ip server;   /* This server's address, for ns.dns.<domain>. len 0: unknown. */
	const struct dns_settings *settings; /* NULL = none. */
	const struct dns_nodes *nodes;       /* NULL = none. */
	bool upstream_has_failed; /* For this query. Only then is the name of a node answered. */
	struct bytes client_namespace; /* Of this query; empty = unknown. */
};

/* IANA's DNS parameters. */
enum dns_type {
	DNS_A = 1,
	DNS_NS = 2,
	DNS_CNAME = 5,
	DNS_SOA = 6,
	DNS_PTR = 12,
	DNS_TXT = 16,
	DNS_AAAA = 28,
	DNS_SRV = 33,
	DNS_ANY = 255,
};
enum dns_rcode {
	DNS_NOERROR = 0,
	DNS_FORMERR = 1,
	DNS_SERVFAIL = 2,
	DNS_NXDOMAIN = 3,
	DNS_NOTIMP = 4,
	DNS_REFUSED = 5,
	DNS_BADVERS = 16,
};

struct dns_record {
	enum dns_type type;
	const char *owner; /* NULL: the queried name. */
	struct ip address; /* A, AAAA */
	uint16_t priority, weight, port;
	/* Target of SRV, CNAME, PTR and NS without the final dot, or the text of TXT. */
	const char *target;
};
/* The result of a lookup. */
struct dns_result {
	/* Not a name of the cluster: forward the query. With a CNAME in `answers`, query upstream
	 * for its target and append the answers. */
	bool elsewhere;
	const char *rewritten; /* Resolved in place of the queried name; NULL = none. */
	bool own_entry;        /* Of `hosts` or a node, which belong to no zone. */
	bool names_node;       /* With `elsewhere`: see dns_fall_back. */
	enum dns_rcode rcode;
	struct dns_record *answers, *additional; /* In the arena. */
	size_t answer_count, additional_count;
};
/* name: lower-case labels joined by dots, without the final dot. rotate: any number; it selects
 * the first of several equal records, for load balancing. */
void dns_resolve(const struct dns_config *config, const char *name, enum dns_type type,
		 uint32_t rotate, struct arena *a, struct dns_result *ret);

enum dns_outcome {
	DNS_ANSWERED, /* Send `out` to the client. */
	DNS_FORWARD,  /* Send `upstream_query` to an upstream server. */
	/* Not a query. It gets no answer, so that two servers cannot keep answering each other. */
	DNS_IGNORED,
};
struct dns_reply {
	enum dns_outcome outcome;
	struct buf out;
	/* The query for the upstream server. The sender sets its first two bytes, the id. */
	struct buf upstream_query;
	/* The upstream answer completes a CNAME and must be passed to dns_continue. NULL: it does not. */
	const char *cname; /* In the arena. */
	bool rewritten;    /* It is for another name, and must be passed to dns_continue too. */
	bool names_node;   /* It must be passed to dns_fall_back first. */
	const struct dns_servers *servers; /* Of the settings; NULL: those of the node. */
};
/* Appends to the buffers of `reply`. Accepts arbitrary bytes. tcp: the answer may have the
 * maximum size of a message. */
void dns_answer(const struct dns_config *config, struct bytes query, bool tcp, uint32_t rotate,
		struct arena *a, struct dns_reply *reply);
/*
 * Answers with the addresses of a node, if the upstream answer is an error or missing. Otherwise it returns
 * false and appends nothing.
 */
bool dns_fall_back(const struct dns_config *config, struct bytes query, struct bytes upstream,
		   bool tcp, struct buf *out);
/* Builds the answer to `query` from the upstream answer to reply.upstream_query. Without a `cname`, the records of that question get the name in `query`. */
void dns_continue(struct bytes query, const char *cname, struct bytes upstream, bool tcp,
		  struct buf *out);
/* Passes on an upstream answer to the question of `query`, with the client's id and letter case,
 * truncated to what the client can take. */
void dns_pass_on(struct bytes query, struct bytes upstream, bool tcp, struct buf *out);
/* Answers a valid query with an error such as SERVFAIL. */
void dns_fail(struct bytes query, enum dns_rcode rcode, struct buf *out);
/* Length of the only question: uncompressed name, type and class. 0 if there is none. */
size_t dns_question_len(struct bytes message);
/* True if `answer` has the id and question of `query`. */
bool dns_is_answer(struct bytes query, struct bytes answer);

#endif
