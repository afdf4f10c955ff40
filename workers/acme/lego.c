/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: runs lego 4 or 5 in a directory that has only the key of the account. The CA finds the account by
 * that key, or creates it. Credentials are passed in variables, never as arguments.
 *
 * lego would sleep for as long as a Retry-After says. It is ended instead, and the controller waits.
 * [fields: unchecked]
 */
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "api/machinery/codec/json.h"
#include "base/os/file.h"
#include "base/os/program.h"
#include "base/url.h"
#include "net/tls/pki_verify.h"
#include "workers/acme/lego_adapter.h"
#include "workers/acme/worker.h"

#define DATA            "/tmp/lego"
#define NEW_ACCOUNT     "/tmp/new-account"
#define NO_CNAME        "LEGO_DISABLE_CNAME_SUPPORT"
#define HOOK            "/tmp/cloudflare"
#define SYSTEM_CAS      "/etc/ssl/certs/ca-certificates.crt"
#define NO_EMAIL        "noemail@example.com" /* lego's name for the directory of such an account. */
#define CAS_BYTES_MAX   ((size_t)4 * 1024 * 1024)
#define CHAIN_BYTES_MAX ((size_t)64 * 1024)
#define WAIT_S_MAX      30 /* More than lego waits by itself. */

static pid_t lego_pid; /* For on_alarm. */

struct lego {
	struct arena *a;
	const struct value *request;
	int version;
	const char *key_file;
	bool ignores_cname;
	struct lego_log log; /* Of the last command, */
	int status;          /* and its exit status. */
};

static struct err *read_version(struct arena *a, int *ret)
{
	static const char *const argv[] = { "lego", "--version", NULL };
	scoped_buf out = { 0 };
	const char *version;

	TRY(err_wrap(program_run((struct program){ argv, .timeout_ms = 60000 }, &out, NULL),
		     ACME_LEGO_ADVICE));
	version = arena_text(a, buf_bytes(&out));
	*ret = lego_major_version(version);
	if (*ret != 0)
		return NULL;
	return err_new(ERR_INVALID,
		       "the node has %.80s; " ACME_LEGO_ADVICE ", and restart the agents", version);
}

static struct err *write_account(struct lego *l, struct bytes key)
{
	const struct value *request = l->request;
	struct arena *a = l->a;
	struct value account = value_object();
	char *server = arena_text(a, url_split(value_get_bytes(request, "server")).authority);
	const char *email = value_get_cstr(a, request, "email"), *dir;

	for (char *colon = strchr(server, ':'); colon != NULL; colon = strchr(colon, ':'))
		*colon = '_';
	if (email[0] == '\0')
		email = NO_EMAIL;
	dir = arena_printf(a, DATA "/accounts/%s/%s%s", server, email,
			   l->version == 4 ? "/keys" : "");
	l->key_file = arena_printf(a, "%s/%s.key", dir, email);
	TRY(dir_make(dir, 0700));
	TRY(file_write(l->key_file, key, 0600));
	if (l->version == 4)
		return NULL;
	/* Without this file, lego 5 overwrites the key. */
	value_set_str(a, &account, "id", email);
	value_take(a, &account, request, "email");
	return file_write(arena_printf(a, "%s/account.json", dir),
			  BYTES_STR(arena_json_text(a, &account)), 0600);
}

static struct err *write_files(struct arena *a, const struct value *request)
{
	const char *cas = arena_printf(a, "%s\n%s\n", file_read_text(a, SYSTEM_CAS, CAS_BYTES_MAX),
				       value_get_cstr(a, request, "ca"));

	TRY(file_write(ACME_CA_BUNDLE, BYTES_STR(cas), 0600));
	return file_write(HOOK, BYTES_STR("#!/usr/bin/tripod " ACME_CLOUDFLARE_COMMAND "\n"), 0700);
}

