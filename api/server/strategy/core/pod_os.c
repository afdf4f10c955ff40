/* SPDX-License-Identifier: Apache-2.0 */
/* step: validation of fields that depend on os.name, and of Windows host process containers. */
#include "api/server/strategy/core/pod_rules.h"

#define WINDOWS "cannot be set for a windows pod"

static const struct value *container_member(const struct value *container, const char *path)
{
	return value_path(value_get(container, "securityContext"), path);
}

static void check_linux(struct pod_check *c, const struct field_path *p)
{
	static const char text[] = "windows options cannot be set for a linux pod";

	if (value_path(c->spec, "securityContext.windowsOptions") != NULL)
		bad_forbidden(c->e, IN(IN(p, "securityContext"), "windowsOptions"), text);
	for (size_t list = 0; list < CONTAINER_LISTS; list++) {
		const char *name = container_visit_order[list];

		for (EACH(i, value_get(c->spec, name))) {
			if (container_member(value_at(value_get(c->spec, name), i),
					     "windowsOptions") != NULL)
				bad_forbidden(c->e,
					      IN(IN(AT(IN(p, name), i), "securityContext"),
						 "windowsOptions"),
					      text);
		}
	}
}

static void check_windows_pod(struct pod_check *c, const struct field_path *p)
{
	static const struct {
		bool in_context;
		const char *name;
	} fields[] = {
		{ true, "appArmorProfile" },
		{ true, "seLinuxOptions" },
		{ false, "hostUsers" },
		{ false, "hostPID" },
		{ false, "hostIPC" },
		{ true, "seccompProfile" },
		{ true, "fsGroup" },
		{ true, "fsGroupChangePolicy" },
		{ true, "sysctls" },
		{ false, "shareProcessNamespace" },
		{ true, "runAsUser" },
		{ true, "runAsGroup" },
		{ true, "supplementalGroups" },
		{ true, "supplementalGroupsPolicy" },
		{ true, "seLinuxChangePolicy" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
		const struct value *holder =
			fields[i].in_context ? value_get(c->spec, "securityContext") : c->spec;
		const struct value *v = value_get(holder, fields[i].name);
		bool plain = strcmp(fields[i].name, "hostPID") == 0 ||
			     strcmp(fields[i].name, "hostIPC") == 0 ||
			     strcmp(fields[i].name, "sysctls") == 0;

		if (plain ? !value_empty(v) : v != NULL)
			bad_forbidden(c->e,
				      fields[i].in_context
					      ? IN(IN(p, "securityContext"), fields[i].name)
					      : IN(p, fields[i].name),
				      WINDOWS);
	}
}

static void check_windows_containers(struct pod_check *c, const struct field_path *p)
{
	static const char *const fields[] = { "appArmorProfile",
					      "seLinuxOptions",
					      "seccompProfile",
					      "capabilities",
					      "readOnlyRootFilesystem",
					      "privileged",
					      "allowPrivilegeEscalation",
					      "procMount",
					      "runAsUser",
					      "runAsGroup" };

	for (size_t list = 0; list < CONTAINER_LISTS; list++) {
		const char *name = container_visit_order[list];

		for (EACH(i, value_get(c->spec, name))) {
			for (size_t j = 0; j < ARRAY_SIZE(fields); j++) {
				if (container_member(value_at(value_get(c->spec, name), i),
						     fields[j]) != NULL)
					bad_forbidden(c->e,
						      IN(IN(AT(IN(p, name), i), "securityContext"),
							 fields[j]),
						      WINDOWS);
			}
		}
	}
}

void check_pod_os(struct pod_check *c, const struct field_path *p)
{
	static const char *const systems[] = { "linux", "windows", NULL };
	const struct value *os = value_get(c->spec, "os"), *name = value_get(os, "name");

	if (os == NULL)
		return;
	if (value_empty(name))
		bad_required(c->e, IN(IN(p, "os"), "name"), "");
	else if (!text_in(value_bytes(name), systems))
		bad_unsupported(c->e, IN(p, "os"), name, systems);
	if (value_is(name, "linux"))
		check_linux(c, p);
	if (value_is(name, "windows")) {
		check_windows_pod(c, p);
		check_windows_containers(c, p);
	}
}

/* Either all containers of a pod are host process containers or none. */
void check_host_process(struct pod_check *c, const struct field_path *p)
{
	const struct value *pod = value_path(c->spec, "securityContext.windowsOptions.hostProcess"),
			   empty = value_str("");
	size_t containers = 0, processes = 0;

	for (size_t list = 0; list < CONTAINER_LISTS; list++) {
		const char *name = container_visit_order[list];

		for (EACH(i, value_get(c->spec, name))) {
			const struct value *own =
				container_member(value_at(value_get(c->spec, name), i),
						 "windowsOptions.hostProcess");

			if (pod != NULL && own != NULL && value_true(pod) != value_true(own))
				bad_value(c->e,
					  IN(IN(IN(AT(IN(p, name), i), "securityContext"),
						"windowsOptions"),
					     "hostProcess"),
					  own,
					  "pod hostProcess value must be identical if both are "
					  "specified, was %s",
					  value_true(pod) ? "true" : "false");
			containers++;
			processes += value_true(own != NULL ? own : pod);
		}
	}
	if (processes == 0)
		return;
	if (processes != containers)
		bad_value(c->e, p, &empty,
			  "If pod contains any hostProcess containers then all containers must be "
			  "HostProcess containers");
	if (!value_true(value_get(c->spec, "hostNetwork")))
		bad_printed(c->e, IN(p, "hostNetwork"), "false",
			    "hostNetwork must be true if pod contains any hostProcess containers");
}
