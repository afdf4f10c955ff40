/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the files of the controller of Gateways; gateway.c has the overview. All of it is pure. */
#ifndef CTRL_GATEWAY_GATEWAY_H
#define CTRL_GATEWAY_GATEWAY_H

#include "api/machinery/tripod/gateway_table.h"
#include "api/machinery/tripod/hosts/host_ledger.h"
#include "ctrl/controllers.h"

#define GATEWAY_GROUP      "gateway.networking.k8s.io"
#define GATEWAY_CONTROLLER "tripod.io/gateway"
#define TRAEFIK_GROUP      "traefik.io"
#define GATEWAY_PARTS      32 /* Secrets with routes. */

/* For gateway_spend: one pass of a loop, and each byte that all nodes must keep in memory. */
#define GATEWAY_STEP_COST ((size_t)16)
#define GATEWAY_COPY_COST ((size_t)3)
#define GATEWAY_NAME_COST ((size_t)64) /* An entry in a map of hosts. */

#define GATEWAY_KEY         "gateways"
#define GATEWAY_CLOSING_KEY "outdated-guards"

/* An object whose work is set aside is not served, like an invalid one. */
#define GATEWAY_WORK(row) ROW_WORK(gateway_controller.name, row)

/* Why a condition is False. Zeroed: it is True. */
struct fault {
	const char *reason, *message;
};

/* Keeps the first. */
static inline void fault_note(struct fault *f, const char *reason, const char *message)
{
	if (f->reason == NULL)
		*f = (struct fault){ reason, message };
}

struct listener_port {
	int64_t number;
	bool udp;
	bool is_shared;       /* With Ingress. */
	uint16_t proxy_port;  /* Of the nodes; 0 for UDP. */
	struct value clients; /* Secrets of the table with their CAs; null = no verification. */
	bool any_client;
	struct value udp_route; /* The record of the oldest UDPRoute; null = none. */
};

struct listener {
	struct parent *parent;
	const struct value *spec;
	const char *name, *id, *host;
	const char *protocol; /* As in the table, or "udp"; "" = unknown. */
	int64_t number;
	struct listener_port *port; /* NULL: it is not accepted. */
	struct value kinds;         /* Names of the kinds of routes that it takes. */
	struct value certificates;  /* Secrets of the table. */
	struct fault accepted, resolved, conflict;
	bool has_acme;  /* The controller of ACME provides its certificates, */
	bool redirects; /* and redirects HTTP for their hosts. */
	bool served;
	int64_t routes;
	const struct cache_row *last_route; /* Counts once, whatever its number of parentRefs. */
};

/* What routes attach to: a Gateway or a ListenerSet. */
struct parent {
	const struct cache_row *row;
	enum controller_kind kind;
	const struct value *object;
	struct gateway *gateway;
	struct listener *listeners;
	size_t listener_count;
	struct fault accepted;
};

struct gateway {
	struct parent own;
	struct listener **listeners; /* Also those of its ListenerSets, by precedence. */
	struct listener_port **ports;
	size_t listener_count, port_count;
	size_t size;            /* For LIMIT_GATEWAY_LISTENERS. */
	int64_t sets;           /* Accepted ListenerSets. */
	const char *identity;   /* Secret of the table, for backends; NULL = none, "" = invalid. */
	struct value requested; /* IP addresses. */
	struct value addresses; /* As in its status. */
	struct fault resolved, programmed;
};

/* Kept between runs. */
struct gateway_memory {
	struct map used;     /* Hashes of the objects that the last run has looked for. */
	struct map verdicts; /* Results of checks of PEM, by a hash; on the heap. */
	struct map warnings; /* Hashes of those that the last run has found. */
	uint64_t next_run_ms;
	bool table_is_removed;
	bool shares_ports; /* A Gateway has a port of Ingress. */
};

struct status_write {
	const struct cache_row *row;
	const char *patch;
	enum err_code tolerate;
};

