/* SPDX-License-Identifier: Apache-2.0 */
/* io: finds the cluster of a command, see find.h. */
#include "cli/client/find.h"

#include <errno.h>
#include <libgen.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/machinery/codec/yaml.h"
#include "base/address.h"
#include "base/os/file.h"
#include "base/url.h"
#include "cli/grammar/grammar.h"
#include "cli/migrate/kubeconfig.h"
#include "daemon/client/endpoint.h"
#include "daemon/client/terminal.h"
#include "daemon/config/config_file.h"
#include "daemon/installation/installation.h"
#include "cli/lab_directory/cluster.h"

#define KUBECONFIG_BYTES_MAX ((size_t)16 << 20)

/* ---- the default ---- */

static bool has_file(const char *dir, const char *name, int mode)
{
	scoped_free char *path = mem_printf("%s/%s", dir, name);

	return access(path, mode) == 0;
}

bool masters_is_lab(const char *dir)
{
	return has_file(dir, "cluster.json", F_OK);
}

bool masters_has_two_defaults(void)
{
	return config_file_exists(INSTALLATION_CONFIG_DIR "/master.json") &&
	       masters_is_lab(CLUSTER_DIR_DEFAULT);
}

const char *masters_kubeconfig(struct arena *a)
{
	const char *list = getenv("KUBECONFIG") ?: "";

	return list[0] != '\0' ? list : arena_printf(a, "%s/.kube/config", getenv("HOME") ?: "");
}

/* The test cluster whose directory has this file, or the first file of a list. */
static const char *find_lab_of(struct arena *a, const char *file)
{
	const char *dir = dirname(arena_strndup(a, file, strcspn(file, ":")));

	return masters_is_lab(dir) ? dir : NULL;
}

bool masters_has_ca(struct arena *a, const char *pki, struct bytes ca)
{
	const char *own =
		file_read_text(a, arena_printf(a, "%s/ca.crt", pki), KUBECONFIG_BYTES_MAX);

	ca = bytes_trim(ca, " \n");
	return ca.len > 0 && strstr(own, arena_text(a, ca)) != NULL;
}

/* Whether the current context is for the cluster in `dir`. The place of the file does not tell. */
static bool has_ca_of(struct arena *a, const char *kubeconfig, const char *dir)
{
	struct kubeconfig k;
	scoped_err struct err *e = kubeconfig_load(a, kubeconfig, NULL, &k);

	return e == NULL && masters_has_ca(a, arena_printf(a, "%s/pki", dir), k.ca);
}

const char *masters_lab_dir(const struct call *call)
{
	const char *path = call_text(call, "cluster");

	if (path != NULL && masters_is_kubeconfig(path))
		return find_lab_of(call->a, path) ?: path;
	if (path == NULL && !masters_is_lab(CLUSTER_DIR_DEFAULT))
		path = find_lab_of(call->a, masters_kubeconfig(call->a));
	return path ?: CLUSTER_DIR_DEFAULT;
}

/* A user who may not read the keys of this machine's cluster gets the kubeconfig. */
static const char *find_default(struct arena *a)
{
	const char *kubeconfig = masters_kubeconfig(a), *dir = find_lab_of(a, kubeconfig);
	const bool is_named = kubeconfig == getenv("KUBECONFIG");

	if (config_file_exists(INSTALLATION_CONFIG_DIR "/master.json"))
		dir = INSTALLATION_CONFIG_DIR;
	else if (masters_is_lab(CLUSTER_DIR_DEFAULT))
		dir = CLUSTER_DIR_DEFAULT;
	else if (dir != NULL && !has_ca_of(a, kubeconfig, dir))
		dir = NULL;
	if (!is_named && access(kubeconfig, F_OK) != 0)
		return dir;
	if (dir == NULL || (geteuid() != 0 && !has_file(dir, "pki/admin.key", R_OK)))
		return kubeconfig;
	return dir;
}

/* Whether $KUBECONFIG is set, and is for another cluster than this default. */
static bool overrides_variable(struct arena *a, const char *path)
{
	const char *named = getenv("KUBECONFIG") ?: "";

	return named[0] != '\0' && path != NULL && strcmp(path, named) != 0 &&
	       !has_ca_of(a, named, path);
}

