/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod volumes move`. */
#include <stdio.h>

#include "cli/volumes/volumes.h"

struct err *run_volumes_move(struct call *call)
{
	const char *class = call_text(call, "class");
	scoped_masters masters = { 0 };
	struct replacement r = { 0 };
	struct claim_call c;
	bool resumed;

	TRY(claim_call_open(call, &masters, &c));
	TRY(replace_resume(&c, &resumed));
	if (resumed)
		return NULL;
	TRY(object_request(&c, "GET", claim_path(&c, CLAIMS, c.name), NULL, &r.old));
	if (value_is(value_path(&r.old, "spec.storageClassName"), class) &&
	    !call_has(call, "size")) {
		printf("The claim %s/%s already has the class %s.\n", c.ns, c.name, class);
		return NULL;
	}
	if (!value_is(value_path(&r.old, "status.phase"), "Bound"))
		return err_new(ERR_CONFLICT, "the claim has no volume");
	TRY(confirm_destruction(c.call,
				"the pods of the claim are stopped while its data is copied"));
	r.template = volume_claim_template(c.a, &r.old);
	r.claim = c.name;
	return replace_volumes(&c, &r, 1);
}
