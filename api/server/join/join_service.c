/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: tripod.v1.Join.
 *
 *   Authority  anyone
 *   Admit      a bootstrap token: for masters one of JOIN_GROUP_MASTER, which is as powerful as an
 *              administrator's certificate, since a master has the keys of the CAs. A witness
 *              also takes one of JOIN_GROUP_WITNESS, and gets only a certificate for the peer link
 *   Renew      a node, for its own name, and for its address or an unclaimed one from which it calls
 *   Readmit    the holder of an expired certificate, with permission (join_readmission.h)
 *   Leave      a node, for itself, unless it would lose what only administrators may remove
 *   CheckLeave a node, for itself
 *   Move       the group system:masters, since roles may be unknown without a leader
 *
 * A token for nodes must not be able to get the identity of a node that exists, since a node can
 * read the Secrets of its pods. Such a node has to be deleted first. Nor does it get a certificate with which
 * its holder could pose as another server (join_names.h).
 */
#include "api/server/join/join_service.h"

#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/tripod/api_names.h"
#include "api/machinery/tripod/cluster_network.h"
#include "api/machinery/tripod/local_volume.h"
#include "api/server/auth/auth.h"
#include "api/server/auth/removed.h"
#include "api/server/hold.h"
#include "api/server/local.h"
#include "api/server/server_impl.h"
#include "api/server/join/join_audit.h"
#include "api/server/join/join_members.h"
#include "api/server/join/join_names.h"
#include "api/server/join/join_readmission.h"
#include "api/server/state/stored_objects.h"
#include "base/array.h"
#include "base/log.h"
#include "proto/out/tripod/join.desc.h"

#define LOG_COMPONENT "join"

#define MACHINE_NAME_MAX 63

static const struct join_authority *authority_of(const struct grpc_call *call)
{
	const struct api_server *s = call->user;

	return s->config.join;
}

static struct err *authenticate_caller(struct grpc_call *call, struct user *ret)
{
	struct api_request r = {
		.server = call->user, .x = call->exchange, .loop = call->loop, .a = call->arena
	};

	if (authority_of(call) == NULL)
		return err_new(ERR_UNIMPLEMENTED, "this server does not admit machines");
	TRY(api_authenticate(&r));
	*ret = r.user;
	return user_in_group(ret, "system:unauthenticated")
		       ? err_new(ERR_UNAUTHORIZED, "Unauthorized")
		       : NULL;
}

static ProtobufCBinaryData binary_of(struct arena *a, const struct buf *b)
{
	return (ProtobufCBinaryData){ .data = arena_dup(a, b->data, b->len), .len = b->len };
}

static struct err *read_ca(struct grpc_call *call, ProtobufCBinaryData *ret)
{
	scoped_buf ca = { 0 };

	TRY(authority_of(call)->read_ca(authority_of(call), &ca));
	*ret = binary_of(call->arena, &ca);
	return NULL;
}

static struct err *sign_node(struct grpc_call *call, const char *node, const char *address,
			     ProtobufCBinaryData request, ProtobufCBinaryData *ret)
{
	scoped_buf cert = { 0 };

	TRY(authority_of(call)->sign_node(authority_of(call), node, address,
					  BYTES(request.data, request.len), &cert));
	*ret = binary_of(call->arena, &cert);
	return NULL;
}

static void finish_call(struct grpc_call *call, struct err *e, const ProtobufCMessage *reply)
{
	if (e != NULL)
		grpc_finish(call, e);
	else
		grpc_reply(call, reply);
}

/* ---- Authority ---- */

static void handle_authority(struct grpc_call *call, const ProtobufCMessage *message)
{
	Tripod__V1__AuthorityReply reply = TRIPOD__V1__AUTHORITY_REPLY__INIT;
	struct err *e = authority_of(call) == NULL
				? err_new(ERR_UNIMPLEMENTED, "this server does not admit machines")
				: read_ca(call, &reply.ca);

	reply.time_s = loop_wall_ms(call->loop) / 1000;
	finish_call(call, e, &reply.base);
}

/* ---- Admit ---- */

