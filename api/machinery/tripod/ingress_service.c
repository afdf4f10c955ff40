/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads Traefik's annotations of a Service, and finds the guards that controllers read there. */
#include "api/machinery/tripod/ingress_service.h"

#include "api/machinery/metadata.h"
#include "api/machinery/tripod/ingress_guards.h"

#define PREFIX INGRESS_TRAEFIK "service."

static bool is_guard(const struct member *m)
{
	const struct bytes key = member_key(m);

	if (bytes_has_prefix(key, BYTES_STR("haproxy.org/")) ||
	    bytes_has_prefix(key, BYTES_STR("konghq.com/")))
		return ingress_guard_of(m) == INGRESS_GUARD_UNKNOWN;
	/* A ServersTransport may name the CAs that verify pods. */
	return !value_empty(&m->value) && (bytes_eq_nocase(key, PREFIX "middlewares") ||
					   bytes_eq_nocase(key, PREFIX "serverstransport"));
}

static bool read_scheme(struct ingress_service *s, struct bytes scheme)
{
	static const char *const names[] = {
		[INGRESS_HTTP] = "http", [INGRESS_HTTPS] = "https", [INGRESS_GRPC] = "h2c"
	};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (bytes_eq_nocase(scheme, names[i])) {
			s->protocol = (enum ingress_protocol)i;
			s->has_protocol = true;
			return true;
		}
	}
	return false;
}

/* name: without the prefix. Returns whether the proxy does what the annotation says. */
static bool read_annotation(struct ingress_service *s, const char *name, struct bytes text)
{
	static const char attribute[] = "sticky.cookie.";
	const bool is_true = bytes_eq_nocase(text, "true");

	if (strcasecmp(name, "serversscheme") == 0)
		return read_scheme(s, text);
	if (strcasecmp(name, "sticky.cookie") == 0) {
		s->sticky |= is_true;
		return is_true || bytes_eq_nocase(text, "false");
	}
	s->sticky |= strncasecmp(name, attribute, strlen(attribute)) == 0;
	return is_true && (strcasecmp(name, "sticky.cookie.httponly") == 0 ||
			   strcasecmp(name, "passhostheader") == 0);
}

const struct ingress_service *ingress_service_read(struct arena *a, const struct value *service)
{
	static const struct ingress_service plain;
	const struct value *annotations = metadata_annotations(service);
	struct ingress_service *s = NULL;

	for (size_t i = 0; i < value_member_count(annotations); i++) {
		const struct member *m = value_member_at(annotations, i);
		scoped_free char *key = mem_text(member_key(m));

		if (!is_guard(m) && strncasecmp(key, PREFIX, strlen(PREFIX)) != 0)
			continue;
		if (s == NULL)
			s = ARENA_NEW(a, struct ingress_service);
		if (is_guard(m))
			s->guard = s->guard ?: arena_strdup(a, key);
		else if (!read_annotation(s, key + strlen(PREFIX), value_bytes(&m->value)))
			s->ignored = s->ignored ?: arena_strdup(a, key);
	}
	return s ?: &plain;
}