static void set_variables(struct arena *a, const struct value *request)
{
	const struct value *given = value_get(request, "environment"),
			   *external = value_get(request, "externalAccount");

	/* The machine's own role is used only if the administrator says so. */
	setenv("AWS_EC2_METADATA_DISABLED", "true", true);
	setenv("AWS_REGION", "us-east-1", true);
	setenv("EXEC_PROPAGATION_TIMEOUT", "120", true);
	for (size_t i = 0; i < value_member_count(given); i++) {
		const struct member *m = value_member_at(given, i);
		const char *name = arena_text(a, member_key(m)),
			   *option = acme_cloudflare_option(name);

		/* For lego's provider `exec`, and for cloudflare.c, which it calls. */
		if (option != NULL)
			name = arena_printf(a, "EXEC_%s", option);
		setenv(name, value_cstr(a, &m->value), true);
	}
	setenv("LEGO_LOG_FORMAT", "json", true);
	setenv("LEGO_LOG_LEVEL", "debug", true);
	setenv("EXEC_PATH", HOOK, true);
	setenv("SSL_CERT_FILE", ACME_CA_BUNDLE, true);
	setenv("LEGO_DEBUG_ACME_HTTP_CLIENT", "true", true); /* Logs URLs and waits, no content. */
	if (external != NULL) {
		setenv("LEGO_EAB", "true", true);
		setenv("LEGO_EAB_KID", value_get_cstr(a, external, "keyID"), true);
		setenv("LEGO_EAB_HMAC", value_get_cstr(a, external, "secret"), true);
	}
}

static const char *make_option(const struct lego *l, const char *field)
{
	return arena_printf(l->a, "--%s=%s", field, value_get_cstr(l->a, l->request, field));
}

static const char *const *make_arguments(const struct lego *l)
{
	const struct value *request = l->request;
	struct arena *a = l->a;
	const struct value *resolvers = value_get(request, "resolvers");
	const char *provider = value_get_cstr(a, request, "provider");
	const size_t room = 20 + value_count(resolvers);
	const char **argv = arena_zalloc(a, room * sizeof(*argv));
	size_t n = 0;

	argv[n++] = "lego";
	if (l->version == 5)
		argv[n++] = "run";
	argv[n++] = "--accept-tos";
	argv[n++] = "--path=" DATA;
	argv[n++] = l->version == 4 ? "--filename=issued" : "--cert.name=issued";
	argv[n++] = "--cert.timeout=300";
	argv[n++] = make_option(l, "server");
	argv[n++] = make_option(l, "email");
	argv[n++] = arena_printf(a, "--domains=%s", value_get_cstr(a, request, "name"));
	if (provider[0] == '\0') {
		/* Nobody reads lego's file: the proxies answer, and the delay lets them learn the host. */
		argv[n++] = "--http";
		argv[n++] = "--http.webroot=/tmp";
		argv[n++] = "--http.delay=3s";
	} else if (strcmp(provider, "cloudflare") == 0) {
		argv[n++] = "--dns=exec";
	} else {
		argv[n++] = arena_printf(a, "--dns=%s", provider);
	}
	VALUE_FOR(resolver, resolvers)
		argv[n++] = arena_printf(a, "--dns.resolvers=%s", value_cstr(a, resolver));
	/* Resolvers have cached the CNAME, or may cache a denial, and would not show the record in time. */
	if (l->ignores_cname)
		argv[n++] = l->version == 4 ? "--dns.propagation-wait=60s"
					    : "--dns.propagation.wait=60s";
	else if (l->version == 5 && provider[0] != '\0')
		argv[n++] = "--dns.propagation.disable-rns";
	if (l->version == 4)
		argv[n++] = "run";
	ASSERT(n < room);
	return argv;
}

static void on_alarm(int number)
{
	kill(lego_pid, SIGKILL);
}

/* Returns when lego has ended or was killed. */
static void follow_log(const struct program *p, const struct value *request, struct lego_log *log)
{
	FILE *output = fdopen(dup(p->output), "r");
	scoped_free char *line = NULL;
	size_t room = 0;

	lego_pid = p->pid;
	signal(SIGALRM, on_alarm);
	alarm(ACME_ORDER_TIMEOUT_S);
	while (output != NULL && getline(&line, &room, output) >= 0) {
		scoped_arena a = { 0 };
		const char *shown;

		line[strcspn(line, "\n")] = '\0';
		shown = lego_hide_secrets(&a, request, lego_log_convert(&a, line));
		fprintf(stderr, "%s\n", shown);
		lego_log_read(log, shown);
		if (log->wait_s > WAIT_S_MAX)
			kill(p->pid, SIGKILL);
	}
	alarm(0);
	if (output != NULL)
		fclose(output);
}

static struct err *read_pem(struct arena *a, const char *path, const char **ret)
{
	scoped_buf text = { 0 };

	TRY(file_read(path, CHAIN_BYTES_MAX, &text));
	*ret = arena_text(a, buf_bytes(&text));
	return NULL;
}

