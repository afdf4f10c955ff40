/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the environment of a container, like kubelet's makeEnvironmentVariables
 * (pkg/kubelet/kubelet_pods.go). envFrom comes first, then env in order; a value can refer to
 * earlier variables and to those of services. Variables of services and of the image do not replace
 * those of the pod.
 */
#include "agent/pod/env.h"
#include "agent/runtime/oci_spec.h"
#include "agent/storage/volume/downward.h"
#include "api/machinery/metadata.h"
#include "base/cause/cause.h"
#include "base/limits.h"

#define DEFAULT_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/*
 * Adds a string to the size of an environment or command, as execve(2) counts it. Each variable can
 * repeat the previous one twice, and each envFrom a whole ConfigMap, so a small pod can ask for any
 * amount.
 */
static struct err *count_string(size_t *bytes, size_t len, const char *what)
{
	*bytes += len + 1 + sizeof(char *);
	if (*bytes <= (size_t)LIMIT_CONTAINER_ENV_BYTES)
		return NULL;
	return err_new(ERR_TOO_LARGE, "the %s is larger than %d MiB", what,
		       (int)(LIMIT_CONTAINER_ENV_BYTES >> 20));
}

/* ---- Referenced objects ---- */

static struct err *add_need(struct env_need *list, size_t *count, const char *resource,
			    const char *name)
{
	for (size_t i = 0; i < *count; i++)
		if (strcmp(list[i].resource, resource) == 0 && strcmp(list[i].name, name) == 0)
			return NULL;
	if (*count == ENV_NEEDS_MAX)
		return err_new(ERR_TOO_LARGE,
			       "the environment names more than %d ConfigMaps and Secrets",
			       ENV_NEEDS_MAX);
	list[(*count)++] = (struct env_need){ resource, name };
	return NULL;
}

struct err *env_needs(struct arena *a, const struct value *container, struct env_need *ret,
		      size_t *ret_count)
{
	const struct value *from = value_get(container, "envFrom");
	const struct value *env = value_get(container, "env");
	static const struct {
		const char *ref, *key_ref, *resource;
	} kinds[] = {
		{ "configMapRef", "configMapKeyRef", "configmaps" },
		{ "secretRef", "secretKeyRef", "secrets" },
	};

	*ret_count = 0;
	TRY(env_file_check(a, container));
	for (size_t k = 0; k < ARRAY_SIZE(kinds); k++) {
		for (size_t i = 0; i < value_count(from); i++) {
			const struct value *ref = value_get(value_at(from, i), kinds[k].ref);

			if (ref != NULL)
				TRY(add_need(ret, ret_count, kinds[k].resource,
					     value_get_cstr(a, ref, "name")));
		}
		VALUE_FOR(item, env) {
			const struct value *ref =
				value_get(value_get(item, "valueFrom"), kinds[k].key_ref);

			if (ref != NULL)
				TRY(add_need(ret, ret_count, kinds[k].resource,
					     value_get_cstr(a, ref, "name")));
		}
	}
	return NULL;
}

/* ---- valueFrom ---- */

static const char *join_ips(struct arena *a, const char *const *ips)
{
	if (ips[0] == NULL)
		return "";
	return ips[1] == NULL ? ips[0] : arena_printf(a, "%s,%s", ips[0], ips[1]);
}

static struct err *resolve_field(struct arena *a, const struct env_input *in, const char *path,
				 const char **ret)
{
	static const char *const plain[] = { "spec.nodeName", "spec.serviceAccountName" };
	struct bytes text;

	for (size_t i = 0; i < ARRAY_SIZE(plain); i++) {
		if (strcmp(path, plain[i]) == 0) {
			*ret = value_cstr(a, value_path(in->pod, path));
			return NULL;
		}
	}
	if (strcmp(path, "status.podIP") == 0) {
		*ret = in->pod_ips[0] != NULL ? in->pod_ips[0] : "";
	} else if (strcmp(path, "status.podIPs") == 0) {
		*ret = join_ips(a, in->pod_ips);
	} else if (strcmp(path, "status.hostIP") == 0) {
		*ret = in->host_ips[0] != NULL ? in->host_ips[0] : "";
	} else if (strcmp(path, "status.hostIPs") == 0) {
		*ret = join_ips(a, in->host_ips);
	} else {
		TRY(volume_downward_field(a, in->pod, path, &text));
		*ret = arena_text(a, text);
	}
	return NULL;
}

