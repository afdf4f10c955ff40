/* SPDX-License-Identifier: Apache-2.0 */
/* Between the judges of health.h. */
#ifndef HEALTH_JUDGE_H
#define HEALTH_JUDGE_H

#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"
#include "api/machinery/selector.h"
#include "base/crash/work.h"
#include "health/health.h"
#include "health/examine/plan.h"
#include "health/thresholds.h"

/* Why something fails, as a clause that can follow "because". No text: that is not known. */
struct explanation {
	const char *text, *advice;
	enum quotes quotes;
	/* Continues the text, for those who may read it; or NULL. */
	const struct explanation *more;
};

/* Work that is limited: see judge_may_search and judge_may_compare. */
struct judge_budget {
	int64_t spent;
	struct value shares; /* What each namespace has spent since the common part is used up. */
};
struct judge_effort {
	struct bytes ns; /* Of the object that is judged. */
	struct judge_budget searches, comparisons;
	bool has_skipped_comparisons;
};

struct judge {
	struct arena *a;
	const struct value *facts;
	int64_t now_ms; /* By the clocks of the cluster. */
	struct findings found;
	bool finds_effects; /* What is found now follows from an earlier finding. */
	/* Its keys are the subjects of errors, and "node NAME", "service NAME" and the like. */
	struct value blamed;
	struct value endpoints;        /* Of health_index_endpoints. */
	struct value events;           /* The last warning of each object, by its uid. */
	struct value container_events; /* The same by "UID {CONTAINER} TOPIC". */
	struct value pods;             /* By their uids. */
	struct value owned;            /* Lists of pods, by "NAMESPACE/UID" of their controller. */
	struct value names;            /* "RESOURCE NAMESPACE/NAME" -> object */
	struct value ports; /* Names and "#NUMBER", for the Services that Ingresses have named. */
	struct value protocols;  /* The results of such probes, by health_name_backend. */
	struct value namespaces; /* "RESOURCE NAMESPACE" -> list of objects */
	struct value homes;      /* "RESOURCE NAME" -> an object of that name, in any namespace */
	struct value addresses;  /* "RESOURCE ADDRESS" -> Service or pod */
	struct value running;    /* What the nodes know about their pods, by uid. */
	struct judge_effort *effort;
	struct value completions; /* When a Job last succeeded, by the uid of its controller. */
	struct value certified;   /* The names of a certificate in lower case, by its Secret. */
	struct value last_words;  /* By health_name_log. */
};

/* ---- the judges, in the order of their calls: causes first ---- */

void judge_clocks(struct judge *j);
void judge_store(struct judge *j);
void judge_masters(struct judge *j);
void judge_elections(struct judge *j);
void judge_files(struct judge *j);
void judge_addresses(struct judge *j);
void judge_nodes(struct judge *j);
void judge_network(struct judge *j);
void judge_node_services(struct judge *j);
void judge_extensions(struct judge *j);
void judge_deletions(struct judge *j);
void judge_volumes(struct judge *j);
void judge_storage_use(struct judge *j);
void judge_copy_protection(struct judge *j);
void judge_access(struct judge *j);
void judge_policies(struct judge *j);
void judge_workloads(struct judge *j);
void judge_pods(struct judge *j);
void judge_services(struct judge *j);
void judge_exposure(struct judge *j);
void judge_balancers(struct judge *j);
void judge_acme(struct judge *j);
void judge_ingresses(struct judge *j);
void judge_traffic(struct judge *j);
void judge_unread_objects(struct judge *j);
void judge_events(struct judge *j);

#define UNEXPLAINED ((struct explanation){ NULL, NULL })
/* The further arguments are the format of the text. */
#define EXPLAINED(j, advice, ...)                                                                  \
	((struct explanation){ arena_printf((j)->a, __VA_ARGS__), advice })
#define EXPLAINED_FROM(j, quotes, advice, ...)                                                     \
	((struct explanation){ arena_printf((j)->a, __VA_ARGS__), advice, quotes })

/* ---- findings (judge.c) ---- */

