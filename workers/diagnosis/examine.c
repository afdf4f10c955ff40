/* SPDX-License-Identifier: Apache-2.0 */
/* io: the facts of a machine for `tripod doctor`, with the findings of `tripod check`. [fields: unchecked] */
#include "workers/diagnosis/examine.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/network/keys.h"
#include "agent/network/nft.h"
#include "agent/runtime/cri/cri.h"
#include "agent/runtime/image/image_index.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/agent_crashes.h"
#include "base/os/disk_space.h"
#include "base/os/file.h"
#include "base/os/program.h"
#include "base/os/system_clock.h"
#include "base/release.h"
#include "daemon/client/request.h"
#include "daemon/client/terminal.h"
#include "daemon/config/config_file.h"
#include "health/nodes/daemon_log_adapter.h"
#include "daemon/host.h"
#include "master/manifests/manifest.h"
#include "net/tls/tls.h"
#include "workers/diagnosis/allowed.h"
#include "workers/diagnosis/machine/tests.h"

#define INPUT_BYTES  ((size_t)16 << 20)
#define ARCHIVES_MAX 16
#define PROGRAM_MS   5000
#define LOG_BYTES    ((size_t)256 << 10)

/*
 * After an error, ext4 (since Linux 6.15) and XFS refuse writes although their mount still says "rw".
 * They also refuse to open a file for writing, which changes nothing on a disk that works.
 */
