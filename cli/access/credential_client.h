/* SPDX-License-Identifier: Apache-2.0 */
/* Lists, revokes and records credentials, by requests to a master. Results are in the arena. Blocks. */
#ifndef CLI_ACCESS_CREDENTIAL_CLIENT_H
#define CLI_ACCESS_CREDENTIAL_CLIENT_H

#include "api/server/credentials/credential.h"
#include "cli/client/state_client.h"

/* Sends the request as it is. An empty one lists all valid credentials. */
struct err *credentials_call(struct state_client *c, struct arena *a,
			     const Tripod__V1__CredentialsRequest *r,
			     Tripod__V1__CredentialList **ret) MUST_CHECK;
/* `all`: also those that are no longer valid. */
struct err *credentials_list(struct state_client *c, struct arena *a, bool all,
			     Tripod__V1__CredentialList **ret) MUST_CHECK;
/*
 * Revokes what `r` selects, unless it is a dry run, and returns that. Also deletes the Secrets of such tokens,
 * and warns of masters that may not know of revocations.
 */
struct err *credentials_revoke(struct state_client *c, struct arena *a,
			       Tripod__V1__CredentialsRequest *r,
			       Tripod__V1__CredentialList **ret) MUST_CHECK;
/* For a certificate that the command has just signed with the key of the CA. */
struct err *credentials_record(const struct request_target *master, struct arena *a,
			       const char *cert_file) MUST_CHECK;

/* Adds to r->held the certificates and tokens of a kubeconfig, a PEM file or a file with a token. (credential_file.c) */
struct err *credentials_read_file(struct arena *a, const char *path,
				  Tripod__V1__CredentialsRequest *r) MUST_CHECK;
/* Sorts the list, and prints it. (credential_table.c) */
void credentials_print(struct arena *a, const Tripod__V1__CredentialList *list, bool json);

#endif
