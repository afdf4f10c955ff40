/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: one attempt of a HelmChart's Job. ctrl/helm/input.c provides its variables and files.
 *
 *   download the chart -> read the history -> uninstall, if recovery.c says so -> upgrade or install
 *
 * The release is not touched before the chart is here. An error becomes the container's termination
 * message, and the node starts the next attempt.
 */
#include "workers/helm/job.h"

#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "api/machinery/tripod/helm_chart.h"
#include "api/machinery/tripod/loss.h"
#include "api/machinery/value.h"
#include "base/address.h"
#include "base/encoding.h"
#include "base/os/file.h"
#include "base/os/program.h"

#define ARCHIVE           "/tmp/chart.tgz"
#define DOWNLOADS         "/tmp/downloads"
#define KUBECONFIG        "/tmp/kubeconfig"
#define ACCOUNT_FILES     "/var/run/secrets/kubernetes.io/serviceaccount"
#define OUTPUT_BYTES_MAX  (64 * 1024 * 1024)
#define MESSAGE_BYTES_MAX 2048
#define DOWNLOAD_MS       (10 * 60 * 1000)
#define WORDS(...)        ((const char *const[]){ __VA_ARGS__, NULL })

struct job {
	struct arena *a;
	const char *name, *archive;
	const char *const *options; /* For an installation. */
	struct value command;       /* The words of the next call of helm. */
	const char *output;         /* Of the last one. */
};

static const char *read_variable(const char *name)
{
	return getenv(name) ?: "";
}

static void write_message(const char *message)
{
	scoped_fd fd = open("/dev/termination-log", O_WRONLY | O_TRUNC | O_CLOEXEC);

	fprintf(stderr, "%s\n", message);
	if (fd >= 0)
		dprintf(fd, "%.*s", MESSAGE_BYTES_MAX, message);
}

/* ---- calls of helm ---- */

static void add_words(struct job *j, const char *const *words)
{
	for (; *words != NULL; words++)
		value_append(j->a, &j->command, value_str(arena_strdup(j->a, *words)));
}

static void add_variable(struct job *j, const char *option, const char *variable)
{
	if (read_variable(variable)[0] != '\0')
		add_words(j, WORDS(arena_printf(j->a, "%s=%s", option, read_variable(variable))));
}

static void add_files(struct job *j, const char *option, const char *pattern)
{
	glob_t found = { 0 };

	glob(pattern, 0, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++)
		add_words(j, WORDS(option, found.gl_pathv[i]));
	globfree(&found);
}

static void begin_command(struct job *j, const char *const *words)
{
	j->command = value_list();
	add_words(j, WORDS("helm"));
	add_words(j, words);
	add_variable(j, "--namespace", "TARGET_NAMESPACE");
}

static struct err *run_command(struct job *j, struct program p)
{
	const char **argv = arena_zalloc(j->a, (j->command.len + 1) * sizeof(*argv));
	scoped_buf out = { 0 };
	struct err *e;
	int status;

	for (size_t i = 0; i < j->command.len; i++)
		argv[i] = value_cstr(j->a, value_at(&j->command, i));
	p.argv = argv;
	p.output_max = OUTPUT_BYTES_MAX;
	fprintf(stderr, "running helm %s\n", argv[1]);
	e = program_run(p, &out, &status);
	if (e != NULL && e->code == ERR_NOT_FOUND) /* The file is there, but not its interpreter. */
		return err_wrap(e, "replace the node's helm with a statically linked one, and "
				   "restart the agent");
	TRY(e);
	j->output = arena_text(j->a, buf_bytes(&out));
	if (status == 0)
		return NULL;
	return err_new(ERR_IO, "helm %s ended with status %d: %s", argv[1], status,
		       helm_error_find(j->output));
}

/* Without warnings in the output. */
static struct err *run_query(struct job *j, const char *const *words)
{
	begin_command(j, words);
	return run_command(j, (struct program){ .streams = PROGRAM_VISIBLE });
}

/* ---- the chart ---- */

static void add_tls_options(struct job *j)
{
	add_files(j, "--ca-file", "/config/ca-file.pem");
	add_files(j, "--cert-file", "/auth/tls.crt");
	add_files(j, "--key-file", "/auth/tls.key");
	add_variable(j, "--insecure-skip-tls-verify", "INSECURE_SKIP_TLS_VERIFY");
}

static struct err *add_repository(struct job *j)
{
	scoped_buf password = { 0 };

