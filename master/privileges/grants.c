/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see grants.h. Paths are compared as texts. That is enough because the master can neither
 * write to the granted directories nor create a link anywhere.
 */
#include "master/privileges/grants.h"

#include <net/if.h>

#include "base/ip.h"

#define LOG_DIR "/var/log"

static bool has_suffix(const char *text, const char *suffix)
{
	size_t len = strlen(text), n = strlen(suffix);

	return len >= n && strcmp(text + len - n, suffix) == 0;
}

const char *grants_path_below(const char *path, const char *dir)
{
	size_t len = strlen(dir);

	if (len == 0)
		return NULL;
	while (len > 0 && dir[len - 1] == '/')
		len--;
	if (strncmp(path, dir, len) != 0 || (path[len] != '/' && path[len] != '\0'))
		return NULL;
	path += len;
	return strstr(path, "/../") != NULL || has_suffix(path, "/..") ? NULL
								       : path + strspn(path, "/");
}

static bool may_read(const struct grants *g, const char *path)
{
	const char *name = grants_path_below(path, g->config.pki);

	return (name != NULL && strchr(name, '/') == NULL) ||
	       grants_path_below(path, g->config.manifests) != NULL ||
	       value_list_has(&g->files, BYTES_STR(path));
}

/*
 * Not any file there: `tripod certs init` adds a kubeconfig, which can name a program for kubectl
 * to run.
 */
static bool may_replace(const struct grants *g, const char *path)
{
	const char *name = grants_path_below(path, g->config.pki);

	return name != NULL && strchr(name, '/') == NULL &&
	       (has_suffix(name, ".crt") || has_suffix(name, ".key") || has_suffix(name, ".pub") ||
		strcmp(name, "generation") == 0);
}

static bool is_address(const char *text, const char *configured)
{
	char canonical[IP_TEXT_MAX];
	struct ip ip;

	if (configured == NULL || !ip_parse(BYTES_STR(configured), &ip))
		return false;
	ip_text(&ip, canonical);
	return strcmp(text, canonical) == 0;
}

static bool is_interface(const char *name)
{
	return name[strspn(name, ".")] != '\0' && strlen(name) < IF_NAMESIZE &&
	       strchr(name, '/') == NULL;
}

static bool is_granted(const struct grants *g, const struct broker_request *r)
{
	const struct config *c = &g->config;

	switch (r->verb) {
	case BROKER_OPEN:
	case BROKER_HAS_WRITER:
		return (r->numbers[0] & ~(int64_t)BROKER_OPEN_FLAGS) == 0 &&
		       may_read(g, r->subject);
	case BROKER_REPLACE:
		return may_replace(g, r->subject);
	case BROKER_AUDIT_OPEN:
	case BROKER_AUDIT_ROTATE:
	case BROKER_AUDIT_PRUNE:
		return !c->self->witness && r->subject[0] == '/' && r->numbers[1] <= INT32_MAX;
	case BROKER_RENEW_KUBECONFIG:
		return c->kubeconfig != NULL;
	case BROKER_ADD_ADDRESS:
	case BROKER_REMOVE_ADDRESS:
		return is_address(r->subject, c->virtual_ip) ||
		       is_address(r->subject, c->other_virtual_ip);
	case BROKER_RESTRICT_ARP:
		return c->virtual_ip != NULL && is_interface(r->subject);
	case BROKER_NOTIFY:
		return strcmp(r->subject, "READY=1") == 0 || strcmp(r->subject, "STOPPING=1") == 0;
	case BROKER_SET_ADDRESSES:
	case BROKER_RELOAD:
	case BROKER_START_WORKER:
	case BROKER_START_JUDGE:
	case BROKER_END_JUDGE:
		return true;
	case BROKER_VERBS:
		break;
	}
	return false;
}

struct err *grants_check(const struct grants *g, const struct broker_request *r)
{
	return is_granted(g, r) ? NULL
				: err_new(ERR_FORBIDDEN,
					  "'%s': the configuration that the master was started "
					  "with does not permit this access",
					  r->subject);
}

struct err *grants_check_audit(const struct grants *g, const char *path, enum audit_found found)
{
	const char *configured = g->config.audit.file.path;

	if (configured != NULL && strcmp(path, configured) == 0)
		return NULL;
	if (found == AUDIT_FOUND_OTHER || !has_suffix(path, ".log"))
		return err_new(ERR_FORBIDDEN,
			       "'%s' is no audit log: that is a file *.log of root with audit "
			       "events, or an empty one with mode 0600",
			       path);
	if (found == AUDIT_FOUND_NOTHING && grants_path_below(path, LOG_DIR) == NULL)
		return err_new(ERR_FORBIDDEN,
			       "a master creates no audit log outside " LOG_DIR
			       ": create '%s' as root, empty and with mode 0600",
			       path);
	return NULL;
}
