/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The content of a pod's /etc/resolv.conf and /etc/hosts. Pure.
 *
 * The rules are kubelet's: pkg.go.dev/k8s.io/kubernetes/pkg/kubelet/network/dns (GetPodDNS) and the
 * documentation "DNS for Services and Pods". Limits are MaxDNSNameservers, MaxDNSSearchPaths and
 * MaxDNSSearchListChars of the API.
 */
#ifndef AGENT_NETWORK_DNS_RESOLV_CONF_H
#define AGENT_NETWORK_DNS_RESOLV_CONF_H

#include "api/machinery/value.h"

struct resolv_conf_input {
	const char *cluster_dns;    /* NULL or "": the cluster has no DNS. */
	const char *cluster_domain; /* "cluster.local" */
	struct bytes host;          /* Content of the node's resolv.conf. */
};

struct resolv_conf_notes {
	/* ClusterFirst was requested but the cluster has no DNS, so the node's file is used:
	 * kubelet's event MissingClusterDNS. */
	bool missing_cluster_dns;
	/* Entries beyond the limits of the API were omitted: event DNSConfigForming. */
	bool servers_cut, searches_cut;
};

/* Appends the resolv.conf of a pod (storage form with defaults) to `out`. ret_notes may be NULL. */
void resolv_conf_for_pod(const struct value *pod, const struct resolv_conf_input *in,
			 struct buf *out, struct resolv_conf_notes *ret_notes);

/* Returns the nameservers or the search paths of a resolv.conf as one line, in the arena. */
char *resolv_conf_line(struct arena *a, struct bytes file, const char *key);

/* True if the only nameserver is the stub resolver of systemd-resolved (127.0.0.53), which pods
 * cannot reach since it listens on the node's loopback interface. */
bool resolv_conf_is_stub(struct bytes file);

/* Returns the number of nameservers of a resolv.conf, at most `max`, in order. Text is in the
 * arena. */
size_t resolv_conf_nameservers(struct arena *a, struct bytes file, const char **ret, size_t max);

/*
 * Appends /etc/hosts. For a pod with its own network: fixed entries, a line for each address, and
 * hostAliases. With hostNetwork: the node's file (`host`) and hostAliases. hostname: of the pod;
 * domain: "sub.ns.svc.cluster.local", "" = none.
 */
void hosts_for_pod(const struct value *pod, const char *const *ips, size_t ip_count,
		   const char *hostname, const char *domain, struct bytes host, struct buf *out);

#endif
