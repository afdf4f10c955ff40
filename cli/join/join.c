/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod join` makes this machine a master, a node, both, or the witness of an existing
 * cluster.
 *
 *   CA of the server, checked by the token's hash -> certificates and configuration, requested with
 *   the token over a connection that this CA verifies -> daemons
 *
 * Nothing secret is sent to a server that the CA has not certified. The key of a node or witness
 * never leaves this machine.
 */
#include <unistd.h>

#include "api/machinery/codec/json.h"
#include "base/cause/cause.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "base/versions.h"
#include "cli/host/options.h"
#include "daemon/client/endpoint.h"
#include "cli/join/join_token.h"
#include "cli/join/members.h"
#include "cli/join/setup.h"
#include "daemon/config/config.h"
#include "daemon/config/config_file.h"
#include "daemon/identity.h"
#include "daemon/own_address.h"
#include "net/tls/tls.h"
#include "proto/out/tripod/join.pb-c.h"
#include "store/witness/witness_identity.h"
#include "cli/grammar/call.h"
#include "daemon/client/terminal.h"

#define CLOCK_DIFFERENCE_S  300
#define ADMISSION_WITHIN_MS 60000
#define ADMISSION_RETRY_MS  500
#define CA_BYTES_MAX        ((size_t)1024 * 1024)
#define TOKEN_FILE_MAX      ((size_t)4096)
/* On a witness: the CA of the API at its admission, only to recognize a token of the cluster. */
#define JOINED_CA_FILE "joined-ca.pem"

struct join_options {
	const char *role, *token, *token_file;
	struct setup setup;
};

struct joiner {
	struct installation machine;
	struct setup setup;
	struct join_token token;
	const char *host; /* As given, without a port: the certificate has to name it. */
	struct request_target to;
	struct buf ca; /* PEM, verified. */
};

/* ---- the master that admits the machine ---- */

static struct err *check_clock(int64_t master_s)
{
	int64_t ahead_s = system_wall_s() - max(master_s, 0);

	if (ahead_s <= CLOCK_DIFFERENCE_S && ahead_s >= -CLOCK_DIFFERENCE_S)
		return NULL;
	return err_new(
		ERR_CONFLICT,
		"the clock of this machine is %lld s %s that of the master: correct it first",
		(long long)(ahead_s > 0 ? ahead_s : -ahead_s), ahead_s > 0 ? "ahead of" : "behind");
}

/* The server is not verified yet: only the CA with the token's hash is taken from its answer. */
static struct err *fetch_ca(struct joiner *j)
{
	static const char *const alpn[] = { "h2", NULL };
	const struct tls_config any = { .any_peer = true, .alpn = alpn };
	Tripod__V1__AuthorityRequest request = TRIPOD__V1__AUTHORITY_REQUEST__INIT;
	struct request_target to = { .address = j->to.address };
	const Tripod__V1__AuthorityReply *reply;
	struct err *e;

	TRY(tls_open(&any, &to.tls));
	e = request_grpc(&to, "/tripod.v1.Join/Authority", &request.base,
			 &tripod__v1__authority_reply__descriptor, &j->machine.arena, &reply);
	tls_unref(to.tls);
	if (e != NULL)
		return err_wrap(e, "no answer from %s", j->to.address.text);
	e = pki_pick_certificate(BYTES(reply->ca.data, reply->ca.len), j->token.hash, &j->ca);
	if (e != NULL)
		e = err_wrap(e,
			     "%s does not belong to the cluster of this token, nothing was sent "
			     "to it",
			     j->to.address.text);
	else
		e = check_clock(reply->time_s);
	return e;
}

static struct err *try_server(void *data, const struct address *to)
{
	struct joiner *j = data;

	j->to.address = *to;
	return fetch_ca(j);
}

/* The server has the cluster's CA, so a refused name is one that the cluster has not been given. */
static struct err *explain_mismatch(const struct joiner *j, struct err *e)
{
	if (e->cause != CAUSE(TLSNameMismatch))
		return e;
	err_free(e);
	return err_new(
		ERR_CONFLICT,
		"the certificate of the API lacks '%s': run 'tripod names add %s' on a master",
		j->host, j->host);
}

/*
 * A master that is too old would admit this machine, which could not work with it. A missing
 * answer is no error, since a cluster may refuse anonymous requests. [fields: unchecked]
 */
static struct err *check_release(struct joiner *j)
{
	static const char *const alpn[] = { "http/1.1", NULL };
	const struct tls_config tls = { .ca_pem = buf_bytes(&j->ca), .alpn = alpn };
	struct request_target to = { .address = j->to.address };
	struct arena *a = &j->machine.arena;
	struct value version = value_object();

	TRY(tls_open(&tls, &to.tls));
	err_free(request_api(&to, "GET", "/version", NULL, a, &version));
	tls_unref(to.tls);
	return version_check_peer(
		j->host, version_of_git_version(value_get_cstr(a, &version, "gitVersion")));
}

static struct err *open_verified(struct joiner *j)
{
	static const char *const alpn[] = { "h2", NULL };
	const struct tls_config tls = { .ca_pem = buf_bytes(&j->ca), .alpn = alpn };

	TRY(tls_open(&tls, &j->to.tls));
	j->to.server_name = j->host;
	j->to.bearer = j->token.token;
	return NULL;
}

/* ---- admission ---- */

static struct err *create_node_request(struct joiner *j, struct buf *ret)
{
	const char *key = installation_config(&j->machine, "agent/%s.key", j->setup.name);
	const struct pki_request names = {
		.common_name = arena_printf(&j->machine.arena, "system:node:%s", j->setup.name)
	};

	TRY(dir_make(installation_config(&j->machine, "agent"), 0700));
	return pki_create_request(&names, key, ret);
}

static struct err *request_as_witness(struct joiner *j, Tripod__V1__AdmitReply **ret)
{
	Tripod__V1__AdmitRequest request = TRIPOD__V1__ADMIT_REQUEST__INIT;
	const struct pki_request names = { .common_name = j->setup.name };
	scoped_buf csr = { 0 };

	TRY(dir_make(installation_config(&j->machine, "pki"), 0700));
	TRY(pki_create_request(&names, installation_config(&j->machine, "pki/" WITNESS_KEY_FILE),
			       &csr));
	request.name = (char *)j->setup.name;
	request.address = (char *)j->setup.address;
	request.accepts_encryption = true;
	request.witness_request = (ProtobufCBinaryData){ .data = csr.data, .len = csr.len };
	return request_grpc(&j->to, "/tripod.v1.Join/Admit", &request.base,
			    &tripod__v1__admit_reply__descriptor, &j->machine.arena, ret);
}

static struct err *request_admission(struct joiner *j, Tripod__V1__AdmitReply **ret)
{
	Tripod__V1__AdmitRequest request = TRIPOD__V1__ADMIT_REQUEST__INIT;
	scoped_buf csr = { 0 };

	request.name = (char *)j->setup.name;
	request.address = (char *)j->setup.address;
	request.master = j->setup.master;
	request.accepts_witness = true;
	request.accepts_encryption = true;
	if (j->setup.node)
		TRY(create_node_request(j, &csr));
	request.node_request = (ProtobufCBinaryData){ .data = csr.data, .len = csr.len };
	return request_grpc(&j->to, "/tripod.v1.Join/Admit", &request.base,
			    &tripod__v1__admit_reply__descriptor, &j->machine.arena, ret);
}

/* Without --role the token decides. */
static struct err *request_any_role(struct joiner *j, bool given, Tripod__V1__AdmitReply **ret)
{
	struct err *e = j->setup.witness ? request_as_witness(j, ret) : request_admission(j, ret);

	if (e != NULL)
		e = explain_mismatch(j, e);
	if (e != NULL && e->code == ERR_UNAUTHORIZED) {
		err_free(e);
		return err_new(ERR_UNAUTHORIZED, "the token is wrong, has expired or was revoked: "
						 "'tripod token create' on a master makes another "
						 "one");
	}
	if (e == NULL || given || e->code != ERR_FORBIDDEN)
		return e;
	err_free(e);
	j->setup.master = false;
	return request_admission(j, ret);
}

/* A cluster has no leader for a moment after a failure, and with two masters whenever one is slow.
 * Admission changes nothing in the cluster, so the request can be repeated. */
static struct err *wait_for_admission(struct joiner *j, bool role_given,
				      Tripod__V1__AdmitReply **ret)
{
	struct wait w = { ADMISSION_WITHIN_MS, ADMISSION_RETRY_MS, "the admission" };
	struct err *e;

	do {
		e = request_any_role(j, role_given, ret);
		if (e == NULL || (e->code != ERR_UNAVAILABLE && e->code != ERR_TIMEOUT))
			return e;
		if (w.begun_ms == 0)
			progress("%s; retrying for %d s", e->message, ADMISSION_WITHIN_MS / 1000);
	} while (wait_retry(&w, e));
	return err_wrap(e, "the cluster admits no machine now, see 'tripod status' on a master");
}

/* ---- files ---- */

static struct err *read_cluster(struct joiner *j, const Tripod__V1__AdmitReply *r,
				struct setup_cluster *c)
{
	struct arena *a = &j->machine.arena;

	*c = (struct setup_cluster){ .name = arena_strdup(a, r->cluster),
				     .settings = value_object(),
				     .existing = true };
	for (size_t i = 0; i < r->n_master && c->master_count < SETUP_MASTERS_MAX - 1; i++) {
		const char *address = address_of_url(r->master[i]->api);
		struct bytes host, port;

		if (address == NULL || strcmp(r->master[i]->name, j->setup.name) == 0 ||
		    !address_split(address, &host, &port))
			continue;
		c->api_port = atoi(arena_text(a, port));
		c->masters[c->master_count++] =
			(struct setup_master){ arena_strdup(a, r->master[i]->name),
					       arena_text(a, host) };
	}
	if (c->master_count == 0)
		return err_new(ERR_UNAVAILABLE,
			       "the cluster does not know the addresses of its masters yet: try "
			       "again");
	if (j->setup.master || j->setup.witness)
		c->masters[c->master_count++] =
			(struct setup_master){ j->setup.name, j->setup.address };
	if (r->settings[0] == '\0')
		return NULL;
	TRY(json_parse(a, BYTES_STR(arena_strdup(a, r->settings)), &c->settings));
	return c->settings.type == VALUE_OBJECT
		       ? NULL
		       : err_new(ERR_PROTOCOL, "the master sent invalid settings");
}

static bool is_plain_name(const char *name)
{
	return name[0] != '\0' && name[0] != '.' && strchr(name, '/') == NULL;
}

static struct err *write_pki_files(struct joiner *j, const Tripod__V1__AdmitReply *r)
{
	const char *pki = installation_config(&j->machine, "pki");

	TRY(dir_make(pki, 0700));
	for (size_t i = 0; i < r->n_pki; i++) {
		const Tripod__V1__SecretFile *f = r->pki[i];
		size_t len = strlen(f->name);
		bool secret = len < 4 || strcmp(f->name + len - 4, ".key") == 0;

		if (!is_plain_name(f->name))
			return err_new(ERR_PROTOCOL, "the master sent an invalid file name");
		TRY(file_replace_durably(arena_printf(&j->machine.arena, "%s/%s", pki, f->name),
					 BYTES(f->content.data, f->content.len),
					 secret ? 0600 : 0644));
	}
	return NULL;
}

static struct err *write_node_identity(struct joiner *j, const Tripod__V1__AdmitReply *r)
{
	struct installation *m = &j->machine;

	TRY(pki_check_certificates(BYTES(r->ca.data, r->ca.len)));
	TRY(pki_check_certificates(BYTES(r->node_certificate.data, r->node_certificate.len)));
	TRY(file_replace_durably(installation_config(m, "agent/ca.crt"),
				 BYTES(r->ca.data, r->ca.len), 0644));
	return file_replace_durably(installation_config(m, "agent/%s.crt", j->setup.name),
				    BYTES(r->node_certificate.data, r->node_certificate.len), 0644);
}

/* The tests need the cluster's settings, so the key for the request exists already. */
static struct err *check_this_machine(struct joiner *j, const struct setup_cluster *c)
{
	struct installation *m = &j->machine;
	struct err *e = setup_check_machine(m, &j->setup, c);

	if (e != NULL && j->setup.node) {
		unlink(installation_config(m, "agent/%s.key", j->setup.name));
		(void)!rmdir(installation_config(m, "agent"));
	}
	if (e != NULL && j->setup.witness) {
		unlink(installation_config(m, "pki/" WITNESS_KEY_FILE));
		(void)!rmdir(installation_config(m, "pki"));
	}
	return e;
}

static struct err *write_files(struct joiner *j, const Tripod__V1__AdmitReply *r)
{
	struct installation *m = &j->machine;
	struct setup_cluster c;

	TRY(read_cluster(j, r, &c));
	if (r->prefer_crun)
		setup_prefer_crun(&j->setup);
	TRY(check_this_machine(j, &c));
	if (j->setup.node)
		TRY(write_node_identity(j, r));
	if (j->setup.master || j->setup.witness)
		TRY(write_pki_files(j, r));
	if (j->setup.witness)
		TRY(file_replace_durably(installation_config(m, "pki/" JOINED_CA_FILE),
					 BYTES(r->ca.data, r->ca.len), 0644));
	if (j->setup.master) {
		/* The administrator's certificates. */
		TRY(identity_make(installation_config(m, "pki")));
		TRY(setup_write_kubeconfig(m, &j->setup, &c));
	}
	for (size_t i = 0; i < r->n_other_key; i++)
		progress("warning: the other master has the key '%s', which this one does not get: "
			 "add it to %s and restart the master, or see 'tripod settings --help'",
			 r->other_key[i], installation_config(m, "master.json"));
	return setup_write_configs(m, &j->setup, &c);
}

/* ---- the command ---- */

static struct err *start_daemons(struct joiner *j)
{
	struct installation *m = &j->machine;
	struct request_target own;
	struct members_count count;

	if (installation_has(m, INSTALLATION_MASTER)) {
		const char *role = installation_is_witness(m) ? "witness" : "master";

		progress("starting the %s", role);
		TRY(installation_start(m, INSTALLATION_MASTER));
		TRY(installation_master(m, &own));
		TRY(members_wait_voter(&own, arena_printf(&m->arena, "the %s", role), m->ready_s,
				       &count));
		progress("the %s is ready, the cluster has %s", role,
			 members_describe(&m->arena, count));
	}
	if (installation_has(m, INSTALLATION_AGENT)) {
		const char *state;

		progress("starting the agent");
		TRY(installation_start(m, INSTALLATION_AGENT));
		TRY(setup_label_node(m));
		TRY(setup_node_state(m, &j->setup, &state));
		progress("the node is %s", state);
	}
	return NULL;
}

static struct err *read_token(struct joiner *j, const struct join_options *o)
{
	scoped_buf text = { 0 };
	struct err *e;

	if (o->token != NULL)
		return join_token_parse(o->token, &j->token);
	if (o->token_file == NULL)
		return err_new(ERR_BAD_REQUEST, "option '--token' is required: 'tripod token "
						"create' on a master prints one");
	TRY(file_read(strcmp(o->token_file, "-") == 0 ? "/dev/stdin" : o->token_file,
		      TOKEN_FILE_MAX, &text));
	buf_add_byte(&text, 0);
	e = join_token_parse((const char *)text.data, &j->token);
	explicit_bzero(text.data, text.cap);
	return e;
}

static struct err *join_cluster(struct joiner *j, const struct join_options *o, const char *server)
{
	struct installation *m = &j->machine;
	Tripod__V1__AdmitReply *reply = NULL;
	struct err *e;

	TRY(read_token(j, o));
	TRY(api_endpoint_parse(&m->arena, server, &j->setup.server));
	j->host = j->setup.server.host;
	if (j->setup.name == NULL)
		j->setup.name = own_host_name(&m->arena);
	if (j->setup.address != NULL)
		TRY(own_address_check(&m->arena, &j->setup.address));
	TRY(endpoint_try(&j->setup.server, try_server, j));
	j->setup.source.mode = ADDRESS_FIXED;
	if (j->setup.address == NULL) {
		TRY(own_address_towards(&m->arena, &j->to.address, &j->setup.address));
		j->setup.source = address_source_of(&m->arena, j->setup.address);
	}
	TRY(check_release(j));
	TRY(open_verified(j));
	e = wait_for_admission(j, o->role != NULL, &reply);
	tls_unref(j->to.tls);
	if (e != NULL)
		return e;
	e = write_files(j, reply);
	if (e == NULL)
		progress("%s admitted this machine as %s", server,
			 j->setup.witness   ? "the witness"
			 : !j->setup.master ? "a node"
			 : j->setup.node    ? "a master and node"
					    : "a master");
	return e;
}

/* [fields: unchecked] */
static bool has_tunnel(struct installation *m)
{
	struct value config;
	scoped_err struct err *e =
		config_file_read(&m->arena, installation_config(m, "agent.json"), &config);

	return e == NULL && value_true(value_get(&config, "tunnel"));
}

/* An agent has a list with an address of each IP family. */
static struct err *check_same_address(struct installation *m, const char *given)
{
	const char *present;
	struct config c;

	TRY(own_address_check(&m->arena, &given));
	if (installation_has(m, INSTALLATION_MASTER)) {
		TRY(config_load(installation_config(m, "master.json"), &c));
		present = arena_strdup(&m->arena, c.self->address);
		config_deinit(&c);
	} else {
		TRY(installation_text(m, INSTALLATION_AGENT, "address", &present));
		present = arena_strndup(&m->arena, present, strcspn(present, ","));
	}
	return setup_check_same("address", given, present);
}

/*
 * A second call: it must not succeed for another cluster than that of the token. [fields: unchecked]
 */
static struct err *check_repeated(struct joiner *j, const struct join_options *o)
{
	struct installation *m = &j->machine;
	enum installation_daemon d =
		installation_has(m, INSTALLATION_MASTER) ? INSTALLATION_MASTER : INSTALLATION_AGENT;
	const char *name, *pki;
	scoped_buf ca = { 0 };
	struct err *e;

	TRY(installation_text(m, d, "name", &name));
	TRY(setup_check_same("name", o->setup.name, name));
	TRY(setup_check_same("role", o->role,
			     d == INSTALLATION_AGENT                   ? "node"
			     : installation_is_witness(m)              ? "witness"
			     : installation_has(m, INSTALLATION_AGENT) ? "both"
								       : "master"));
	if (o->setup.address != NULL)
		TRY(check_same_address(m, o->setup.address));
	if (o->setup.tunnel && !has_tunnel(m))
		TRY(setup_check_same("tunnel", "true", NULL));
	if (o->token == NULL && o->token_file == NULL)
		return NULL;
	TRY(read_token(j, o));
	TRY(installation_text(m, d, "pki", &pki));
	TRY(file_read(arena_printf(&m->arena, "%s/%s", pki,
				   installation_is_witness(m) ? JOINED_CA_FILE : "ca.crt"),
		      CA_BYTES_MAX, &ca));
	e = pki_pick_certificate(buf_bytes(&ca), j->token.hash, &j->ca);
	if (e == NULL)
		return NULL;
	err_free(e);
	return err_new(ERR_CONFLICT, "this machine belongs to a cluster with another CA than the "
				     "token's: 'tripod leave' or "
				     "'tripod reset' removes it from there, 'tripod join' without "
				     "arguments starts its daemons");
}

static struct err *join_machine(struct joiner *j, const struct join_options *o, const char *server)
{
	struct installation *m = &j->machine;

	TRY(installation_check_whole(m));
	TRY(setup_node_options_check(m, &o->setup));
	if (installation_has(m, INSTALLATION_MASTER) || installation_has(m, INSTALLATION_AGENT)) {
		TRY(check_repeated(j, o));
		progress("this machine belongs to a cluster: starting what does not run");
	} else if (server == NULL) {
		return err_new(ERR_BAD_REQUEST,
			       "the address of a master is required (see 'tripod join --help')");
	} else {
		TRY(join_cluster(j, o, server));
	}
	return start_daemons(j);
}

struct err *run_join(struct call *call)
{
	struct join_options o = { .role = call_text(call, "role"),
				  .token = call_text(call, "token"),
				  .token_file = call_text(call, "token-file"),
				  .setup = setup_of_call(call) };
	struct joiner j = { .token = { .token = "" } };
	struct err *e;

	if (o.setup.tunnel && o.role == NULL)
		o.role = "node";
	TRY(setup_role_parse(o.role, &o.setup));
	if (o.setup.tunnel && (o.setup.master || o.setup.witness))
		return err_new(ERR_BAD_REQUEST,
			       "option '--tunnel' is only for '--role node': masters and a witness "
			       "must reach each other directly");
	j.setup = o.setup;
	TRY(installation_of_call(&j.machine, call));
	j.machine.ready_s = call_seconds(call, "timeout");
	e = join_machine(&j, &o, call->arguments[0]);
	buf_deinit(&j.ca);
	installation_close(&j.machine);
	return e;
}