/* The Secrets of the table that one controller writes. */
struct table_part {
	const char *prefix;     /* Of their names. */
	const char *definition; /* It owns them, since nothing is served without it. */
};

/* What one namespace has used of a run. */
struct budget {
	size_t spent; /* Of LIMIT_GATEWAY_WORK. */
	/* What its objects cost when the cluster got budgets. It is used before `spent` grows. */
	size_t allowance, allowance_used;
	size_t events, writes;
	bool is_set_aside;
};

/* Since when namespaces have had their hosts at ports that are shared with Ingress. */
struct gateway_dates {
	struct host_ledger ledger;
	int64_t agreed_until_s; /* Hosts up to this date need no consent. */
	bool is_stored;
	bool counts_from_creation; /* This run gives dates to a table without any. */
};

/* One run. What is not a map or buffer is in the arena. */
struct gateway_run {
	struct reconcile *rc;
	struct arena *a;
	struct gateway_memory *memory;
	const struct table_part *table;
	struct map objects;          /* Row -> its tree. */
	struct map verdicts;         /* Those that this run has needed. */
	struct map parents;          /* Row -> struct parent. */
	struct parent **parent_list; /* Gateways, then ListenerSets, the oldest first. */
	size_t parent_count;
	struct map proxy_ports;      /* Those that are taken. */
	struct map stored_ports;     /* "SECRET:PORT" -> its record in the table. */
	struct map targets;          /* "ns/service" -> struct policy_target. */
	struct map unknown_policies; /* Namespaces with a policy that is set aside. */
	struct policy *policies;
	size_t policy_count;
	struct map copies;      /* Name of a Secret of the table -> its certificates or users. */
	struct map users;       /* Row of a Secret -> struct users. */
	struct map middlewares; /* Name in Traefik -> struct namesake. Filled on demand. */
	struct map admissions;  /* Hash of a listener and a namespace -> bool. */
	struct map warnings;
	struct buf parts[GATEWAY_PARTS];
	struct map shares; /* Namespace -> what it uses of the limits. */
	size_t weight;
	struct map budgets;    /* By namespace. */
	struct budget *budget; /* Pays for the present work; NULL = none does. */
	size_t spent;          /* By all namespaces. */
	size_t allowances_used;
	const struct value *allowances; /* As stored, by namespace. */
	/* Hash of a namespace and host -> row of a route whose guards the table lacks. */
	struct map missing_guards;
	struct map stored_routes;   /* Name -> its line in the table. Filled on demand. */
	struct map ingress_hosts;   /* Host -> struct host_owner. */
	struct map ingresses_below; /* Hash of a wildcard -> the oldest of them that it covers. */
	struct map gateway_hosts;   /* Hash of a shared port and host -> struct gateway_claim. */
	struct gateway_dates dates;
	/* Hash of a host or match of a listener -> row of its oldest route. */
	struct map first_routes;
	struct map kept; /* Rows of this controller's objects that are still needed. */
	struct status_write *writes;
	size_t write_count;
};

/* ---- gateway.c, also for the controller of ingresses.c ---- */

void gateway_end_run(struct gateway_run *r);
void gateway_free_memory(void *shared);
/* Enqueues the key for all objects, and the one that closes guards while that is set aside. */
enqueue_fn gateway_enqueue;
/* Whether the last run has looked for this name, in the kind and namespace of the row. */
bool gateway_is_used(const struct enqueue *e, const struct cache_row *row, const char *name);
bool gateway_is_defined(const struct cache_kind *definitions, enum controller_kind kind);

/* ---- budget.c ---- */

const char *gateway_name_allowances(struct gateway_run *r); /* Their Secret. */
/* Call it before anything is spent. Needs the cache of Secrets. */
void gateway_read_allowances(struct gateway_run *r);
/* Those to store, by namespace. Call it when all objects are read. */
struct value gateway_list_allowances(struct gateway_run *r);
struct budget *gateway_need_budget(struct gateway_run *r, const char *ns);
/* Calls `visit` for each row, at the cost of its namespace. */
void gateway_visit(struct gateway_run *r, const struct cache_row *const *rows, size_t count,
		   void (*visit)(struct gateway_run *r, const struct cache_row *row, void *data),
		   void *data);
