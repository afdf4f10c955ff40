/* SPDX-License-Identifier: Apache-2.0 */
/* io: `tripod config check` reports everything that is wrong in configuration files and the files that they name. */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/runtime/cri/cri.h"
#include "agent/runtime/image/sources/settings_kept.h"
#include "api/machinery/input/kubeconfig.h"
#include "api/server/auth/authn_file.h"
#include "base/os/file.h"
#include "daemon/config/config_file.h"
#include "daemon/config/config_reader.h"
#include "daemon/config/config.h"
#include "net/tls/pki.h"
#include "cli/grammar/call.h"
#include "cli/settings/seed.h"

#define NAMED_BYTES_MAX ((size_t)16 << 20)
#define TYPED_BYTES_MAX ((size_t)1 << 20)

/* ---- files that a configuration names ---- */

static struct err *check_exists(const char *path)
{
	return access(path, R_OK) == 0 ? NULL : err_errno(errno, "cannot open '%s'", path);
}

static struct err *check_tokens(const char *path)
{
	struct token_file *tokens = NULL;
	scoped_buf text = { 0 };
	struct err *e;

	TRY(file_read(path, NAMED_BYTES_MAX, &text));
	TRY(token_file_parse(buf_bytes(&text), &tokens));
	VALUE_FOR(warning, token_file_warnings(tokens))
		fprintf(stderr, "warning: %s: %.*s\n", path, BYTES_ARGS(value_bytes(warning)));
	e = token_file_check(tokens);
	token_file_free(tokens);
	return e;
}

static struct err *check_policy(const char *path)
{
	struct audit_log *log;

	TRY(audit_log_open(&(struct audit_log_config){ .policy = path }, &log));
	audit_log_close(log);
	return NULL;
}

static struct err *check_webhook(const char *path)
{
	scoped_arena a = { 0 };
	struct kubeconfig k;

	return kubeconfig_load_webhook(&a, path, &k);
}

static struct err *check_certificates(const char *path)
{
	scoped_buf text = { 0 };

	TRY(file_read(path, NAMED_BYTES_MAX, &text));
	return err_wrap(pki_check_certificates(buf_bytes(&text)), "'%s'", path);
}

static struct err *check_registries(const char *path)
{
	return settings_check_file(path, settings_check_registries, NULL);
}

/* `path` NULL or "": the key names none. */
static void check_named(struct err **all, const char *file, const char *key, const char *path,
			struct err *(*check)(const char *path))
{
	if (path != NULL && path[0] != '\0')
		*all = config_errors_add(*all, err_wrap(check(path), "%s: %s", file, key));
}

/* The keys may be made after the configuration, so their absence is only a warning. */
static struct err *check_master_files(const char *file, struct config_findings *found)
{
	struct err *all = NULL;
	struct config c;

	TRY(config_load(file, &c));
	check_named(&found->doubtful, file, "pki", c.pki, check_exists);
	check_named(&all, file, "tokenFile", c.token_file, check_tokens);
	check_named(&all, file, "auditPolicyFile", c.audit.policy, check_policy);
	check_named(&all, file, "auditWebhookConfigFile", c.audit.webhook.kubeconfig,
		    check_webhook);
	check_named(&all, file, "cloud.machines", c.cloud.machines, check_exists);
	check_named(&all, file, "cloud.tokenFile", c.cloud.token_file, check_exists);
	check_named(&all, file, "cloud.caFile", c.cloud.ca_file, check_certificates);
	config_deinit(&c);
	return all;
}

/* An agent waits for a CNI configuration, which a pod may write. Default files need not exist. [fields: unchecked] */
static struct err *check_agent_files(const char *file, struct config_findings *found)
{
	struct err *all = NULL;
	struct config_agent c;

	TRY(config_agent_load(file, &c));
	check_named(&found->doubtful, file, "pki", c.pki, check_exists);
	check_named(&found->doubtful, file, "cniConf", c.cni_conf, check_exists);
	check_named(&found->doubtful, file, "registriesFile",
		    value_get_cstr(&c.arena, &c.values, "registriesFile"), check_exists);
	check_named(&found->doubtful, file, "imageCredentialProviderConfig",
		    value_get_cstr(&c.arena, &c.values, "imageCredentialProviderConfig"),
		    check_exists);
	check_named(&all, file, "resolvConf", c.resolv_conf, check_exists);
	check_named(&all, file, "localPath", c.local_path, check_exists);
	if (strchr(c.runtime, '/') != NULL && cri_socket_of(c.runtime) == NULL)
		check_named(&all, file, "runtime", c.runtime, check_exists);
	for (size_t i = 0; i < c.registry_count; i++)
		check_named(&all, file, arena_printf(&c.arena, "registries[%zu].caFile", i),
			    c.registries[i].ca_file, check_certificates);
	check_named(&all, file, "registriesFile", c.registries_file, check_registries);
	all = config_errors_add(
		all, err_wrap(settings_check_file(c.credential_providers, settings_check_providers,
						  c.credential_programs),
			      "%s: imageCredentialProviderConfig", file));
	config_agent_deinit(&c);
	return all;
}

/* ---- the command ---- */

/* Prints the findings; false: there is an error. */
static bool check_file(const char *file)
{
	struct config_findings found = config_file_review(file);
	bool master, valid;
	struct err *e = config_check(file, &master);
	char *rest = NULL;

	if (e == NULL)
		e = (master ? check_master_files : check_agent_files)(file, &found);
	e = config_errors_add(e, found.lost);
	valid = e == NULL;
	for (char *line = found.doubtful == NULL ? NULL
						 : strtok_r(found.doubtful->message, "\n", &rest);
	     line != NULL; line = strtok_r(NULL, "\n", &rest))
		fprintf(stderr, "warning: %s\n", line);
	if (valid)
		printf("%s: valid configuration of %s\n", file, master ? "a master" : "an agent");
	else
		fprintf(stderr, "%s\n", e->message);
	err_free(found.doubtful);
	err_free(e);
	return valid;
}

static bool check_document_or_file(const char *file)
{
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };
	struct stat st;

	if (stat(file, &st) != 0 || !S_ISREG(st.st_mode)) /* A pipe can be read only once. */
		return check_file(file);
	e = file_read(file, TYPED_BYTES_MAX, &text);
	if (e != NULL || !settings_is_document(&a, buf_bytes(&text))) {
		settings_warn_of_octal(&a, file, buf_bytes(&text));
		return check_file(file);
	}
	e = settings_check_document(&a, file);
	if (e != NULL)
		fprintf(stderr, "%s: %s\n", file, e->message);
	else
		printf("%s: valid settings; 'tripod settings diff' also checks what needs a "
		       "cluster\n",
		       file);
	return e == NULL;
}

struct err *run_config_check(struct call *call)
{
	for (char **file = call->arguments; *file != NULL; file++) {
		if (!check_document_or_file(*file))
			call->status = 2;
	}
	return NULL;
}