	begin_command(j, WORDS("repo", "add", "--force-update", j->name, read_variable("REPO")));
	add_tls_options(j);
	add_variable(j, "--pass-credentials", "AUTH_PASS_CREDENTIALS");
	if (access("/auth/password", F_OK) == 0) {
		TRY(file_read("/auth/password", OUTPUT_BYTES_MAX, &password));
		add_words(j, WORDS("--password-stdin", "--username",
				   file_read_text(j->a, "/auth/username", OUTPUT_BYTES_MAX)));
	}
	return run_command(
		j, (struct program){ .input = buf_bytes(&password), .timeout_ms = DOWNLOAD_MS });
}

static struct err *download_chart(struct job *j)
{
	glob_t found = { 0 };
	bool moved;

	if (read_variable("REPO")[0] != '\0')
		TRY(add_repository(j));
	TRY(dir_make(DOWNLOADS, 0700));
	begin_command(j, WORDS("pull", read_variable("CHART"), "--destination", DOWNLOADS));
	add_tls_options(j);
	add_variable(j, "--version", "VERSION");
	add_variable(j, "--plain-http", "PLAIN_HTTP");
	TRY(run_command(j, (struct program){ .timeout_ms = DOWNLOAD_MS }));
	moved = glob(DOWNLOADS "/*", 0, NULL, &found) == 0 &&
		rename(found.gl_pathv[0], ARCHIVE) == 0;
	globfree(&found);
	return moved ? NULL : err_new(ERR_IO, "helm pull has written no file");
}

static struct err *decode_chart(struct job *j)
{
	const char *text = file_read_text(j->a, arena_printf(j->a, "/chart/%s.tgz.base64", j->name),
					  OUTPUT_BYTES_MAX);
	uint8_t *archive = arena_alloc(j->a, BASE64_DECODED_MAX(strlen(text)));
	size_t len;

	if (!base64_decode(BYTES_STR(text), archive, &len))
		return err_new(ERR_BAD_REQUEST, "spec.chartContent is not base64 at byte %zu", len);
	return file_write(ARCHIVE, BYTES(archive, len), 0600);
}

static struct err *obtain_chart(struct job *j)
{
	const char *chart = read_variable("CHART");

	if (chart[0] == '/') {
		j->archive = chart;
		return NULL;
	}
	j->archive = ARCHIVE;
	return chart[0] != '\0' ? download_chart(j) : decode_chart(j);
}

/* ---- the release ---- */

static struct err *choose_action(struct job *j, enum helm_action *ret)
{
	const char *json;
	struct err *e;

	begin_command(j, WORDS("history", j->name, "--output=json"));
	e = run_command(j, (struct program){ 0 });
	*ret = HELM_UPGRADE;
	if (e != NULL && helm_error_is_no_release(e->message)) {
		err_free(e);
		return NULL;
	}
	TRY(e);
	json = strrchr(j->output, '\n') ?: j->output; /* Warnings come first. */
	return helm_action_choose(BYTES_STR(json), read_variable("FAILURE_POLICY"), ret);
}

/* helm refuses --force-conflicts for a release that it applies on the client's side. */
static bool forces_conflicts(struct job *j)
{
	const char *side = read_variable("SERVER_SIDE");
	scoped_err struct err *e = NULL;

	if (read_variable("FORCE_CONFLICTS")[0] == '\0' || strcmp(side, "false") == 0)
		return false;
	if (strcmp(side, "true") == 0)
		return true;
	e = run_query(j, WORDS("get", "metadata", j->name, "--output=json"));
	return e != NULL || strstr(j->output, "\"applyMethod\":\"ssa\"") != NULL;
}

enum deployment {
	DEPLOY_UPGRADE, /* Or install, if there is no release. */
	DEPLOY_DRY_RUN,
	DEPLOY_REPLACE, /* Install over the objects of a failed installation: an upgrade would skip its hooks. */
};

static struct err *deploy_release(struct job *j, enum deployment how)
{
	const bool forces = forces_conflicts(j);

	if (how == DEPLOY_REPLACE) {
		begin_command(j, WORDS("install", j->name, j->archive, "--replace"));
		if (strcmp(read_variable("SERVER_SIDE"), "false") == 0)
			add_words(j, WORDS("--server-side=false"));
	} else {
		/* Without --reset-values, removing the last value would keep all. */
		begin_command(j,
			      WORDS("upgrade", j->name, j->archive, "--install", "--reset-values"));
		add_variable(j, "--server-side", "SERVER_SIDE");
	}
	add_words(j, WORDS("--hide-notes")); /* They may contain passwords. */
	add_words(j, j->options);
	add_files(j, "--values", "/config/*.yaml");
	add_variable(j, "--timeout", "TIMEOUT");
	if (forces)
		add_words(j, WORDS("--force-conflicts"));
	if (how == DEPLOY_DRY_RUN)
		add_words(j, WORDS("--dry-run=server"));
	TRY(run_command(j, (struct program){ 0 }));
	if (how != DEPLOY_DRY_RUN)
		puts(j->output);
	return NULL;
}

