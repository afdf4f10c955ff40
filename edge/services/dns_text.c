/* SPDX-License-Identifier: Apache-2.0 */
/* step: writes rows as the objects that they came from, so that services.c can read them again. */
#include "edge/services/dns_text.h"

#include "api/machinery/codec/json.h"

static void write_member(struct buf *out, const char *before, const char *text)
{
	buf_add_str(out, before);
	json_write_string(out, BYTES_STR(text));
}

/* Leaves the metadata open. */
static void write_names(struct buf *out, const struct service *row, const char *key)
{
	buf_add_str(out, "{\"metadata\":{\"namespace\":");
	json_write_string(out, BYTES(row->key, row->ns_len));
	write_member(out, ",\"name\":", key + row->ns_len + 1);
}

static void write_port(struct buf *out, size_t i, const char *name, enum protocol protocol,
		       uint16_t port)
{
	static const char *const protocols[PROTOCOL_COUNT] = { "TCP", "UDP", "SCTP" };

	write_member(out, i == 0 ? "{\"name\":" : ",{\"name\":", name);
	buf_printf(out, ",\"protocol\":\"%s\",\"port\":%u}", protocols[protocol], port);
}

void dns_text_write_service(struct buf *out, const struct service *row)
{
	const struct service_spec *spec = row->spec;
	char text[IP_TEXT_MAX];

	write_names(out, row, row->key);
	buf_add_str(out, "},\"spec\":{");
	if (spec->external_name != NULL)
		write_member(out,
			     "\"type\":\"ExternalName\",\"externalName\":", spec->external_name);
	else
		buf_printf(out, "\"clusterIP\":\"%s\"", spec->headless ? "None" : "");
	if (spec->publish_not_ready)
		buf_add_str(out, ",\"publishNotReadyAddresses\":true");
	buf_add_str(out, ",\"clusterIPs\":[");
	for (size_t i = 0; i < spec->cluster_ip_count; i++)
		write_member(out, i == 0 ? "" : ",", ip_text(&spec->cluster_ips[i], text));
	buf_add_str(out, "],\"ports\":[");
	for (size_t i = 0; i < spec->port_count; i++)
		write_port(out, i, spec->ports[i].name, spec->ports[i].protocol,
			   spec->ports[i].port);
	buf_add_str(out, "]}}\n");
}

void dns_text_write_slice(struct buf *out, const struct slice *slice)
{
	char text[IP_TEXT_MAX];

	write_names(out, slice->service, slice->key);
	write_member(out, ",\"labels\":{\"kubernetes.io/service-name\":", slice->service->name);
	buf_printf(out, "}},\"addressType\":\"IPv%d\",\"ports\":[", slice->ip_len == 4 ? 4 : 6);
	for (size_t i = 0; i < slice->port_count; i++)
		write_port(out, i, slice->ports[i].name, slice->ports[i].protocol,
			   slice->ports[i].port);
	buf_add_str(out, "],\"endpoints\":[");
	for (size_t i = 0; i < slice->endpoint_count; i++) {
		const struct endpoint *e = &slice->endpoints[i];

		write_member(out, i == 0 ? "{\"addresses\":[" : ",{\"addresses\":[",
			     ip_text(&e->address, text));
		buf_add_byte(out, ']');
		if (e->hostname[0] != '\0')
			write_member(out, ",\"hostname\":", e->hostname);
		buf_add_str(out, e->ready ? "}" : ",\"conditions\":{\"ready\":false}}");
	}
	buf_add_str(out, "]}\n");
}

struct err *dns_text_read(struct bytes line, struct services *services)
{
	scoped_arena a = { 0 };
	struct value object;

	TRY(json_parse(&a, line, &object));
	json_numbers(&object);
	if (value_get(&object, "spec") != NULL)
		services_put(services, &object);
	else
		(void)services_put_slice(services, &object);
	return NULL;
}