/* The unit is the work of decoding one byte. False: the budget is used up, so skip the work. */
bool gateway_spend(struct gateway_run *r, size_t cost);
size_t gateway_pattern_cost(struct bytes pattern);
/* Why no further object of the paying namespace is served; NULL: it has budget left. */
const char *gateway_check_budget(const struct gateway_run *r);
/* Whether an object may still be decoded, for its status and to close its guarded paths. */
bool gateway_may_report(const struct gateway_run *r);
/* Whether there is budget for the object. If not, it gets an event. */
bool gateway_affords(struct gateway_run *r, const struct cache_row *row, enum controller_kind kind);
bool gateway_key_is_set_aside(const struct controller *c);

/* ---- ingresses.c ---- */

struct ingress_options;
/* Finds the class, which may be NULL, and reads the annotations. False: the Ingress is NULL, or not Tripod's. */
bool gateway_read_ingress(struct gateway_run *r, struct arena *a, const struct value *ingress,
			  const struct value **ret_class, struct ingress_options *ret);

/* ---- events.c ---- */

void gateway_warn(struct gateway_run *r, const struct cache_row *row, enum controller_kind kind,
		  struct fault f);
/* Those of Ingress controllers have no effect on the kinds of Gateway API. */
void gateway_warn_of_annotations(struct gateway_run *r, const struct cache_row *row,
				 enum controller_kind kind, const struct value *object);

/* ---- references.c ---- */

/* A member as text, or the API's default for it. */
const char *gateway_text(struct arena *a, const struct value *object, const char *key,
			 const char *fallback);
/* Notes a fault if the object has a member that is not among `known`: ",a,b,". */
void gateway_check_members(struct arena *a, const struct value *object, const char *known,
			   const char *reason, struct fault *f);
uint64_t gateway_hash_name(const struct cache_kind *kind, const char *ns, const char *name);
/* Lets changes of this object start the next run. */
void gateway_use(struct gateway_run *r, enum controller_kind kind, const char *ns,
		 const char *name);
/* cache_get with gateway_use. */
const struct cache_row *gateway_find(struct gateway_run *r, enum controller_kind kind,
				     const char *ns, const char *name);
/* NULL if the object is set aside or cannot be decoded. */
struct value *gateway_read_or_skip(struct arena *a, const struct cache_row *row);
/* cache_read, once in a run. Accepts NULL, and returns it for a team's object that is set aside. */
const struct value *gateway_read(struct gateway_run *r, const struct cache_row *row);
/* All objects of these kinds, the oldest first. */
size_t gateway_list(struct gateway_run *r, const enum controller_kind *kinds, size_t kind_count,
		    const struct cache_row ***ret);
/* rule: a member "namespaces" of the parent. fallback: the default of its "from". */
bool gateway_admits(struct gateway_run *r, const struct parent *p, const struct value *rule,
		    const char *fallback, const char *ns);
bool gateway_listener_admits(struct gateway_run *r, const struct listener *l, const char *ns);

/* A reference, and the reasons for its faults. */
struct reference {
	enum controller_kind from;
	const char *from_ns;
	const struct value *to;
	const char *wrong_kind, *invalid;
};
/* The object of a core kind, if it exists and may be used. Otherwise NULL and a fault. */
const struct cache_row *gateway_resolve(struct gateway_run *r, const struct reference *ref,
					enum controller_kind kind, struct fault *f);
/* The same for a certificate with its key, or else for CAs. Returns the name for a copy in the table. */
const char *gateway_resolve_pem(struct gateway_run *r, const struct reference *ref, bool identity,
				struct fault *f);

/* ---- parents.c, listeners.c ---- */

