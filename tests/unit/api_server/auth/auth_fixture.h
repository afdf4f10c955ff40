/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fixture for tests of authentication and authorization: a store that is a list in memory, a
 * virtual loop, keys, and requests without a connection.
 */
#ifndef TESTS_UNIT_API_SERVER_AUTH_FIXTURE_H
#define TESTS_UNIT_API_SERVER_AUTH_FIXTURE_H

#include "api/machinery/codec/json.h"
#include "api/server/auth/auth.h"
#include "api/server/server_impl.h"
#include "tests/lib/test.h"

struct fixture {
	struct world *world;
	struct loop *loop;
	struct store *store;
	struct arena arena;
	struct api_auth *auth; /* NULL until fixture_open_auth. */
	struct api_server server;
	char *sa_key, *sa_pub; /* Paths. */
	unsigned roles_known;  /* Calls of on_roles. */
};
void fixture_open(struct fixture *f);
/* Creates keys, opens the auth state and lets it read the store. token_file NULL = none. */
void fixture_open_auth(struct fixture *f, const char *token_file);
void fixture_close(struct fixture *f);
void fixture_settle(struct fixture *f); /* Runs everything that is ready. */

/* Stores or deletes an object, given as JSON, under its key. Watches see it when the loop runs. */
void fake_put(struct fixture *f, const char *json);
void fake_put_bytes(struct fixture *f, const char *key, struct bytes stored);
void fake_delete(struct fixture *f, const char *key);
size_t fake_count(struct fixture *f); /* Number of keys. */
/* Returns the stored object as a tree in the fixture's arena; NULL: none. */
struct value *fake_get(struct fixture *f, const char *key);
/* Sets the status that the store reports. Writes are applied if `leader` is set and refused
 * otherwise. fake_writes returns their number. */
void fake_set_role(struct fixture *f, bool ready, bool leader, uint64_t term);
unsigned fake_writes(struct fixture *f);
void fake_cancel_watches(struct fixture *f);

/* A request of a user; groups are NULL-terminated. In the fixture's arena. */
struct api_request *request_of(struct fixture *f, const char *name, const char *const *groups);
/* Attributes of a request such as "get pods/log in ns x"; ns and name "" = none; a resource that
 * begins with "/" is a non-resource path. */
struct attributes attributes_of(struct arena *a, const char *verb, const char *group,
				const char *resource, const char *ns, const char *name);
struct value parse_json(struct arena *a, const char *json);
/* Compact JSON of a tree. */
const char *print_json(struct arena *a, const struct value *v);
void check_err_text(struct err *e, enum err_code code, const char *text, const char *file,
		    int line);
#define CHECK_ERR_TEXT(call, code, text) check_err_text((call), (code), (text), __FILE__, __LINE__)

/* Results of conn_peer and http_header_get for the exchange of request_over. */
struct fake_exchange {
	struct http_exchange x;
	struct tls_peer peer;
};
struct api_request *request_over(struct fixture *f, const struct tls_peer *peer,
				 const struct http_header *headers, size_t count);

/* The API address of the only member in the store's status. */
#define MASTER_PAGE "https://10.0.0.2:6443"

#endif
