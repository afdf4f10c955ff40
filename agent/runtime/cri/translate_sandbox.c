/* SPDX-License-Identifier: Apache-2.0 */
/* step: a sandbox in the terms of the CRI, and the parts that it shares with containers. */
#include <limits.h>

#include "agent/runtime/cri/translate.h"
#include "agent/runtime/runtime_adapter.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "base/array.h"

void *cri_message_new(struct arena *a, const ProtobufCMessageDescriptor *type)
{
	void *message = arena_alloc(a, type->sizeof_message);

	protobuf_c_message_init(type, message);
	return message;
}

void cri_map_put(struct arena *a, Cri__Entry ***map, size_t *count, const char *key,
		 const char *text)
{
	Cri__Entry *entry = CRI_NEW(a, entry);

	entry->key = (char *)key;
	entry->value = (char *)text;
	ARENA_GROW_BY_COUNT(a, *map, *count);
	(*map)[(*count)++] = entry;
}

struct value cri_read_info(struct arena *a, Cri__Entry *const *map, size_t count, const char *key)
{
	for (size_t i = 0; i < count; i++) {
		scoped_err struct err *e = NULL;
		struct value info;

		if (strcmp(map[i]->key, key) != 0)
			continue;
		e = json_parse(a, BYTES_STR(map[i]->value), &info);
		if (e != NULL)
			break;
		json_numbers(&info);
		return info;
	}
	return (struct value){ 0 };
}

struct err *cri_read_error(const struct err *e)
{
	const enum err_code code = runtime_lacks_container(e->message) ? ERR_NOT_FOUND : e->code;

	return err_because(runtime_start_cause(e->message), err_new(code, "%s", e->message));
}

/* ---- Cgroups ---- */

const char *cri_cgroup_container(const char *cgroup)
{
	const char *last = strrchr(cgroup, '/');

	return last != NULL && runtime_is_id(last + 1) ? last + 1 : NULL;
}

/* The name of a slice repeats those of its parents, with dashes between them (systemd.slice(5)). */
static char *name_slices(struct arena *a, char *cgroup)
{
	char *path = arena_strdup(a, ""), *name = NULL, *rest = NULL;

	for (char *dash = strchr(cgroup, '-'); dash != NULL; dash = strchr(dash, '-'))
		*dash = '_';
	for (char *part = strtok_r(cgroup, "/", &rest); part != NULL;
	     part = strtok_r(NULL, "/", &rest)) {
		name = name != NULL ? arena_printf(a, "%s-%s", name, part) : part;
		path = arena_printf(a, "%s/%s.slice", path, name);
	}
	return name != NULL ? path : cgroup;
}

char *cri_cgroup_path(struct arena *a, const struct cri_peer *peer, const char *cgroup)
{
	const char *id = cri_cgroup_container(cgroup), *prefix = "";
	char *path =
		arena_strndup(a, cgroup, id != NULL ? (size_t)(id - 1 - cgroup) : strlen(cgroup));

	if (peer->systemd)
		path = name_slices(a, path);
	if (id == NULL)
		return path;
	if (cri_is_crio(peer))
		prefix = "crio-";
	else if (peer->systemd)
		prefix = cri_is_docker(peer) ? "docker-" : "cri-containerd-";
	return arena_printf(a, "%s/%s%s%s", path, prefix, id, peer->systemd ? ".scope" : "");
}

Cri__Resources *cri_resources(struct arena *a, const struct runtime_limits *limits)
{
	Cri__Resources *r = CRI_NEW(a, resources);

	r->cpu_shares = (int64_t)limits->cpu_shares;
	r->cpu_period = OCI_CPU_PERIOD_US;
	r->cpu_quota = limits->cpu_quota_us;
	r->memory_limit = limits->memory_bytes;
	if (r->memory_limit > 0)
		r->memory_swap_limit = r->memory_limit +
				       min(max(limits->swap_bytes, 0), INT64_MAX - r->memory_limit);
	return r;
}

/* ---- Shared parts ---- */

Cri__SandboxMetadata *cri_metadata(struct arena *a, const struct value *pod)
{
	Cri__SandboxMetadata *m = CRI_NEW(a, sandbox_metadata);

	m->name = metadata_name(a, pod);
	m->ns = metadata_namespace(a, pod);
	m->uid = metadata_uid(a, pod);
	return m;
}