/* Masters are the endpoints of the Service `kubernetes`, whose address is of the first IP family. */
static struct err *check_address(const char *address, bool master, char text[MACHINE_ADDRESS_MAX])
{
	const struct ip_ranges *services = &cluster_network.services;
	const char *family = ip_range_is_v6(&services->items[0]) ? "IPv6" : "IPv4";

	TRY(machine_address_parse(address, text));
	if (host_is_v6(text) == ip_range_is_v6(&services->items[0]) ||
	    (!master && services->count > 1))
		return NULL;
	return err_new(ERR_BAD_REQUEST,
		       "%s of this cluster need an %s address, not '%s': choose one with --address",
		       master ? "masters" : "nodes", family, text);
}

/* A DNS subdomain (RFC 1123), as Kubernetes requires for nodes; short enough for a member. */
static bool is_machine_name(const char *name)
{
	size_t len = strlen(name);
	char before = '.';

	for (size_t i = 0; i < len; i++) {
		bool plain =
			(name[i] >= 'a' && name[i] <= 'z') || (name[i] >= '0' && name[i] <= '9');

		if (!plain && name[i] != '-' && name[i] != '.')
			return false;
		if ((name[i] == '.' && (before == '.' || before == '-')) ||
		    (name[i] == '-' && before == '.'))
			return false;
		before = name[i];
	}
	return len > 0 && len <= MACHINE_NAME_MAX && before != '.' && before != '-';
}

static struct err *check_master(const struct user *u, const struct store_status *st,
				const Tripod__V1__AdmitRequest *m)
{
	if (!user_in_group(u, JOIN_GROUP_MASTER))
		return err_new(ERR_FORBIDDEN, "this token does not admit masters: create one with "
					      "'tripod token create --role master'");
	return join_check_master(st, m->name);
}

static struct err *check_witness(const struct user *u, const struct store_status *st,
				 const Tripod__V1__AdmitRequest *m)
{
	if (m->master || m->node_request.len > 0)
		return err_new(ERR_BAD_REQUEST, "a witness is neither a master nor a node");
	if (!user_in_group(u, JOIN_GROUP_WITNESS) && !user_in_group(u, JOIN_GROUP_MASTER))
		return err_new(ERR_FORBIDDEN,
			       "this token does not admit a witness: create one with "
			       "'tripod token create --role witness'");
	return join_check_witness(st, m->name);
}

/* Only a Node with the name or address among its bytes is decoded. */
static struct err *check_stored_node(const struct join_claim *claim, struct bytes stored)
{
	scoped_arena a = { 0 };
	struct value node;
	struct type t;

	if (memmem(stored.data, stored.len, claim->address, strlen(claim->address)) == NULL &&
	    memmem(stored.data, stored.len, claim->name, strlen(claim->name)) == NULL)
		return NULL;
	TRY(codec_storage_read(&a, stored, &t, &node));
	return bytes_eq_str(metadata_name_bytes(&node), claim->name)
		       ? NULL
		       : join_claim_check_node(claim, &node);
}

static struct err *check_other_nodes(struct grpc_call *call, const struct join_claim *claim)
{
	const struct api_server *s = call->user;
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result nodes = { 0 };
	scoped_buf prefix = { 0 };
	struct err *e = NULL;

	kind_storage_key(&schema_builtin, schema_resource("", "v1", "nodes"), "", NULL, &prefix);
	range.key = binary_of(call->arena, &prefix);
	range.range_end = binary_of(call->arena, &prefix);
	range.range_end.data[prefix.len - 1]++;
	store_range_now(s->config.store, &range, call->arena, &nodes);
	if (nodes.err != NULL)
		return err_new(ERR_UNAVAILABLE, "cannot read the nodes: %s", nodes.err->message);
	for (size_t i = 0; i < nodes.kv_count; i++) {
		if (e == NULL)
			e = check_stored_node(claim, store_kv_value(nodes.kvs[i]));
		store_kv_unref(nodes.kvs[i]);
	}
	return e;
}

