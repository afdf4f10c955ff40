/* SPDX-License-Identifier: Apache-2.0 */
/* step: the table of configuration keys, and the formats that its rows name. [fields: unchecked] */
#include <net/if.h>

#include "api/machinery/kubelet/sysctls.h"
#include "api/machinery/kubelet/id_range.h"
#include "api/machinery/api_features.h"
#include "api/machinery/input/time_window.h"
#include "api/machinery/quantity.h"
#include "api/machinery/text_format.h"
#include "api/machinery/tripod/api_names.h"
#include "api/server/admission/setup.h"
#include "daemon/config/config.h"
#include "daemon/config/config_reader.h"
#include "net/conn/conn.h"

#define PATH_CHARACTERS         "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-"
#define REQUIRE(condition, ...) ((condition) ? NULL : err_new(ERR_BAD_REQUEST, __VA_ARGS__))

/* ---- names and addresses ---- */

/* Names are parts of paths and of the URI in certificates. */
static struct err *check_name(const struct config_item *it)
{
	bool ok = strlen(it->text) <= (size_t)it->key->max;

	for (const char *c = it->text; *c != '\0'; c++)
		ok = ok && (unsigned char)*c >= ' ' && *c != 0x7f && *c != '/';
	return REQUIRE(ok, "must have at most %d characters, and no slashes or control characters",
		       (int)it->key->max);
}

static struct err *read_address(const struct config_item *it)
{
	char *canonical = *(char **)it->field = arena_zalloc(it->a, MACHINE_ADDRESS_MAX);

	return machine_address_parse(it->text, canonical);
}

/* The address of the other IP family goes to the next field. */
static struct err *read_addresses(const struct config_item *it)
{
	char texts[2][MACHINE_ADDRESS_MAX];
	const char **fields = it->field;

	TRY(machine_addresses_parse(it->text, texts));
	fields[0] = arena_strdup(it->a, texts[0]);
	fields[1] = texts[1][0] == '\0' ? NULL : arena_strdup(it->a, texts[1]);
	return NULL;
}

static struct err *check_master(const struct config_item *it)
{
	scoped_err struct err *e = address_parse(it->text, &(struct address){ 0 });

	return REQUIRE(e == NULL, "must be \"address:port\"");
}

static struct err *read_server(const struct config_item *it)
{
	struct api_endpoint server;

	TRY(api_endpoint_parse(it->a, it->text, &server));
	*(const char **)it->field = arena_address(it->a, server.host, server.port);
	return NULL;
}

static struct err *check_ranges(const struct config_item *it)
{
	return ip_ranges_parse(it->a, it->text, &(struct ip_ranges){ 0 });
}

static struct err *read_node_ports(const struct config_item *it)
{
	struct cluster_network *n = it->field;

	return node_ports_parse(it->text, &n->node_port_min, &n->node_port_max);
}

static struct err *check_domain(const struct config_item *it)
{
	return REQUIRE(format_ok(FORMAT_DNS1123_SUBDOMAIN, BYTES_STR(it->text)),
		       "must be a domain such as \"cluster.local\"");
}

/* ---- masters ---- */

static struct err *check_window(const struct config_item *it)
{
	return REQUIRE(time_window_parse(it->text, &(struct time_window){ 0 }),
		       "must be hours with optional days and a known time zone, such as "
		       "\"Sat,Sun 02:00-05:00 Europe/Berlin\"");
}

static struct err *check_cloud(const struct config_item *it)
{
	const struct cloud_settings *c = it->field;
	const char *secret = c->token_secret, *slash = strchr(secret ?: "", '/');

	if (strcmp(c->provider, "static") == 0)
		return REQUIRE(c->machines != NULL && it->value.len == 2,
			       "the provider static needs machines, and takes no other key");
	TRY(REQUIRE(c->region != NULL && c->machines == NULL,
		    "the provider linode needs region, and does not take machines"));
	TRY(REQUIRE((c->token_file == NULL) != (secret == NULL),
		    "needs either tokenFile or tokenSecret"));
	TRY(REQUIRE(secret == NULL || (slash != NULL && slash != secret && slash[1] != '\0' &&
				       strchr(slash + 1, '/') == NULL),
		    "tokenSecret: must be NAMESPACE/NAME"));
	return REQUIRE(strncmp(c->url, "https://", 8) == 0,
		       "url: must begin with https://, since the token is sent there");
}

