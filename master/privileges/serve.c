/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see serve.h. Requests are not trusted. Most verbs call the function that has sent them, which
 * acts by itself here, since this process has no broker. [fields: unchecked]
 */
#include "master/privileges/serve.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "api/machinery/codec/json.h"
#include "api/server/audit/file.h"
#include "base/os/dir_scan.h"
#include "base/os/file.h"
#include "daemon/address/rewrite.h"
#include "daemon/config/config_file.h"
#include "health/process/launch.h"
#include "daemon/host.h"
#include "daemon/identity.h"
#include "daemon/order_launch.h"
#include "master/vip_link.h"

#define JUDGES_MAX 3 /* For alerts, a report and a full examination. */

struct server {
	const struct grants *grants;
	struct grants *reloaded;  /* Owned; NULL = not yet. */
	char audit_log[PATH_MAX]; /* The last one granted; it is missing after a rotation. */
	struct health_process judges[JUDGES_MAX];
};

/* ---- audit log ---- */

static enum audit_found inspect_audit_log(const char *path)
{
	static const char event[] = "{\"kind\":\"Event\",\"apiVersion\":\"audit.k8s.io/";
	char head[sizeof(event)] = "";
	scoped_fd fd = -1;
	struct stat st;
	ssize_t n;

	if (stat(path, &st) != 0)
		return lstat(path, &st) != 0 ? AUDIT_FOUND_NOTHING : AUDIT_FOUND_OTHER;
	if (!S_ISREG(st.st_mode) || st.st_uid != geteuid())
		return AUDIT_FOUND_OTHER;
	fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	n = fd < 0 ? -1 : read(fd, head, sizeof(head) - 1);
	/* A log with events may have been opened to a collector. */
	return strcmp(head, event) == 0 || (n == 0 && (st.st_mode & ALLPERMS) == 0600)
		       ? AUDIT_FOUND_LOG
		       : AUDIT_FOUND_OTHER;
}

/* The absolute path without links and dots in its directory. NULL: the directory is missing. */
static char *resolve_directory(const char *path)
{
	const char *name = strrchr(path, '/');
	scoped_free char *dir = mem_strndup(path, (size_t)(name - path) + 1);
	scoped_free char *real = realpath(dir, NULL);

	return real == NULL ? NULL : mem_printf("%s%s", real, name);
}

static bool is_link(const char *path)
{
	struct stat st;

	return lstat(path, &st) == 0 && S_ISLNK(st.st_mode);
}

/* The master chooses the path, and the same text can lead elsewhere later. So it is resolved once
 * for each request, and the result is inspected, remembered and used. */
static struct err *serve_audit(struct server *s, const struct broker_request *r, int *ret_fd)
{
	scoped_free char *real = resolve_directory(r->subject);
	scoped_free char *path = mem_strdup(real ?: r->subject);

	if (strcmp(path, s->audit_log) != 0 || is_link(path))
		TRY(grants_check_audit(s->grants, r->subject,
				       real == NULL ? AUDIT_FOUND_NOTHING
						    : inspect_audit_log(real)));
	if (strlen(path) >= sizeof(s->audit_log))
		return err_new(ERR_TOO_LARGE, "the path of the audit log is too long");
	snprintf(s->audit_log, sizeof(s->audit_log), "%s", path);
	if (r->verb == BROKER_AUDIT_OPEN)
		return audit_file_create(path, ret_fd);
	if (r->verb == BROKER_AUDIT_ROTATE)
		return audit_backup_make(path);
	audit_backups_delete(&(struct audit_file_config){
		.path = path, .backups_max = r->numbers[0], .backup_days = r->numbers[1] });
	return NULL;
}

/* ---- configuration ---- */

/* The other keys decide which files root opens for the master. */
static struct err *set_addresses(const char *path, struct bytes json)
{
	static const char *const keys[] = { "masters", "virtualIP" };
	scoped_arena a = { 0 };
	struct value wanted, file;

	TRY(json_parse(&a, json, &wanted));
	TRY(config_file_read(&a, path, &file));
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		const struct value *v = value_get(&wanted, keys[i]);

		if (v != NULL)
			value_set(&a, &file, keys[i], *v);
		else
			value_remove(&file, keys[i]);
	}
	return rewrite_master_files(path, &file);
}

