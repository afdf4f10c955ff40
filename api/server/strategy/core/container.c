/* SPDX-License-Identifier: Apache-2.0 */
/* step: validation of containers: rules for all three lists, then those of each list. */
#include "api/server/strategy/core/pod_rules.h"
#include "api/server/strategy/resource_rules.h"

const char *const container_visit_order[CONTAINER_LISTS] = { "initContainers", "containers",
							     "ephemeralContainers" };

/* ---- ports ---- */

static const char *const protocols[] = { "SCTP", "TCP", "UDP", NULL };

static void check_port_name(struct field_errors *e, const struct field_path *p,
			    const struct value *ports, size_t i)
{
	const struct value *name = value_get(value_at(ports, i), "name");

	if (value_empty(name) || !check_text(e, IN(p, "name"), value_bytes(name), FORMAT_PORT_NAME))
		return;
	if (list_seek(e, ports, "name", value_bytes(name)) != value_at(ports, i))
		bad_duplicate(e, IN(p, "name"), name);
}

static void check_ports(struct field_errors *e, const struct field_path *p,
			const struct value *ports)
{
	for (EACH(i, ports)) {
		const struct value *port = value_at(ports, i);
		int64_t number = value_integer(value_get(port, "containerPort")),
			host = value_integer(value_get(port, "hostPort"));
		const struct field_path *at = AT(p, i);

		check_port_name(e, at, ports, i);
		if (number == 0)
			bad_required(e, IN(at, "containerPort"), "");
		else
			check_port_number(e, IN(at, "containerPort"), number);
		if (host != 0)
			check_port_number(e, IN(at, "hostPort"), host);
		check_required_enum(e, at, port, "protocol", protocols);
	}
}

/* The combination of protocol, address and host port must be unique in the pod. `seen`: set of
 * combinations. */
static void check_host_ports(struct field_errors *e, const struct field_path *p,
			     const struct value *ports, struct value *seen)
{
	for (EACH(i, ports)) {
		const struct value *port = value_at(ports, i);
		int64_t host = value_integer(value_get(port, "hostPort"));
		const char *key;

		if (host == 0)
			continue;
		key = arena_printf(e->arena, "%s/%s/%lld",
				   value_get_cstr(e->arena, port, "protocol"),
				   value_get_cstr(e->arena, port, "hostIP"), (long long)host);
		if (value_get(seen, key) != NULL) {
			const struct value shown = value_str(key);

			bad_duplicate(e, IN(AT(p, i), "hostPort"), &shown);
		} else
			value_set(e->arena, seen, key, value_bool(true));
	}
}

/* ---- resize and restart policies ---- */

static void check_resize_policy(struct pod_check *c, const struct field_path *p,
				const struct value *list)
{
	static const char *const names[] = { "cpu", "memory", NULL };
	static const char *const policies[] = { "NotRequired", "RestartContainer", NULL };

	for (EACH(i, list)) {
		const struct value *item = value_at(list, i),
				   *name = value_get(item, "resourceName"),
				   *policy = value_get(item, "restartPolicy");

		if (list_seek(c->e, list, "resourceName", value_bytes(name)) != item)
			bad_duplicate(c->e, AT(p, i), name);
		if (value_empty(name))
			bad_required(c->e, p, "");
		else if (!text_in(value_bytes(name), names))
			bad_unsupported(c->e, p, name, names);
		if (value_empty(policy))
			bad_required(c->e, p, "");
		else if (!text_in(value_bytes(policy), policies))
			bad_unsupported(c->e, p, policy, policies);
		if (value_is(value_get(c->spec, "restartPolicy"), "Never") &&
		    !value_is(policy, "NotRequired"))
			bad_value(c->e, p, policy,
				  "must be 'NotRequired' when pod `restartPolicy` is 'Never'");
	}
}

static void check_restart_rule(struct field_errors *e, const struct field_path *p,
			       const struct value *rule)
{
	static const char *const actions[] = { "Restart", "RestartAllContainers", NULL };
	static const char *const operators[] = { "In", "NotIn", NULL };
	const struct value *action = value_get(rule, "action"),
			   *codes = value_get(rule, "exitCodes"),
			   *op = value_get(codes, "operator");

	if (!text_in(value_bytes(action), actions))
		bad_unsupported(e, IN(p, "action"), action, actions);
	if (codes == NULL) {
		bad_required(e, IN(p, "exitCodes"), "must be specified");
		return;
	}
	if (!text_in(value_bytes(op), operators))
		bad_unsupported(e, IN(IN(p, "exitCodes"), "operator"), op, operators);
	if (value_count(value_get(codes, "values")) > 255)
		bad_too_many(e, IN(IN(p, "exitCodes"), "values"),
			     value_count(value_get(codes, "values")), 255);
}

