/* SPDX-License-Identifier: Apache-2.0 */
/* Causes that are traced through several objects, each beside similar states that must stay silent. */
#include "api/machinery/codec/json.h"
#include "health/health.h"
#include "health/examine/sockets.h"
#include "tests/lib/test.h"
#include "tests/unit/daemon/health_cases.h"

#define X                                                                                          \
	"metadata: {namespace: s, name: x, uid: x, labels: {app: shop}, creationTimestamp: " OLD   \
	"}, "
#define POD(container, spec)                                                                       \
	"{" X "spec: {nodeName: a, containers: [{name: c, " container "}], " spec                  \
	"}, status: {phase: Running, conditions: [{type: Ready, status: 'True'}], "                \
	"containerStatuses: [{name: c, state: {running: {startedAt: " OLD "}}}]}}"
#define MACHINE(pod)                                                                               \
	"machines: [{name: a, network: {clusterDomain: k.test, serviceCIDR: 10.96.0.0/16}, pods: " \
	"{x: {" pod "}}}], "
/* The Service t/orders leads from port 80 to port 8080 of a pod. */
#define CLIENT(container, spec, more)                                                              \
	"objects: {pods: [" POD(                                                                   \
		container,                                                                         \
		spec) ", {metadata: {namespace: t, name: z, uid: z}}], namespaces: [{metadata: "   \
		      "{name: s, labels: {team: a}}}, {metadata: {name: t}}], services: "          \
		      "[{metadata: {namespace: t, name: orders}, spec: {clusterIPs: [10.96.0.7], " \
		      "ports: [{port: 80, targetPort: 8080}]}}, {metadata: {namespace: s, name: "  \
		      "idle}}], endpointslices: [{metadata: {namespace: t, labels: "               \
		      "{kubernetes.io/service-name: orders}}, endpoints: [{addresses: "            \
		      "[10.244.0.7], targetRef: {uid: z}}]}], " more "}"

#define POLICY(ns, spec)                                                                           \
	"networkpolicies: [{metadata: {namespace: " ns ", name: p}, spec: {" spec "}}]"
#define HANGS(address, policy)                                                                     \
	MACHINE("sockets: [{kind: unanswered, port: 80, address: " address "}]")                   \
	CLIENT("", "", policy)
#define OUT(rule) POLICY("s", "policyTypes: [Egress], egress: [{" rule "}]")
#define IN(peer)  POLICY("t", "policyTypes: [Ingress], ingress: [{from: [{" peer "}]}]")