/* Accepts NULL. */
bool gateway_has_own_class(const struct cache_kind *classes);
bool gateway_has_own_gateway(struct cache_kind *const *kinds);
void gateway_read_parents(struct gateway_run *r);
/* The parent of one of Tripod's classes that a parentRef names; NULL = none. */
struct parent *gateway_find_parent(struct gateway_run *r, const struct value *ref, const char *ns);
void gateway_read_listeners(struct gateway_run *r, struct parent *p);

/* ---- routes.c, rules.c ---- */

struct route {
	struct arena *a; /* For this route only. */
	const struct cache_row *row;
	enum controller_kind kind;
	const struct value *object;
	struct gateway **gateways; /* Those that it is attached to. */
	size_t gateway_count;
	struct fault resolved, dropped, conflict;
	size_t valid_rules;
};
/* Its name in the table. */
const char *gateway_name_route(const struct route *route);
void gateway_read_routes(struct gateway_run *r);
/* Returns the rules for the table. */
struct value gateway_convert_rules(struct gateway_run *r, struct route *route);
/* The item of spec.ports; NULL = none. */
const struct value *gateway_service_port(const struct value *service, int64_t number, bool udp);

/* ---- closed_routes.c ---- */

/* For a route whose record was refused: its guarded matches answer 500. Changes the record. */
void gateway_close_route(struct gateway_run *r, const struct route *route, struct value *record);
/* The same for a route that cannot be read, with the matches that the table has. */
void gateway_close_unread_route(struct gateway_run *r, const struct route *route);
/* After all routes: closes the rules that could get the requests of guards that are not in the table. */
void gateway_close_bypasses(struct gateway_run *r);
/* Closes every rule in the table that has guards. */
void gateway_plan_closing(struct gateway_run *r);

/* ---- conflicts.c ---- */

/* Call it after the parents are read. */
void gateway_read_ingresses(struct gateway_run *r);
/* Call the following for the oldest route first, and claim all its hosts before any is checked. */
void gateway_claim_host(struct gateway_run *r, const struct route *route, const struct listener *l,
			const char *host);
/* These return why another object gets the requests, or NULL. */
const char *gateway_check_host(struct gateway_run *r, const struct route *route,
			       const struct listener *l, const char *host);
/* For a name below the host. */
const char *gateway_check_wildcard(struct gateway_run *r, const struct route *route,
				   const struct listener *l, const char *host);
/* Only rules with guards are reported. */
const char *gateway_claim_matches(struct gateway_run *r, const struct route *route,
				  const struct value *record);

/* ---- host_dates.c ---- */

/* Call it after gateway_reserve_ports. */
void gateway_read_dates(struct gateway_run *r);
/* The date of a route's or listener's namespace for a host. From now on, the host counts as used. */
struct host_user gateway_date_host(struct gateway_run *r, const struct cache_row *row,
				   const char *host);
struct host_user gateway_date_listener(struct gateway_run *r, const struct listener *l);
/* After all hosts are dated. Returns the name of the Secret for this data; NULL: none is needed. */
const char *gateway_write_dates(struct gateway_run *r, struct value *ret_data);

/* ---- policies.c ---- */

void gateway_read_policies(struct gateway_run *r);
/* Adds "tls" to a backend of the table. False: its policy is invalid, so that it must not be used. */
bool gateway_apply_policy(struct gateway_run *r, const struct route *route,
			  const struct cache_row *service, const char *port_name,
			  struct value *backend);
void gateway_report_policies(struct gateway_run *r);

/* ---- table.c ---- */

extern const struct table_part gateway_table_part;
const char *gateway_table_name(struct arena *a, const char *kind, const char *id);
/* Whether the Secret is in the part of this controller. Accepts NULL. */
bool gateway_is_of_table(struct gateway_run *r, const struct cache_row *row);
void gateway_reserve_ports(struct gateway_run *r);
/* The port of the nodes for a port of a Gateway; 0: none is left for its namespace. */
uint16_t gateway_choose_port(struct gateway_run *r, const struct gateway *g, int64_t number);
/* Returns why the record is refused; NULL: it was added. */
const char *gateway_add_record(struct gateway_run *r, const struct route *route,
			       const struct value *record);