static struct err *check_node(struct grpc_call *call, const struct user *u,
			      const struct store_status *st, const struct join_claim *claim)
{
	const struct api_server *s = call->user;
	struct value *node, *names;

	if (user_in_group(u, JOIN_GROUP_MASTER))
		return NULL;
	if (!user_in_group(u, JOIN_GROUP_NODE) && !user_in_group(u, JOIN_GROUP_KUBEADM))
		return err_new(ERR_FORBIDDEN, "this token does not admit nodes%s",
			       user_in_group(u, JOIN_GROUP_WITNESS) ? ", only '--role witness'"
								    : "");
	TRY(auth_object_read(s->config.auth, call->arena, "", "nodes", "", claim->name, &node));
	if (node != NULL)
		return err_new(ERR_CONFLICT,
			       "the cluster has a node '%s': choose another --name, or remove the "
			       "old node first with 'kubectl delete node %s'",
			       claim->name, claim->name);
	TRY(join_claim_check_reserved(claim));
	TRY(auth_object_read(s->config.auth, call->arena, "", "configmaps", SETTINGS_NAMESPACE,
			     API_NAMES_CONFIG_MAP, &names));
	TRY(join_claim_check_api_names(claim, names));
	for (size_t i = 0; i < st->member_count; i++) {
		TRY(join_claim_check_master(claim, st->members[i].name, st->members[i].api_url));
		TRY(join_claim_check_master(claim, st->members[i].name, st->members[i].peer_url));
	}
	return check_other_nodes(call, claim);
}

/* Members accept each other by name and CA, so the removed one could displace its successor. */
static struct err *check_member_name(struct store *store, const char *name)
{
	if (!removed_has(store, STORE_REMOVED_PREFIX, name))
		return NULL;
	return err_new(
		ERR_CONFLICT,
		"the removed machine '%s' could return under its name: choose another --name, or "
		"run 'tripod machines allow %s' once its disk is erased or the peer CA is rotated",
		name, name);
}

/* Otherwise the new certificate would count as revoked. */
static struct err *check_clock(struct store *store, const char *node, int64_t now_s)
{
	if (now_s >= removed_revocation_s(store, node))
		return NULL;
	return err_new(ERR_CONFLICT,
		       "by this master's clock, the removal of '%s' is in the future: correct the "
		       "clock, or choose another --name",
		       node);
}

static void fill_masters(struct arena *a, const struct store_status *st,
			 Tripod__V1__AdmitReply *reply)
{
	Tripod__V1__MasterAddress *items = arena_zalloc(a, (st->member_count + 1) * sizeof(*items));

	reply->master =
		arena_zalloc(a, (st->member_count + 1) * sizeof(Tripod__V1__MasterAddress *));
	for (size_t i = 0; i < st->member_count; i++) {
		tripod__v1__master_address__init(&items[i]);
		items[i].name = arena_strdup(a, st->members[i].name);
		items[i].api = arena_strdup(a, st->members[i].api_url);
		items[i].peer = arena_strdup(a, st->members[i].peer_url);
		if (items[i].api[0] != '\0') /* Otherwise a witness, or not published yet. */
			reply->master[reply->n_master++] = &items[i];
	}
}

