/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: explains the error of a program by its pod's variables, mounts and user. Each of these setups
 * may be right, so they are named only for a pod that fails. [fields: unchecked]
 */
#include "health/judge.h"

/* ---- variables ---- */

/* Kubernetes sets NAME_PORT=tcp://ADDRESS:PORT for each Service of the namespace. */
static struct explanation explain_service_link(const struct judge *j, const struct value *pod,
					       const char *line)
{
	const struct value *links = value_path(pod, "spec.enableServiceLinks"), *service = NULL;
	const char *url = strstr(line, "tcp://");
	struct destinations named = { 0 };

	if (url == NULL || (links != NULL && !value_true(links)))
		return UNEXPLAINED;
	destinations_find(j->a, url, false, &named);
	if (named.count > 0)
		service = value_get(&j->addresses,
				    arena_printf(j->a, "services %s", named.items[0].host));
	if (service == NULL)
		return UNEXPLAINED;
	return EXPLAINED(j, "set enableServiceLinks to false, or set that variable",
			 "the Service %s gives it a variable NAME_PORT with a URL, where it "
			 "expects a number",
			 metadata_name(j->a, service));
}

static const struct value *find_variable(const struct value *container, const char *name)
{
	VALUE_FOR(variable, value_get(container, "env"))
		if (bytes_eq_nocase(value_get_bytes(variable, "name"), name))
			return variable;
	return NULL;
}

static bool proxies_cluster(const struct judge *j, const struct value *container)
{
	const struct value *exempt = find_variable(container, "no_proxy");
	const char *list = judge_text(j, exempt, "value");

	if (value_empty(value_get(find_variable(container, "http_proxy"), "value")) &&
	    value_empty(value_get(find_variable(container, "https_proxy"), "value")))
		return false;
	if (value_get(exempt, "valueFrom") != NULL)
		return false;
	return strchr(list, '/') == NULL ||
	       (strstr(list, ".svc") == NULL && strstr(list, ".local") == NULL);
}

static struct explanation explain_unexpanded(const struct judge *j, const struct value *container)
{
	struct value defined = value_object();

	VALUE_FOR(variable, value_get(container, "env")) {
		const char *name = judge_text(j, variable, "name"),
			   *use = strchr(judge_text(j, variable, "value"), '$');

		if (use != NULL && (use[1] == '(' || use[1] == '{') && judge_may_search(j)) {
			const char *used = arena_strndup(j->a, use + 2, strcspn(use + 2, ")}"));

			if (find_variable(container, used) != NULL &&
			    (use[1] == '{' || value_get(&defined, used) == NULL))
				return EXPLAINED(
					j,
					"write $(NAME), and define that variable earlier in the "
					"list",
					"its variable %s refers to %s, which is not expanded there",
					name, used);
		}
		value_set(j->a, &defined, name, value_bool(true));
	}
	return UNEXPLAINED;
}

static struct explanation explain_line_break(const struct judge *j, const struct value *pod)
{
	const struct value references = health_list_references(j->a, pod);

	VALUE_FOR(r, &references) {
		const char *name = arena_printf(j->a, "%s/%s", metadata_namespace(j->a, pod),
						judge_text(j, r, "name"));
		const struct value *secret = value_get(value_get(j->facts, "secrets"), name);

		if (!value_is(value_get(r, "kind"), "Secret") ||
		    !value_is(value_get(r, "use"), "variable"))
			continue;
		VALUE_FOR(key, value_get(secret, "withLineBreak"))
			if (value_empty(value_get(r, "key")) ||
			    bytes_eq(value_bytes(key), value_get_bytes(r, "key")))
				return EXPLAINED(
					j, "encode the value with 'echo -n', or use stringData",
					"the value of %s in the Secret %s ends with a line break",
					value_cstr(j->a, key), name);
	}
	return UNEXPLAINED;
}

/* With the default policy, a StatefulSet replaces no pod while one is not ready. */
static bool blocks_own_update(const struct judge *j, const struct value *pod)
{
	const struct value *owner = metadata_controller(pod);
	const struct value *set = judge_find(j, "statefulsets", metadata_namespace(j->a, pod),
					     judge_text(j, owner, "name"));
	const char *wanted = judge_text(j, set, "status.updateRevision");

	return value_is(value_get(owner, "kind"), "StatefulSet") && wanted[0] != '\0' &&
	       !condition_is(value_get(pod, "status"), "Ready", "True") &&
	       !value_is(metadata_label(pod, "controller-revision-hash"), wanted);
}

struct explanation judge_suspect_setup(const struct judge *j, const struct value *pod)
{
	if (blocks_own_update(j, pod))
		return (struct explanation){ "its StatefulSet has a newer template, but does not "
					     "replace a pod that is not ready",
					     "delete the pod" };
	if (value_is(value_path(pod, "status.phase"), "Pending") || !judge_may_search(j))
		return UNEXPLAINED;
	VALUE_FOR(c, value_path(pod, "spec.containers")) {
		const struct explanation why = explain_unexpanded(j, c);

		if (why.text != NULL)
			return why;
		if (proxies_cluster(j, c))
			return (struct explanation){
				"it has an HTTP proxy, and NO_PROXY does not exempt the cluster",
				"add .svc, the cluster's domain and the range of Services to "
				"NO_PROXY"
			};
	}
	return explain_line_break(j, pod);
}

