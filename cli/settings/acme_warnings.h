/* SPDX-License-Identifier: Apache-2.0 */
/* Warns of likely mistakes in a valid section `acme`. */
#ifndef CLI_SETTINGS_ACME_WARNINGS_H
#define CLI_SETTINGS_ACME_WARNINGS_H

#include "daemon/client/request.h"

/* Call it before the section is stored. NULL: the section is removed. */
void acme_warnings_print(const struct request_target *to, const struct value *section);

#endif
