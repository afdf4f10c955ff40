/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: encodes and decodes DNS messages. The only file that uses libldns.
 *
 * An invalid query gets FORMERR if its header is complete and marks a query, otherwise no answer.
 * An answer that is too large is truncated with the TC bit set: clients repeat the query by TCP
 * (RFC 2181, 9) or use the records they got, as musl did until 1.2.4. Queries with EDNS get answers
 * with EDNS (RFC 6891).
 */
#include <ctype.h>
#include <ldns/ldns.h>
#include <stdio.h>

#include "edge/dns/dns.h"

#define RECORD_BYTES 16 /* Minimum size of a record: compressed name, ten bytes, IPv4 address. */
#define UDP_MIN      512
#define SOA_REFRESH  7200
#define SOA_RETRY    1800
#define SOA_EXPIRE   86400

static ldns_rr *make_rr(const ldns_rdf *owner, ldns_rr_type type, uint32_t ttl)
{
	ldns_rr *rr = ldns_rr_new();

	ldns_rr_set_owner(rr, ldns_rdf_clone(owner));
	ldns_rr_set_type(rr, type);
	ldns_rr_set_class(rr, LDNS_RR_CLASS_IN);
	ldns_rr_set_ttl(rr, ttl);
	return rr;
}

static ldns_rdf *get_u16(ldns_rdf_type type, uint32_t value)
{
	return type == LDNS_RDF_TYPE_INT16 ? ldns_native2rdf_int16(type, (uint16_t)value)
					   : ldns_native2rdf_int32(type, value);
}

static ldns_rdf *text_rdf(const char *text)
{
	uint8_t data[256];
	size_t len = min(strlen(text), sizeof(data) - 1);

	data[0] = (uint8_t)len;
	memcpy(data + 1, text, len);
	return ldns_rdf_new_frm_data(LDNS_RDF_TYPE_STR, len + 1, data);
}

/* Names come from API objects. A record with an invalid domain name is omitted. */
static bool push_name(ldns_rr *rr, const char *name)
{
	ldns_rdf *rdf = NULL;

	if (ldns_str2rdf_dname(&rdf, name) != LDNS_STATUS_OK)
		return false;
	ldns_rr_push_rdf(rr, rdf);
	return true;
}

static ldns_rr *make_soa(const char *domain)
{
	char name[DNS_NAME_MAX + 16];
	ldns_rdf *owner = NULL;
	ldns_rr *rr;

	if (ldns_str2rdf_dname(&owner, domain) != LDNS_STATUS_OK)
		return NULL;
	rr = make_rr(owner, LDNS_RR_TYPE_SOA, DNS_TTL);
	ldns_rdf_deep_free(owner);
	snprintf(name, sizeof(name), "ns.dns.%s", domain);
	push_name(rr, name);
	snprintf(name, sizeof(name), "hostmaster.%s", domain);
	push_name(rr, name);
	/* Zone transfers are not supported, so the serial has no meaning. */
	ldns_rr_push_rdf(rr, get_u16(LDNS_RDF_TYPE_INT32, 1));
	ldns_rr_push_rdf(rr, get_u16(LDNS_RDF_TYPE_PERIOD, SOA_REFRESH));
	ldns_rr_push_rdf(rr, get_u16(LDNS_RDF_TYPE_PERIOD, SOA_RETRY));
	ldns_rr_push_rdf(rr, get_u16(LDNS_RDF_TYPE_PERIOD, SOA_EXPIRE));
	ldns_rr_push_rdf(rr, get_u16(LDNS_RDF_TYPE_PERIOD, DNS_TTL));
	return rr;
}

static ldns_rr *make_record(const struct dns_record *r, const ldns_rdf *qname, const char *domain)
{
	ldns_rdf *owner = NULL;
	ldns_rr *rr;
	bool good = true;

	if (r->type == DNS_SOA)
		return make_soa(domain);
	if (r->owner != NULL && ldns_str2rdf_dname(&owner, r->owner) != LDNS_STATUS_OK)
		return NULL;
	rr = make_rr(owner == NULL ? qname : owner, (ldns_rr_type)r->type, DNS_TTL);
	ldns_rdf_deep_free(owner);
	switch (r->type) {
	case DNS_A:
		ldns_rr_push_rdf(rr, ldns_rdf_new_frm_data(LDNS_RDF_TYPE_A, 4, r->address.bytes));
		break;
	case DNS_AAAA:
		ldns_rr_push_rdf(rr,
				 ldns_rdf_new_frm_data(LDNS_RDF_TYPE_AAAA, 16, r->address.bytes));
		break;
	case DNS_SRV:
		ldns_rr_push_rdf(rr, get_u16(LDNS_RDF_TYPE_INT16, r->priority));
		ldns_rr_push_rdf(rr, get_u16(LDNS_RDF_TYPE_INT16, r->weight));
		ldns_rr_push_rdf(rr, get_u16(LDNS_RDF_TYPE_INT16, r->port));
		good = push_name(rr, r->target);
		break;
	case DNS_TXT:
		ldns_rr_push_rdf(rr, text_rdf(r->target));
		break;
	default:
		good = push_name(rr, r->target);
		break;
	}
	if (good)
		return rr;
	ldns_rr_free(rr);
	return NULL;
}

