/* SPDX-License-Identifier: Apache-2.0 */
/* step: the table of a drill's steps, and the choice among them. */
#include "lab/drill/steps.h"

#define GREY_STEPS(part, role)                                                                     \
	{ part, STEP_GREY, FAULT_DEAF, role }, { part, STEP_GREY, FAULT_MUTE, role },              \
		{ part, STEP_GREY, FAULT_LOSSY, role }, { part, STEP_GREY, FAULT_SLOW, role },     \
		{ part, STEP_GREY, FAULT_MTU_HOLE, role },                                         \
		{ part, STEP_GREY, FAULT_PARTITION, role, .peers = "masters," },                   \
		{ part, STEP_GREY, FAULT_PARTITION, role, .peers = "nodes," },                     \
	{                                                                                          \
		part, STEP_GREY, FAULT_PARTITION, role, .peers = "nodes,clients,"                  \
	}

static const struct step steps[] = {
	{ "daemons", STEP_FAULT, FAULT_KILL, .of_leader = true },
	{ "daemons", STEP_FAULT, FAULT_PAUSE, .of_leader = true },
	{ "daemons", STEP_FAULT, FAULT_SLOW_DISK, .of_leader = true },
	{ "daemons", STEP_FAULT, FAULT_FULL_DISK, .of_leader = true },
	{ "daemons", STEP_FAULT, FAULT_DAMAGED_DISK, .of_leader = true },
	{ "daemons", STEP_FAULT, FAULT_KILL, .of_node = true },
	{ "partitions", STEP_FAULT, FAULT_PARTITION, .of_leader = true },
	{ "partitions", STEP_FAULT, FAULT_PARTITION, .of_node = true },
	{ "power", STEP_FAULT, FAULT_POWER_OFF, .of_leader = true },
	{ "power", STEP_FAULT, FAULT_POWER_OFF, .of_node = true },
	{ "power", STEP_FAULT, FAULT_POWER_OFF, .of_leader = true, .of_node = true },
	{ "majority", STEP_MAJORITY, FAULT_POWER_OFF, .of_node = true },
	{ "rollout", STEP_ROLLOUT },
	{ "drain", STEP_DRAIN, .of_node = true },
	GREY_STEPS("grey-leader", .of_leader = true),
	GREY_STEPS("grey-follower", .of_follower = true),
	GREY_STEPS("grey-node", .of_node = true),
	{ "blackout", STEP_BLACKOUT, FAULT_POWER_OFF, .of_node = true },
	{ "calm", STEP_CALM },
	{ STEPS_FENCING, STEP_FAULT, FAULT_POWER_OFF, .of_node = true, .is_fenced = true },
	{ STEPS_FENCING, STEP_FAULT, FAULT_POWER_OFF, .of_leader = true, .of_node = true,
	  .is_fenced = true },
};

static bool is_in_part(const struct step *s, struct bytes part)
{
	return bytes_eq_str(part, s->part) || (bytes_eq_str(part, "grey") && s->kind == STEP_GREY);
}

static struct err *mark_part(struct bytes part, bool *chosen)
{
	bool is_known = false;

	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		chosen[i] |= is_in_part(&steps[i], part);
		is_known |= is_in_part(&steps[i], part);
	}
	return is_known ? NULL
			: err_new(ERR_BAD_REQUEST,
				  "a drill has no part '%.*s', see 'tripod help lab drill'",
				  (int)part.len, (const char *)part.data);
}

struct err *steps_select(const char *parts, unsigned rounds, struct buf *out)
{
	bool chosen[ARRAY_SIZE(steps)] = { false };

	for (const char *p = parts; *p != '\0'; p += strcspn(p, ",") + 1)
		TRY(mark_part(BYTES(p, strcspn(p, ",")), chosen));
	for (int fenced = 0; fenced < 2; fenced++)
		for (unsigned round = 0; round < rounds; round++)
			for (size_t i = 0; i < ARRAY_SIZE(steps); i++)
				if (chosen[i] && steps[i].is_fenced == fenced)
					buf_add(out, &steps[i], sizeof(steps[i]));
	return NULL;
}

const char *step_name(const struct step *s)
{
	return s->kind == STEP_FAULT || s->kind == STEP_GREY || s->kind == STEP_MAJORITY
		       ? fault_name(s->fault)
		       : s->part;
}

bool step_silences(const struct step *s)
{
	return s->kind != STEP_GREY && (s->fault == FAULT_PARTITION || s->fault == FAULT_POWER_OFF);
}

/* Long enough for the cluster to do something wrong after its first reaction. */
uint64_t step_duration_ms(const struct step *s)
{
	switch (s->kind) {
	case STEP_GREY:
		return 15000;
	case STEP_CALM:
		return 60000;
	case STEP_MAJORITY:
	case STEP_BLACKOUT:
		return 10000;
	default:
		return 3000;
	}
}