/* A failure of lego is no error, but a status. The input confirms the change of a key. */
static struct err *run_command(struct lego *l, const char *const *argv)
{
	struct program p = { argv, .input = BYTES_STR("Y\n"), .timeout_ms = 60000 };
	scoped_buf rest = { 0 };

	l->log = (struct lego_log){ 0 };
	TRY(program_start(&p));
	follow_log(&p, l->request, &l->log);
	return program_wait(&p, &rest, &l->status);
}

static bool has_failed_by(const struct lego *l, enum lego_failure failure)
{
	return l->status != 0 && lego_log_classify(&l->log) == failure;
}

/*
 * lego 5 registers only a key that it has made, so the new account then changes to ours (RFC 8555, 7.3.5).
 * That fails if another order was faster, and the account then exists too.
 */
static struct err *order_with_new_account(struct lego *l)
{
	const char *path = "--path=" NEW_ACCOUNT, *server = make_option(l, "server"),
		   *email = make_option(l, "email");
	const char *const create[] = { "lego", "accounts", "register", "--accept-tos",
				       path,   server,     email,      NULL };
	const char *const change[] = { "lego",          "accounts",  "keyrollover",
				       "--private-key", l->key_file, path,
				       server,          email,       NULL };
	struct lego_log registration;

	TRY(run_command(l, create));
	if (l->status == 0)
		TRY(run_command(l, change));
	registration = l->log;
	if (registration.wait_s > WAIT_S_MAX)
		return NULL;
	TRY(run_command(l, make_arguments(l)));
	if (has_failed_by(l, LEGO_UNKNOWN_ACCOUNT))
		l->log = registration;
	return NULL;
}

/* A wildcard CNAME also answers for the name of the challenge, until that name has a record. */
static struct err *order_without_cname(struct lego *l)
{
	const struct lego_log first = l->log;

	l->ignores_cname = true;
	setenv(NO_CNAME, "true", true);
	TRY(run_command(l, make_arguments(l)));
	if (l->status == 0 || l->log.wait_s > WAIT_S_MAX)
		return NULL;
	return err_new(ERR_IO,
		       "the name of the challenge is a CNAME (see " NO_CNAME
		       "). At its target: %.240s At the name: %s",
		       first.errors, l->log.errors);
}

/* A trial with a staging CA must not take a working site down. */
static struct err *check_trust(const struct value *request, const char *issued)
{
	if (!pki_trusts_server(ACME_CA_BUNDLE, value_get_bytes(request, "displaces")) ||
	    pki_trusts_server(ACME_CA_BUNDLE, BYTES_STR(issued)))
		return NULL;
	return err_new(
		ERR_INVALID,
		"the new CA has issued a certificate that is not trusted, so the trusted one stays "
		"in use; if your clients trust this CA, add its root to 'ca' in the setting acme");
}

struct err *lego_obtain(struct arena *a, const struct value *request, struct bytes account_key,
			struct lego_result *ret)
{
	struct lego l = { .a = a, .request = request };

	TRY(read_version(a, &l.version));
	TRY(write_account(&l, account_key));
	TRY(write_files(a, request));
	set_variables(a, request);
	TRY(run_command(&l, make_arguments(&l)));
	if (l.version == 5 && has_failed_by(&l, LEGO_UNKNOWN_ACCOUNT))
		TRY(order_with_new_account(&l));
	if (has_failed_by(&l, LEGO_FOREIGN_CNAME) && getenv(NO_CNAME) == NULL)
		TRY(order_without_cname(&l));
	if (l.log.wait_s > WAIT_S_MAX) {
		ret->retry_after_s = l.log.wait_s;
		return err_new(ERR_TOO_MANY_REQUESTS, "the CA asks to wait for %lld s. %s",
			       (long long)l.log.wait_s, l.log.warning);
	}
	if (has_failed_by(&l, LEGO_UNKNOWN_PROVIDER))
		return err_new(ERR_INVALID,
			       "the node's lego has no provider '%s'; " ACME_PROVIDER_ADVICE,
			       value_get_cstr(a, request, "provider"));
	if (l.status != 0)
		return err_new(ERR_IO, "lego ended with status %d: %s", l.status, l.log.errors);
	TRY(read_pem(a, DATA "/certificates/issued.crt", &ret->certificate));
	TRY(check_trust(request, ret->certificate));
	return read_pem(a, DATA "/certificates/issued.key", &ret->key);
}
