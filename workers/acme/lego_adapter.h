/* SPDX-License-Identifier: Apache-2.0 */
/* What lego prints. It has no output for programs. Pure. */
#ifndef WORKERS_ACME_LEGO_ADAPTER_H
#define WORKERS_ACME_LEGO_ADAPTER_H

#include "api/machinery/value.h"

#define LEGO_MESSAGE_BYTES 1024

/* Zeroed at first. */
struct lego_log {
	char errors[LEGO_MESSAGE_BYTES];  /* The messages without a level, in one line. */
	char warning[LEGO_MESSAGE_BYTES]; /* The last one. */
	bool is_in_error;                 /* Lines without a time continue a message. */
	bool follows_cname;               /* The name of the TXT record is an alias. */
	int64_t wait_s;                   /* Before its latest retry of a request to the CA. */
};
/* Converts a line of lego 5, which is JSON, to the form of lego 4. Returns other lines as they are. */
const char *lego_log_convert(struct arena *a, const char *line);
void lego_log_read(struct lego_log *log, const char *line);

enum lego_failure {
	LEGO_OTHER_FAILURE,
	LEGO_UNKNOWN_PROVIDER,
	LEGO_UNKNOWN_ACCOUNT,
	LEGO_FOREIGN_CNAME, /* The provider has refused a record at the target of a CNAME. */
};
enum lego_failure lego_log_classify(const struct lego_log *log);

/* Replaces the request's credentials by their names. */
const char *lego_hide_secrets(struct arena *a, const struct value *request, const char *line);
/* 4 or 5, from the output of `lego --version`; 0: the version is not supported. */
int lego_major_version(const char *output);

#endif