static struct err *read_plugin(const struct config_item *it)
{
	*(uint64_t *)it->field |= admission_plugin_bit(it->text);
	return REQUIRE(admission_plugin_is_optional(it->text),
		       "'%s' is not an admission plugin that can be disabled", it->text);
}

static struct err *check_api_version(const struct config_item *it)
{
	return api_version_set(it->name, it->value.boolean, false);
}

static const char *get_gate_name(const void *data, size_t i)
{
	return feature_gate_name(i);
}

static struct err *check_gate(const struct config_item *it)
{
	struct err *e = feature_gate_set(it->name, it->value.boolean, false);
	const char *like = e == NULL ? NULL : config_name_like(it->name, get_gate_name, NULL);

	if (like == NULL || strcmp(like, it->name) == 0)
		return e;
	err_free(e);
	return err_new(ERR_BAD_REQUEST, "unknown feature gate; did you mean '%s'?", like);
}

/* ---- agents ---- */

static struct err *check_label(const char *name, const char *value)
{
	return REQUIRE(
		format_ok(FORMAT_LABEL_KEY, BYTES_STR(name)) &&
			format_ok(FORMAT_LABEL_VALUE, BYTES_STR(value)),
		"must be a valid name with a string as value (letters, digits, '-', '_', '.')");
}

static struct err *read_label(const struct config_item *it)
{
	*(struct node_label *)it->field = (struct node_label){ it->name, it->text };
	return check_label(it->name, it->text);
}

static struct err *check_taint(const struct config_item *it)
{
	struct node_taint *taint = it->field;

	taint->value = taint->value ?: "";
	return check_label(taint->key, taint->value);
}

static struct err *read_reserved(const struct config_item *it)
{
	struct config_agent *c =
		container_of((struct value *)it->field, struct config_agent, values);
	struct quantity q;

	TRY(quantity_parse(BYTES_STR(it->text), &q));
	if (strcmp(it->name, "cpu") == 0)
		c->reserved_cpu_milli += (uint64_t)quantity_milli(&q);
	else if (strcmp(it->name, "memory") == 0)
		c->reserved_memory_bytes += (uint64_t)quantity_value(&q);
	else if (strcmp(it->name, "ephemeral-storage") == 0)
		c->reserved_storage_bytes += (uint64_t)quantity_value(&q);
	else
		return err_new(ERR_BAD_REQUEST, "is not cpu, memory or ephemeral-storage");
	return REQUIRE(quantity_milli(&q) >= 0, "must not be negative");
}

static struct err *read_cpus(const struct config_item *it)
{
	return cpu_list_parse(it->text, it->field);
}

/* Sets a bool to whether the second of two choices was made. */
static struct err *read_second_choice(const struct config_item *it)
{
	*(bool *)it->field = strcmp(it->text, it->key->choices[1]) == 0;
	return NULL;
}

static struct err *read_cpu_option(const struct config_item *it)
{
	const char *const *names = cpu_option_names;
	bool *options = it->field;

	for (size_t i = 0; i < CPU_OPTIONS; i++) {
		if (strcmp(it->name, names[i]) != 0)
			continue;
		options[i] = it->value.boolean;
		return REQUIRE(!options[CPU_ACROSS_NUMA] || !options[CPU_BY_CACHE],
			       "%s and %s exclude each other", names[CPU_ACROSS_NUMA],
			       names[CPU_BY_CACHE]);
	}
	return err_new(ERR_BAD_REQUEST, "unknown option; there are %s, %s, %s and %s", names[0],
		       names[1], names[2], names[3]);
}

static struct err *read_priority(const struct config_item *it)
{
	return shutdown_plan_add(
		it->field, value_integer(value_get(&it->value, "priority")),
		value_integer(value_get(&it->value, "shutdownGracePeriodSeconds")));
}

static struct err *check_handler(const struct config_item *it)
{
	TRY(REQUIRE(format_ok(FORMAT_DNS1123_LABEL, BYTES_STR(it->name)), "is not a DNS label"));
	return REQUIRE(it->text[0] == '/' || strchr(it->text, '/') == NULL,
		       "must be the name or the absolute path of a program");
}

static struct err *check_absolute(const struct config_item *it)
{
	return REQUIRE(it->text[0] == '/', "must be an absolute path");
}