static struct err *resolve_resource_field(struct arena *a, const struct env_input *in,
					  const struct value *ref, const char **ret)
{
	struct downward_node node;
	struct bytes text;

	volume_downward_node(in->allocatable, &node);
	TRY(volume_downward_resource(a, in->pod, in->container, ref, &node, &text));
	*ret = arena_text(a, text);
	return NULL;
}

/* The node receives both ConfigMaps and Secrets with decoded data, as text or bytes. */
static const char *copy_key(struct arena *a, const struct value *object, struct bytes key)
{
	const struct value *v = value_get_key(value_get(object, "data"), key);
	struct bytes b = value_bytes(v);

	return v == NULL ? NULL : arena_text(a, b);
}

/* *ret stays NULL when an optional key or object does not exist. */
static struct err *resolve_key_ref(struct arena *a, const struct env_input *in,
				   const struct value *ref, const char *resource, const char **ret)
{
	bool secret = strcmp(resource, "secrets") == 0;
	char *name = value_get_cstr(a, ref, "name");
	bool optional = value_true(value_get(ref, "optional"));
	const struct value *object = in->object(in->data, resource, name);
	const char *ns = metadata_namespace(a, in->pod);
	struct bytes key = value_get_bytes(ref, "key");

	if (object == NULL && optional)
		return NULL;
	if (object == NULL)
		return err_because(CAUSE(ConfigSourceMissing),
				   err_new(ERR_NOT_FOUND, "%s \"%s\" not found",
					   secret ? "secret" : "configmap", name));
	*ret = copy_key(a, object, key);
	if (*ret == NULL && !optional)
		return err_because(CAUSE(ConfigKeyMissing),
				   err_new(ERR_NOT_FOUND, "couldn't find key %.*s in %s %s/%s",
					   BYTES_ARGS(key), secret ? "Secret" : "ConfigMap", ns,
					   name));
	return NULL;
}

/* *ret stays NULL when an optional file or key does not exist. Like kubelet, treats an empty value
 * as missing. */
static struct err *resolve_file_key(struct arena *a, const struct env_input *in,
				    const struct value *ref, const char **ret)
{
	const char *path = value_get_cstr(a, ref, "path");
	const char *key = value_get_cstr(a, ref, "key");
	bool optional = value_true(value_get(ref, "optional"));
	const struct env_file *file = env_file_find(in->files, in->file_count,
						    value_get_cstr(a, ref, "volumeName"), path);

	if (file == NULL || !file->found)
		return optional ? NULL : err_new(ERR_NOT_FOUND, "couldn't parse env file");
	TRY(env_file_get(a, file->text, key, ret));
	if (*ret != NULL && (*ret)[0] != '\0')
		return NULL;
	*ret = NULL;
	return optional ? NULL
			: err_new(ERR_NOT_FOUND,
				  "environment variable key \"%s\" not found in file \"%s/%s\"",
				  key, file->directory, path);
}

static struct err *resolve_value_from(struct arena *a, const struct env_input *in,
				      const struct value *from, const char **ret)
{
	const struct value *ref;

	if ((ref = value_get(from, "fieldRef")) != NULL)
		return resolve_field(a, in, value_get_cstr(a, ref, "fieldPath"), ret);
	if ((ref = value_get(from, "resourceFieldRef")) != NULL)
		return resolve_resource_field(a, in, ref, ret);
	if ((ref = value_get(from, "configMapKeyRef")) != NULL)
		return resolve_key_ref(a, in, ref, "configmaps", ret);
	if ((ref = value_get(from, "secretKeyRef")) != NULL)
		return resolve_key_ref(a, in, ref, "secrets", ret);
	if ((ref = value_get(from, "fileKeyRef")) != NULL)
		return resolve_file_key(a, in, ref, ret);
	return err_new(ERR_UNIMPLEMENTED, "unsupported source of an environment variable");
}

/* ---- Environment ---- */

/* Values that are replaced later count as well. */
static struct err *set_variable(struct arena *a, struct env_list *env, size_t *bytes,
				const char *name, const char *value)
{
	TRY(count_string(bytes, strlen(name) + 1 + strlen(value), "environment"));
	env_set(a, env, name, value);
	return NULL;
}

