/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: a container in the terms of the CRI. Limits and masked paths are read from the config.json that
 * the built-in runtime would get, so that both back ends apply the same rules.
 */
#include "agent/runtime/cri/docker.h"
#include "agent/runtime/cri/translate.h"
#include "agent/runtime/apparmor/apparmor.h"
#include "agent/runtime/oci_grant.h"
#include "api/machinery/codec/json.h"

static char **list_strings(struct arena *a, const struct value *list, size_t *ret_count)
{
	char **out = arena_alloc(a, (value_count(list) + 1) * sizeof(char *));

	*ret_count = value_count(list);
	for (size_t i = 0; i < *ret_count; i++)
		out[i] = value_cstr(a, value_at(list, i));
	return out;
}

/* Runtimes put CAP_ before each name, and would not drop CAP_CAP_NET_RAW. */
static char **list_capabilities(struct arena *a, const struct value *list, size_t *ret_count)
{
	char **out = list_strings(a, list, ret_count);

	for (size_t i = 0; i < *ret_count; i++) {
		const char *name = oci_capability_name(oci_capability(BYTES_STR(out[i])));

		if (name != NULL)
			out[i] = (char *)name + strlen("CAP_");
	}
	return out;
}

static Cri__Profile *build_profile(struct arena *a, bool is_confined, const char *localhost)
{
	Cri__Profile *out = CRI_NEW(a, profile);

	if (!is_confined) {
		out->type = CRI__PROFILE_TYPE__UNCONFINED;
	} else if (localhost != NULL) {
		out->type = CRI__PROFILE_TYPE__LOCALHOST;
		out->localhost_ref = (char *)localhost;
	}
	return out;
}

/* The deprecated form, and the only one that cri-dockerd reads. */
static char *name_profile(struct arena *a, const Cri__Profile *p)
{
	if (p->type == CRI__PROFILE_TYPE__LOCALHOST)
		return arena_printf(a, "localhost/%s", p->localhost_ref);
	return arena_strdup(a, p->type == CRI__PROFILE_TYPE__UNCONFINED ? "unconfined"
									: "runtime/default");
}

static struct err *set_user(struct arena *a, const struct cri_peer *peer,
			    const struct runtime_container *c, Cri__ContainerSecurity *out)
{
	const struct oci_spec_input *in = c->input;
	const struct value uid = value_int(in->uid);

	if (c->user_name[0] != '\0')
		out->run_as_username = (char *)c->user_name;
	else
		out->run_as_user = cri_number(a, &uid);
	out->run_as_group = cri_number(a, oci_security(in->pod, in->container, "runAsGroup"));
	out->groups = arena_alloc(a, (in->group_count + 1) * sizeof(*out->groups));
	for (size_t i = 0; i < in->group_count; i++)
		out->groups[out->n_groups++] = in->groups[i];
	if (!value_is(value_path(in->pod, "spec.securityContext.supplementalGroupsPolicy"),
		      "Strict"))
		return NULL;
	out->groups_policy = CRI__GROUPS_POLICY__STRICT;
	return peer->features->strict_groups
		       ? NULL
		       : err_new(ERR_UNIMPLEMENTED,
				 "%s does not support supplementalGroupsPolicy: Strict",
				 peer->version);
}

/* [fields: unchecked] */
static Cri__ContainerSecurity *build_security(struct arena *a, const struct runtime_container *c,
					      const struct value *config)
{
	const struct oci_spec_input *in = c->input;
	const struct value *context = value_get(in->container, "securityContext");
	Cri__ContainerSecurity *out = CRI_NEW(a, container_security);
	Cri__Capabilities *caps = CRI_NEW(a, capabilities);
	const bool own_profile =
		apparmor_request_of(a, in->pod, in->container).type == APPARMOR_LOCALHOST;

	caps->add = list_capabilities(a, value_path(context, "capabilities.add"), &caps->n_add);
	caps->drop = list_capabilities(a, value_path(context, "capabilities.drop"), &caps->n_drop);
	out->capabilities = caps;
	out->privileged = value_true(value_get(context, "privileged"));
	out->namespaces = cri_namespaces(a, c->sandbox);
	if (c->target_id != NULL && out->namespaces->pid == CRI__SCOPE__CONTAINER) {
		out->namespaces->pid = CRI__SCOPE__TARGET;
		out->namespaces->target_id = (char *)c->target_id;
	}
	out->selinux = cri_selinux(a, in->selinux.process);
	out->readonly_rootfs = value_true(value_path(config, "root.readonly"));
	out->no_new_privs = value_true(value_path(config, "process.noNewPrivileges"));
	out->masked_paths =
		list_strings(a, value_path(config, "linux.maskedPaths"), &out->n_masked_paths);
	out->readonly_paths =
		list_strings(a, value_path(config, "linux.readonlyPaths"), &out->n_readonly_paths);
	out->seccomp =
		build_profile(a, value_path(config, "linux.seccomp") != NULL, c->seccomp_path);
	out->apparmor = build_profile(a, in->apparmor != NULL, own_profile ? in->apparmor : NULL);
	out->apparmor_name = name_profile(a, out->apparmor);
	return out;
}