Cri__Namespaces *cri_namespaces(struct arena *a, const struct runtime_sandbox *s)
{
	Cri__Namespaces *n = CRI_NEW(a, namespaces);

	n->network = s->host_network ? CRI__SCOPE__NODE : CRI__SCOPE__POD;
	n->ipc = s->host_ipc ? CRI__SCOPE__NODE : CRI__SCOPE__POD;
	n->pid = s->share_pid ? CRI__SCOPE__POD : CRI__SCOPE__CONTAINER;
	if (value_true(value_path(s->pod, "spec.hostPID")))
		n->pid = CRI__SCOPE__NODE;
	n->users = CRI_NEW(a, user_namespace);
	n->users->mode = s->own_users ? CRI__SCOPE__POD : CRI__SCOPE__NODE;
	if (s->own_users) {
		Cri__IdMapping *range = CRI_NEW(a, id_mapping);

		range->host_id = s->users.first;
		range->length = s->users.count;
		n->users->uids = n->users->gids = arena_dup(a, &range, sizeof(Cri__IdMapping *));
		n->users->n_uids = n->users->n_gids = 1;
	}
	return n;
}

Cri__Int64Value *cri_number(struct arena *a, const struct value *number)
{
	Cri__Int64Value *n = number != NULL ? CRI_NEW(a, int64_value) : NULL;

	if (n != NULL)
		n->value = value_integer(number);
	return n;
}

Cri__Selinux *cri_selinux(struct arena *a, const char *label)
{
	char *rest = arena_strdup(a, label != NULL ? label : "");
	Cri__Selinux *s = CRI_NEW(a, selinux);

	s->user = strsep(&rest, ":");
	s->role = strsep(&rest, ":");
	s->type = strsep(&rest, ":");
	s->level = rest;
	return s->type != NULL ? s : NULL;
}

void cri_put_pod_labels(struct arena *a, const struct cri_peer *peer, const struct value *pod,
			Cri__Entry ***map, size_t *count)
{
	cri_map_put(a, map, count, "io.kubernetes.pod.name", metadata_name(a, pod));
	cri_map_put(a, map, count, "io.kubernetes.pod.namespace", metadata_namespace(a, pod));
	cri_map_put(a, map, count, CRI_LABEL_UID, metadata_uid(a, pod));
	cri_map_put(a, map, count, CRI_LABEL_NODE, peer->node);
}

void cri_put_members(struct arena *a, const struct value *object, Cri__Entry ***map, size_t *count)
{
	for (size_t i = 0; i < value_member_count(object); i++)
		cri_map_put(a, map, count, arena_text(a, member_key(value_member_at(object, i))),
			    value_cstr(a, &value_member_at(object, i)->value));
}

struct runtime_handler cri_find_handler(const struct cri_peer *peer, const char *name)
{
	for (size_t i = 0; i < peer->features->handler_count; i++)
		if (strcmp(peer->features->handlers[i].name, name) == 0)
			return peer->features->handlers[i];
	return (struct runtime_handler){ 0 };
}

/* ---- Sandbox ---- */

static bool has_privileged(const struct value *containers)
{
	VALUE_FOR(container, containers)
		if (value_true(value_path(container, "securityContext.privileged")))
			return true;
	return false;
}

static Cri__SandboxSecurity *build_security(struct arena *a, const struct runtime_sandbox *s)
{
	const struct value *spec = value_get(s->pod, "spec");
	const struct value *fs_group = value_path(spec, "securityContext.fsGroup");
	const struct value *groups = value_path(spec, "securityContext.supplementalGroups");
	Cri__SandboxSecurity *out = CRI_NEW(a, sandbox_security);

	out->namespaces = cri_namespaces(a, s);
	out->privileged = has_privileged(value_get(spec, "containers")) ||
			  has_privileged(value_get(spec, "initContainers")) ||
			  has_privileged(value_get(spec, "ephemeralContainers"));
	out->run_as_user = cri_number(a, value_path(spec, "securityContext.runAsUser"));
	if (out->run_as_user != NULL) /* Runtimes refuse a group without a user. */
		out->run_as_group = cri_number(a, value_path(spec, "securityContext.runAsGroup"));
	out->groups = arena_alloc(a, (value_count(groups) + 1) * sizeof(*out->groups));
	if (fs_group != NULL)
		out->groups[out->n_groups++] = value_integer(fs_group);
	VALUE_FOR(group, groups)
		out->groups[out->n_groups++] = value_integer(group);
	out->selinux = cri_selinux(a, s->label);
	out->seccomp = CRI_NEW(a, profile);
	return out;
}