/* Only administrators get the text of a finding without `resource`, which judge_about sets. */
void judge_add(struct judge *j, struct finding f);
/* The further arguments are where, text, advice, detail and cause. */
#define JUDGE(j, check, level, ...)                                                                \
	judge_add(j, (struct finding){ CHECK_##check, FINDING_##level, __VA_ARGS__ })
#define JUDGE_AS(j, check, level, ...)                                                             \
	judge_add(j, (struct finding){ CHECK_##check, level, __VA_ARGS__ })
/* The further arguments are text, advice, detail and cause. */
#define JUDGE_ABOUT(j, list, object, check, level, ...)                                            \
	judge_add(j, judge_about(j, list, object,                                                  \
				 (struct finding){ CHECK_##check, FINDING_##level, NULL,           \
						   __VA_ARGS__ }))
void judge_blame(struct judge *j, const char *kind, const char *name);
bool judge_is_blamed(const struct judge *j, const char *kind, const char *name);
bool judge_has_error(const struct judge *j, const char *subject);
bool judge_is_unfit(const struct judge *j, const char *node); /* It or its network is blamed. */
const char *judge_describe(const struct judge *j, const char *advice, const char *resource,
			   const struct value *object); /* Appends a kubectl command. */

#define JUDGE_SET_ASIDE_ADVICE                                                                     \
	"change the object, or delete it if it holds no data, and report this bug of Tripod "      \
	"with 'tripod support'"

/* ---- the object of a finding, and what it quotes (judge_object.c) ---- */

/*
 * Sets `where`, `resource` and `workload`, so that those who may read the object get the finding.
 * `list` is a name of health_lists, or any other resource with its group.
 */
struct finding judge_about(const struct judge *j, const char *list, const struct value *object,
			   struct finding f);
const char *judge_name_resource(const struct judge *j, const char *list); /* "jobs.batch" */
/* For a finding about one object whose words come from another one. NULL quotes nothing. */
enum quotes judge_rate_quote(const struct value *about, const struct value *quoted);
/* Returns `f` with "because" and the cause after its text, and with that advice, if it is known. */
struct finding judge_because(const struct judge *j, struct finding f, struct explanation why);
/* Appends the text of `more`, which may be NULL, and takes its advice if it has one. */
struct finding judge_continue(const struct judge *j, struct finding f,
			      const struct explanation *more);
const struct explanation *judge_remark(const struct judge *j,
				       struct explanation remark); /* A copy. */

/* ---- facts (judge.c) ---- */

const struct value *judge_list(const struct judge *j, const char *resource); /* NULL: not read. */
/* Outside a full examination, a master reads only the pods that may be troubled. */
bool judge_knows_all_pods(const struct judge *j);
const struct value *judge_list_in(const struct judge *j, const char *resource, const char *ns);
const struct value *judge_find(const struct judge *j, const char *resource, const char *ns,
			       const char *name);
const struct value *judge_find_anywhere(const struct judge *j, const char *resource,
					const char *name);         /* Not for pods. */
bool judge_lacks_namespace(const struct judge *j, const char *ns); /* It is set aside. */
/* Its list was read, and lacks it. */
bool judge_is_missing(const struct judge *j, const char *resource, const char *ns,
		      const char *name);
const struct value *judge_find_named(const struct value *list, const char *name);
/* `state`: "ready" or "unready". NULL: there are none. */
const struct value *judge_endpoints(const struct judge *j, const char *service, const char *state);
/* The pod of an endpoint of that Service ("shop/web"), or NULL. */
const struct value *judge_find_target(const struct judge *j, const char *service,
				      const struct value *endpoint);
/* It is stored in another namespace than its object, so the object's owner may not read it. */
bool judge_is_foreign_event(const struct value *event);
const struct value *judge_event(const struct judge *j, const struct value *object);
/* Like judge_container_event, but of any age and kind of object. */
const struct value *judge_event_about(const struct judge *j, const struct value *object,
				      const struct value *container, const char *topic);
const char *judge_text(const struct judge *j, const struct value *v, const char *path);
long long judge_number(const struct value *v, const char *path);
/* Milliseconds since the time at this path; negative if there is none. */
int64_t judge_age_ms(const struct judge *j, const struct value *v, const char *path);
/* Whether there is a time at this path, and the grace period has passed since. */
bool judge_is_old(const struct judge *j, const struct value *v, const char *path);
bool judge_is_settled(const struct judge *j, const struct value *object); /* By its creation. */
bool judge_is_within(const struct judge *j, const struct value *v, const char *path, int64_t ms);
/* A selector that cannot be read matches everything. */
bool judge_selects(const struct judge *j, const struct value *selector, const struct value *object);
/* For selector_match_labels with many objects; it then gives the results of judge_selects. */
const struct selector *judge_read_selector(struct arena *a, const struct value *selector);
bool judge_has_labels(const struct value *wanted, const struct value *labels);
bool judge_probe_failed(const struct value *probe);
const struct value *judge_find_probe(const struct value *machine, const char *type,
				     const char *target);

/* ---- objects as work (judge_work.c) ---- */

struct judge_cursor {
	const struct judge *judge;
	const struct health_list *list;
	struct value_cursor items;
	struct bytes ns, name;
	struct work work; /* Has a subject while an object is judged. */
};
struct judge_cursor judge_cursor_begin(const struct judge *j, const char *resource);
const struct value *judge_cursor_next(struct judge_cursor *c); /* NULL: there are no more. */
void judge_cursor_end(struct judge_cursor *c);
/*
 * For the outermost loop over a list of health_lists. A crash counts against the present object, and
 * objects in the fact `unjudged` are skipped. Lookups still find those.
 */
#define JUDGE_FOR(name, j, resource)                                                               \
	for (struct judge_cursor name##_cursor                                                     \
	     __attribute__((cleanup(judge_cursor_end))) = judge_cursor_begin(j, resource);         \
	     !name##_cursor.items.done; name##_cursor.items.done = true)                           \
		for (const struct value *name; (name = judge_cursor_next(&name##_cursor)) != NULL;)

/* ---- near misses (judge_likeness.c). Only the first searches of a judgement find any. ---- */

bool judge_may_search(const struct judge *j); /* Counts one. */
/* Counts the values in selectors or policies, before each use in a loop. False: conclude nothing. */
bool judge_may_compare(const struct judge *j, const struct value *rules);
/* An object with a similar name in the namespace, or that name in another. NULL: there is none. */
const struct value *judge_find_like(const struct judge *j, const char *resource, const char *ns,
				    const char *name);
/* The same as ", but shop/web does", to follow "does not exist"; or NULL. */
const struct explanation *judge_mention_like(const struct judge *j, const char *resource,
					     const char *ns, const char *name);
/* "web has another value of the label app", for the object that nearly has the labels; or NULL. */
const char *judge_name_near_labels(const struct judge *j, const struct value *wanted,
				   const struct value *objects);

/* ---- sockets of pods (judge_sockets.c) ---- */

const struct value *judge_sockets(const struct judge *j,
				  const struct value *pod); /* NULL: unknown. */
/* Whether one of them takes clients from elsewhere. */
bool judge_listens(const struct value *sockets, const char *protocol, long long port);
/* What the pod does instead of listening at the port. */
struct explanation judge_explain_deaf(const struct judge *j, const struct value *pod,
				      const char *protocol, long long port);

/* ---- why a pod fails ---- */

/* Those that get no answer. (judge_destinations.c) */
void judge_connections(struct judge *j, const struct value *pod);
/* The NetworkPolicy that drops a TCP connection. `server` NULL: no pod. (judge_policies.c) */
struct explanation judge_explain_dropped(const struct judge *j, const struct value *client,
					 const struct value *server, const char *address,
					 int64_t port);
/* The first ConfigMap, Secret or claim that the pod needs and lacks. (judge_references.c) */
struct explanation judge_explain_missing(const struct judge *j, const struct value *pod);
/* The same if the node's cause, which may be NULL, allows it; otherwise that cause. */
struct explanation judge_explain_sources(const struct judge *j, const struct value *pod,
					 const struct cause *cause);
void judge_references(struct judge *j, const struct value *pod); /* For one that runs. */

/* ---- shared by some judges ---- */

bool judge_is_virtual_device(
	struct bytes device); /* Of pods or containers. (judge_node_services.c) */
/* "Services" or "pods", if the machine takes the address for one of those; otherwise NULL. */
const char *judge_name_cluster_range(const struct judge *j, const struct value *m,
				     const struct value *address);
/* A ready pod, which stands for the others. NULL: none is known. (judge_policies.c) */
const struct value *judge_find_backend(const struct judge *j, const char *service);
void judge_policies_of_exposed(struct judge *j, const struct value *service);
/* ", since the workload web is scaled to zero", or "". (judge_services.c) */
const char *judge_mention_scale(const struct judge *j, const struct value *service);
/* By its own name, or by the wildcard that covers it. (judge_acme.c) */
bool judge_is_host_blamed(const struct judge *j, const char *kind, const char *host);
/* Mistakes in hosts and paths. (judge_routing.c) */
void judge_routing(struct judge *j, const struct value *ingress);

/* `last_day`: "2027-01-31", or "" if it is not known. (judge_masters.c) */
void judge_certificate(struct judge *j, enum check_id check, const char *machine,
		       const char *last_day);
/* `disk`: path, bytes, freeBytes, inodes, freeInodes. *ret_text says what is short. (judge_machines.c) */
enum finding_level judge_rate_disk(const struct judge *j, const struct value *disk,
				   const char **ret_text);
/* Reports the last words of a daemon ("master" or "agent"), and returns whether any are known. */
bool judge_ended_daemon(struct judge *j, enum check_id check, const char *daemon, const char *name);
void judge_machine(struct judge *j, const char *name, const struct value *machine);
/* Reports repeated crashes of an agent. Returns whether they would explain its silence. (judge_crashes.c) */
bool judge_agent_crashes(struct judge *j, const char *name);
/* What is known of a machine's firewalls, before the general advice. (judge_network.c) */
const char *judge_suspect_firewall(const struct judge *j, const struct value *machine,
				   const char *advice);

struct explanation judge_explain_cause(const struct cause *cause); /* UNEXPLAINED for NULL. */
/* Of a pod that no node fits, by the scheduler's message. (judge_scheduling.c) */
struct explanation judge_explain_unscheduled(const struct judge *j, const struct value *pod,
					     const char *message);
/* Of a container that has ended. *ret_detail: its message, or "". (judge_containers.c) */
struct explanation judge_explain_exit(const struct judge *j, const struct value *pod,
				      const struct value *container, const char **ret_detail);
/*
 * The last recent warning about a container, or with NULL about the pod itself. `topic` is the
 * Event's reason, or the field of a probe, such as "livenessProbe".
 */
const struct value *judge_container_event(const struct judge *j, const struct value *pod,
					  const struct value *container, const char *topic);
struct explanation judge_explain_probe(const struct judge *j, const struct value *pod,
				       const struct value *container, const char *field);
/* Returns whether the container's status gives a finding. */
bool judge_container(struct judge *j, const struct value *pod, const struct value *container);
/* Adds a finding about a pod; those of one controller are shown as one. (judge_pods.c) */
void judge_report_pod(struct judge *j, const struct value *pod, struct finding f);
/* A pod that uses the claim; NULL: none is known. (judge_volumes.c) */
const struct value *judge_find_user(const struct judge *j, const struct value *claim);
/* For `resource` of a finding at "NAMESPACE/CLAIM". NULL once the claim is gone, since its
 * namespace may have other owners by then. */
const char *judge_name_claims(const struct judge *j, const char *claim);
bool judge_is_default_class(const struct value *class);
/* The examined machine whose Node has this address, or NULL. (judge_addresses.c) */
const struct value *judge_find_machine_at(const struct judge *j, const char *address);
/* For `log` of a finding: the last lines of its log, or "". (judge_containers.c) */
const char *judge_last_words(const struct judge *j, const struct value *pod);
void judge_index_logs(struct judge *j);

/* judge_clients.c. For a pod that is ready. */
void judge_client(struct judge *j, const struct value *pod);
void judge_limits(struct judge *j, const struct value *pod); /* For any that runs. */

/* judge_policies.c. Returns whether NetworkPolicies may keep the probe pod out, rightly or not. */
bool judge_policies_of_service(struct judge *j, const struct value *service);
void judge_policies_of_backend(struct judge *j, const struct value *ingress, const char *service);
/* The name of a policy that limits the connections of this pod to others; NULL: there is none. */
const char *judge_find_egress_policy(const struct judge *j, const struct value *pod);
/* The same, but NULL also if a rule may lead to a master. */
const char *judge_find_policy_against_api(const struct judge *j, const struct value *pod);
/* The port of a pod to which a port of a Service leads; 0: it has none of that name. (judge_services.c) */
int64_t judge_resolve_port(const struct value *service_port, const struct value *pod);
/* A container's port by its name, or by its number and the protocol; NULL: none declares it. */
const struct value *judge_find_port(const struct value *pod, const struct value *wanted,
				    const struct value *protocol);

#endif
