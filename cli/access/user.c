/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod user create` writes a kubeconfig for a person or program with the permissions that RBAC
 * gives to its name and groups. The cluster records the certificate, so that it can be listed and revoked.
 */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/machinery/input/kubeconfig.h"
#include "api/machinery/tripod/api_names.h"
#include "base/os/system_clock.h"
#include "api/machinery/timestamp.h"
#include "cli/access/colleague.h"
#include "cli/access/credential_client.h"
#include "cli/client/find.h"
#include "cli/client/held.h"
#include "cli/output/listing.h"
#include "daemon/identity.h"
#include "net/tls/pki.h"
#include "base/os/file.h"
#include "api/machinery/metadata.h"
#include "daemon/client/terminal.h"

#define GROUPS_MAX 16

#define REQUESTS "/apis/certificates.k8s.io/v1/certificatesigningrequests"
/* Of certificates that the API signs. */
#define SIGNED_S_MIN 600
#define SIGNED_S_MAX (INT64_C(365) * 86400)

struct issue {
	const struct call *call;
	struct arena *a;
	struct request_target api;
	struct identity_user user; /* With temporary files. */
	struct pki_request request;
	const char *groups[GROUPS_MAX + 1]; /* NULL-terminated. */
	int64_t ttl_s;
	struct colleague colleague; /* Only with a namespace. */
};

/* "system:masters" cannot be restricted, and the others identify components. */
static struct err *check_name(const char *what, const char *name)
{
	if (strncmp(name, "system:", 7) == 0 || strncmp(name, "tripod:", 7) == 0)
		return err_new(ERR_BAD_REQUEST, "%s '%s' is reserved for components", what, name);
	for (const char *c = name; *c != '\0'; c++) {
		if ((unsigned char)*c <= ' ' || *c == '"' || *c == '\'' || *c == '#' || *c == 0x7f)
			return err_new(ERR_BAD_REQUEST, "%s '%s' has an invalid character", what,
				       name);
	}
	return name[0] != '\0' ? NULL : err_new(ERR_BAD_REQUEST, "%s is empty", what);
}

static struct err *split_groups(struct issue *o, char *list)
{
	char *rest = NULL;
	size_t n = 0;

	for (char *g = strtok_r(list, ",", &rest); g != NULL; g = strtok_r(NULL, ",", &rest)) {
		if (n == GROUPS_MAX)
			return err_new(ERR_BAD_REQUEST, "at most %d groups are supported",
				       GROUPS_MAX);
		TRY(check_name("group", g));
		o->groups[n++] = g;
	}
	return NULL;
}

/* Returns the request as it is after its approval. */
static struct err *submit_request(struct issue *o, struct value *ret)
{
	struct value usages = value_list(), object, created;
	scoped_buf pem = { 0 };
	struct arena *a = o->a;

	TRY(pki_create_request(&o->request, o->user.key, &pem));
	value_append(a, &usages, value_str("client auth"));
	object = OBJECT_OF(
		a, { "metadata", OBJECT_OF(a, { "generateName", value_str("tripod-user-") }) },
		{ "spec",
		  OBJECT_OF(a, { "request", request_encode(a, buf_bytes(&pem)) },
			    { "signerName", value_str("kubernetes.io/kube-apiserver-client") },
			    { "expirationSeconds", value_int(o->ttl_s) }, { "usages", usages }) });
	TRY(request_api(&o->api, "POST", REQUESTS, &object, a, &created));
	value_append(a, value_need_list(a, value_need_object(a, &created, "status"), "conditions"),
		     OBJECT_OF(a, { "type", value_str("Approved") },
			       { "status", value_str("True") },
			       { "reason", value_str("TripodUserCreate") }));
	return request_api(&o->api, "PUT",
			   arena_printf(a, REQUESTS "/%s/approval", metadata_name(a, &created)),
			   &created, a, ret);
}

/* Without the key of the CA: the API signs, if RBAC lets the caller approve the request. */
static struct err *request_identity(struct issue *o)
{
	struct wait w = { 30000, 100, "the certificate" };
	struct value csr;
	struct bytes pem;
	const char *name;

	if (o->ttl_s < SIGNED_S_MIN || o->ttl_s > SIGNED_S_MAX)
		return err_new(ERR_BAD_REQUEST, "with a kubeconfig, option '--ttl' must be from "
						"10m to 365d; on a master it has no such limits");
	TRY(submit_request(o, &csr));
	name = metadata_name(o->a, &csr);
	while ((pem = request_decode(o->a, value_path(&csr, "status.certificate"))).len == 0) {
		if (!wait_again(&w))
			return err_new(ERR_TIMEOUT,
				       "the request was not signed, see 'kubectl describe csr %s'",
				       name);
		TRY(request_api(&o->api, "GET", arena_printf(o->a, REQUESTS "/%s", name), NULL,
				o->a, &csr));
	}
	return file_replace_durably(o->user.cert, pem, 0600);
}

/* This also works while the master is stopped. */
static struct err *sign_identity(struct issue *o, const struct masters *m)
{
	scoped_err struct err *e = NULL;

	TRY(pki_issue(m->ca_file, arena_printf(o->a, "%s/ca.key", m->pki), &o->request,
		      o->user.cert, o->user.key));
	e = credentials_record(&o->api, o->a, o->user.cert);
	if (e != NULL)
		progress("warning: the certificate is not recorded. It is listed once it is used, "
			 "and "
			 "is refused if this user was revoked in the last day: %s",
			 e->message);
	return NULL;
}

static void print_summary(const struct issue *o, struct api_endpoint server, const char *out)
{
	const struct colleague *c = &o->colleague;
	const char *expires = arena_time_text(o->a, o->request.not_after_s * 1000);
	struct listing table = { .a = o->a };

	printf("kubeconfig of %s is %s\n", c->user, out);
	if (c->ns == NULL) {
		if (c->role != NULL)
			progress("%s is an administrator of the whole cluster", c->user);
		progress("the certificate expires at %s", expires);
		return;
	}
	LISTING_ROW(&table, "expires", expires);
	LISTING_ROW(&table, "namespace", c->ns);
	LISTING_ROW(&table, "role", c->role);
	LISTING_ROW(&table, "to revoke", arena_printf(o->a, "tripod user delete %s", c->user));
	LISTING_ROW(&table, "dashboard", account_dashboard_url(o->a, server, c->ns));
	LISTING_ROW(&table, "token", c->token.text);
	listing_print(&table);
}

static struct err *write_user(struct issue *o, const struct masters *m, const char *given_server,
			      const char *out)
{
	struct identity_endpoint endpoints[CONFIG_MASTERS_MAX + 1];
	struct api_endpoint server = m->server;
	size_t n = 0;

	if (m->ca_file == NULL)
		return err_new(ERR_NOT_FOUND, "the kubeconfig lacks the CA of the cluster");
	if (given_server != NULL)
		TRY(err_wrap(api_endpoint_parse(o->a, given_server, &server), "option '--server'"));
	endpoints[n++] = (struct identity_endpoint){ "tripod", server.host };
	for (size_t i = 0; given_server == NULL && m->pki != NULL && i < m->count; i++)
		endpoints[n++] = (struct identity_endpoint){ m->names[i], m->addresses[i] };
	if (o->colleague.ns != NULL)
		TRY(colleague_check(o->a, &o->api, &o->colleague));
	TRY(m->pki == NULL ? request_identity(o) : sign_identity(o, m));
	if (o->colleague.ns == NULL && o->colleague.role != NULL)
		TRY(colleague_make_administrator(o->a, &o->api, o->colleague.user));
	if (o->colleague.ns != NULL) {
		TRY(colleague_admit(o->call, &o->api, &o->colleague));
		o->user.ns = o->colleague.ns;
		o->user.token = o->colleague.token.text;
		/* These names stay apart when the file is merged with others. */
		o->user.name = arena_printf(o->a, "%s@%s", o->user.name, m->cluster);
		endpoints[0].name = o->user.name;
		for (size_t i = 1; i < n; i++)
			endpoints[i].name =
				arena_printf(o->a, "%s-%s", o->user.name, endpoints[i].name);
	}
	TRY(identity_write_user_kubeconfig(m->ca_file, out, server.port, &o->user, endpoints, n));
	print_summary(o, server, out);
	return NULL;
}

static bool is_kubeconfig_of(struct arena *a, const char *path, const char *name)
{
	struct kubeconfig k;
	scoped_err struct err *unread = kubeconfig_load(a, path, NULL, &k);

	if (unread != NULL)
		return false;
	return strcmp(k.user, name) == 0 ||
	       bytes_has_prefix(BYTES_STR(k.user), BYTES_STR(arena_printf(a, "%s@", name)));
}

/* The default name may be taken: for a user named admin it is admin.conf. */
static struct err *check_output(struct issue *o, const struct call *call, const char *out)
{
	struct stat st;

	if (stat(out, &st) != 0)
		return NULL;
	if (S_ISDIR(st.st_mode))
		return err_new(ERR_PRECONDITION, "'%s' is a directory: name a file with --out",
			       out);
	if (call_has(call, "out") || is_kubeconfig_of(o->a, out, o->user.name))
		return NULL;
	return err_new(ERR_CONFLICT,
		       "'%s' belongs to another user or program: name a file with --out", out);
}

struct err *run_user_create(struct call *call)
{
	struct arena *a = call->a;
	const char *name = call->arguments[0];
	const char *out = call_text(call, "out") ?: arena_printf(a, "%s.conf", name);
	struct issue o = { .call = call,
			   .a = a,
			   .user = { name, arena_printf(a, "%s.crt.tmp", out),
				     arena_printf(a, "%s.key.tmp", out) },
			   .ttl_s = call_seconds(call, "ttl") };
	scoped_masters m = { 0 };
	struct err *e;

	TRY(check_name("user", name));
	if (!call_has(call, "out") && strchr(name, '/') != NULL)
		return err_new(ERR_BAD_REQUEST, "option '--out' is required for this name");
	o.colleague = (struct colleague){ name, call_text(call, "namespace"),
					  call_text(call, "cluster-role"), o.ttl_s };
	if (o.colleague.ns == NULL && o.colleague.role != NULL &&
	    strcmp(o.colleague.role, COLLEAGUE_ADMINISTRATOR) != 0)
		return err_new(ERR_BAD_REQUEST,
			       "option '--cluster-role' needs '--namespace', except "
			       "for " COLLEAGUE_ADMINISTRATOR);
	TRY(check_output(&o, call, out));
	TRY(masters_find(call, &m));
	TRY(held_open_api(&m, &o.api));
	TRY(split_groups(&o, arena_strdup(a, call_text(call, "group") ?: "")));
	o.request = (struct pki_request){ name, o.groups, .client = true,
					  .not_after_s = system_wall_s() + o.ttl_s };
	e = write_user(&o, &m, call_text(call, "server"), out);
	unlink(o.user.cert);
	unlink(o.user.key);
	return e;
}