const char *masters_default(struct arena *a)
{
	const char *path = find_default(a);

	if (overrides_variable(a, path))
		progress("warning: using the cluster in %s; '--cluster %s' names that of "
			 "$KUBECONFIG",
			 path, masters_kubeconfig(a));
	return path;
}

/* ---- where kubectl would act elsewhere ---- */

struct err *masters_confirm_default(const struct call *call)
{
	const struct command_option *option = command_option(call->command, "cluster");
	const char *path;

	if (option == NULL || strcmp(option->value, "PATH") != 0 || call_only_reads(call) ||
	    !terminal_is_interactive())
		return NULL;
	path = call_text(call, "cluster") ?: find_default(call->a);
	if (!overrides_variable(call->a, path))
		return NULL;
	return terminal_confirm(arena_printf(call->a,
					     "this acts on the cluster in %s, not on that of "
					     "$KUBECONFIG, which needs '--cluster %s'",
					     path, masters_kubeconfig(call->a)));
}

const char *masters_context_namespace(const struct call *call)
{
	const char *context = call_text(call, "context"), *path = call_text(call, "cluster");
	const char *kubeconfig = masters_kubeconfig(call->a);
	scoped_err struct err *e = NULL;
	struct kubeconfig k;

	if (path == NULL)
		path = context != NULL ? kubeconfig : find_default(call->a);
	if (path != NULL && masters_is_kubeconfig(path))
		kubeconfig = path;
	else if (path == NULL || !has_ca_of(call->a, kubeconfig, path))
		return "";
	e = kubeconfig_load(call->a, kubeconfig, context, &k);
	return e == NULL ? k.ns : "";
}

struct err *masters_confirm_namespace(const struct call *call, const char *used)
{
	const char *ns, *sentence;

	if (used[0] == '\0' || call_is_given(call, "namespace"))
		return NULL;
	ns = terminal_printable(call->a, masters_context_namespace(call));
	if (ns[0] == '\0' || strcmp(ns, used) == 0)
		return NULL;
	sentence = arena_printf(call->a,
				"this uses the namespace %s, not that of the kubeconfig's context, "
				"which needs '-n %s'",
				used, ns);
	if (!call_only_reads(call))
		return terminal_confirm_or_warn(sentence);
	progress("warning: %s", sentence);
	return NULL;
}

/* ---- a test cluster ---- */

static struct err *read_lab(struct masters *m, const char *dir)
{
	scoped_free char *real = realpath(dir, NULL);
	struct arena *a = &m->arena;
	struct cluster_file file;
	struct topology t;

	if (real == NULL)
		return err_errno(errno, "cannot open '%s'", dir);
	TRY(cluster_file_load(arena_printf(a, "%s/cluster.json", dir), &file));
	topology_fill(&t, real, (unsigned)file.network, cluster_file_size(&file));
	for (size_t i = 0; i < t.master_count; i++) {
		const char *name = t.nodes[i].name;
		const char *const argv[] = { arena_printf(a, "%s/conf/%s.json", real, name), NULL };
		const struct host_daemon d = { .pid_file =
						       arena_printf(a, "%s/run/%s.pid", real, name),
					       .argv = argv };

		masters_add(m, name, t.nodes[i].address, arena_printf(a, "%s/%s", real, name));
		if (i == 0 || host_daemon_pid(&d, NULL) != 0)
			m->file = argv[0];
	}
	m->cluster = arena_strdup(a, file.cluster);
	masters_use_pki(m, arena_printf(a, "%s/pki", real));
	m->api_port = 6443;
	m->etcd_port = 2379;
	arena_deinit(&file.arena);
	return NULL;
}

/* ---- a kubeconfig ---- */

/* TLS contexts read files, and a key must not reach a disk. */
static struct err *make_memory_file(struct masters *m, struct bytes content, const char **ret_path)
{
	int fd;

	if (content.len == 0)
		return NULL;
	fd = memfd_create("credential", MFD_CLOEXEC);
	if (fd >= 0)
		m->memory_files[m->memory_file_count++] = fd;
	if (fd < 0 || fchmod(fd, 0600) != 0)
		return err_errno(errno, "cannot create a file in memory");
	*ret_path = arena_printf(&m->arena, "/proc/self/fd/%d", fd);
	return fd_write(fd, content);
}