/* The name as lower-case text. Labels with a dot or NUL cannot be names of the cluster and are
 * written so that they match nothing. */
static bool name_text(const ldns_rdf *name, char text[DNS_NAME_MAX])
{
	const uint8_t *wire = ldns_rdf_data(name);
	size_t len = ldns_rdf_size(name), at = 0, n = 0;

	while (at < len && wire[at] != 0) {
		size_t label = wire[at++];

		if (label > 63 || at + label > len || n + label + 2 > DNS_NAME_MAX)
			return false;
		if (n > 0)
			text[n++] = '.';
		for (size_t i = 0; i < label; i++, at++)
			text[n++] =
				wire[at] == '.' || wire[at] == 0 ? '\x01' : (char)tolower(wire[at]);
	}
	text[n] = '\0';
	return true;
}

/* Creates a response with the question and EDNS data of the query. */
static ldns_pkt *begin_response(const ldns_pkt *query, enum dns_rcode rcode)
{
	ldns_pkt *p = ldns_pkt_new();

	ldns_pkt_set_id(p, ldns_pkt_id(query));
	ldns_pkt_set_qr(p, true);
	ldns_pkt_set_opcode(p, ldns_pkt_get_opcode(query));
	ldns_pkt_set_rd(p, ldns_pkt_rd(query));
	ldns_pkt_set_cd(p, ldns_pkt_cd(query));
	ldns_pkt_set_ra(p, true);
	ldns_pkt_set_rcode(p, (uint8_t)(rcode & 15));
	if (ldns_pkt_qdcount(query) == 1)
		ldns_pkt_push_rr(p, LDNS_SECTION_QUESTION,
				 ldns_rr_clone(ldns_rr_list_rr(ldns_pkt_question(query), 0)));
	if (ldns_pkt_edns(query)) {
		ldns_pkt_set_edns_udp_size(p, DNS_UDP_PAYLOAD);
		ldns_pkt_set_edns_do(p, ldns_pkt_edns_do(query)); /* RFC 3225, 3 */
		ldns_pkt_set_edns_extended_rcode(p, (uint8_t)(rcode >> 4));
	}
	return p;
}

static size_t size_limit(const ldns_pkt *query, bool tcp)
{
	if (tcp)
		return UINT16_MAX;
	if (!ldns_pkt_edns(query))
		return UDP_MIN;
	return min(max((size_t)ldns_pkt_edns_udp_size(query), UDP_MIN), DNS_UDP_PAYLOAD);
}

/* Drops the authority or the additional section. */
static void drop_section(ldns_pkt *p, ldns_pkt_section section)
{
	ldns_rr_list *empty = ldns_rr_list_new();

	if (section == LDNS_SECTION_AUTHORITY) {
		ldns_rr_list_deep_free(ldns_pkt_authority(p));
		ldns_pkt_set_authority(p, empty);
	} else {
		ldns_rr_list_deep_free(ldns_pkt_additional(p));
		ldns_pkt_set_additional(p, empty);
	}
	ldns_pkt_set_section_count(p, section, 0);
}

/* Removes the least important records. Returns false if nothing is left to remove. */
static bool drop_some_records(ldns_pkt *p, size_t len, size_t limit)
{
	size_t answers = ldns_pkt_ancount(p), keep = len > limit ? answers * limit / len : 0;

	if (ldns_pkt_arcount(p) > 0) {
		drop_section(p, LDNS_SECTION_ADDITIONAL);
		return true;
	}
	ldns_pkt_set_tc(p, true);
	if (ldns_pkt_nscount(p) > 0) {
		drop_section(p, LDNS_SECTION_AUTHORITY);
		return true;
	}
	if (answers == 0)
		return false;
	keep = min(keep, answers - 1);
	for (; answers > keep; answers--)
		ldns_rr_free(ldns_rr_list_pop_rr(ldns_pkt_answer(p)));
	ldns_pkt_set_ancount(p, (uint16_t)keep);
	return true;
}