TEST(health, evaluates_policies_for_a_connection)
{
	static const struct health_case cases[] = {
		{ HANGS("10.96.0.7", OUT("ports: [{port: 80}]")), "warning pod s/x",
		  "port 8080 of t/z" },
		{ HANGS("10.96.0.7", OUT("ports: [{port: 8080}]")), "" },
		{ HANGS("10.96.0.7", OUT("to: [{podSelector: {}}]")), "warning pod s/x" },
		{ HANGS("10.96.0.7", OUT("to: [{namespaceSelector: {}}]")), "" },
		{ HANGS("10.96.0.7", IN("podSelector: {}")), "warning pod s/x",
		  "t/p does not admit" },
		{ HANGS("10.96.0.7", IN("namespaceSelector: {matchLabels: {team: a}}")), "" },
		{ HANGS("10.96.0.7", IN("namespaceSelector: {matchLabels: {team: b}}")),
		  "warning pod s/x" },
		{ HANGS("192.0.2.1", OUT("to: [{ipBlock: {cidr: 0.0.0.0/0}}]")), "" },
		{ HANGS("192.0.2.1",
			OUT("to: [{ipBlock: {cidr: 0.0.0.0/0, except: [192.0.2.0/24]}}]")),
		  "warning pod s/x", "outside" },
		{ CLIENT("", "", IN("podSelector: {}")), "" },
		{ CLIENT("", "",
			 "networkpolicies: [{" X "spec: {ingress: [{from: [{namespaceSelector: "
			 "{matchLabels: {name: t}}}]}]}}]"),
		  "warning policy s/x", "t lacks the label name" },
		{ CLIENT("", "",
			 "networkpolicies: [{" X "spec: {ingress: [{from: [{namespaceSelector: "
			 "{matchLabels: {name: later}}}]}]}}]"),
		  "" },
		{ CLIENT("", "",
			 "networkpolicies: [{" X
			 "spec: {podSelector: {matchLabels: {app: Shop}}}}]"),
		  "warning policy s/x", "another value" },
		{ CLIENT("", "",
			 "networkpolicies: [{" X
			 "spec: {podSelector: {matchLabels: {app: later}}}}]"),
		  "" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define MOUNTS(mount, source, more)                                                                \
	CLIENT("volumeMounts: [{name: v, mountPath: /data, " mount "}]",                           \
	       "volumes: [{name: v, " source "}]", more)
#define MAP "configMap: {name: settings}"
#define EDITED(time)                                                                               \
	"ConfigMap: [{metadata: {namespace: s, name: settings}, edits: [{time: " time              \
	", keys: [k]}]}]"

TEST(health, names_the_mount_or_variable_of_a_pod)
{
	static const struct health_case cases[] = {
		{ MOUNTS("subPath: k", MAP, EDITED(LATELY)), "warning pod s/x",
		  "subPath keeps the old" },
		{ MOUNTS("subPath: k", MAP, EDITED(OLD)), "" },
		{ MOUNTS("subPath: other", MAP, EDITED(LATELY)), "" },
		{ MOUNTS("", MAP, EDITED(LATELY)), "" },
		{ MOUNTS("", "configMap: {name: setings}", EDITED(OLD)), "warning pod s/x",
		  "but settings does" },
		{ MOUNTS("", "configMap: {name: a, optional: true}", "ConfigMap: []"), "" },
		{ MACHINE("throttled: 900, periods: 1000") CLIENT("", "", ""), "warning pod s/x",
		  "CPU limit" },
		{ MACHINE("throttled: 500, periods: 1000") CLIENT("", "", ""), "" },
		{ MACHINE("memoryKills: 2") CLIENT("", "", ""), "warning pod s/x", "memory" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define INGRESS(annotation, spec)                                                                  \
	"objects: {ingresses: [{metadata: {namespace: s, name: x, creationTimestamp: " OLD         \
	", annotations: {" annotation "}}, spec: {ingressClassName: tripod, " spec                 \
	"}, status: {loadBalancer: {ingress: [{}]}}}]}"
#define RULE(path, type)                                                                           \
	"rules: [{host: a.b.test, http: {paths: [{path: '" path "', pathType: " type "}]}}], "
#define NGINX            "nginx.ingress.kubernetes.io/"
#define GOT(code, count) "traffic: {ingresses: {s/x: {requests: 10, '" code "': " count "}}}, "

TEST(health, finds_ingresses_that_route_otherwise_than_meant)
{
	static const struct health_case cases[] = {
		{ INGRESS(NGINX "rewrite-target: /$2", RULE("/a(.*)", "Prefix")),
		  "warning Ingress s/x", "names a group" },
		{ INGRESS(NGINX "rewrite-target: /$2", RULE("/a(/|$)(.*)", "Prefix")), "" },
		{ INGRESS(NGINX "rewrite-target: /", RULE("/a", "Prefix")), "warning Ingress s/x",
		  "has no group" },
		{ INGRESS(NGINX "rewrite-target: /", RULE("/", "Prefix")), "" },
		{ INGRESS("", RULE("/", "Exact")), "warning Ingress s/x", "Prefix" },
		{ INGRESS("", RULE("/", "Prefix") "tls: [{hosts: ['*.test']}]"),
		  "warning Ingress s/x", "self-signed" },
		{ INGRESS("", RULE("/", "Prefix") "tls: [{hosts: ['*.b.test']}]"), "" },
		{ INGRESS("", "rules: [{host: a}, {http: {}}]"), "warning Ingress s/x", "dash" },
		{ GOT("404", "10") INGRESS("", RULE("/a", "Prefix")), "warning Ingress s/x",
		  "prefix" },
		{ GOT("404", "9") INGRESS("", RULE("/a", "Prefix")), "" },
		{ GOT("404", "10") INGRESS("", RULE("/", "Prefix")), "" },
		{ GOT("403", "10")
			  INGRESS(NGINX "allowlist-source-range: 10.0.0.0/8", RULE("/", "Prefix")),
		  "warning Ingress s/x", "ingressProxies" },
		{ GOT("403", "10") INGRESS("", RULE("/", "Prefix")), "" },
		{ GOT("504", "6") INGRESS("", RULE("/", "Prefix")), "warning Ingress s/x",
		  "timeout" },
		{ GOT("504", "5") INGRESS("", RULE("/", "Prefix")), "" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define READY_NODE(name)                                                                           \
	"{metadata: {name: " name "}, status: {addresses: [{type: InternalIP, address: "           \
	"10.0.0.1}], conditions: [{type: Ready, status: 'True'}]}}"
#define BOUND(volume)                                                                              \
	"nodes: [" READY_NODE("a") ", " READY_NODE(                                                \
		"b") "], persistentvolumeclaims: [{" X                                             \
		     "spec: {volumeName: d, resources: {requests: {storage: 2Gi}}}}], "            \
		     "persistentvolumes: [{metadata: {name: d}, spec: {claimRef: {namespace: s, "  \
		     "name: x}, accessModes: "                                                     \
		     "[ReadWriteOnce], " volume "}}]"
#define CLAIM "persistentVolumeClaim: {claimName: x}"
#define EXTERNAL(address, port)                                                                    \
	"machines: [{name: a, subnets: [10.0.0.1/24], sockets: [{kind: TCP, port: 22}]}], "        \
	"objects: {pods: [], nodes: [" READY_NODE("a") "], services: [{" X                         \
						       "spec: {externalIPs: [" address             \
						       "], ports: [{protocol: TCP, port: " port    \
						       "}]}}]}"
#define WARNED(last)                                                                               \
	"events: [{type: Warning, reason: R, count: 99, firstTimestamp: " OLD                      \
	", lastTimestamp: " last ", involvedObject: {kind: Pod, namespace: s, name: x, uid: x}}]"
#define DENIED(group)                                                                              \
	"status: {hasLeader: true, members: [{denials: [{who: 'system:serviceaccount:s:a', "       \
	"count: 9, lastedMs: 9000, what: 'cannot list resource \"jobs\" in API group \"batch\" "   \
	"at the cluster scope'}]}]}, objects: {pods: [" POD(                                       \
		"", "serviceAccountName: a") "], clusterrolebindings: [], rolebindings: [{" X      \
					     "roleRef: {kind: Role, name: x}, subjects: [{kind: "  \
					     "ServiceAccount, name: a}]}], roles: [{" X            \
					     "rules: [{resources: [jobs], apiGroups: [" group      \
					     "]}]}]}"

TEST(health, finds_objects_without_their_intended_effect)
{
	static const struct health_case cases[] = {
		{ MOUNTS("", CLAIM, BOUND("hostPath: {}")), "warning volume s/x", "nodeAffinity" },
		{ MOUNTS("", CLAIM, BOUND("hostPath: {}, nodeAffinity: {}")), "" },
		{ MOUNTS("", CLAIM, BOUND("capacity: {storage: 1Gi}")), "warning volume s/x",
		  "enlarges" },
		{ CLIENT("", "volumes: [{name: v, " CLAIM "}]", BOUND("")), "warning volume s/x",
		  "volumeMounts" },
		{ EXTERNAL("10.0.0.1", "22"), "warning port s/x", "port 22" },
		{ EXTERNAL("10.0.0.1", "23"), "" },
		{ EXTERNAL("10.0.0.9", "23"), "warning Service s/x", "announce" },
		{ EXTERNAL("192.0.2.1", "23"), "" },
		{ CLIENT("", "", WARNED(NEW_TIME)), "warning event s/x" },
		{ CLIENT("", "", WARNED(LATELY)), "" },
		{ DENIED("apps"), "warning RBAC s/a", "other apiGroups" },
		{ DENIED("batch"), "warning RBAC s/a", "only within the namespace" },
		{ "troubled: [{" X "lastTransitionTime: " OLD "}]", "warning object s/x" },
		{ "troubled: [{" X "lastTransitionTime: " NEW_TIME "}]", "" },
		{ OBJECTS("helmcharts: [], helmchartconfigs: [{" X "}]"), "warning object s/x" },
		{ OBJECTS("helmcharts: [{" X "}], helmchartconfigs: [{" X "}]"), "" },
		{ OBJECTS("statefulsets: [{" X
			  "spec: {updateStrategy: {type: OnDelete}}, status: {replicas: 1}}]"),
		  "warning workload s/x", "OnDelete" },
		{ OBJECTS("pods: [], services: [{" X
			  "spec: {type: ExternalName, externalName: a.t.svc}}]"),
		  "warning Service s/x", "domain" },
		{ OBJECTS("pods: [], services: [{" X
			  "spec: {type: ExternalName, externalName: a.example}}]"),
		  "" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

TEST(health, hides_credentials_in_details)
{
	static const char *const cases[][2] = {
		{ "user=a PASSWORD='b c' failed", "user=a PASSWORD=(hidden) failed" },
		{ "{\"api_key\": \"b\"}", "{\"api_key\":(hidden)}" },
		{ "open: a:b@tcp(db:3306)", "open: a:(hidden)@tcp(db:3306)" },
		{ "{'password': 'b', 'user': 'a'}", "{'password':(hidden), 'user': 'a'}" },
		{ "{\\\"token\\\":\\\"b c\\\"} failed", "{\\\"token\\\":(hidden)} failed" },
		{ "password=\"b\\\"c\" failed", "password=(hidden) failed" },
		{ "password = b", "password =(hidden)" },
		{ "{User:a Password:b Port:1}", "{User:a Password:(hidden) Port:1}" },
		{ "run --password b --user a", "run --password (hidden) --user a" },
		{ "X-Api-Key: b", "X-Api-Key:(hidden)" },
		{ "AccountKey=b", "AccountKey=(hidden)" },
		{ "token: b7", "token:(hidden)" },
		{ "Authorization: token b", "Authorization: token (hidden)" },
		{ "open /token: no such file", "open /token: no such file" },
		{ "password authentication failed", "password authentication failed" },
		{ "Bearer b", "Bearer (hidden)" },
		{ "secret \"a\" not found", "secret \"a\" not found" },
	};
	struct findings list = { 0 };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		health_findings_add(&a, &list,
				    (struct finding){ .text = "", .detail = cases[i][0] });
		CHECK_STR(list.items[i].detail, cases[i][1]);
	}
}

TEST(health, keeps_no_value_of_a_secret)
{
	scoped_arena a = { 0 };
	const struct value secret =
		health_case_parse(&a, "data: {one: YQo=, two: YQpiCg==, .dockerconfigjson: "
				      "eyJhdXRocyI6eyJodHRwczovL3I6MS92MiI6eyJhdXRoIjoieCJ9fX0=}");
	const struct value facts = health_describe_secret(&a, &secret);

	CHECK_STR(arena_json_text(&a, &facts),
		  "{\"type\":\"\",\"hasKey\":false,\"registries\":[\"r:1\"]}");
}

TEST(health, reads_the_sockets_of_the_kernel)
{
	static const char table[] = "  sl local_address rem_address st tx rx tr tm retrnsmt\n"
				    " 0: 7F00007F:0050 00000000:0000 0A 0:0 00:0 00000000\n"
				    " 1: 7F00007F:0050 00000000:0000 0A 0:0 00:0 00000000\n"
				    " 2: 0A00000A:9000 0A01010A:0051 02 0:0 01:0 00000001\n"
				    " 3: 0A00000A:9001 0A01010A:0052 02 0:0 01:0 00000000\n"
				    " 4: 0A00000A:9002 0A01010A:0053 01 0:0 01:0 00000001\n";
	scoped_arena a = { 0 };
	const struct value wanted =
		health_case_parse(&a, "list: [{kind: TCP, address: 127.0.0.127, port: 80}, {kind: "
				      "unanswered, address: 10.1.1.10, port: 81}]");
	struct value list = value_list();

	CHECK(sockets_parse(&a, BYTES_STR(table), false, &list));
	CHECK(value_equal(&a, &list, value_get(&wanted, "list")));
}

#define HOST(address, filters)                                                                     \
	"machines: [{name: a, filters: [" filters                                                  \
	"], sockets: [{kind: TCP, port: 9100, address: " address                                   \
	"}], pods: {x: {sockets: [{kind: unanswered, address: 10.0.0.1, port: 9100}]}}}], "
#define SCRAPES CLIENT("", "", "nodes: [" READY_NODE("a") "]")
#define ASKS(server)                                                                               \
	"machines: [{network: {clusterDNS: 10.96.0.10}}], " CLIENT(                                \
		"", "dnsPolicy: None, dnsConfig: {nameservers: [" server "]}", "")
#define TAINTED(key)                                                                               \
	OBJECTS("nodes: [{metadata: {name: b, creationTimestamp: " OLD                             \
		"}, spec: {taints: [{key: " key                                                    \
		"}]}, " IS("Ready", "True") "}, " READY_NODE("a") "]")

TEST(health, compares_pods_with_their_nodes)
{
	static const struct health_case cases[] = {
		{ HOST("127.0.0.1", "") SCRAPES, "warning pod s/x", "only on localhost" },
		{ HOST("0.0.0.0", "site") SCRAPES, "warning pod s/x", "firewall" },
		{ HOST("0.0.0.0", "") SCRAPES, "" },
		{ ASKS("10.43.0.10"), "warning pod s/x", "dnsConfig" },
		{ ASKS("10.96.0.10"), "" },
		{ TAINTED("a.test/uninitialized"), "warning node b" },
		{ TAINTED("a.test/gpu"), "" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}

#define CUT_OFF(a, b)                                                                              \
	"machines: [{name: a, " a                                                                  \
	", pod: {addresses: []}, probes: [{type: tcp, target: b, result: timeout}]}, {name: b, " b \
	"}]"

TEST(health, names_particulars_of_links)
{
	static const struct health_case cases[] = {
		{ CUT_OFF("deviceHardware: m", "deviceHardware: m"), "error pod network a",
		  "same MAC" },
		{ CUT_OFF("subnets: [10.0.0.1/24]", "subnets: [10.0.1.1/16]"),
		  "error pod network a", "netmasks" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}
