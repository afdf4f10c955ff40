/* SPDX-License-Identifier: Apache-2.0 */
/* io: prints credentials as a table or as JSON. */
#include "api/machinery/timestamp.h"
#include "base/os/system_clock.h"
#include "cli/access/credential_client.h"
#include "cli/output/listing.h"
#include "daemon/client/terminal.h"

static const char *name_state(const Tripod__V1__Credential *c)
{
	static const char *const names[] = { [CREDENTIAL_STATE(VALID)] = "valid",
					     [CREDENTIAL_STATE(REVOKED)] = "revoked",
					     [CREDENTIAL_STATE(EXPIRED)] = "expired",
					     [CREDENTIAL_STATE(VOID)] = "void" };

	return (size_t)c->state < ARRAY_SIZE(names) ? names[c->state] : "unknown";
}

static const char *describe_time(struct arena *a, int64_t time_s, const char *none)
{
	const int64_t left_s = time_s - system_wall_s();
	char text[TIMESTAMP_TEXT_MAX];

	if (time_s <= 0)
		return none;
	duration_human(left_s > 0 ? left_s : -left_s, text);
	return arena_printf(a, left_s > 0 ? "in %s" : "%s ago", text);
}

static const char *describe_origin(struct arena *a, const Tripod__V1__Credential *c)
{
	if (c->machine[0] != '\0')
		return arena_printf(a, "master %s", c->machine);
	if (c->secret[0] != '\0')
		return arena_printf(a, "Secret %s", c->secret);
	return c->issuer[0] != '\0' ? c->issuer : "-";
}

static struct value time_value(struct arena *a, int64_t time_s)
{
	return time_s <= 0 || time_s > INT64_MAX / 1000
		       ? value_null()
		       : value_str(arena_time_text(a, time_s * 1000));
}

static struct value make_row(struct arena *a, const Tripod__V1__Credential *c)
{
	struct value groups = value_list();

	for (size_t i = 0; i < c->n_group; i++)
		value_append(a, &groups, value_str(c->group[i]));
	return OBJECT_OF(a, { "id", value_str(c->id) },
			 { "kind", value_str(credential_kind_name(c->kind)) },
			 { "state", value_str(name_state(c)) }, { "user", value_str(c->user) },
			 { "groups", groups }, { "machine", value_str(c->machine) },
			 { "secret", value_str(c->secret) }, { "issuer", value_str(c->issuer) },
			 { "validFrom", time_value(a, c->issued_s) },
			 { "recorded", time_value(a, c->recorded_s) },
			 { "expires", time_value(a, c->expires_s) },
			 { "lastUsed", time_value(a, c->used_s) },
			 { "revoked", time_value(a, c->revoked_s) },
			 { "revokedBy", value_str(c->revoked_by) });
}

static int compare_rows(const void *a, const void *b)
{
	const Tripod__V1__Credential *x = *(Tripod__V1__Credential *const *)a,
				     *y = *(Tripod__V1__Credential *const *)b;

	return strcmp(x->user, y->user) ?: strcmp(x->machine, y->machine) ?: (x->issued_s > y->issued_s) - (x->issued_s < y->issued_s) ?: strcmp(x->id, y->id);
}

void credentials_print(struct arena *a, const Tripod__V1__CredentialList *list, bool json)
{
	struct value rows = value_list();
	struct listing l = { a };

	if (list->n_credential > 0)
		qsort(list->credential, list->n_credential, sizeof(void *), compare_rows);
	LISTING_ROW(&l, "ID", "KIND", "STATE", "USER", "LAST USED", "EXPIRES", "FROM");
	for (size_t i = 0; i < list->n_credential; i++) {
		const Tripod__V1__Credential *c = list->credential[i];

		LISTING_ROW(&l, arena_printf(a, "%.*s", CREDENTIAL_ID_SHOWN, c->id),
			    credential_kind_name(c->kind), name_state(c), c->user,
			    describe_time(a, min(c->used_s, system_wall_s()), "-"),
			    describe_time(a, c->expires_s, "never"), describe_origin(a, c));
		value_append(a, &rows, make_row(a, c));
	}
	listing_print_as(&l, json, rows);
}