/* Appends the message, reducing it until it fits. Takes ownership of p. */
static void write_packet(ldns_pkt *p, size_t limit, struct buf *out)
{
	bool fits;

	do {
		uint8_t *wire = NULL;
		size_t len = 0;

		fits = ldns_pkt2wire(&wire, p, &len) == LDNS_STATUS_OK && len <= limit;
		if (fits)
			buf_add(out, wire, len);
		free(wire);
		if (!fits && !drop_some_records(p, len, limit))
			break;
	} while (!fits);
	ldns_pkt_free(p);
}

static void push_records(ldns_pkt *p, ldns_pkt_section section, const struct dns_record *list,
			 size_t count, const ldns_rdf *qname, const char *domain)
{
	for (size_t i = 0; i < count; i++) {
		ldns_rr *rr = make_record(&list[i], qname, domain);

		if (rr != NULL)
			ldns_pkt_push_rr(p, section, rr);
	}
}

static void write_result(const struct dns_config *config, const ldns_pkt *query,
			 const struct dns_result *r, bool tcp, struct buf *out)
{
	const ldns_rdf *qname = ldns_rr_owner(ldns_rr_list_rr(ldns_pkt_question(query), 0));
	ldns_pkt *p = begin_response(query, r->rcode);
	/* One more than fits, so that write_packet sets the TC bit. */
	size_t limit = size_limit(query, tcp), max = limit / RECORD_BYTES + 1;
	bool empty = !r->own_entry;
	ldns_rr *soa;

	ldns_pkt_set_aa(p, true);
	push_records(p, LDNS_SECTION_ANSWER, r->answers, min(r->answer_count, max), qname,
		     config->domain);
	push_records(p, LDNS_SECTION_ADDITIONAL, r->additional, min(r->additional_count, max),
		     qname, config->domain);
	for (size_t i = 0; i < r->answer_count; i++)
		empty &= r->answers[i].type == DNS_CNAME;
	/* RFC 2308: the SOA determines how long a negative answer may be cached. */
	soa = empty && r->rcode != DNS_SERVFAIL ? make_soa(config->domain) : NULL;
	if (soa != NULL && (r->answer_count == 0 || r->rcode == DNS_NXDOMAIN))
		ldns_pkt_push_rr(p, LDNS_SECTION_AUTHORITY, soa);
	else
		ldns_rr_free(soa);
	write_packet(p, limit, out);
}

/* Writes the upstream query for another name with the same type. */
static bool write_upstream_query(const ldns_pkt *query, const char *name, struct buf *out)
{
	const ldns_rr *question = ldns_rr_list_rr(ldns_pkt_question(query), 0);
	ldns_rdf *owner = NULL;
	ldns_pkt *p;

	if (ldns_str2rdf_dname(&owner, name) != LDNS_STATUS_OK)
		return false;
	p = ldns_pkt_query_new(owner, ldns_rr_get_type(question), LDNS_RR_CLASS_IN, LDNS_RD);
	if (p == NULL) {
		ldns_rdf_deep_free(owner);
		return false;
	}
	ldns_pkt_set_edns_udp_size(p, DNS_UDP_PAYLOAD);
	write_packet(p, UINT16_MAX, out);
	return out->len > 0;
}

static void answer_error(const ldns_pkt *query, enum dns_rcode rcode, struct dns_reply *reply)
{
	write_packet(begin_response(query, rcode), UDP_MIN, &reply->out);
}

static void answer_question(const struct dns_config *config, const ldns_pkt *query,
			    struct bytes wire, bool tcp, uint32_t rotate, struct arena *a,
			    struct dns_reply *reply)
{
	const ldns_rr *question = ldns_rr_list_rr(ldns_pkt_question(query), 0);
	enum dns_type type = (enum dns_type)ldns_rr_get_type(question);
	char name[DNS_NAME_MAX];
	const char *other;
	struct dns_result r;