/* ---- files ---- */

struct named_mount {
	const struct value *container, *mount, *volume;
};

/* The innermost mount with a path that the line names. */
static struct named_mount find_mount(const struct judge *j, const struct value *pod,
				     const char *line)
{
	const struct value containers = health_list_containers(j->a, pod);
	struct named_mount found = { 0 };
	size_t longest = 1;

	VALUE_FOR(c, &containers)
		VALUE_FOR(mount, value_get(c, "volumeMounts")) {
			const char *path = judge_text(j, mount, "mountPath"),
				   *at = strstr(line, path);
			const size_t len = strlen(path);

			if (at == NULL || len <= longest ||
			    (at > line && strchr(" '\"=(", at[-1]) == NULL))
				continue;
			if (path[len - 1] != '/' && strchr("/ :'\",)", at[len]) == NULL)
				continue;
			found = (struct named_mount){ c, mount };
			longest = len;
		}
	if (found.mount != NULL)
		found.volume = judge_find_named(value_path(pod, "spec.volumes"),
						judge_text(j, found.mount, "name"));
	return found;
}

static bool is_projected(const struct value *volume)
{
	return value_get(volume, "configMap") != NULL || value_get(volume, "secret") != NULL ||
	       value_get(volume, "projected") != NULL;
}

static struct explanation explain_permission(const struct judge *j, const struct value *pod,
					     struct named_mount m)
{
	const char *name = judge_text(j, m.volume, "name");
	const struct value *user = value_path(m.container, "securityContext.runAsUser");
	const char *who = "the user of its image";

	if (user == NULL)
		user = value_path(pod, "spec.securityContext.runAsUser");
	if (user != NULL)
		who = arena_printf(j->a, "its user %lld", (long long)value_integer(user));
	if (is_projected(m.volume))
		return EXPLAINED(
			j, "set the volume's defaultMode, such as 0555 for scripts, or fsGroup",
			"the mode of the files in the volume %s lacks a permission for %s", name,
			who);
	return EXPLAINED(j,
			 "set fsGroup; on hostPath and NFS, where that has no effect, change the "
			 "owner of the directory",
			 "%s lacks a permission in the volume %s", who, name);
}

struct explanation judge_explain_setup(const struct judge *j, const struct value *pod,
				       const char *line)
{
	const struct explanation why = explain_message(MESSAGE_OF_PROGRAM, line);
	const struct named_mount m = find_mount(j, pod, line);
	const char *name = judge_text(j, m.volume, "name");
	const bool has_sub_path = value_get(m.mount, "subPath") != NULL;

	if (why.text == NULL || explain_is(why, EXPLAIN_URL_FOR_PORT))
		return explain_service_link(j, pod, line);
	if (m.volume == NULL)
		return UNEXPLAINED;
	if (explain_is(why, EXPLAIN_PERMISSION))
		return explain_permission(j, pod, m);
	if (explain_is(why, EXPLAIN_READ_ONLY) && is_projected(m.volume))
		return EXPLAINED(j, "let an init container copy the files to an emptyDir",
				 "it writes to the volume %s, and ConfigMaps and Secrets are "
				 "always read-only",
				 name);
	if (explain_is(why, EXPLAIN_READ_ONLY))
		return EXPLAINED(j,
				 "remove readOnly from the mount and the volume; otherwise see "
				 "dmesg on its node",
				 "it writes to the volume %s, which is read-only", name);
	if (explain_is(why, EXPLAIN_FULL))
		return EXPLAINED(j, why.advice, "its volume %s is full", name);
	if (explain_is(why, EXPLAIN_DIRECTORY) && has_sub_path)
		return EXPLAINED(
			j, "make subPath the name of a key or file that exists",
			"the volume %s lacks the file of its subPath, so a directory is mounted",
			name);
	if (explain_is(why, EXPLAIN_DIRECTORY))
		return EXPLAINED(j, "mount a single file with subPath",
				 "the volume %s is mounted as a directory where it expects a file",
				 name);
	if (!explain_is(why, EXPLAIN_FILE_MISSING) ||
	    condition_is(value_get(pod, "status"), "Ready", "True"))
		return UNEXPLAINED;
	if (value_get(m.volume, "hostPath") != NULL)
		return EXPLAINED(j, "select the node that has the files",
				 "a file is missing in the hostPath volume %s, which differs on "
				 "each node and hides the image's files",
				 name);
	return EXPLAINED(
		j, "add the file to the volume, or mount single files with subPath",
		"a file is missing in the volume %s, which hides what the image has at that path",
		name);
}