/* Runtimes with virtual machines choose their size from these two. */
static void set_resources(struct arena *a, const struct value *pod, Cri__LinuxSandbox *out)
{
	const struct value *overhead = value_path(pod, "spec.overhead");
	struct value bare = value_copy(a, pod), holder = value_object();
	struct runtime_limits limits;

	value_set(a, value_get(&bare, "spec"), "overhead", value_object());
	limits = oci_pod_limits(&bare);
	out->resources = cri_resources(a, &limits);
	if (overhead == NULL)
		return;
	value_set(a, value_need_object(a, &holder, "resources"), "limits", *overhead);
	value_set(a, value_need_object(a, &holder, "resources"), "requests", *overhead);
	limits = oci_container_limits(NULL, &holder);
	out->overhead = cri_resources(a, &limits);
}

/* In "net/ipv4/conf/eth0.1/forwarding", dots and slashes have changed places (sysctl.d(5)). */
static char *dot_sysctl(struct arena *a, const char *name)
{
	char *out = arena_strdup(a, name);

	if (name[strcspn(name, "./")] == '/')
		for (char *p = strpbrk(out, "./"); p != NULL; p = strpbrk(p + 1, "./"))
			*p = *p == '/' ? '.' : '/';
	return out;
}

static char **list_settings(struct arena *a, const char *resolv_conf, const char *key,
			    size_t *count)
{
	char *lines = arena_strdup(a, resolv_conf), *line, **words = NULL;

	while ((line = strsep(&lines, "\n")) != NULL) {
		if (strcmp(strsep(&line, " "), key) != 0)
			continue;
		while (line != NULL) {
			ARENA_GROW_BY_COUNT(a, words, *count);
			words[(*count)++] = strsep(&line, " ");
		}
	}
	return words;
}

/* For CNI plugins and virtual machines. Containers get the agent's own file as a mount. */
static Cri__Dns *build_dns(struct arena *a, const char *resolv_conf)
{
	Cri__Dns *dns = CRI_NEW(a, dns);

	dns->servers = list_settings(a, resolv_conf, "nameserver", &dns->n_servers);
	dns->searches = list_settings(a, resolv_conf, "search", &dns->n_searches);
	dns->options = list_settings(a, resolv_conf, "options", &dns->n_options);
	return dns;
}

/* There are no port mappings: the agent forwards host ports, and a CNI plugin would do it again. */
struct err *cri_sandbox_config(struct arena *a, const struct cri_peer *peer,
			       const struct runtime_sandbox *s, Cri__SandboxConfig **ret)
{
	Cri__SandboxConfig *out = CRI_NEW(a, sandbox_config);

	if (s->own_users && !cri_find_handler(peer, s->handler).user_namespaces)
		return err_new(ERR_UNIMPLEMENTED,
			       "%s does not support user namespaces (hostUsers: false)",
			       peer->version);
	if (s->hostname != NULL && strlen(s->hostname) > HOST_NAME_MAX)
		return err_new(ERR_INVALID,
			       "the host name %s is too long (%d characters is the max)",
			       s->hostname, HOST_NAME_MAX);
	out->metadata = cri_metadata(a, s->pod);
	out->metadata->attempt = s->attempt;
	if (s->resolv_conf != NULL)
		out->dns = build_dns(a, s->resolv_conf);
	if (!s->host_network)
		out->hostname = (char *)s->hostname;
	out->log_directory = (char *)s->log_dir;
	/* The last of equal keys counts, so a pod's labels cannot replace the agent's. */
	cri_put_members(a, metadata_labels(s->pod), &out->labels, &out->n_labels);
	cri_put_pod_labels(a, peer, s->pod, &out->labels, &out->n_labels);
	cri_put_members(a, metadata_annotations(s->pod), &out->annotations, &out->n_annotations);
	out->on_linux = CRI_NEW(a, linux_sandbox);
	out->on_linux->cgroup_parent = cri_cgroup_path(a, peer, s->cgroup);
	out->on_linux->security = build_security(a, s);
	for (size_t i = 0; i < s->sysctl_count; i++)
		CRI_PUT(a, out->on_linux, sysctls, dot_sysctl(a, s->sysctls[i].name),
			s->sysctls[i].value);
	set_resources(a, s->pod, out->on_linux);
	*ret = out;
	return NULL;
}