	/* Zone transfers and metatypes 249 to 254, which are not record types. */
	if (ldns_rr_get_class(question) != LDNS_RR_CLASS_IN ||
	    ((int)type >= 249 && (int)type <= 254)) {
		answer_error(query, DNS_REFUSED, reply);
		return;
	}
	if (!name_text(ldns_rr_owner(question), name)) {
		answer_error(query, DNS_FORMERR, reply);
		return;
	}
	dns_resolve(config, name, type, rotate, a, &r);
	if (!r.elsewhere) {
		write_result(config, query, &r, tcp, &reply->out);
		return;
	}
	reply->outcome = DNS_FORWARD;
	reply->cname = r.answer_count > 0 ? r.answers[r.answer_count - 1].target : NULL;
	reply->names_node = r.names_node;
	reply->rewritten = r.rewritten != NULL;
	other = reply->cname != NULL ? reply->cname : r.rewritten;
	reply->servers = dns_settings_find_servers(config->settings, other != NULL ? other : name);
	if (other == NULL) {
		buf_add(&reply->upstream_query, wire.data, wire.len);
		return;
	}
	if (!write_upstream_query(query, other, &reply->upstream_query)) {
		reply->outcome = DNS_ANSWERED;
		answer_error(query, DNS_SERVFAIL, reply);
	}
}

/* Handles an undecodable message: a query with a complete header gets FORMERR. */
static void answer_invalid_message(struct bytes query, struct dns_reply *reply)
{
	uint8_t header[DNS_HEADER_BYTES] = { 0 };

	if (query.len < DNS_HEADER_BYTES || (query.data[2] & 0x80) != 0) {
		reply->outcome = DNS_IGNORED;
		return;
	}
	memcpy(header, query.data, 2);
	header[2] = (uint8_t)(0x80 | (query.data[2] & 0x79)); /* Sets QR; keeps opcode and RD. */
	header[3] = DNS_FORMERR;
	buf_add(&reply->out, header, sizeof(header));
}

void dns_answer(const struct dns_config *config, struct bytes query, bool tcp, uint32_t rotate,
		struct arena *a, struct dns_reply *reply)
{
	ldns_pkt *p = NULL;

	reply->outcome = DNS_ANSWERED;
	reply->cname = NULL;
	if (query.len < DNS_HEADER_BYTES ||
	    ldns_wire2pkt(&p, query.data, query.len) != LDNS_STATUS_OK) {
		answer_invalid_message(query, reply);
		return;
	}
	if (ldns_pkt_qr(p))
		reply->outcome = DNS_IGNORED;
	else if (ldns_pkt_get_opcode(p) != LDNS_PACKET_QUERY)
		answer_error(p, DNS_NOTIMP, reply);
	else if (ldns_pkt_qdcount(p) != 1)
		answer_error(p, DNS_FORMERR, reply);
	else if (ldns_pkt_edns(p) && ldns_pkt_edns_version(p) != 0)
		answer_error(p, DNS_BADVERS, reply);
	else
		answer_question(config, p, query, tcp, rotate, a, reply);
	ldns_pkt_free(p);
}

bool dns_fall_back(const struct dns_config *config, struct bytes query, struct bytes upstream,
		   bool tcp, struct buf *out)
{
	struct dns_config again = *config;
	struct dns_reply reply = { 0 };
	scoped_arena a = { 0 };

	/* Not only NXDOMAIN: some resolvers refuse a single label, or fail. */
	if (upstream.len >= DNS_HEADER_BYTES && LDNS_RCODE_WIRE(upstream.data) == DNS_NOERROR)
		return false;
	again.upstream_has_failed = true;
	dns_answer(&again, query, tcp, 0, &a, &reply);
	buf_add(out, reply.out.data, reply.out.len);
	buf_deinit(&reply.out);
	buf_deinit(&reply.upstream_query);
	return reply.outcome == DNS_ANSWERED;
}

/* Resolvers drop records whose name they have not asked for. */
static void rename_answers(const ldns_pkt *upstream, const ldns_rdf *name)
{
	const ldns_rr *question = ldns_rr_list_rr(ldns_pkt_question(upstream), 0);

	for (size_t i = 0; question != NULL && i < ldns_pkt_ancount(upstream); i++) {
		ldns_rr *rr = ldns_rr_list_rr(ldns_pkt_answer(upstream), i);

		if (ldns_dname_compare(ldns_rr_owner(rr), ldns_rr_owner(question)) != 0)
			continue;
		ldns_rdf_deep_free(ldns_rr_owner(rr));
		ldns_rr_set_owner(rr, ldns_rdf_clone(name));
	}
}

void dns_continue(struct bytes query, const char *cname, struct bytes upstream, bool tcp,
		  struct buf *out)
{
	struct dns_record alias = { .type = DNS_CNAME, .target = cname };
	ldns_pkt *q = NULL, *u = NULL, *p;
	const ldns_rdf *qname;

