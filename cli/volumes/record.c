/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads and writes ReplicatedVolumes. */
#include "cli/volumes/record.h"

#include "api/machinery/codec/json.h"

#define CONFLICTS_MS 30000

struct err *claim_record_find(const struct claim_call *c, struct value *ret)
{
	struct value claim;
	const char *name;

	*ret = value_null();
	TRY(object_request(c, "GET", claim_path(c, CLAIMS, c->name), NULL, &claim));
	name = value_cstr(c->a, value_path(&claim, "spec.volumeName"));
	if (name[0] != '\0')
		TRY(claim_check_name(name)
			    ?: object_get(c, arena_printf(c->a, PERSISTENT_VOLUMES "/%s", name),
					  ret));
	/* Anyone can name the volume of another claim. */
	if (!value_is(value_path(ret, "spec.csi.driver"), REPLICATED_DRIVER) ||
	    !value_is(value_path(ret, "spec.claimRef.uid"), metadata_uid(c->a, &claim)))
		return err_new(ERR_PRECONDITION,
			       "the claim %s/%s is not bound to a replicated volume", c->ns,
			       c->name);
	return NULL;
}

static struct err *get_object(const struct claim_call *c, const char *volume, struct value *ret)
{
	TRY(object_request(c, "GET", arena_printf(c->a, REPLICATED_VOLUMES "/%s", volume), NULL,
			   ret));
	json_numbers(ret);
	return NULL;
}

struct err *claim_record_read(const struct claim_call *c, const char *volume,
			      struct replicated_record *ret)
{
	struct value object;

	TRY(get_object(c, volume, &object));
	*ret = replicated_read(c->a, &object);
	return NULL;
}

struct err *claim_record_change(const struct claim_call *c, const char *volume,
				struct err *(*change)(struct replicated_record *r,
						      const void *data),
				const void *data)
{
	const char *path = arena_printf(c->a, REPLICATED_VOLUMES "/%s/status", volume);
	struct wait w = { CONFLICTS_MS, VOLUMES_POLL_MS, "the volume to stop changing" };
	struct err *e;

	do {
		struct replicated_record r;
		struct value object;

		TRY(get_object(c, volume, &object));
		r = replicated_read(c->a, &object);
		TRY(change(&r, data));
		value_set(c->a, &object, "status", replicated_status(c->a, &r));
		e = object_request(c, "PUT", path, &object, NULL);
	} while (e != NULL && e->code == ERR_CONFLICT && wait_retry(&w, e));
	return e;
}

const struct volume_copy *claim_record_source(const struct replicated_record *r)
{
	COPIES_FOR(c, r)
		if (c->state == COPY_CURRENT && replicated_is_present(c))
			return c;
	return NULL;
}