static struct err *check_sysctl(const struct config_item *it)
{
	return sysctl_pattern_check(value_bytes(&it->value));
}

static struct err *read_ids(const struct config_item *it)
{
	*(uint32_t *)it->field = (uint32_t)it->value.integer;
	return REQUIRE(it->value.integer % ID_RANGE_UNIT == 0, "must be a multiple of 65536");
}

static struct err *check_endpoint(const struct config_item *it)
{
	return REQUIRE(strncmp(it->text, "http://", 7) == 0 ||
			       strncmp(it->text, "https://", 8) == 0,
		       "must begin with http:// or https://");
}

static struct err *check_proxy(const struct config_item *it)
{
	return REQUIRE(cidr_parse_network(BYTES_STR(it->text), &(struct cidr){ 0 }),
		       "must be an IP address or a network, \"10.0.0.0/8\"");
}

static struct err *check_header(const struct config_item *it)
{
	return REQUIRE(format_ok(FORMAT_HTTP_HEADER_NAME, BYTES_STR(it->text)),
		       "must be the name of a header");
}

/* The text becomes a word of HAProxy's configuration, which does not know "unix:". */
static struct err *check_access_log(const struct config_item *it)
{
	const char *log = it->text;
	scoped_err struct err *e = address_parse(log, &(struct address){ 0 });

	return REQUIRE(log[0] == '/' ? log[strspn(log, PATH_CHARACTERS)] == '\0'
				     : e == NULL && log[0] != 'u',
		       "must be the path of a socket, \"/dev/log\", or the address of a syslog "
		       "server, \"10.0.0.5:514\"");
}

static struct err *read_threshold(const struct config_item *it)
{
	return eviction_threshold_set(it->field, it->name, it->text);
}

static struct err *read_grace(const struct config_item *it)
{
	return eviction_grace_set(it->field, it->name, it->text);
}

/* ---- the table ---- */

#define M(field)        .master = offsetof(struct config, field)
#define A(field)        .agent = offsetof(struct config_agent, field)
#define IN(type, field) .master = offsetof(struct type, field)
#define ITEMS(type, field, number, most)                                                           \
	.max = (most), .size = sizeof(*((struct type *)0)->field),                                 \
	.count = offsetof(struct type, number) - offsetof(struct type, field)
#define RETIRED          SCOPE(LIVE), .flags = KEY_RETIRED, .fallback = "true"
#define SCOPE(which)     .scope = SCOPE_##which
#define RANGE(low, high) .min = (low), .max = (high)
#define ONE_OF(...)                                                                                \
	.choices = (const char *const[])                                                           \
	{                                                                                          \
		__VA_ARGS__, NULL                                                                  \
	}
#define MEMBERS(...)                                                                               \
	.members = (const struct config_key[])                                                     \
	{                                                                                          \
		__VA_ARGS__,                                                                       \
		{                                                                                  \
			0                                                                          \
		}                                                                                  \
	}
#define LEVEL(mode)                                                                                \
	{                                                                                          \
#mode, KEY_TEXT, IN(admission_settings, mode),                                     \
			ONE_OF("privileged", "baseline", "restricted")                             \
	}
#define LARGE (INT64_C(1) << 40)
#define OF_NETWORK                                                                                 \
	.scope = SCOPE_FIXED, .reason = "existing nodes, pods and Services depend on the network"
#define OF_START                                                                                   \
	.scope = SCOPE_FIXED, .reason = "a master needs it before it can read the settings, so "   \
					"change it in the files of all masters"

#define COMPOUND_KEY(key, type, ...)      { key, KEY_##type, __VA_ARGS__ },
#define MASTER_KEY(key, type, field, ...) { key, KEY_##type, M(field), __VA_ARGS__ },
#define AGENT_KEY(key, type, field, ...)  { key, KEY_##type, A(field), __VA_ARGS__ },
#define SHARED_KEY(key, type, field, ...) { key, KEY_##type, M(field), A(field), __VA_ARGS__ },
#define AGENT_LIST(key, field, number, most, ...)                                                  \
	{ key, KEY_LIST, A(field), ITEMS(config_agent, field, number, most), __VA_ARGS__ },

const struct config_key config_keys[] = {
#include "daemon/config/keys.tbl"
	{ 0 },
};