/* A record that only closes paths may exceed the share a little. False: it is refused. */
bool gateway_add_closed_record(struct gateway_run *r, const struct route *route,
			       const struct value *record);
/* Sets an entry of the member "data" of a Secret. */
void gateway_set_entry(struct arena *a, struct value *data, const char *key, struct bytes text);
/* Writes the copies and these Secrets, whose data `records` has by name. Deletes the others of the part. */
void gateway_plan_secrets(struct gateway_run *r, const struct value *records);
void gateway_plan_table(struct gateway_run *r);
/* Needs no cache of Secrets. Returns false once a list has shown that there is no table. */
bool gateway_plan_table_removal(struct gateway_run *r);

/* ---- service.c, endpoints.c ---- */

/* Adds "shared", "owners", "agreedUntil" and "sources" to the record of a port, where they apply. */
void gateway_describe_sharing(struct gateway_run *r, const struct gateway *g,
			      const struct listener_port *port, struct value *record);
/* Whether its clients can reach HAProxy with the address of a node. */
bool gateway_hides_clients(const struct gateway_run *r, const struct gateway *g);
/* Also sets the addresses of Gateways. */
void gateway_plan_services(struct gateway_run *r);
void gateway_set_owner(struct arena *a, struct value *meta, const struct cache_row *owner,
		       enum controller_kind kind);
/* A copy of the stored object, or a new one, with owner and labels. */
struct value gateway_begin_object(struct gateway_run *r, const struct gateway *g,
				  const struct cache_row *stored, const char *name);
/* Creates or updates it, unless it equals the stored one. g gets an event for a failure, and may be NULL. */
void gateway_plan_object(struct gateway_run *r, const struct gateway *g, enum controller_kind kind,
			 const struct cache_row *stored, struct value *object);
/* Deletes the object, unless this run has planned it. */
void gateway_plan_removal(struct gateway_run *r, const struct cache_row *row);
/* An item of "ports" of a Service or EndpointSlice, with this number. */
struct value gateway_describe_port(struct arena *a, const struct listener_port *port,
				   int64_t number);
bool gateway_node_serves(const struct cache_row *node);
/* The nodes as lists of endpoints, for IPv4 and IPv6. */
void gateway_list_nodes(struct gateway_run *r, struct value ret[2]);
/* Also notes if no node serves the Gateway. */
void gateway_plan_endpoints(struct gateway_run *r, struct gateway *g, const char *service,
			    const struct value nodes[2]);

/* ---- definitions.c ---- */

/* Returns whether it creates the class. */
bool gateway_plan_class(struct gateway_run *r);

/* ---- status.c ---- */

/* Conditions that are being made. */
struct condition_list {
	struct arena *a;
	const struct value *stored; /* What has the earlier ones in "conditions". */
	int64_t generation, now_s;
	struct value items;
};
struct condition_list gateway_begin_conditions(const struct gateway_run *r, struct arena *a,
					       const struct cache_row *row,
					       const struct value *stored);
void gateway_add_condition(struct condition_list *c, const char *type, bool holds,
			   struct fault why);
/* True with the type as the reason, unless there is a fault. */
void gateway_add_verdict(struct condition_list *c, const char *type, struct fault f);
/* For lists that controllers share: our entry whose member `key` equals ref, and a new entry. */
const struct value *gateway_find_entry(struct arena *a, const struct value *list, const char *key,
				       const struct value *ref);
struct value gateway_make_entry(const struct condition_list *c, const char *key,
				const struct value *ref);
/* Replaces our entries in that member of the status, a list of at most `most` entries. */
void gateway_report_entries(struct gateway_run *r, struct arena *a, const struct cache_row *row,
			    const struct value *object, const char *member,
			    const struct value *ours, size_t most);
void gateway_report_class(struct gateway_run *r, const struct cache_row *row, struct fault f);
void gateway_report_parent(struct gateway_run *r, const struct parent *p);

#endif
