/* SPDX-License-Identifier: Apache-2.0 */
/* io: prints the claims that have most to lose. [fields: unchecked] */
#include "cli/doctor/losses.h"

#include <stdio.h>

#include "cli/output/listing.h"
#include "health/storage/volume_facts.h"

#define CLAIMS_MAX 10

struct value doctor_list_losses(struct arena *a, const struct value *facts)
{
	const struct volume_index index = health_index_volumes(a, facts);

	return volume_risk_list(a, &index, value_path(facts, "objects.persistentvolumeclaims"));
}

void doctor_print_losses(struct arena *a, const struct value *list)
{
	struct listing l = { .a = a };
	scoped_buf text = { 0 };

	if (list->len == 0)
		return;
	LISTING_ROW(&l, "CLAIM", "COPIES", "BACKUP", "LOST WITH A MACHINE", "WITH THE SITE");
	for (size_t i = 0; i < list->len && i < CLAIMS_MAX; i++) {
		const struct value *row = value_at(list, i);

		LISTING_ROW(&l,
			    arena_printf(a, "%s/%s", value_get_cstr(a, row, "namespace"),
					 value_get_cstr(a, row, "claim")),
			    value_get_cstr(a, row, "copies"), value_get_cstr(a, row, "backup"),
			    value_get_cstr(a, row, "lostWithMachine"),
			    value_get_cstr(a, row, "lostWithSite"));
	}
	if (list->len > CLAIMS_MAX)
		listing_note(&l, arena_printf(a, "'tripod volumes -A' shows %zu more",
					      (size_t)list->len - CLAIMS_MAX));
	listing_write(&l, 0, &text);
	fprintf(stderr, "%.*s\n", BYTES_ARGS(buf_bytes(&text)));
}