static struct err *uninstall_release(struct job *j)
{
	begin_command(j, WORDS("uninstall", j->name, "--ignore-not-found", "--wait"));
	add_variable(j, "--timeout", "TIMEOUT");
	return run_command(j, (struct program){ 0 });
}

static bool may_hold_data(struct job *j, const char *part)
{
	scoped_err struct err *e = run_query(j, WORDS("get", part, j->name));

	return e != NULL || helm_manifest_holds_data(BYTES_STR(j->output));
}

/* The failurePolicy asks for a working release, not for the deletion of its objects. */
static bool may_reinstall(struct job *j)
{
	struct loss loss = { LOSS_OF_DATA, LOSS_IMPLIED };

	/* Such objects were there before the release. */
	for (const char *const *option = j->options; *option != NULL; option++)
		loss.is_held |= strcmp(*option, "--take-ownership") == 0;
	if (!may_hold_data(j, "manifest") && !may_hold_data(j, "hooks"))
		loss.content = LOSS_OF_OBJECTS;
	return loss_judge(&loss) == LOSS_ALLOWED;
}

static struct err *reinstall_release(struct job *j)
{
	TRY(uninstall_release(j));
	return deploy_release(j, DEPLOY_UPGRADE);
}

static struct err *install_release(struct job *j)
{
	enum helm_action action;
	struct err *e;

	TRY(choose_action(j, &action));
	if (action == HELM_ABORT)
		return err_new(ERR_CONFLICT,
			       "the release has failed and failurePolicy is abort; see 'helm "
			       "history', then roll it back or uninstall it");
	if (action == HELM_FINISH_UNINSTALL)
		return reinstall_release(j);
	if (action == HELM_REINSTALL && may_reinstall(j)) {
		TRY(deploy_release(j, DEPLOY_DRY_RUN)); /* The download may be an error page. */
		return reinstall_release(j);
	}
	if (action == HELM_REINSTALL || action == HELM_INSTALL_AGAIN)
		return deploy_release(j, DEPLOY_REPLACE);
	e = deploy_release(j, DEPLOY_UPGRADE);
	if (e == NULL || action != HELM_UPGRADE_FAILED || !helm_error_is_immutable(j->output))
		return e;
	if (!may_reinstall(j))
		return err_wrap(e, "not reinstalled, since that might delete data");
	err_free(e);
	TRY(err_wrap(reinstall_release(j), "reinstalling because of an immutable field"));
	write_message(HELM_REINSTALLED);
	return NULL;
}

/* When helm impersonates a user, it no longer finds the pod's service account by itself. */
static struct err *write_kubeconfig(struct job *j)
{
	const char *server =
		arena_address(j->a, read_variable("KUBERNETES_SERVICE_HOST"),
			      strtol(read_variable("KUBERNETES_SERVICE_PORT"), NULL, 10));
	const char *text =
		arena_printf(j->a,
			     "current-context: pod\n"
			     "contexts: [{name: pod, context: {cluster: pod, user: pod}}]\n"
			     "users: [{name: pod, user: {tokenFile: " ACCOUNT_FILES "/token}}]\n"
			     "clusters: [{name: pod, cluster: {server: 'https://%s',\n"
			     "  certificate-authority: " ACCOUNT_FILES "/ca.crt}}]\n",
			     server);

	setenv("KUBECONFIG", KUBECONFIG, true);
	return file_write(KUBECONFIG, BYTES_STR(text), 0600);
}

/* The first process of a container gets no signal without a handler. */
static void on_terminate(int number)
{
	_exit(128 + number);
}

static struct err *run_attempt(struct job *j, const char *verb)
{
	const bool installs = strcmp(verb, "install") == 0;

	if (!installs && strcmp(verb, "delete") != 0)
		return err_new(ERR_BAD_REQUEST, "expected install or delete");
	if (read_variable("HELM_KUBEASUSER")[0] != '\0')
		TRY(write_kubeconfig(j));
	signal(SIGTERM, on_terminate);
	if (installs)
		TRY(obtain_chart(j));
	signal(SIGTERM, SIG_IGN); /* An interrupted helm would leave the release pending. */
	return installs ? install_release(j) : uninstall_release(j);
}

int helm_job_main(char **args)
{
	scoped_arena a = { 0 };
	struct job j = { .a = &a,
			 .name = read_variable("NAME"),
			 .options = (const char *const *)args + 1,
			 .output = "" };
	scoped_err struct err *e = run_attempt(&j, args[0]);

	if (e == NULL)
		return 0;
	write_message(e->message);
	return 1;
}