static struct err *add_env_from(struct arena *a, const struct env_input *in,
				const struct value *from, struct env_list *env, size_t *bytes)
{
	const struct value *ref = value_get(from, "configMapRef");
	const char *resource = ref != NULL ? "configmaps" : "secrets";
	const char *prefix = value_get_cstr(a, from, "prefix");
	const struct value *object, *data;
	char *name;

	if (ref == NULL)
		ref = value_get(from, "secretRef");
	name = value_get_cstr(a, ref, "name");
	object = in->object(in->data, resource, name);
	if (object == NULL && value_true(value_get(ref, "optional")))
		return NULL;
	if (object == NULL)
		return err_because(
			CAUSE(ConfigSourceMissing),
			err_new(ERR_NOT_FOUND, "%s \"%s\" not found",
				strcmp(resource, "secrets") == 0 ? "secret" : "configmap", name));
	data = value_get(object, "data");
	for (size_t i = 0; i < value_member_count(data); i++) {
		struct bytes key = member_key(value_member_at(data, i));
		char *full = arena_printf(a, "%s%.*s", prefix, BYTES_ARGS(key));

		TRY(set_variable(a, env, bytes, full, copy_key(a, object, key)));
	}
	return NULL;
}

/* Expands $(VAR) from the variables set so far, then from those of services. */
static char *expand_value(struct arena *a, const char *text, const struct env_list *env,
			  const struct env_list *services)
{
	struct env_list both = *env;

	both.also = services;
	return expand(a, text, &both, NULL);
}

static void add_if_missing(struct arena *a, struct env_list *env, const char *entry)
{
	char *name = arena_strdup(a, entry);
	char *eq = strchr(name, '=');

	if (eq == NULL)
		return;
	*eq = '\0';
	if (env_get(env, name) == NULL)
		env_set(a, env, name, eq + 1);
}

/* If the image has a name twice, the last value counts, as with containerd. */
static void add_image_variables(struct arena *a, const char *const *entries, struct env_list *env)
{
	const struct env_list of_pod = *env;

	for (size_t i = 0; entries != NULL && entries[i] != NULL; i++) {
		const size_t len = strcspn(entries[i], "=");
		const char *name = arena_strndup(a, entries[i], len);

		if (entries[i][len] == '=' && env_get(&of_pod, name) == NULL)
			env_set(a, env, name, entries[i] + len + 1);
	}
}

struct err *env_build(struct arena *a, const struct env_input *in, struct env_list *ret,
		      struct env_list *ret_seen)
{
	const struct value *list = value_get(in->container, "env");
	struct env_list env = { 0 };
	size_t bytes = 0;

	VALUE_FOR(item, value_get(in->container, "envFrom"))
		TRY(add_env_from(a, in, item, &env, &bytes));
	VALUE_FOR(v, list) {
		const struct value *source = value_get(v, "valueFrom");
		const char *text = NULL;

		if (source != NULL)
			TRY(resolve_value_from(a, in, source, &text));
		else
			text = expand_value(a, value_get_cstr(a, v, "value"), &env, in->services);
		if (text != NULL)
			TRY(set_variable(a, &env, &bytes, value_get_cstr(a, v, "name"), text));
	}
	for (size_t i = 0; in->services != NULL && i < in->services->count; i++)
		add_if_missing(a, &env, in->services->items[i]);
	*ret_seen = env;
	add_image_variables(a, in->image_env, &env);
	/* Variables that a runtime adds (containerd). */
	add_if_missing(a, &env, "PATH=" DEFAULT_PATH);
	add_if_missing(a, &env, arena_printf(a, "HOSTNAME=%s", in->hostname));
	if (value_true(value_get(in->container, "tty")))
		add_if_missing(a, &env, "TERM=xterm");
	*ret = env;
	return NULL;
}

/* ---- Command ---- */

/* Appends to out[*count]. */
static struct err *expand_list(struct arena *a, const struct value *list,
			       const struct env_list *env, const char **out, size_t *count)
{
	size_t bytes = 0;

	VALUE_FOR(item, list) {
		const char *word = expand(a, value_cstr(a, item), env, NULL);

		TRY(count_string(&bytes, strlen(word), "command"));
		out[(*count)++] = word;
	}
	return NULL;
}

