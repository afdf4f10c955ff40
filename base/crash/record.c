/* SPDX-License-Identifier: Apache-2.0 */
/* Checks records of crashes, and puts them into words. Names in a record are users' text. */
#include "base/crash/record.h"

#include "base/crc32c.h"

#define IS_TERMINATED(field) ((field)[sizeof(field) - 1] == '\0')

static uint32_t compute_checksum(const struct crash_record *r)
{
	return crc32c(0, (const char *)r + sizeof(r->checksum), sizeof(*r) - sizeof(r->checksum));
}

void crash_record_seal(struct crash_record *r)
{
	r->checksum = compute_checksum(r);
}

static bool has_valid_texts(const struct crash_record *r)
{
	const struct work_name *n = &r->work;

	return IS_TERMINATED(r->version) && IS_TERMINATED(r->cause) && IS_TERMINATED(n->actor) &&
	       IS_TERMINATED(n->group) && IS_TERMINATED(n->resource) && IS_TERMINATED(n->ns) &&
	       IS_TERMINATED(n->name) && IS_TERMINATED(n->user) && IS_TERMINATED(n->verb);
}

bool crash_record_read(struct bytes all, size_t place, const char *version,
		       struct crash_record *ret)
{
	if (place >= all.len / sizeof(*ret))
		return false;
	memcpy(ret, all.data + place * sizeof(*ret), sizeof(*ret));
	return ret->checksum == compute_checksum(ret) && has_valid_texts(ret) && ret->time_ms > 0 &&
	       ret->time_ms < INT64_MAX / 2 &&
	       strncmp(ret->version, version, sizeof(ret->version) - 1) == 0;
}

/* ---- texts ---- */

static const char *make_printable(char *text)
{
	for (char *c = text; *c != '\0'; c++) {
		if (*c < ' ' || *c > '~')
			*c = '?';
	}
	return text;
}

static const char *name_object(struct arena *a, const struct work_name *n)
{
	scoped_buf text = { 0 };

	buf_add_str(&text, n->resource);
	if (n->group[0] != '\0')
		buf_printf(&text, ".%s", n->group);
	buf_add_byte(&text, ' ');
	if (n->ns[0] != '\0')
		buf_printf(&text, "%s/", n->ns);
	buf_add_str(&text, n->name);
	return arena_text(a, bytes_trim(buf_bytes(&text), " "));
}

static char *name_request(struct arena *a, const struct work_name *n, enum work_extent extent)
{
	const char *sender =
		n->user[0] != '\0' ? arena_printf(a, "user %s", n->user) : "an unidentified client";

	if (extent != WORK_TENANT)
		return arena_printf(a, "%s '%s %s' of %s",
				    extent == WORK_FAMILY ? "each request like" : "request",
				    n->verb, name_object(a, n), sender);
	if (n->ns[0] == '\0')
		return arena_printf(a, "each request of %s outside of namespaces", sender);
	return arena_printf(a, "each request of %s in namespace %s", sender, n->ns);
}

static char *name_work(struct arena *a, const struct work_name *n, enum work_extent extent)
{
	if (n->verb[0] != '\0')
		return name_request(a, n, extent);
	if (extent == WORK_TENANT)
		return arena_printf(a, "namespace %s in %s", n->ns, n->actor);
	if (extent == WORK_FAMILY)
		return arena_printf(a, "each sibling of %s in %s", name_object(a, n), n->actor);
	if (name_object(a, n)[0] == '\0')
		return arena_strdup(a, n->actor);
	if (n->resource[0] == '\0')
		return arena_printf(a, "key '%s' in %s", name_object(a, n), n->actor);
	return arena_printf(a, "%s in %s", name_object(a, n), n->actor);
}

const char *work_text(struct arena *a, const struct work_name *n, enum work_extent extent)
{
	return make_printable(name_work(a, n, extent));
}

const char *crash_text(struct arena *a, const struct crash_record *r)
{
	if (r->work.actor[0] == '\0')
		return make_printable(arena_strdup(a, r->cause));
	return make_printable(
		arena_printf(a, "%s, at %s", r->cause, name_work(a, &r->work, WORK_ITSELF)));
}

const char *set_aside_text(struct arena *a, const struct set_aside *item)
{
	return make_printable(arena_printf(a, "%s" SET_ASIDE_MARK " after repeated crashes (%s)",
					   name_work(a, &item->name, item->extent), item->cause));
}