static void free_reloaded(struct server *s)
{
	if (s->reloaded != NULL)
		config_deinit(&s->reloaded->config);
	free(s->reloaded);
}

static struct err *reload_grants(struct server *s)
{
	scoped_free struct grants *g = NEW(struct grants);
	scoped_err struct err *shared_before = grants_check_separate(s->grants);
	struct err *e;

	TRY(grants_load(s->grants->config_path, g));
	e = shared_before == NULL ? grants_check_separate(g) : NULL;
	if (e != NULL) {
		config_deinit(&g->config);
		return e;
	}
	free_reloaded(s);
	s->grants = s->reloaded = g;
	g = NULL;
	return NULL;
}

/* ---- processes for health checks ---- */

static struct err *start_judge(struct server *s, struct broker_result *ret)
{
	for (struct health_process *p = s->judges; p < s->judges + JUDGES_MAX; p++) {
		if (p->pid != 0)
			continue;
		TRY(health_process_spawn(p));
		*ret = (struct broker_result){ p->pid, p->socket };
		p->socket = -1;
		return NULL;
	}
	return err_new(ERR_TOO_MANY_REQUESTS, "%d health checks are running", JUDGES_MAX);
}

/* `pid` 0: all. */
static void end_judges(struct server *s, int64_t pid)
{
	for (struct health_process *p = s->judges; p < s->judges + JUDGES_MAX; p++)
		if (pid == 0 || p->pid == pid)
			health_process_end(p);
}

/* ---- requests ---- */

static struct err *replace_key_file(const char *path, struct bytes content)
{
	bool secret = strcmp(strrchr(path, '.') ?: "", ".key") == 0;

	return file_replace_durably(path, content, secret ? 0600 : 0644);
}

static struct err *on_request(void *data, const struct broker_request *r, struct broker_result *ret)
{
	struct server *s = data;
	const struct config *c = &s->grants->config;
	bool changed = false;

	TRY(grants_check(s->grants, r));
	switch (r->verb) {
	case BROKER_OPEN:
		ret->fd =
			open(r->subject, (int)r->numbers[0] | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, 0);
		ret->number = errno;
		break;
	case BROKER_HAS_WRITER:
		ret->number = file_has_writer(r->subject);
		break;
	case BROKER_REPLACE:
		return replace_key_file(r->subject, r->content);
	case BROKER_AUDIT_OPEN:
	case BROKER_AUDIT_ROTATE:
	case BROKER_AUDIT_PRUNE:
		return serve_audit(s, r, &ret->fd);
	case BROKER_RENEW_KUBECONFIG:
		TRY(identity_renew_kubeconfig(c->pki, c->kubeconfig, &changed));
		ret->number = changed;
		break;
	case BROKER_SET_ADDRESSES:
		return set_addresses(s->grants->config_path, r->content);
	case BROKER_ADD_ADDRESS:
		return vip_link_add_address(r->subject);
	case BROKER_REMOVE_ADDRESS:
		return vip_link_remove_address(r->subject);
	case BROKER_RESTRICT_ARP:
		return vip_link_restrict_arp(r->subject);
	case BROKER_NOTIFY:
		host_notify_send(c->name, r->subject);
		break;
	case BROKER_RELOAD:
		end_judges(s, 0);
		return reload_grants(s);
	case BROKER_START_WORKER:
		order_launch();
		break;
	case BROKER_START_JUDGE:
		return start_judge(s, ret);
	case BROKER_END_JUDGE:
		end_judges(s, r->numbers[0]);
		break;
	case BROKER_VERBS:
		break;
	}
	return NULL;
}

void privileges_serve(const struct grants *g, int socket, int master_pidfd)
{
	struct pollfd fds[] = { { .fd = master_pidfd, .events = POLLIN },
				{ .fd = socket, .events = POLLIN } };
	struct server s = { .grants = g };

	/* A closed socket does not prove that the master has stopped writing. */
	while (fds[0].revents == 0) {
		if (poll(fds, ARRAY_SIZE(fds), -1) > 0 && fds[1].revents != 0 &&
		    !broker_answer(socket, on_request, &s))
			fds[1].fd = -1;
	}
	end_judges(&s, 0);
	free_reloaded(&s);
}