/* [fields: unchecked] */
static Cri__Resources *build_resources(struct arena *a, const struct value *config)
{
	const struct value *in = value_path(config, "linux.resources");
	const struct value *pages = value_get(in, "hugepageLimits");
	Cri__Resources *out = CRI_NEW(a, resources);

	out->cpu_shares = value_integer(value_path(in, "cpu.shares"));
	out->cpu_quota = value_integer(value_path(in, "cpu.quota"));
	out->cpu_period = OCI_CPU_PERIOD_US;
	out->cpuset_cpus = value_cstr(a, value_path(in, "cpu.cpus"));
	out->memory_limit = value_integer(value_path(in, "memory.limit"));
	out->memory_swap_limit = value_integer(value_path(in, "memory.swap"));
	out->oom_score_adj = value_integer(value_path(config, "process.oomScoreAdj"));
	cri_put_members(a, value_get(in, "unified"), &out->unified, &out->n_unified);
	out->hugepage_limits =
		arena_alloc(a, (value_count(pages) + 1) * sizeof(Cri__HugepageLimit *));
	VALUE_FOR(page, pages) {
		Cri__HugepageLimit *limit = CRI_NEW(a, hugepage_limit);

		limit->page_size = value_get_cstr(a, page, "pageSize");
		limit->limit = (uint64_t)value_integer(value_get(page, "limit"));
		out->hugepage_limits[out->n_hugepage_limits++] = limit;
	}
	return out;
}

static Cri__Propagation choose_propagation(const char *option)
{
	if (option == NULL || strcmp(option, "rprivate") == 0)
		return CRI__PROPAGATION__PRIVATE;
	return strcmp(option, "rshared") == 0 ? CRI__PROPAGATION__BIDIRECTIONAL
					      : CRI__PROPAGATION__HOST_TO_CONTAINER;
}

static struct err *add_mounts(struct arena *a, const struct cri_peer *peer,
			      const struct runtime_container *c, Cri__ContainerConfig *out)
{
	const Cri__UserNamespace *users = out->on_linux->security->namespaces->users;

	out->mounts = arena_alloc(a, (c->input->mount_count + 1) * sizeof(Cri__Mount *));
	for (size_t i = 0; i < c->input->mount_count; i++) {
		const struct oci_mount *in = &c->input->mounts[i];
		Cri__Mount *m = CRI_NEW(a, mount);

		if (oci_path_is_in(in->source, c->sandbox->dir))
			continue; /* The runtime has its own /dev/shm. */
		if (in->type != NULL)
			return err_new(ERR_UNIMPLEMENTED, "the CRI has no mounts of type %s",
				       in->type);
		if (in->recursive_read_only &&
		    !cri_find_handler(peer, c->sandbox->handler).recursive_read_only)
			return err_new(ERR_UNIMPLEMENTED, "%s does not support recursiveReadOnly",
				       peer->version);
		m->container_path = (char *)in->destination;
		m->host_path = (char *)in->source;
		m->readonly = in->read_only;
		m->recursive_read_only = in->recursive_read_only;
		m->propagation = choose_propagation(in->propagation);
		m->uids = m->gids = users->uids;
		m->n_uids = m->n_gids = in->idmap ? users->n_uids : 0;
		out->mounts[out->n_mounts++] = m;
	}
	return NULL;
}

