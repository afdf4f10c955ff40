/* SPDX-License-Identifier: Apache-2.0 */
/* A node or witness asks for a new certificate after its own has expired. Blocking. */
#ifndef DAEMON_CLIENT_READMISSION_H
#define DAEMON_CLIENT_READMISSION_H

#include "daemon/client/request.h"

struct machine_identity {
	const char *ca, *cert, *key; /* Files. */
	bool witness;
};
/* By this machine's clock. */
bool readmission_is_needed(const struct machine_identity *id);
/* Replaces the file id->cert. Does not use to.tls. */
struct err *readmission_request(const struct machine_identity *id,
				struct request_target to) MUST_CHECK;
/* Asks the masters for as long as this is the configuration of a witness with an expired certificate. */
struct err *readmission_wait_as_witness(const char *config_file) MUST_CHECK;

#endif