static struct err *admit_machine(struct grpc_call *call, const struct user *u,
				 const Tripod__V1__AdmitRequest *m, Tripod__V1__AdmitReply *reply)
{
	const struct api_server *s = call->user;
	char address[MACHINE_ADDRESS_MAX];
	const struct join_claim claim = { m->name, address };
	bool witness = m->witness_request.len > 0;
	scoped_buf settings = { 0 };
	struct store_status st;

	store_status_get(s->config.store, &st);
	if (!st.ready)
		return err_new(ERR_UNAVAILABLE,
			       "this master has no contact with the cluster's leader");
	if (m->node_request.len > 0 && hold_read(s->config.store) != HOLD_NONE)
		return err_new(ERR_CONFLICT, "the cluster is held, and serves no node: run 'tripod "
					     "cluster release' on a master first");
	if (!is_machine_name(m->name))
		return err_new(ERR_BAD_REQUEST,
			       "'%s' is not a valid name: lower-case letters, digits, '-' and '.', "
			       "at most %d characters",
			       m->name, MACHINE_NAME_MAX);
	TRY(check_address(m->address, m->master || witness, address));
	TRY(join_claim_check_services(&claim, authority_of(call)->virtual_ips));
	if (witness)
		TRY(check_witness(u, &st, m));
	else if (m->master)
		TRY(check_master(u, &st, m));
	else if (m->node_request.len == 0)
		return err_new(ERR_BAD_REQUEST, "the machine is neither a master nor a node");
	if (witness || m->master)
		TRY(check_member_name(s->config.store, m->name));
	TRY(read_ca(call, &reply->ca));
	if (m->node_request.len > 0) {
		TRY(check_node(call, u, &st, &claim));
		TRY(check_clock(s->config.store, m->name, loop_wall_ms(call->loop) / 1000));
		TRY(sign_node(call, m->name, address, m->node_request, &reply->node_certificate));
		reply->prefer_crun = authority_of(call)->prefers_crun(authority_of(call));
	}
	fill_masters(call->arena, &st, reply);
	TRY(authority_of(call)->read_settings(authority_of(call), &settings));
	reply->settings = arena_printf(call->arena, "%.*s", BYTES_ARGS(settings));
	if (m->master)
		TRY(authority_of(call)->add_master(authority_of(call), call->arena, reply));
	if (witness)
		TRY(authority_of(call)->add_witness(
			authority_of(call), m->name,
			BYTES(m->witness_request.data, m->witness_request.len), call->arena,
			reply));
	log_info("admitted a machine", LOG_STR("name", m->name), LOG_STR("address", m->address),
		 LOG_BOOL("master", m->master), LOG_BOOL("witness", witness),
		 LOG_STR("user", u->name));
	return NULL;
}

/* Anyone can send the arguments, so only those of a valid form are recorded. */
static const char *describe_admission(struct arena *a, const Tripod__V1__AdmitRequest *m)
{
	char address[MACHINE_ADDRESS_MAX];
	scoped_err struct err *e = machine_address_parse(m->address, address);

	return arena_printf(a, "name=%s&address=%s&master=%s%s",
			    is_machine_name(m->name) ? m->name : "", e == NULL ? address : "",
			    m->master ? "true" : "false",
			    m->witness_request.len > 0 ? "&witness=true" : "");
}

/* Its reply waits until the name of a removed node is accepted again. */
struct admit_call {
	struct grpc_call *call; /* NULL: the client has disconnected. */
	struct api_server *server;
	struct store_write write;
	Tripod__V1__AdmitReply reply; /* In the arena of `call`. */
};

static void on_name_allowed(struct store_write *w, const struct store_result *result)
{
	struct admit_call *c = container_of(w, struct admit_call, write);
	struct api_server *s = c->server;

	if (c->call != NULL) {
		c->call->data = NULL;
		finish_call(c->call,
			    result->err == NULL
				    ? NULL
				    : err_new(ERR_UNAVAILABLE, "%s", result->err->message),
			    &c->reply.base);
	}
	free(c);
	if (--s->requests == 0 && s->stopping)
		api_server_end(s);
}

static void allow_name_and_reply(struct grpc_call *call, const Tripod__V1__AdmitRequest *m,
				 const Tripod__V1__AdmitReply *reply)
{
	struct api_server *s = call->user;
	const char *node = m->node_request.len > 0 ? m->name : "";
	const Tripod__Log__Command *command = removed_allow(s->config.store, call->arena, "", node);
	struct admit_call *c;

	if (command == NULL) {
		grpc_reply(call, &reply->base);
		return;
	}
	c = NEW(struct admit_call);
	*c = (struct admit_call){ .call = call, .server = s, .reply = *reply };
	c->write = (struct store_write){ .command = command,
					 .loop = call->loop,
					 .done = on_name_allowed };
	call->data = &c->call;
	s->requests++;
	store_write_submit(s->config.store, &c->write);
}