	if (ldns_wire2pkt(&q, query.data, query.len) != LDNS_STATUS_OK ||
	    ldns_pkt_qdcount(q) != 1) {
		ldns_pkt_free(q);
		return;
	}
	if (ldns_wire2pkt(&u, upstream.data, upstream.len) != LDNS_STATUS_OK) {
		ldns_pkt_free(q);
		dns_fail(query, DNS_SERVFAIL, out);
		return;
	}
	p = begin_response(q, (enum dns_rcode)ldns_pkt_get_rcode(u));
	ldns_pkt_set_tc(p, ldns_pkt_tc(u));
	qname = ldns_rr_owner(ldns_rr_list_rr(ldns_pkt_question(q), 0));
	if (cname != NULL)
		push_records(p, LDNS_SECTION_ANSWER, &alias, 1, qname, "");
	else
		rename_answers(u, qname);
	for (size_t i = 0; i < ldns_pkt_ancount(u); i++)
		ldns_pkt_push_rr(p, LDNS_SECTION_ANSWER,
				 ldns_rr_clone(ldns_rr_list_rr(ldns_pkt_answer(u), i)));
	/* RFC 2308: without the SOA, clients cannot cache that the target has no such record. */
	for (size_t i = 0; i < ldns_pkt_nscount(u); i++)
		if (ldns_rr_get_type(ldns_rr_list_rr(ldns_pkt_authority(u), i)) == LDNS_RR_TYPE_SOA)
			ldns_pkt_push_rr(p, LDNS_SECTION_AUTHORITY,
					 ldns_rr_clone(ldns_rr_list_rr(ldns_pkt_authority(u), i)));
	write_packet(p, size_limit(q, tcp), out);
	ldns_pkt_free(q);
	ldns_pkt_free(u);
}

/* The size that the client has announced, which may be above that of this server's own answers. */
static size_t announced_size(struct bytes query)
{
	ldns_pkt *q = NULL;
	size_t size = UDP_MIN;

	if (ldns_wire2pkt(&q, query.data, query.len) == LDNS_STATUS_OK && ldns_pkt_edns(q))
		size = max(size, (size_t)ldns_pkt_edns_udp_size(q));
	ldns_pkt_free(q);
	return size;
}

void dns_pass_on(struct bytes query, struct bytes upstream, bool tcp, struct buf *out)
{
	const size_t limit = tcp || upstream.len <= UDP_MIN ? upstream.len : announced_size(query);
	const size_t question = dns_question_len(query);
	ldns_pkt *u = NULL;
	bool is_valid;

	ASSERT(out->len == 0);
	buf_add(out, upstream.data, upstream.len);
	memcpy(out->data, query.data, 2); /* The id. */
	/* Some resolvers choose the case of letters at random, and expect it back. */
	if (question == dns_question_len(upstream))
		memcpy(out->data + DNS_HEADER_BYTES, query.data + DNS_HEADER_BYTES, question);
	if (out->len <= limit)
		return;
	is_valid = ldns_wire2pkt(&u, out->data, out->len) == LDNS_STATUS_OK;
	buf_reset(out);
	if (is_valid)
		write_packet(u, limit, out);
	if (out->len == 0)
		dns_fail(query, DNS_SERVFAIL, out);
}

void dns_fail(struct bytes query, enum dns_rcode rcode, struct buf *out)
{
	ldns_pkt *p = NULL;

	if (ldns_wire2pkt(&p, query.data, query.len) == LDNS_STATUS_OK)
		write_packet(begin_response(p, rcode), UDP_MIN, out);
	ldns_pkt_free(p);
}

size_t dns_question_len(struct bytes m)
{
	size_t at = DNS_HEADER_BYTES;

	if (m.len < DNS_HEADER_BYTES || m.data[4] != 0 || m.data[5] != 1)
		return 0;
	while (at < m.len && m.data[at] != 0) {
		if (m.data[at] > 63)
			return 0;
		at += m.data[at] + 1u;
	}
	return at + 5 <= m.len ? at + 5 - DNS_HEADER_BYTES : 0;
}

bool dns_is_answer(struct bytes query, struct bytes answer)
{
	size_t len = dns_question_len(query);

	if (len == 0 || len != dns_question_len(answer) || (answer.data[2] & 0x80) == 0 ||
	    memcmp(query.data, answer.data, 2) != 0)
		return false;
	/* The server may change the case of letters. */
	for (size_t i = DNS_HEADER_BYTES; i < DNS_HEADER_BYTES + len; i++)
		if (tolower(query.data[i]) != tolower(answer.data[i]))
			return false;
	return true;
}