static bool refuses_writes(struct arena *a, const char *dir, const char *file)
{
	scoped_fd fd = -1;

	if (file == NULL)
		return false;
	fd = open(arena_printf(a, "%s/%s", dir, file),
		  O_WRONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
	return fd < 0 && (errno == EROFS || errno == EIO);
}

/* `file`: one that the directory always has, or NULL. */
static void add_disk(struct arena *a, const char *dir, const char *file, struct value *disks)
{
	struct disk_space disk;

	if (dir == NULL || !disk_space_read(dir, &disk))
		return;
	value_append(a, disks,
		     OBJECT_OF(a, { "path", value_str(arena_strdup(a, dir)) },
			       { "bytes", value_int((int64_t)(disk.used + disk.available)) },
			       { "freeBytes", value_int((int64_t)disk.available) },
			       { "inodes", value_int((int64_t)disk.inodes) },
			       { "freeInodes", value_int((int64_t)disk.inodes_free) },
			       { "readOnly",
				 value_bool(disk.is_read_only || refuses_writes(a, dir, file)) }));
}

/* The agent knows the uses and levels of its file systems, but may not have measured them lately. */
static void add_accounts(struct arena *a, const struct check *c, const struct value *accounts,
			 bool is_brief, struct value *facts)
{
	VALUE_FOR(account, accounts) {
		struct value v = value_copy_deep(a, account);
		struct disk_space disk;

		if (!disk_space_read(value_get_cstr(a, account, "path"), &disk))
			continue;
		value_set(a, &v, "bytes", value_int((int64_t)disk.capacity));
		value_set(a, &v, "freeBytes", value_int((int64_t)disk.available));
		value_set(a, &v, "inodes", value_int((int64_t)disk.inodes));
		value_set(a, &v, "freeInodes", value_int((int64_t)disk.inodes_free));
		value_set(a, &v, "usedBytes", value_int((int64_t)disk.used));
		value_set(a, &v, "usedInodes", value_int((int64_t)disk.inodes_used));
		if (!is_brief)
			examine_holders(a, c->master != NULL ? c->master->dir : NULL, &v);
		value_append(a, value_need_list(a, facts, "disks"), v);
	}
}

/* The nftables tables of other programs that drop or reject any packet. */
static struct value list_filters(struct arena *a)
{
	struct value tables = value_list();
	struct nft *nft = nft_new(NULL);
	const char *table = NULL;
	scoped_buf rules = { 0 };

	err_free(nft_list(nft, &rules));
	nft_free(nft);
	for (char *rest = arena_text(a, buf_bytes(&rules)), *line;
	     (line = strsep(&rest, "\n")) != NULL;) {
		if (strncmp(line, "table ", 6) == 0) {
			table = strstr(line, " tripod") != NULL ? NULL : strsep(&line, "{") + 6;
		} else if (table != NULL &&
			   (strstr(line, "drop") != NULL || strcasestr(line, "reject") != NULL)) {
			value_append(a, &tables, value_text(bytes_trim(BYTES_STR(table), " ")));
			table = NULL;
		}
	}
	return tables;
}

/* The log is beside the data directory without a service manager, and in /var/log with OpenRC. */
static const char *read_log(struct arena *a, const char *daemon, const char *dir)
{
	const char *const argv[] = { "journalctl",
				     "--quiet",
				     "--output=cat",
				     "--lines=2000",
				     arena_printf(a, "--unit=tripod-%s", daemon),
				     NULL };
	const char *text = "";
	scoped_buf journal = { 0 };

	if (dir != NULL)
		text = host_tail(a,
				 arena_printf(a, "%s/log/%s.log", dirname(arena_strdup(a, dir)),
					      basename(arena_strdup(a, dir))),
				 LOG_BYTES);
	if (text[0] == '\0')
		text = host_tail(a, arena_printf(a, "/var/log/tripod-%s.log", daemon), LOG_BYTES);
	if (text[0] != '\0')
		return text;
	err_free(
		program_run((struct program){ argv, .streams = PROGRAM_QUIET,
					      .output_max = INPUT_BYTES, .timeout_ms = PROGRAM_MS },
			    &journal, NULL));
	return arena_text(a, buf_bytes(&journal));
}

/* Adds KEY and KEYCause. */
static void add_error(struct arena *a, struct value *facts, const char *key, struct logged_error e)
{
	value_set_nonempty(a, facts, key, e.message);
	value_set_nonempty(a, facts, arena_printf(a, "%sCause", key), e.cause);
}

/* Adds DAEMONLog if that is wanted, and DAEMONLastWords if the daemon has ended with an error. */
static void describe_log(struct arena *a, const char *daemon, const char *file, const char *dir,
			 bool with_log, struct value *facts)
{
	const char *log;
	bool is_running;

	if (!config_file_exists(file))
		return;
	is_running = check_is_running(file);
	if (is_running && !with_log)
		return;
	log = read_log(a, daemon, dir);
	if (with_log)
		value_set_str(a, facts, arena_printf(a, "%sLog", daemon),
			      allowed_log(a, BYTES_STR(log)));
	if (!is_running)
		add_error(a, facts, arena_printf(a, "%sLastWords", daemon),
			  daemon_log_find_end(a, log));
}

static void describe_obstacle(struct arena *a, const struct check *c, struct value *facts)
{
	if (c->agent != NULL && !c->is_for_agent && check_is_running(c->agent_file))
		add_error(a, facts, "agentObstacle",
			  daemon_log_find_obstacle(a, read_log(a, "agent", c->agent->dir)));
	/* A master that awaits its repair runs, but serves no status. */
	if (c->master != NULL && !c->is_for_agent && check_is_running(c->master_file))
		add_error(a, facts, "masterLastWords",
			  daemon_log_find_end(a, read_log(a, "master", c->master->dir)));
}

static struct value list_manifests(struct arena *a, const char *dir)
{
	struct manifest_files files = { 0 };
	struct value list = value_list();

	for (int i = 0; i < 2 && dir[0] != '\0'; i++) /* A file counts after two scans. */
		err_free(manifest_files_scan(&files, dir));
	for (size_t i = 0; i < files.count; i++)
		value_append(a, &list,
			     OBJECT_OF(a, { "name", value_str(files.items[i]->path) },
				       { "hash", value_str(files.items[i]->hash) },
				       { "error", value_str(files.items[i]->error ?: "") }));
	list = value_copy_deep(a, &list);
	manifest_files_deinit(&files);
	return list;
}

static bool has_given_images(const struct image_index *index, const char *file)
{
	for (size_t i = 0; i < index->archive_count; i++) {
		const struct image_archive_seen *seen = &index->archives[i];

		if (strcmp(seen->file, file) == 0)
			return !seen->has_digests || seen->digest_count > 0;
	}
	return false;
}

/* The files in the directory of image archives from which the agent has no image. */
static struct value list_unused_archives(struct arena *a, const struct config_agent *agent)
{
	const char *json = file_read_text(a, arena_printf(a, "%s/images/images.json", agent->dir),
					  INPUT_BYTES);
	struct image_index index = { 0 };
	scoped_err struct err *e = image_index_parse(&index, BYTES_STR(json));
	struct value list = value_list();
	DIR *dir = NULL;

	if (e == NULL && cri_socket_of(agent->runtime) == NULL)
		dir = opendir(agent->images);
	if (dir != NULL) {
		for (const struct dirent *d; list.len < ARCHIVES_MAX && (d = readdir(dir)) != NULL;)
			if (d->d_name[0] != '.' && d->d_type != DT_DIR &&
			    !has_given_images(&index, d->d_name))
				value_append(a, &list, value_str(arena_strdup(a, d->d_name)));
		closedir(dir);
	}
	image_index_deinit(&index);
	return list;
}

/*
 * `podNetwork` is what nodes must agree on, and masters of an earlier release compare it literally. The default fits their
 * default, host-gw; a difference would make them take back an upgrade.
 */
static void describe_agent(struct arena *a, const struct config_agent *agent, struct value *facts)
{
	const bool is_default = network_keys_have_default_backend(agent);
	const struct value network = OBJECT_OF(
		a, { "podNetwork", value_str(is_default ? "host-gw" : agent->pod_network) },
		{ "podNetworkInUse", value_str(agent->pod_network) },
		{ "serviceCIDR", value_str(agent->service_cidr) },
		{ "cni", value_str(agent->cni ?: "builtin") },
		{ "serviceProxy", value_str(agent->service_proxy ?: "builtin") },
		{ "clusterDNS", value_str(agent->cluster_dns) },
		{ "clusterDomain", value_str(agent->cluster_domain) });

	value_set(a, facts, "network", value_copy_deep(a, &network));
	value_set(a, facts, "agentFile", allowed_settings(a, &agent->values));
	add_disk(a, agent->dir, "agent.format", value_need_list(a, facts, "disks"));
	add_disk(a, agent->local_path, NULL, value_need_list(a, facts, "disks"));
	add_disk(a, agent->pod_logs, NULL, value_need_list(a, facts, "disks"));
	for (size_t i = 0; i < agent->master_count; i++)
		value_append(a, value_need_list(a, facts, "masters"),
			     value_str(arena_strdup(a, agent->masters[i])));
	examine_link(a, agent, facts);
}

/* What the running agent would notice only at the next start of a container, or of itself. */
static void try_files(struct check *c)
{
	const char *const programs[] = { c->agent->runtime, "conmon" };
	struct tls *tls = NULL;
	scoped_err struct err *e =
		request_open_tls(c->agent->pki, "ca", c->agent->name, "h2", &tls);

	tls_unref(tls);
	if (e != NULL)
		check_add(c, FINDING_ERROR, "certificate",
			  "restore the file, or see 'tripod certs issue-node'",
			  "the agent will not start again: %s", e->message);
	for (size_t i = 0; i < ARRAY_SIZE(programs) && cri_socket_of(programs[0]) == NULL; i++) {
		scoped_err struct err *failure = program_check(
			(const char *[]){ programs[i], "--version", NULL }, PROGRAM_MS);

		if (failure != NULL && failure->code != ERR_NOT_FOUND)
			check_add(c, FINDING_ERROR, "program", "install it again",
				  "'%s --version' fails or hangs", programs[i]);
	}
}

void examine_files(struct arena *a, struct check *c, bool with_logs, struct value *facts)
{
	check_certificates(c);
	if (c->agent != NULL)
		describe_agent(a, c->agent, facts);
	if (c->master != NULL) {
		value_set_str(a, facts, "master", arena_strdup(a, c->master->self->name));
		value_set(a, facts, "masterFile", allowed_settings(a, &c->master->values));
		add_disk(a, c->master->dir, "master.format", value_need_list(a, facts, "disks"));
		if (!c->master->self->witness)
			value_set(a, facts, "manifests",
				  list_manifests(a, c->master->manifests ?: ""));
	}
	describe_log(a, "agent", c->agent_file, c->agent != NULL ? c->agent->dir : NULL, with_logs,
		     facts);
	describe_log(a, "master", c->master_file, c->master != NULL ? c->master->dir : NULL,
		     with_logs, facts);
	describe_obstacle(a, c, facts);
	if (!c->is_for_agent)
		value_set_nonempty(a, facts, "agentCrashes",
				   agent_crashes_note(a, check_find_crashes(c)) ?: "");
	value_set(a, facts, "checks", check_describe(a, c));
}

/* This process has the environment of the agent. */
static bool uses_proxy(void)
{
	static const char *const names[] = { "HTTPS_PROXY", "https_proxy", "ALL_PROXY",
					     "all_proxy" };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if ((getenv(names[i]) ?: "")[0] != '\0')
			return true;
	return false;
}

/* A brief look is repeated for as long as the node runs. It starts no program, and writes nothing. */
static struct value describe_machine(struct arena *a, const struct value *input)
{
	const bool is_passive = value_true(value_path(input, "request.passive"));
	const bool is_brief = value_true(value_path(input, "request.brief")) && !is_passive;
	struct check c = { .agent_file = value_get_cstr(a, input, "file"),
			   .is_for_agent = true,
			   .is_passive = is_passive };
	struct value facts = OBJECT_OF(a, { "kernelTables", examine_kernel_tables(a, is_brief) });

	c.master_file = arena_printf(a, "%s/master.json", dirname(arena_strdup(a, c.agent_file)));
	check_load(&c);
	if (c.agent != NULL && is_brief) {
		describe_agent(a, c.agent, &facts);
		value_remove(&facts, "agentFile");
		value_remove(&facts, "routes");
	} else if (c.agent != NULL) {
		check_machine(&c);
		try_files(&c);
		value_set(a, &facts, "firewalls", value_copy_deep(a, &c.firewalls));
		value_set(a, &facts, "usesProxy", value_bool(uses_proxy()));
		examine_pods(a, c.agent, &facts);
		value_set(a, &facts, "unusedArchives", list_unused_archives(a, c.agent));
	}
	if (!is_brief) {
		value_set(a, &facts, "filters", list_filters(a));
		examine_files(a, &c, value_true(value_path(input, "request.logs")), &facts);
	}
	add_accounts(a, &c, value_get(input, "space"), is_brief, &facts);
	check_deinit(&c);
	value_take(a, &facts, input, "pod");
	value_take(a, &facts, input, "testPod");
	value_take(a, &facts, input, "ingressPort");
	value_take(a, &facts, input, "begunMs");
	value_set(a, &facts, "endedMs", value_int(system_wall_ms()));
	return facts;
}

static struct err *answer_request(struct arena *a, struct value *ret)
{
	const char *text = file_read_text(a, "/proc/self/fd/0", INPUT_BYTES);
	struct value input;

	release_init();
	TRY(json_parse(a, BYTES_STR(text), &input));
	json_numbers(&input);
	if (value_path(&input, "request.probes") != NULL)
		return examine_run_probes(a, &input, ret);
	*ret = describe_machine(a, &input);
	return NULL;
}

int examine_main(char **args)
{
	scoped_arena a = { 0 };
	struct value answer;
	scoped_err struct err *e = answer_request(&a, &answer);

	fputs(e != NULL ? e->message : arena_json_text(&a, &answer), stdout);
	return e != NULL;
}