static void handle_admit(struct grpc_call *call, const ProtobufCMessage *message)
{
	Tripod__V1__AdmitReply reply = TRIPOD__V1__ADMIT_REPLY__INIT;
	const Tripod__V1__AdmitRequest *m = (const Tripod__V1__AdmitRequest *)message;
	struct user u = { 0 };
	struct err *e = authenticate_caller(call, &u);

	if (e == NULL)
		e = admit_machine(call, &u, m, &reply);
	join_audit(call, &(struct join_outcome){ &u, describe_admission(call->arena, m), e });
	if (e != NULL)
		grpc_finish(call, e);
	else
		allow_name_and_reply(call, m, &reply);
}

/* ---- Renew ---- */

static const char *certified_address(const char *const *sans, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (strncmp(sans[i], "IP:", 3) == 0)
			return sans[i] + 3;
	}
	return NULL;
}

/* The node of a master shares its name and address, which may also be names of the API. */
static struct err *check_address_is_free(struct grpc_call *call, const struct join_claim *claim)
{
	const struct api_server *s = call->user;
	/* The node has its name already, so only the address is compared with those of the API. */
	const struct join_claim address = { "", claim->address };
	bool of_own_master = false;
	struct store_status st;
	struct value *names;

	store_status_get(s->config.store, &st);
	if (!st.ready)
		return err_new(ERR_UNAVAILABLE,
			       "this master has no contact with the cluster's leader");
	for (size_t i = 0; i < st.member_count; i++) {
		struct err *e = join_claim_check_master(&address, st.members[i].name,
							st.members[i].peer_url);

		if (e == NULL)
			e = join_claim_check_master(&address, st.members[i].name,
						    st.members[i].api_url);
		if (e != NULL && strcmp(st.members[i].name, claim->name) != 0)
			return e;
		of_own_master |= e != NULL;
		err_free(e);
	}
	TRY(auth_object_read(s->config.auth, call->arena, "", "configmaps", SETTINGS_NAMESPACE,
			     API_NAMES_CONFIG_MAP, &names));
	if (!of_own_master)
		TRY(join_claim_check_api_names(&address, names));
	return check_other_nodes(call, claim);
}

static struct err *renew_node(struct grpc_call *call, const struct user *u,
			      const Tripod__V1__RenewRequest *m, Tripod__V1__RenewReply *reply)
{
	const struct api_server *s = call->user;
	char requested[MACHINE_ADDRESS_MAX];
	const char *node, *address;

	node = user_node_name(u);
	address = certified_address(call->peer->sans, call->peer->san_count);
	if (!call->peer->verified || node == NULL || node[0] == '\0' || address == NULL)
		return err_new(ERR_FORBIDDEN, "only a node can renew its certificate, not \"%s\"",
			       u->name);
	if (auth_object_meta(s->config.auth, call->arena, "nodes", "", node) == NULL)
		return err_new(ERR_FORBIDDEN, "the node \"%s\" has been deleted", node);
	if (m->address[0] != '\0') {
		TRY(check_address(m->address, false, requested));
		address = requested;
		TRY(join_claim_check_source(&(struct join_claim){ node, address },
					    conn_remote(call->exchange->conn)));
		TRY(join_claim_check_reserved(&(struct join_claim){ "", address }));
		TRY(check_address_is_free(call, &(struct join_claim){ node, address }));
	}
	/* Also for the present address, since earlier versions issued such certificates. */
	TRY(join_claim_check_services(&(struct join_claim){ node, address },
				      authority_of(call)->virtual_ips));
	TRY(read_ca(call, &reply->ca));
	return m->node_request.len == 0
		       ? NULL
		       : sign_node(call, node, address, m->node_request, &reply->node_certificate);
}

static const char *describe_renewal(struct arena *a, const Tripod__V1__RenewRequest *m)
{
	char address[MACHINE_ADDRESS_MAX];
	scoped_err struct err *e = machine_address_parse(m->address, address);

	if (m->node_request.len == 0)
		return "";
	return e == NULL ? arena_printf(a, "certificate=true&address=%s", address)
			 : "certificate=true";
}

