/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The one rule for removing what users have stored: what would be lost, and did someone ask for
 * that? Callers gather the facts. A zeroed struct stands for the last copy of data whose removal
 * nobody has asked for. Pure.
 */
#ifndef API_MACHINERY_TRIPOD_LOSS_H
#define API_MACHINERY_TRIPOD_LOSS_H

#include <stdbool.h>
#include <stddef.h>

enum loss_content {
	LOSS_OF_DATA,         /* Also if the content is unknown. */
	LOSS_OF_DELETED_DATA, /* Its owner has deleted it, and it is kept for an undo. */
	LOSS_OF_OBJECTS,      /* Without data: applying them again restores everything. */
	LOSS_OF_NOTHING,      /* It is empty, or was never written. */
};

enum loss_cause {
	LOSS_INFERRED,  /* Something has failed or is absent. */
	LOSS_EXPIRED,   /* Its retention has ended. */
	LOSS_FOR_ROOM,  /* Its disk is about to fill, or a limit is reached. */
	LOSS_IMPLIED,   /* A side effect of a request, such as that to remove a machine. */
	LOSS_REQUESTED, /* Someone has asked to remove this very thing. */
};

struct loss {
	enum loss_content content;
	enum loss_cause cause;
	/* It is mounted, or something that stays names it or a part of it, such as another volume. */
	bool is_in_use;
	bool is_held;        /* It is marked to stay until someone removes it. */
	size_t other_copies; /* Those that stay, have every write, and can be read now. */
	bool is_disputed;    /* The copies differ or have errors, and the good one is not known. */
};

enum loss_verdict {
	LOSS_UNWANTED, /* Something would be lost, and nobody has asked for that. */
	LOSS_IN_USE,
	LOSS_HELD,
	LOSS_DISPUTED,
	LOSS_ALLOWED,
};

enum loss_verdict loss_judge(const struct loss *l);

struct value;
/* What deleting an API object would lose. A kind that Kubernetes does not define counts as data. */
enum loss_content loss_content_of_object(const struct value *object);

#endif