static struct err *add_devices(struct arena *a, const struct cri_peer *peer,
			       const struct oci_spec_input *in, Cri__ContainerConfig *out)
{
	const struct value *names = in->grant != NULL ? &in->grant->cdi_devices : NULL;

	out->devices = arena_alloc(a, (in->device_count + 1) * sizeof(Cri__Device *));
	for (size_t i = 0; i < in->device_count; i++) {
		Cri__Device *d = CRI_NEW(a, device);

		d->container_path = (char *)in->devices[i].path;
		d->host_path = (char *)in->devices[i].source;
		d->permissions = (char *)in->devices[i].access;
		if (d->host_path != NULL) /* The runtime finds those of privileged containers. */
			out->devices[out->n_devices++] = d;
	}
	if (value_count(names) > 0 &&
	    bytes_has_prefix(BYTES_STR(peer->version), BYTES_STR("containerd://1.6.")))
		return err_new(ERR_UNIMPLEMENTED, "%s does not support CDI devices", peer->version);
	out->cdi_devices = arena_alloc(a, (value_count(names) + 1) * sizeof(Cri__CdiDevice *));
	VALUE_FOR(name, names) {
		Cri__CdiDevice *d = CRI_NEW(a, cdi_device);

		d->name = value_cstr(a, name);
		out->cdi_devices[out->n_cdi_devices++] = d;
	}
	if (in->grant != NULL)
		cri_put_members(a, &in->grant->annotations, &out->annotations, &out->n_annotations);
	return NULL;
}

/* The runtime adds what the image specifies. */
static void set_process(struct arena *a, const struct oci_spec_input *in, Cri__ContainerConfig *out)
{
	out->command = (char **)in->args;
	out->n_command = value_count(value_get(in->container, "command"));
	out->args = out->command + out->n_command;
	out->n_args = value_count(value_get(in->container, "args"));
	out->working_dir = value_get_cstr(a, in->container, "workingDir");
	for (size_t i = 0; in->env[i] != NULL; i++) {
		char *text = arena_strdup(a, in->env[i]);
		const char *name = strsep(&text, "=");

		CRI_PUT(a, out, envs, name, text);
	}
}

/* Tools on the node read these annotations of kubelet. */
static void add_annotations(struct arena *a, const struct value *container,
			    Cri__ContainerConfig *out)
{
	static const struct {
		const char *name, *path;
	} fields[] = {
		{ "terminationMessagePath", "terminationMessagePath" },
		{ "terminationMessagePolicy", "terminationMessagePolicy" },
		{ "ports", "ports" },
		{ "preStopHandler", "lifecycle.preStop" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
		const struct value *v = value_path(container, fields[i].path);
		scoped_buf json = { 0 };

		if (value_empty(v))
			continue;
		if (v->type == VALUE_LIST || v->type == VALUE_OBJECT)
			json_write(&json, v);
		CRI_PUT(a, out, annotations,
			arena_printf(a, "io.kubernetes.container.%s", fields[i].name),
			arena_text(a, json.len > 0 ? buf_bytes(&json) : value_bytes(v)));
	}
}

struct err *cri_container_config(struct arena *a, const struct cri_peer *peer,
				 const struct runtime_container *c, Cri__ContainerConfig **ret)
{
	const struct oci_spec_input *in = c->input;
	Cri__ContainerConfig *out = CRI_NEW(a, container_config);
	struct value config;

	TRY(json_parse(a, c->config, &config));
	json_numbers(&config);
	out->metadata = CRI_NEW(a, container_metadata);
	out->metadata->name = value_get_cstr(a, in->container, "name");
	out->metadata->attempt = (uint32_t)c->attempt;
	out->image = CRI_NEW(a, image_spec);
	out->image->image = (char *)c->image;
	out->image->user_specified_image = value_get_cstr(a, in->container, "image");
	set_process(a, in, out);
	cri_put_pod_labels(a, peer, in->pod, &out->labels, &out->n_labels);
	CRI_PUT(a, out, labels, "io.kubernetes.container.name", out->metadata->name);
	CRI_PUT(a, out, labels, CRI_LABEL_BUNDLE, c->bundle);
	CRI_PUT(a, out, annotations, "io.kubernetes.container.restartCount",
		arena_printf(a, "%d", c->attempt));
	/* CRI-O tells systemd to wait that long at a shutdown. */
	CRI_PUT(a, out, annotations, "io.kubernetes.pod.terminationGracePeriod",
		arena_printf(a, "%lld",
			     (long long)value_integer(
				     value_path(in->pod, "spec.terminationGracePeriodSeconds"))));
	add_annotations(a, in->container, out);
	out->log_path = arena_printf(a, "%s%s", c->log_path + strlen(c->sandbox->log_dir) + 1,
				     cri_is_docker(peer) ? DOCKER_LOG_SUFFIX : "");
	out->stdin_open = c->stdin_open;
	out->stdin_once = c->stdin_once;
	out->tty = c->tty;
	out->on_linux = CRI_NEW(a, linux_container);
	out->on_linux->resources = build_resources(a, &config);
	out->on_linux->security = build_security(a, c, &config);
	*ret = out;
	TRY(set_user(a, peer, c, out->on_linux->security));
	TRY(add_mounts(a, peer, c, out));
	return add_devices(a, peer, in, out);
}
