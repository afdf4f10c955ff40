/* SPDX-License-Identifier: Apache-2.0 */
/* api/machinery/tripod/loss.h */
#include "api/machinery/tripod/loss.h"
#include "tests/lib/test.h"

TEST(loss, the_last_copy_goes_only_for_a_cause_that_fits_its_content)
{
	/* Columns: inferred, expired, for room, implied, requested. */
	static const bool goes[][LOSS_REQUESTED + 1] = {
		[LOSS_OF_DATA] = { false, false, false, false, true },
		[LOSS_OF_DELETED_DATA] = { false, true, true, true, true },
		[LOSS_OF_OBJECTS] = { false, false, false, true, true },
		[LOSS_OF_NOTHING] = { true, true, true, true, true },
	};

	CHECK_INT(loss_judge(&(struct loss){ 0 }), LOSS_UNWANTED);
	for (enum loss_content content = 0; content <= LOSS_OF_NOTHING; content++) {
		for (enum loss_cause cause = 0; cause <= LOSS_REQUESTED; cause++) {
			struct loss l = { content, cause };

			CHECK_INT(loss_judge(&l),
				  goes[content][cause] ? LOSS_ALLOWED : LOSS_UNWANTED);
			l.other_copies = 1;
			CHECK_INT(loss_judge(&l), LOSS_ALLOWED);
			l.is_disputed = true;
			CHECK_INT(loss_judge(&l),
				  goes[content][cause] ? LOSS_ALLOWED : LOSS_DISPUTED);
			l.is_held = true;
			CHECK_INT(loss_judge(&l),
				  cause == LOSS_REQUESTED ? LOSS_ALLOWED : LOSS_HELD);
			l.is_in_use = true;
			CHECK_INT(loss_judge(&l), LOSS_IN_USE);
		}
	}
}