static void handle_renew(struct grpc_call *call, const ProtobufCMessage *message)
{
	Tripod__V1__RenewReply reply = TRIPOD__V1__RENEW_REPLY__INIT;
	const Tripod__V1__RenewRequest *m = (const Tripod__V1__RenewRequest *)message;
	struct user u = { 0 };
	struct err *e = authenticate_caller(call, &u);

	if (e == NULL)
		e = renew_node(call, &u, m, &reply);
	join_audit(call, &(struct join_outcome){ &u, describe_renewal(call->arena, m), e });
	finish_call(call, e, &reply.base);
}

/* ---- Readmit ---- */

static struct err *readmit_node(struct grpc_call *call, const struct pki_names *holder,
				struct readmission *r, struct bytes request, struct buf *ret)
{
	const struct user u = { .name = holder->common_name,
				.groups = holder->organizations,
				.group_count = holder->organization_count };
	const struct join_authority *authority = authority_of(call);
	const char *address = certified_address(holder->sans, holder->san_count);
	const struct api_server *s = call->user;
	struct value *node;
	struct err *e;

	r->name = user_node_name(&u);
	if (r->name == NULL || r->name[0] == '\0' || address == NULL)
		return err_new(ERR_FORBIDDEN, "\"%s\" is not a node", u.name);
	TRY(auth_object_read(s->config.auth, call->arena, "", "nodes", "", r->name, &node));
	TRY(readmission_check_node(r, node));
	TRY(removed_check_node(s->config.store, &u, holder->not_before_s));
	TRY(join_claim_check_services(&(struct join_claim){ r->name, address },
				      authority->virtual_ips));
	/* A master may have got the address meanwhile, and the node could pose as that master. */
	e = check_address_is_free(call, &(struct join_claim){ r->name, address });
	if (e != NULL)
		return err_wrap(e, "cannot certify the address of the old certificate");
	return authority->sign_node(authority, r->name, address, request, ret);
}

static struct err *readmit_machine(struct grpc_call *call, const Tripod__V1__ReadmitRequest *m,
				   struct pki_names *holder, struct buf *ret)
{
	const struct join_authority *authority = authority_of(call);
	struct bytes request = BYTES(m->request.data, m->request.len);
	const struct api_server *s = call->user;
	struct store_status st;
	struct readmission r;
	struct value *secret;

	if (authority == NULL)
		return err_new(ERR_UNIMPLEMENTED, "this server does not admit machines");
	TRY(authority->verify_holder(authority, m, call->arena, holder));
	store_status_get(s->config.store, &st);
	if (!st.ready)
		return err_new(ERR_UNAVAILABLE,
			       "this master has no contact with the cluster's leader");
	TRY(auth_object_read(s->config.auth, call->arena, "", "secrets", "kube-system",
			     READMISSION_SECRET, &secret));
	r = (struct readmission){ holder->common_name, holder->not_before_s, holder->not_after_s,
				  loop_wall_ms(call->loop) / 1000, secret };
	if (!m->witness)
		return readmit_node(call, holder, &r, request, ret);
	TRY(readmission_check_witness(&r, &st, conn_remote(call->exchange->conn)));
	return authority->sign_witness(authority, r.name, request, ret);
}

static void handle_readmit(struct grpc_call *call, const ProtobufCMessage *message)
{
	Tripod__V1__ReadmitReply reply = TRIPOD__V1__READMIT_REPLY__INIT;
	struct pki_names holder = { 0 };
	scoped_buf cert = { 0 };
	struct err *e =
		readmit_machine(call, (const Tripod__V1__ReadmitRequest *)message, &holder, &cert);
	const struct user u = { .name = holder.common_name, .uid = "", .extra = value_null() };

	if (e == NULL) {
		reply.certificate = binary_of(call->arena, &cert);
		log_info("replaced an expired certificate", LOG_STR("name", u.name),
			 LOG_STR("remote", conn_remote(call->exchange->conn)));
	}
	join_audit(call, &(struct join_outcome){ &u, "", e });
	finish_call(call, e, &reply.base);
}

/* ---- Leave ---- */

