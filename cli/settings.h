/* SPDX-License-Identifier: Apache-2.0 */
/* `tripod settings`. */
#ifndef CLI_SETTINGS_H
#define CLI_SETTINGS_H

#include "cli/verb.h"

extern const struct command verb_settings;

#endif