static struct err *use_kubeconfig(struct masters *m, struct kubeconfig *k)
{
	struct arena *a = &m->arena;

	if (k->insecure || (k->proxy ?: "")[0] != '\0')
		return err_new(ERR_UNIMPLEMENTED, "'%s' is not supported",
			       k->insecure ? "insecure-skip-tls-verify" : "proxy-url");
	TRY(api_endpoint_parse(a, k->server, &m->server));
	m->server.port = url_split(BYTES_STR(k->server)).port; /* By default 443, not 6443. */
	if (k->plugin != NULL)
		TRY(kubeconfig_run_plugin(k));
	TRY(make_memory_file(m, k->ca, &m->ca_file));
	TRY(make_memory_file(m, k->cert, &m->cert_file));
	TRY(make_memory_file(m, k->key, &m->key_file));
	m->entry.bearer = k->token.len > 0 ? arena_text(a, k->token) : NULL;
	m->entry.server_name = (k->server_name ?: "")[0] != '\0' ? k->server_name : m->server.host;
	m->cluster = k->server;
	masters_add(m, m->server.host, m->server.host, NULL);
	return endpoint_resolve(arena_address(a, m->server.host, m->server.port),
				&m->entry.address);
}

/* A pipe can be read only once, and is taken for a master's file. [fields: unchecked] */
bool masters_is_kubeconfig(const char *path)
{
	struct stat st;
	struct value file = value_null();
	scoped_arena a = { 0 };

	if (stat(path, &st) != 0)
		return strchr(path, ':') != NULL; /* A list, as in $KUBECONFIG. */
	if (S_ISREG(st.st_mode)) {
		const char *text = file_read_text(&a, path, KUBECONFIG_BYTES_MAX);

		err_free(yaml_parse(&a, BYTES_STR(text), &file));
	}
	return value_get(&file, "clusters") != NULL;
}

/* ---- opening ---- */

static struct err *open_path(struct masters *m, const char *path, const char *context,
			     const char *reason)
{
	struct kubeconfig k;
	struct stat st;

	path = path ?: context != NULL ? masters_kubeconfig(&m->arena) : masters_default(&m->arena);
	if (path == NULL)
		return err_new(ERR_NOT_FOUND,
			       "this machine is no master, and has neither a test cluster nor a "
			       "kubeconfig: name a cluster with --cluster or $KUBECONFIG");
	if (masters_is_kubeconfig(path)) {
		if (reason != NULL)
			return err_new(ERR_FORBIDDEN,
				       "run this command as root on one of the masters ('tripod "
				       "status' lists them), because it %s; the kubeconfig '%s' "
				       "gives no access to that",
				       reason, path);
		TRY(kubeconfig_load(&m->arena, path, context, &k));
		m->kubeconfig = arena_strdup(&m->arena, path);
		m->user = k.user;
		return err_wrap(use_kubeconfig(m, &k), "%s", path);
	}
	if (stat(config_file_find(&m->arena, path), &st) != 0 ||
	    (S_ISDIR(st.st_mode) && access(path, X_OK) != 0))
		return err_errno(errno, "no cluster in '%s'", path);
	m->file = arena_printf(&m->arena, "%s%s", path, S_ISDIR(st.st_mode) ? "/master.json" : "");
	if (context != NULL)
		return err_new(ERR_BAD_REQUEST, "option '--context' needs a kubeconfig, not '%s'",
			       path);
	if (masters_is_lab(path))
		return read_lab(m, path);
	if (!config_file_exists(m->file))
		return err_new(ERR_NOT_FOUND,
			       "no cluster in '%s': it has no test cluster, and without "
			       "master.json this machine is no master",
			       path);
	return masters_open_master(m->file, m);
}

struct err *masters_open(const char *path, const char *context, struct masters *m)
{
	return open_path(m, path, context, NULL);
}

struct err *masters_find_local(const struct call *call, const char *reason, struct masters *m)
{
	TRY(open_path(m, call_text(call, "cluster"), call_text(call, "context"), reason));
	return m->on_witness ? masters_load_own(m) : NULL; /* For its error. */
}

struct err *masters_find(const struct call *call, struct masters *m)
{
	return masters_find_local(call, NULL, m);
}