struct leave_call {
	struct api_local_call deletion;
	struct grpc_call *call; /* NULL: the client has disconnected. */
	struct user user;
	struct arena arena;
};

static void on_deleted(struct api_local_call *c, int status, struct bytes body, const struct err *e)
{
	struct leave_call *l = container_of(c, struct leave_call, deletion);
	Tripod__V1__LeaveReply reply = TRIPOD__V1__LEAVE_REPLY__INIT;
	struct grpc_call *call = l->call;

	if (call != NULL) {
		call->data = NULL;
		finish_call(call,
			    status == 404 || (status >= 200 && status < 300)
				    ? NULL
				    : err_new(ERR_UNAVAILABLE, "cannot delete the node: %s",
					      e != NULL ? e->message : "refused"),
			    &reply.base);
	}
	arena_deinit(&l->arena);
	free(l);
}

static void forget_call(struct grpc_call *call)
{
	struct grpc_call **waiting = call->data;

	if (waiting != NULL)
		*waiting = NULL;
}

/* Controllers set these again for a node that registers. */
static bool is_derived_taint(const struct value *key)
{
	static const char *const keys[] = {
		"node.kubernetes.io/not-ready",
		"node.kubernetes.io/unreachable",
		"node.kubernetes.io/unschedulable",
		"node.kubernetes.io/memory-pressure",
		"node.kubernetes.io/disk-pressure",
		"node.kubernetes.io/pid-pressure",
		"node.kubernetes.io/network-unavailable",
		"node.cloudprovider.kubernetes.io/uninitialized",
	};

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		if (value_is(key, keys[i]))
			return true;
	}
	return false;
}

/*
 * The certificate of a node outlives its Node object. By leaving and registering again it would be rid of the
 * taints and labels that NodeRestriction keeps it from changing (CVE-2025-5187).
 */
static struct err *check_leaving(struct grpc_call *call, const char *name)
{
	static const char restricted[] = "node-restriction.kubernetes.io/";
	const struct api_server *s = call->user;
	const struct value *taints, *labels;
	const char *held = NULL;
	struct value *node;

	TRY(auth_object_read(s->config.auth, call->arena, "", "nodes", "", name, &node));
	taints = value_path(node, "spec.taints");
	labels = metadata_labels(node);
	VALUE_FOR(taint, taints) {
		const struct value *key = value_get(taint, "key");

		if (!is_derived_taint(key))
			held = arena_printf(call->arena, "taint %s", value_cstr(call->arena, key));
	}
	for (size_t i = 0; i < value_member_count(labels); i++) {
		const char *key = arena_text(call->arena, member_key(value_member_at(labels, i)));

		if (strstr(key, restricted) != NULL)
			held = arena_printf(call->arena, "label %s", key);
	}
	return held == NULL ? NULL
			    : err_new(ERR_PRECONDITION,
				      "the node has the %s, so only an administrator can delete "
				      "it: 'kubectl delete node %s'",
				      held, name);
}

static struct err *identify_leaving(struct grpc_call *call, struct user *u, const char **ret_node)
{
	TRY(authenticate_caller(call, u));
	*ret_node = user_node_name(u);
	if (*ret_node == NULL || (*ret_node)[0] == '\0')
		return err_new(ERR_FORBIDDEN, "only a node can leave, not \"%s\"", u->name);
	return NULL;
}

struct claim_search {
	struct arena *a;
	const char *node;
	Tripod__V1__CheckLeaveReply reply;
};

static void visit_volume(void *data, const struct value *volume)
{
	struct claim_search *s = data;
	const char *claim = local_volume_find_loss(s->a, s->node, volume);

	if (claim == NULL)
		return;
	ARENA_GROW_BY_COUNT(s->a, s->reply.local_claim, s->reply.n_local_claim);
	s->reply.local_claim[s->reply.n_local_claim++] = (char *)claim;
}

