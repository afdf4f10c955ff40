/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads and writes the dates of an Ingress' hosts. */
#include "api/machinery/tripod/hosts/host_dates.h"

#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"
#include "base/array.h"

#define DIGITS_MAX 12

bool host_time_parse(const char *text, int64_t *ret)
{
	const size_t len = text == NULL ? 0 : strspn(text, "0123456789");

	if (len == 0 || len > DIGITS_MAX || text[len] != '\0')
		return false;
	*ret = strtoll(text, NULL, 10);
	return true;
}

static int by_name(const void *x, const void *y)
{
	return strcmp(((const struct host_date *)x)->name, ((const struct host_date *)y)->name);
}

struct host_dates host_dates_read(struct arena *a, const struct value *ingress)
{
	const struct value *list = metadata_annotation(ingress, INGRESS_HOSTS_SINCE);
	struct timestamp created = { 0 };
	struct host_dates d = { 0 };

	err_free(timestamp_parse(value_bytes(value_path(ingress, "metadata.creationTimestamp")),
				 false, &created));
	d.created_s = created.seconds;
	for (char *rest = list == NULL ? NULL : value_cstr(a, list); rest != NULL;) {
		char *item = strsep(&rest, ",");
		struct host_date date = { .name = strsep(&item, "=") };

		if (!host_time_parse(item, &date.since_s))
			continue;
		ARENA_GROW_BY_COUNT(a, d.items, d.count);
		d.items[d.count++] = date;
	}
	if (d.count > 0)
		qsort(d.items, d.count, sizeof(*d.items), by_name);
	return d;
}

int64_t host_dates_get(const struct host_dates *d, const char *name)
{
	const struct host_date key = { .name = name }, *found = NULL;

	if (d->count > 0)
		found = bsearch(&key, d->items, d->count, sizeof(key), by_name);
	return found != NULL ? found->since_s : d->created_s;
}

int64_t host_dates_get_certificate(const struct host_dates *d, const char *host)
{
	scoped_free char *wildcard =
		host[0] == '*' && d->count > 0 ? mem_printf(HOST_CERTIFICATE "%s", host) : NULL;

	return host_dates_get(d, wildcard ?: host);
}

void host_dates_set(struct arena *a, struct host_dates *d, struct host_date date)
{
	for (size_t i = 0; i < d->count; i++) {
		if (strcmp(d->items[i].name, date.name) == 0) {
			d->items[i].since_s = date.since_s;
			return;
		}
	}
	ARENA_GROW_BY_COUNT(a, d->items, d->count);
	d->items[d->count++] = date;
	qsort(d->items, d->count, sizeof(*d->items), by_name);
}

void host_dates_write(struct arena *a, const struct host_dates *d, struct value *ingress)
{
	struct value *meta = value_need_object(a, ingress, "metadata");
	struct value annotations = value_copy(a, value_get(meta, "annotations"));
	scoped_buf text = { 0 };

	if (d->count == 0 && value_get(&annotations, INGRESS_HOSTS_SINCE) == NULL)
		return;
	if (annotations.type != VALUE_OBJECT)
		annotations = value_object();
	for (size_t i = 0; i < d->count; i++)
		buf_printf(&text, "%s%s=%lld", i > 0 ? "," : "", d->items[i].name,
			   (long long)d->items[i].since_s);
	value_remove(&annotations, INGRESS_HOSTS_SINCE);
	if (d->count > 0)
		value_set_str(a, &annotations, INGRESS_HOSTS_SINCE,
			      arena_text(a, buf_bytes(&text)));
	value_sort(&annotations);
	value_set(a, meta, "annotations", annotations);
}

/* Within one second, namespaces have the order of the keys "NAMESPACE/NAME". */
int host_user_compare(struct host_user x, struct host_user y)
{
	size_t i = 0;

	if (x.since_s != y.since_s)
		return x.since_s < y.since_s ? -1 : 1;
	while (x.ns[i] != '\0' && x.ns[i] == y.ns[i])
		i++;
	return (x.ns[i] ?: '/') - (y.ns[i] ?: '/');
}
