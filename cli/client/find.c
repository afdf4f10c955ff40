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
#include "daemon/config/config_file.h"
#include "daemon/installation/installation.h"
#include "cli/lab_directory/cluster.h"
#include "net/tls/pki.h"

#define KUBECONFIG_BYTES_MAX ((size_t)16 << 20)

/* ---- places ---- */

static bool has_file(const char *dir, const char *name, int mode)
{
	scoped_free char *path = mem_printf("%s/%s", dir, name);

	return access(path, mode) == 0;
}

bool masters_is_lab(const char *dir)
{
	return has_file(dir, "cluster.json", F_OK);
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

const char *masters_lab_dir(const struct call *call)
{
	const char *path = call_text(call, "cluster");

	if (path != NULL && masters_is_kubeconfig(path))
		return find_lab_of(call->a, path) ?: path;
	return path ?: find_lab_of(call->a, masters_kubeconfig(call->a)) ?: CLUSTER_DIR_DEFAULT;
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

/* ---- the files of a cluster on this machine ---- */

static struct err *open_files(struct masters *m, const char *path)
{
	struct stat st;

	if (stat(config_file_find(&m->arena, path), &st) != 0 ||
	    (S_ISDIR(st.st_mode) && access(path, X_OK) != 0))
		return err_errno(errno, "no cluster in '%s'", path);
	m->file = arena_printf(&m->arena, "%s%s", path, S_ISDIR(st.st_mode) ? "/master.json" : "");
	if (masters_is_lab(path))
		return read_lab(m, path);
	if (!config_file_exists(m->file))
		return err_new(ERR_NOT_FOUND,
			       "no cluster in '%s': it has no test cluster, and without "
			       "master.json this machine is no master",
			       path);
	return masters_open_master(m->file, m);
}

/* The CA alone does not tell, since a cluster that was restored from a backup has the same. */
static bool is_for_cluster_in(const struct kubeconfig *k, const char *path)
{
	scoped_masters m = { 0 };
	struct api_endpoint server;
	scoped_err struct err *e = open_files(&m, path) ?: masters_load_own(&m) ?: api_endpoint_parse(k->a, k->server, &server);
	bool is_own;

	if (e != NULL || !masters_has_ca(k->a, m.pki, k->ca) ||
	    url_split(BYTES_STR(k->server)).port != m.api_port)
		return false;
	is_own = strcmp(server.host, m.own.virtual_ip ?: "") == 0 ||
		 strcmp(server.host, m.own.other_virtual_ip ?: "") == 0 ||
		 (m.local != NULL && words_have("localhost 127.0.0.1 ::1", server.host));
	for (size_t i = 0; i < m.count; i++)
		is_own |= strcmp(server.host, m.addresses[i]) == 0;
	return is_own;
}

/* ---- the default ---- */

static bool is_of_administrator(const struct kubeconfig *k)
{
	struct pki_names names;
	scoped_err struct err *e = pki_parse_certificate(k->cert, k->a, &names);

	for (size_t i = 0; e == NULL && i < names.organization_count; i++) {
		if (strcmp(names.organizations[i], "system:masters") == 0)
			return true;
	}
	return false;
}

static const char *find_local(void)
{
	if (config_file_exists(INSTALLATION_CONFIG_DIR "/master.json"))
		return INSTALLATION_CONFIG_DIR;
	return masters_is_lab(CLUSTER_DIR_DEFAULT) ? CLUSTER_DIR_DEFAULT : NULL;
}

/* A $KUBECONFIG that cannot be read counts too: it was meant to name a cluster. */
static bool has_kubeconfig(struct arena *a)
{
	struct stat st;

	return (getenv("KUBECONFIG") ?: "")[0] != '\0' ||
	       (stat(masters_kubeconfig(a), &st) == 0 && st.st_size > 0);
}

/*
 * The files of the kubeconfig's cluster replace the kubeconfig if they are on this machine, since
 * they reach each master, also without a leader. They give all rights, so the kubeconfig of another
 * user is replaced only for a command that cannot work without the keys.
 */
static const char *find_default(struct arena *a, bool needs_keys)
{
	const char *kubeconfig = masters_kubeconfig(a);
	const char *const dirs[] = { INSTALLATION_CONFIG_DIR, find_lab_of(a, kubeconfig),
				     CLUSTER_DIR_DEFAULT };
	scoped_err struct err *e = NULL;
	struct kubeconfig k;

	if (!has_kubeconfig(a))
		return find_local();
	e = kubeconfig_load(a, kubeconfig, NULL, &k);
	if (e != NULL || !(needs_keys || is_of_administrator(&k)))
		return kubeconfig;
	for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
		if (dirs[i] != NULL &&
		    (geteuid() == 0 || has_file(dirs[i], "pki/admin.key", R_OK)) &&
		    is_for_cluster_in(&k, dirs[i]))
			return dirs[i];
	}
	return kubeconfig;
}

const char *masters_default(struct arena *a)
{
	return find_default(a, false);
}

const char *masters_context_namespace(const struct call *call)
{
	const char *path = call_text(call, "cluster");
	const bool names_file = path != NULL && masters_is_kubeconfig(path);
	struct kubeconfig k;
	scoped_err struct err *e =
		kubeconfig_load(call->a, names_file ? path : masters_kubeconfig(call->a),
				call_text(call, "context"), &k);

	/* The files of a cluster could be a pipe, so they are read only if it matters. */
	if (e != NULL || k.ns[0] == '\0')
		return "";
	return path == NULL || names_file || is_for_cluster_in(&k, path) ? k.ns : "";
}

/* ---- opening ---- */

static struct err *refuse_kubeconfig(const char *path, const char *reason)
{
	const char *local = find_local();

	if (local != NULL && geteuid() == 0)
		return err_new(ERR_FORBIDDEN,
			       "this command works only on a master, because it %s, and the "
			       "kubeconfig '%s' gives no access to that; '--cluster %s' names the "
			       "cluster of this machine",
			       reason, path, local);
	return err_new(ERR_FORBIDDEN,
		       "run this command as root on one of the masters ('tripod status' lists "
		       "them), because it %s; the kubeconfig '%s' gives no access to that",
		       reason, path);
}

static struct err *open_path(struct masters *m, const char *given, const char *context,
			     const char *reason)
{
	const char *kubeconfig = masters_kubeconfig(&m->arena);
	const char *path = given
				   ?: context != NULL ? kubeconfig
						      : find_default(&m->arena, reason != NULL);
	struct kubeconfig k;

	if (path == NULL)
		return err_new(ERR_NOT_FOUND,
			       "this machine is no master, and has neither a test cluster nor a "
			       "kubeconfig: name a cluster with --cluster or $KUBECONFIG");
	if ((given == NULL && strcmp(path, kubeconfig) == 0) || masters_is_kubeconfig(path)) {
		if (reason != NULL)
			return refuse_kubeconfig(path, reason);
		TRY(kubeconfig_load(&m->arena, path, context, &k));
		m->kubeconfig = arena_strdup(&m->arena, path);
		m->user = k.user;
		return err_wrap(use_kubeconfig(m, &k), "%s", path);
	}
	TRY(open_files(m, path));
	if (context != NULL)
		return err_new(ERR_BAD_REQUEST, "option '--context' needs a kubeconfig, not '%s'",
			       path);
	return NULL;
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