static void check_restart_policy(struct field_errors *e, const struct field_path *p,
				 const struct value *container)
{
	static const char *const policies[] = { "Always", "Never", "OnFailure", NULL };
	const struct value *policy = value_get(container, "restartPolicy"),
			   *rules = value_get(container, "restartPolicyRules");

	if (policy == NULL && value_count(rules) > 0)
		bad_required(e, IN(p, "restartPolicy"),
			     "must specify restartPolicy when restart rules are used");
	if (policy != NULL && !text_in(value_bytes(policy), policies))
		bad_unsupported(e, IN(p, "restartPolicy"), policy, policies);
	if (value_count(rules) > 20)
		bad_too_many(e, IN(p, "restartPolicyRules"), value_count(rules), 20);
	for (EACH(i, rules))
		check_restart_rule(e, AT(IN(p, "restartPolicyRules"), i), value_at(rules, i));
}

/* ---- rules for all containers ---- */

static void check_container(struct pod_check *c, const struct field_path *p,
			    const struct value *container)
{
	static const char *const message_policies[] = { "File", "FallbackToLogsOnError", NULL };
	static const char *const pull_policies[] = { "Always", "IfNotPresent", "Never", NULL };

	check_required_format(c->e, p, container, "name", FORMAT_DNS1123_LABEL);
	check_required(c->e, p, container, "image");
	check_required_enum(c->e, p, container, "terminationMessagePolicy", message_policies);
	check_ports(c->e, IN(p, "ports"), value_get(container, "ports"));
	check_env(c, IN(p, "env"), value_get(container, "env"));
	check_env_from(c, IN(p, "envFrom"), value_get(container, "envFrom"));
	check_volume_mounts(c, p, container);
	check_required_enum(c->e, p, container, "imagePullPolicy", pull_policies);
	check_resources(c->e, IN(p, "resources"), value_get(container, "resources"),
			check_container_resource_name, value_get(c->spec, "resourceClaims"));
	check_resize_policy(c, IN(p, "resizePolicy"), value_get(container, "resizePolicy"));
	if (value_get(container, "securityContext") != NULL)
		check_security_context(c, IN(p, "securityContext"),
				       value_get(container, "securityContext"));
}

static const char *const hooks[] = { "lifecycle", "livenessProbe", "readinessProbe",
				     "startupProbe" };

static void check_hooks(struct pod_check *c, const struct field_path *p,
			const struct value *container)
{
	if (value_get(container, "lifecycle") != NULL)
		check_lifecycle(c, IN(p, "lifecycle"), value_get(container, "lifecycle"));
	for (size_t i = 1; i < ARRAY_SIZE(hooks); i++)
		check_probe(c, IN(p, hooks[i]), value_get(container, hooks[i]), hooks[i]);
}

/* Returns true if an earlier container of the list or any container of `other` has the name. */
static bool is_taken(struct field_errors *e, const struct value *list, size_t i,
		     const struct value *other, struct bytes name)
{
	return list_seek(e, list, "name", name) != value_at(list, i) ||
	       (other != NULL && list_seek(e, other, "name", name) != NULL);
}

/* ---- rules of each list ---- */

static void check_regular(struct pod_check *c, const struct field_path *p)
{
	const struct value *list = value_get(c->spec, "containers");
	struct value ports = value_object();

	if (value_count(list) == 0)
		bad_required(c->e, p, "");
	for (EACH(i, list)) {
		const struct value *container = value_at(list, i),
				   *name = value_get(container, "name");

		check_container(c, AT(p, i), container);
		if (is_taken(c->e, list, i, NULL, value_bytes(name)))
			bad_duplicate(c->e, IN(AT(p, i), "name"), name);
		check_hooks(c, AT(p, i), container);
		check_restart_policy(c->e, AT(p, i), container);
	}
	for (EACH(i, list))
		check_host_ports(c->e, IN(AT(p, i), "ports"), value_get(value_at(list, i), "ports"),
				 &ports);
}

static bool is_sidecar(const struct value *container)
{
	return value_is(value_get(container, "restartPolicy"), "Always");
}

/* Whether an init container that is no sidecar has the resize policy RestartContainer. */
static bool has_restart_on_resize(const struct value *spec)
{
	VALUE_FOR(container, value_get(spec, "initContainers"))
		if (!is_sidecar(container) &&
		    list_find(value_get(container, "resizePolicy"), "restartPolicy",
			      BYTES_STR("RestartContainer")) != NULL)
			return true;
	return false;
}

