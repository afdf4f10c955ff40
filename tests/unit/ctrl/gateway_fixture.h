/* SPDX-License-Identifier: Apache-2.0 */
/* The controller of Gateways, on a cache that the test fills and to which it applies the plans. */
#ifndef TESTS_UNIT_CTRL_GATEWAY_FIXTURE_H
#define TESTS_UNIT_CTRL_GATEWAY_FIXTURE_H

#include "ctrl/gateway/gateway.h"
#include "tests/lib/test.h"

#define GATEWAY(rest) "{spec: {gatewayClassName: own, " rest "}}"
#define HTTP          "{name: l, port: 80, protocol: HTTP}"
#define HTTPS(secret) "{name: s, port: 443, protocol: HTTPS, tls: {certificateRefs: [" secret "]}}"
#define ROUTE(rule)   "{spec: {parentRefs: [{name: g}], rules: [" rule "]}}"
#define WEB           "backendRefs: [{name: web, port: 80}]"
#define POLICY(rest)  "{spec: {targetRefs: [{kind: Service, name: web}], validation: {" rest "}}}"
#define WEB_SERVICE   "{spec: {ports: [{name: p, port: 80, protocol: TCP}]}}"

struct fixture {
	struct arena a;
	struct client client;
	struct cache *cache;
	struct cache_kind *kinds[KIND_COUNT];
	struct gateway_memory memory;
	int64_t revision;
	const struct controller *controller;
	const char *key;
	struct manager_settings settings;
	const char *events; /* The messages of the last fixture_settle(). */
};

/* Empty bytes delete the object. */
void fixture_store(struct fixture *f, enum controller_kind kind, const char *ns, const char *name,
		   struct bytes object);
void fixture_put(struct fixture *f, enum controller_kind kind, const char *ns, const char *name,
		 const char *yaml);
struct value *fixture_get(struct fixture *f, enum controller_kind kind, const char *ns,
			  const char *name);
/* Fails if the controller does not come to rest. */
void fixture_settle(struct fixture *f);
void fixture_begin(struct fixture *f);
void fixture_end(struct fixture *f);
/* "Type:Reason" of the conditions that report something, in the first item of this list of the status. */
const char *fixture_faults(struct fixture *f, enum controller_kind kind, const char *name,
			   const char *list);
bool fixture_table_has(struct fixture *f, const char *text);

#endif
