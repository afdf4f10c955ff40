/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the sysctls that pods may set, by the rules of kubelet's pkg/kubelet/sysctl. The agent sets
 * them as root, so even an administrator can allow only those of a namespace that the pod has for
 * itself.
 */
#include "api/machinery/kubelet/sysctls.h"

#define NAME_BYTES_MAX 253

static const char *const safe[] = {
	"kernel.shm_rmid_forced",
	"net.ipv4.ip_local_port_range",
	"net.ipv4.ip_local_reserved_ports",
	"net.ipv4.ip_unprivileged_port_start",
	"net.ipv4.ping_group_range",
	"net.ipv4.tcp_fin_timeout",
	"net.ipv4.tcp_keepalive_intvl",
	"net.ipv4.tcp_keepalive_probes",
	"net.ipv4.tcp_keepalive_time",
	"net.ipv4.tcp_notsent_lowat",
	"net.ipv4.tcp_rmem",
	"net.ipv4.tcp_slow_start_after_idle",
	"net.ipv4.tcp_syncookies",
	"net.ipv4.tcp_wmem",
};
/* Those of "net" belong to the network namespace, the others to that of IPC. */
static const char *const namespaced[] = {
	"net.*",         "fs.mqueue.*",   "kernel.sem",    "kernel.msg",
	"kernel.msgmax", "kernel.msgmnb", "kernel.msgmni", "kernel.shm",
	"kernel.shmall", "kernel.shmmax", "kernel.shmmni", "kernel.shm_rmid_forced",
};

/* Accepts "net/ipv4/tcp_rmem" for "net.ipv4.tcp_rmem". Changes the text and returns it. */
static char *normalize_name(char *text)
{
	if (text[strcspn(text, "./")] == '/')
		for (char *c = text; *c != '\0'; c++)
			if (*c == '/' || *c == '.')
				*c = *c == '/' ? '.' : '/';
	return text;
}

static bool matches_any(const char *name, const char *const *patterns, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		scoped_free char *pattern = normalize_name(mem_strdup(patterns[i]));
		size_t len = strcspn(pattern, "*");

		if (strncmp(name, pattern, len) == 0 && (pattern[len] == '*' || name[len] == '\0'))
			return true;
	}
	return false;
}

struct err *sysctl_pattern_check(struct bytes pattern)
{
	size_t len = pattern.len - (pattern.len > 0 && pattern.data[pattern.len - 1] == '*');
	scoped_free char *name = normalize_name(mem_strndup((const char *)pattern.data, len));

	if (pattern.len > NAME_BYTES_MAX ||
	    strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_./") != len)
		return err_new(ERR_BAD_REQUEST,
			       "must be the name of a sysctl in lower case, of at most %d "
			       "characters, and may end with '*'",
			       NAME_BYTES_MAX);
	if (!matches_any(name, namespaced, ARRAY_SIZE(namespaced)))
		return err_new(ERR_BAD_REQUEST,
			       "would change the whole node; pods have their own net.*, "
			       "fs.mqueue.*, kernel.msg*, kernel.sem and kernel.shm*");
	return NULL;
}

bool sysctl_is_safe(struct bytes name)
{
	scoped_free char *normal = normalize_name(mem_text(name));

	return matches_any(normal, safe, ARRAY_SIZE(safe));
}

const char *sysctls_refusal(struct arena *a, const struct value *pod,
			    const struct confine_settings *settings)
{
	const struct value *spec = value_get(pod, "spec");

	VALUE_FOR(item, value_path(spec, "securityContext.sysctls")) {
		const char *name = normalize_name(value_get_cstr(a, item, "name"));
		const bool net = strncmp(name, "net.", strlen("net.")) == 0;

		if (!sysctl_is_safe(BYTES_STR(name)) &&
		    !matches_any(name, settings->unsafe_sysctls, settings->unsafe_sysctl_count))
			return arena_printf(a,
					    "forbidden sysctl: \"%s\" not allowlisted: see "
					    "allowedUnsafeSysctls of the node's agent",
					    name);
		if (value_true(value_get(spec, net ? "hostNetwork" : "hostIPC")))
			return arena_printf(
				a, "forbidden sysctl: \"%s\" not allowed with host %s enabled",
				name, net ? "Net" : "IPC");
	}
	return NULL;
}