static void check_init(struct pod_check *c, const struct field_path *p)
{
	const struct value *list = value_get(c->spec, "initContainers");
	const bool allows_restart = has_restart_on_resize(c->old_spec);

	for (EACH(i, list)) {
		const struct value *container = value_at(list, i),
				   *name = value_get(container, "name");
		const struct value *resize = value_get(container, "resizePolicy");
		struct value ports = value_object();

		check_container(c, AT(p, i), container);
		check_restart_policy(c->e, AT(p, i), container);
		if (!value_empty(name) &&
		    is_taken(c->e, list, i, value_get(c->spec, "containers"), value_bytes(name)))
			bad_duplicate(c->e, IN(AT(p, i), "name"), name);
		check_host_ports(c->e, IN(AT(p, 0), "ports"), value_get(container, "ports"),
				 &ports);
		if (is_sidecar(container)) {
			check_hooks(c, AT(p, i), container);
			continue;
		}
		for (size_t j = 0; j < ARRAY_SIZE(hooks); j++)
			check_forbidden(
				c->e, AT(p, i), container, hooks[j],
				"may not be set for init containers without restartPolicy=Always");
		for (size_t j = 0; j < value_count(resize) && !allows_restart; j++) {
			const struct value *policy =
				value_get(value_at(resize, j), "restartPolicy");

			if (value_is(policy, "RestartContainer"))
				bad_value(c->e,
					  IN(AT(IN(AT(p, i), "resizePolicy"), j), "restartPolicy"),
					  policy,
					  "must not be set to 'RestartContainer' for non-sidecar "
					  "initContainers");
		}
	}
}

bool has_padding(struct bytes t)
{
	return t.len > 0 && (strchr(" \t\n\r\v\f", t.data[0]) != NULL ||
			     strchr(" \t\n\r\v\f", t.data[t.len - 1]) != NULL);
}

static void check_ephemeral_container(struct pod_check *c, const struct field_path *p,
				      const struct value *container)
{
	static const char *const forbidden[] = {
		"ports",         "resources",          "resizePolicy",
		"restartPolicy", "restartPolicyRules", "lifecycle",
		"livenessProbe", "readinessProbe",     "startupProbe"
	};
	static const char *const paths[] = { "subPath", "subPathExpr" };
	static const char text[] = "cannot be set for an Ephemeral Container";
	const struct value *target = value_get(container, "targetContainerName"),
			   *mounts = value_get(container, "volumeMounts");

	if (has_padding(value_get_bytes(container, "image")))
		bad_value(c->e, IN(p, "image"), value_get(container, "image"),
			  "must not have leading or trailing whitespace");
	if (!value_empty(target) &&
	    list_seek(c->e, value_get(c->spec, "containers"), "name", value_bytes(target)) ==
		    NULL &&
	    list_seek(c->e, value_get(c->spec, "initContainers"), "name", value_bytes(target)) ==
		    NULL)
		bad_not_found(c->e, IN(p, "targetContainerName"), target);
	for (size_t i = 0; i < ARRAY_SIZE(forbidden); i++) {
		const struct value *v = value_get(container, forbidden[i]);

		/* resources is not a pointer in Kubernetes, so {} is the same as absent. Probes are
		 * pointers. */
		if (v != NULL && (i >= 3 || value_count(v) > 0))
			bad_forbidden(c->e, IN(p, forbidden[i]), "%s", text);
	}
	for (EACH(i, mounts)) {
		for (size_t j = 0; j < ARRAY_SIZE(paths); j++) {
			if (!value_empty(value_get(value_at(mounts, i), paths[j])))
				bad_forbidden(c->e, IN(AT(IN(p, "volumeMounts"), i), paths[j]),
					      "%s", text);
		}
	}
}

static void check_ephemeral(struct pod_check *c, const struct field_path *p)
{
	const struct value *list = value_get(c->spec, "ephemeralContainers");

	for (EACH(i, list)) {
		const struct value *container = value_at(list, i),
				   *name = value_get(container, "name");

		check_container(c, AT(p, i), container);
		if (is_taken(c->e, list, i, value_get(c->spec, "containers"), value_bytes(name)) ||
		    list_seek(c->e, value_get(c->spec, "initContainers"), "name",
			      value_bytes(name)) != NULL)
			bad_duplicate(c->e, IN(AT(p, i), "name"), name);
		check_ephemeral_container(c, AT(p, i), container);
	}
}

void check_all_containers(struct pod_check *c, const struct field_path *p)
{
	check_regular(c, IN(p, "containers"));
	check_init(c, IN(p, "initContainers"));
	check_ephemeral(c, IN(p, "ephemeralContainers"));
}
