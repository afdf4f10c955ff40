/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: refuses an older release of a definition of Gateway API that Tripod has installed. Many charts carry one.
 * Its schema would prune fields of stored objects, such as the demand for client certificates.
 */
#include "api/server/admission/gateway_definitions.h"

#include "api/machinery/metadata.h"
#include "api/machinery/tripod/installed.h"

/* "v1.6" of "v1.6.1": patch releases add no fields. */
static const char *read_release(struct arena *a, const struct value *definition)
{
	char *text = value_cstr(a, metadata_annotation(definition,
						       "gateway.networking.k8s.io/bundle-version")),
	     *dot = strchr(text, '.');

	if (dot != NULL)
		*strchrnul(dot + 1, '.') = '\0';
	return text;
}

struct err *gateway_definitions_validate(struct admission *ad)
{
	struct api_request *r = ad->r;
	const char *stored, *written;

	if (!admission_is(ad, OPERATION_UPDATE, "apiextensions.k8s.io",
			  "customresourcedefinitions") ||
	    metadata_annotation(&r->old, INSTALLED_NOTE) == NULL)
		return NULL;
	stored = read_release(r->a, &r->old);
	written = read_release(r->a, &r->object);
	if (written[0] == '\0' || strverscmp(written, stored) >= 0)
		return NULL;
	return admission_forbid(
		ad,
		"Gateway API %.20s is installed (setting gatewayAPI), and %.20s would drop fields "
		"of its objects; leave this definition out (helm --skip-crds, or serverSide: "
		"\"false\" in a HelmChart), or first remove its annotation " INSTALLED_NOTE,
		stored, written);
}
