/* SPDX-License-Identifier: Apache-2.0 */
/* step: determines the class of an Ingress. */
#include "api/machinery/tripod/ingress_class.h"

#include "api/machinery/metadata.h"
#include "api/machinery/text_format.h"

#define BLANKS " \t\r\n"

struct bytes ingress_class_name(const struct value *ingress)
{
	const struct value *name = value_path(ingress, "spec.ingressClassName");

	if (name == NULL)
		name = metadata_annotation(ingress, "kubernetes.io/ingress.class");
	return value_bytes(name);
}

bool ingress_class_is_ours(struct bytes name, const struct value *ingress_class)
{
	if (ingress_class != NULL)
		return value_is(value_path(ingress_class, "spec.controller"), INGRESS_CONTROLLER);
	return bytes_eq_str(name, INGRESS_CLASS);
}

const char *ingress_namespaces_read(struct arena *a, const struct value *object, const char *key)
{
	const struct value *v = metadata_annotation(object, key);
	char *list;

	if (v == NULL)
		return NULL;
	list = arena_printf(a, ",%s,",
			    value_bytes(v).len > INGRESS_NAMESPACES_BYTES ? "" : value_cstr(a, v));
	for (char *c = strpbrk(list, BLANKS); c != NULL; c = strpbrk(c, BLANKS))
		*c = ',';
	return list;
}

const char *ingress_namespaces_check(struct arena *a, const struct value *annotation)
{
	if (value_bytes(annotation).len > INGRESS_NAMESPACES_BYTES)
		return "is too long, and names no namespace";
	for (char *rest = arena_text(a, value_bytes(annotation)); rest != NULL;) {
		const char *item = strsep(&rest, "," BLANKS);

		if (item[0] != '\0' && strcmp(item, "*") != 0 &&
		    !format_ok(FORMAT_DNS1123_LABEL, BYTES_STR(item)))
			return arena_printf(a, "%s is ignored: it is neither a namespace nor *",
					    strlen(item) <= 200 ? item : "a long item");
	}
	return NULL;
}

bool ingress_namespaces_have(const char *list, const char *ns)
{
	scoped_free char *item = list == NULL ? NULL : mem_printf(",%s,", ns);

	return list != NULL && (strstr(list, item) != NULL || strstr(list, ",*,") != NULL);
}