static size_t add_image_texts(const char **out, const char *const *texts)
{
	size_t n = texts_count(texts);

	for (size_t i = 0; i < n; i++)
		out[i] = texts[i];
	return n;
}

struct err *command_build(struct arena *a, const struct value *container,
			  const struct pod_image_config *image, const struct env_list *env,
			  const char *const **ret)
{
	const struct value *command = value_get(container, "command");
	const struct value *args = value_get(container, "args");
	size_t max = value_count(command) + value_count(args) + texts_count(image->entrypoint) +
		     texts_count(image->command);
	const char **out = arena_zalloc(a, (max + 1) * sizeof(char *));
	size_t n = 0;

	/* A command of the pod also replaces the image's arguments (Kubernetes documentation,
	 * "Define a Command and Arguments for a Container"). */
	if (value_count(command) == 0)
		n = add_image_texts(out, image->entrypoint);
	TRY(expand_list(a, command, env, out, &n));
	TRY(expand_list(a, args, env, out, &n));
	if (value_count(command) == 0 && value_count(args) == 0)
		n += add_image_texts(out + n, image->command);
	if (n == 0)
		return err_new(ERR_INVALID, "no command specified");
	*ret = out;
	return NULL;
}

struct err *handler_command_build(struct arena *a, const struct value *container,
				  const struct value *command, const char *const **ret)
{
	const char **out = arena_zalloc(a, (value_count(command) + 1) * sizeof(char *));
	struct env_list env = { 0 };
	size_t count = 0;

	VALUE_FOR(v, value_get(container, "env"))
		env_set(a, &env, value_get_cstr(a, v, "name"), value_get_cstr(a, v, "value"));
	*ret = out;
	if (container != NULL)
		return expand_list(a, command, &env, out, &count);
	for (; count < value_count(command); count++)
		out[count] = value_cstr(a, value_at(command, count));
	return NULL;
}

/* ---- Services ---- */

static char *service_variable_name(struct arena *a, const char *name)
{
	char *out = arena_strdup(a, name);

	for (char *p = out; *p != '\0'; p++)
		*p = *p == '-' ? '_' : *p >= 'a' && *p <= 'z' ? (char)(*p - 'a' + 'A') : *p;
	return out;
}

void service_env_add(struct arena *a, struct env_list *env, const char *name, const char *ip,
		     const struct service_env_port *ports, size_t port_count)
{
	char *prefix = service_variable_name(a, name);

	/* kubelet's pkg/kubelet/envvars. */
	env_set(a, env, arena_printf(a, "%s_SERVICE_HOST", prefix), ip);
	if (port_count > 0)
		env_set(a, env, arena_printf(a, "%s_SERVICE_PORT", prefix),
			arena_printf(a, "%d", ports[0].port));
	for (size_t i = 0; i < port_count; i++)
		if (ports[i].name[0] != '\0')
			env_set(a, env,
				arena_printf(a, "%s_SERVICE_PORT_%s", prefix,
					     service_variable_name(a, ports[i].name)),
				arena_printf(a, "%d", ports[i].port));
	for (size_t i = 0; i < port_count; i++) {
		const char *upper = ports[i].protocol;
		char *lower = arena_strdup(a, upper);
		char *at = arena_printf(a, "%s_PORT_%d_%s", prefix, ports[i].port, upper);
		char *url;

		for (char *p = lower; *p != '\0'; p++)
			*p = *p >= 'A' && *p <= 'Z' ? (char)(*p - 'A' + 'a') : *p;
		url = strchr(ip, ':') != NULL
			      ? arena_printf(a, "%s://[%s]:%d", lower, ip, ports[i].port)
			      : arena_printf(a, "%s://%s:%d", lower, ip, ports[i].port);
		if (i == 0)
			env_set(a, env, arena_printf(a, "%s_PORT", prefix), url);
		env_set(a, env, at, url);
		env_set(a, env, arena_printf(a, "%s_PROTO", at), lower);
		env_set(a, env, arena_printf(a, "%s_PORT", at),
			arena_printf(a, "%d", ports[i].port));
		env_set(a, env, arena_printf(a, "%s_ADDR", at), ip);
	}
}