/* A node may read only the volumes of its present pods. */
static void handle_check_leave(struct grpc_call *call, const ProtobufCMessage *message)
{
	struct claim_search search = { call->arena, NULL, TRIPOD__V1__CHECK_LEAVE_REPLY__INIT };
	const struct api_server *s = call->user;
	struct user u = { 0 };
	struct err *e = identify_leaving(call, &u, &search.node);
	struct store_status st;

	store_status_get(s->config.store, &st);
	if (e == NULL && !st.ready)
		e = err_new(ERR_UNAVAILABLE,
			    "this master has no contact with the cluster's leader");
	if (e == NULL)
		stored_objects_visit(s->config.store, KEYS_VOLUMES, search.node, visit_volume,
				     &search);
	join_audit(call, &(struct join_outcome){ &u, "", e });
	finish_call(call, e, &search.reply.base);
}

/* Nodes have no permission to delete nodes, so the server does it for them. */
static void handle_leave(struct grpc_call *call, const ProtobufCMessage *message)
{
	static const char *const groups[] = { "system:masters", "system:authenticated" };
	struct leave_call *l;
	struct user u = { 0 };
	const char *node = NULL;
	struct err *e = identify_leaving(call, &u, &node) ?: check_leaving(call, node);

	join_audit(call, &(struct join_outcome){ &u, "", e });
	if (e != NULL) {
		grpc_finish(call, e);
		return;
	}
	l = NEW(struct leave_call);
	l->call = call;
	l->user = (struct user){ .name = "tripod:join",
				 .uid = "",
				 .groups = groups,
				 .group_count = ARRAY_SIZE(groups),
				 .extra = value_null() };
	l->deletion.local.user = &l->user;
	l->deletion.local.method = "DELETE";
	l->deletion.local.path = arena_printf(&l->arena, "/api/v1/nodes/%s", node);
	l->deletion.done = on_deleted;
	call->data = &l->call;
	log_info("a node leaves the cluster", LOG_STR("node", node));
	api_local_call(call->user, &l->deletion);
}

/* ---- Move ---- */

static void handle_move(struct grpc_call *call, const ProtobufCMessage *message)
{
	Tripod__V1__MoveReply reply = TRIPOD__V1__MOVE_REPLY__INIT;
	const struct api_server *s = call->user;
	struct user u = { 0 };
	struct err *e = authenticate_caller(call, &u);
	struct store_status st;
	bool restarts = false;

	if (e == NULL && !user_in_group(&u, "system:masters"))
		e = err_new(ERR_FORBIDDEN,
			    "only the group system:masters can change addresses, not \"%s\"",
			    u.name);
	if (e == NULL)
		e = authority_of(call)->move(authority_of(call),
					     (const Tripod__V1__MoveRequest *)message, &restarts);
	store_status_get(s->config.store, &st);
	reply.restarts = restarts;
	reply.ready = st.ready;
	join_audit(call, &(struct join_outcome){ &u, restarts ? "restarts=true" : "", e });
	finish_call(call, e, &reply.base);
}

#define METHOD(name, fn, request_type, response_type)                                              \
	{                                                                                          \
		.path = "/tripod.v1.Join/" name,                                                   \
		.request = &tripod__v1__##request_type##__descriptor,                              \
		.response = &tripod__v1__##response_type##__descriptor, .on_message = fn,          \
		.on_done = forget_call,                                                            \
	}
static const struct grpc_method methods[] = {
	METHOD("Authority", handle_authority, authority_request, authority_reply),
	METHOD("Admit", handle_admit, admit_request, admit_reply),
	METHOD("Renew", handle_renew, renew_request, renew_reply),
	METHOD("Readmit", handle_readmit, readmit_request, readmit_reply),
	METHOD("Leave", handle_leave, leave_request, leave_reply),
	METHOD("CheckLeave", handle_check_leave, leave_request, check_leave_reply),
	METHOD("Move", handle_move, move_request, move_reply),
};

const struct grpc_service api_join_service = {
	.name = "tripod.v1.Join",
	.methods = methods,
	.method_count = ARRAY_SIZE(methods),
	.file_descriptor_set = tripod_join_desc,
	.file_descriptor_set_len = TRIPOD_JOIN_DESC_LEN,
};
