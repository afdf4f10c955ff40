/* SPDX-License-Identifier: Apache-2.0 */
/* step: what speaks against the removal of a machine. */
#include "api/machinery/tripod/loss.h"
#include "api/machinery/tripod/replicated.h"
#include "master/machines/machines.h"

Tripod__V1__Machine *machines_find(const Tripod__V1__MachineList *all, const char *name)
{
	for (size_t i = 0; i < all->n_machine && name[0] != '\0'; i++) {
		if (strcmp(all->machine[i]->node, name) == 0 ||
		    strcmp(all->machine[i]->member, name) == 0)
			return all->machine[i];
	}
	return NULL;
}

struct err *machine_check_removal(const Tripod__V1__Machine *m, const struct store_status *st,
				  bool even_if_running)
{
	bool master_stays = false, majority_stays = true;

	for (size_t i = 0; i < st->member_count; i++) {
		const struct store_member *member = &st->members[i];

		if (strcmp(member->name, m->member) == 0)
			majority_stays &= store_has_majority_without(st, member->id);
		else
			master_stays |= member->voter && !member->witness;
	}
	if (!master_stays)
		return err_new(ERR_CONFLICT, "%s is the last master", m->member);
	if (!majority_stays)
		return err_new(
			ERR_CONFLICT,
			"without %s, the working members would be no majority: see 'tripod status'",
			m->member);
	if ((m->member_up || m->node_up) && !even_if_running && m->state != MACHINE_STATE(REMOVED))
		return err_new(
			ERR_CONFLICT,
			"%s still counts as running: run 'tripod leave' there, or switch it "
			"off and wait until 'tripod machines list' shows it as down; 'tripod "
			"stolen machine --force' removes one that is in other hands",
			machine_name(m));
	return NULL;
}

const char *machine_find_last_copy(struct arena *a, const Tripod__V1__MachineList *all,
				   const char *node, const struct value *volume)
{
	const struct replicated_record r = replicated_read(a, volume);
	const struct volume_copy *own = replicated_copy_on(&r, node);
	struct loss loss = { LOSS_OF_DATA, LOSS_IMPLIED,
			     .is_disputed = replicated_is_disputed(&r) };

	if (own == NULL || own->state != COPY_CURRENT)
		return NULL;
	if (strcmp(r.phase, "Deleting") == 0)
		loss.content = LOSS_OF_DELETED_DATA;
	COPIES_FOR(c, &r) {
		const Tripod__V1__Machine *holder = machines_find(all, c->node);

		if (c != own && c->state == COPY_CURRENT && c->bytes != COPY_BYTES_LOST &&
		    holder != NULL && holder->node_up)
			loss.other_copies++;
	}
	return loss_judge(&loss) == LOSS_ALLOWED ? NULL : r.claim;
}
