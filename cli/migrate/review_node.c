/* SPDX-License-Identifier: Apache-2.0 */
/* step: reports what a Node of the source shows of the settings that stay behind with it. */
#include <fnmatch.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "cli/migrate/review.h"

/* Tripod sets it too, or it describes the source's own programs. */
static bool is_automatic_label(const char *label)
{
	static const char *const patterns[] = {
		"kubernetes.io/arch=*",
		"kubernetes.io/hostname=*",
		"kubernetes.io/os=*",
		"beta.kubernetes.io/*",
		"node-role.kubernetes.io/control-plane=", /* k3s and k0s give it the value "true". */
		"node.kubernetes.io/instance-type=k3s",
		"*k3s.io/*",
		"*k0sproject.io/*",
		"tripod.io/*",
	};

	for (size_t i = 0; i < ARRAY_SIZE(patterns); i++) {
		if (fnmatch(patterns[i], label, 0) == 0)
			return true;
	}
	return false;
}

static void review_labels_and_taints(const struct migrant *m, struct findings *f)
{
	const struct value *labels = metadata_labels(&m->value);

	for (size_t i = 0; i < value_member_count(labels); i++) {
		const struct member *label = value_member_at(labels, i);
		const char *text = arena_printf(m->a, "%s=%s", arena_text(m->a, member_key(label)),
						value_cstr(m->a, &label->value));

		if (!is_automatic_label(text))
			findings_add(f, FINDING_NODE_LABEL, m->name, text);
	}
	VALUE_FOR(taint, value_path(&m->value, "spec.taints")) {
		const char *key = value_get_cstr(m->a, taint, "key");

		if (bytes_has_prefix(BYTES_STR(key), BYTES_STR("node.kubernetes.io/")))
			continue; /* It follows from a condition. */
		findings_add(f, FINDING_NODE_TAINT, m->name,
			     arena_printf(m->a, "%s=%s:%s", key,
					  value_get_cstr(m->a, taint, "value"),
					  value_get_cstr(m->a, taint, "effect")));
	}
}

/* The list includes those of k3s' configuration file. Their values may be credentials. */
static void review_k3s_options(const struct migrant *m, struct findings *f, struct bytes json)
{
	struct value arguments;
	scoped_err struct err *e = json_parse(m->a, json, &arguments);
	scoped_buf names = { 0 };

	if (e != NULL)
		return;
	VALUE_FOR(argument, &arguments) {
		const char *text = value_cstr(m->a, argument);

		if (bytes_has_prefix(BYTES_STR(text), BYTES_STR("--")))
			buf_printf(&names, " %.*s", (int)strcspn(text, "= "), text);
	}
	if (names.len > 0)
		findings_add(f, FINDING_K3S_OPTIONS, m->name,
			     arena_text(m->a, bytes_trim(buf_bytes(&names), " ")));
}

void review_node(const struct migrant *m, struct findings *f)
{
	const struct value *k3s_arguments = metadata_annotation(&m->value, "k3s.io/node-args");
	const struct value *backend =
		metadata_annotation(&m->value, "flannel.alpha.coreos.com/backend-type");

	review_labels_and_taints(m, f);
	if (backend != NULL && !value_is(backend, "host-gw") && !value_is(backend, "vxlan"))
		findings_add(f, FINDING_POD_NETWORK, m->name, value_cstr(m->a, backend));
	if (k3s_arguments == NULL)
		return;
	review_k3s_options(m, f, value_bytes(k3s_arguments));
	findings_add(f, FINDING_EVICTION, m->name, NULL);
	if (strchr(m->path, '.') != NULL)
		findings_add(f, FINDING_NODE_NAME, m->name, NULL);
}
