/* SPDX-License-Identifier: Apache-2.0 */
/* The setting `alerts` (docs/internals/master/alerts.md). Pure. */
#ifndef API_SERVER_SETTINGS_ALERTS_H
#define API_SERVER_SETTINGS_ALERTS_H

#include "api/server/settings/table.h"

#define ALERTS_SETTING "alerts"

/* Borrows from the arena and the document. */
struct alert_settings {
	const char *url; /* A secret. */
	const char *format;
	struct bytes ca; /* PEM; empty: the CAs of the system. */
	int64_t for_ms;
	int64_t repeat_ms;          /* 0 = never. */
	const struct value *ignore; /* Names of alerts; may be NULL. */
	const char *token;          /* A secret bearer token, or "". */
	bool workloads, notices;    /* Whether such alerts are sent. */
};
/* BAD_REQUEST, without the URL in its message. */
struct err *alert_settings_read(struct arena *a, const struct value *document,
				struct alert_settings *ret) MUST_CHECK;
const char *alert_severity(struct bytes name); /* NULL: no alert has this name. */
bool alert_is_about_workloads(struct bytes name);
/* False if it needs `workloads` or `notices`, and the settings lack that. */
bool alert_is_enabled(const struct alert_settings *s, struct bytes name);

#endif
