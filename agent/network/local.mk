# agent/network: pod network, service proxy and DNS of a node.
noinst_LIBRARIES += agent/network/libnetwork.a
agent_network_libnetwork_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(NFTABLES_CFLAGS) $(CONNTRACK_CFLAGS) $(LDNS_CFLAGS)
# Libraries to link after agent/network/libnetwork.a.
NETWORK_LIBS = $(NFTABLES_LIBS) $(CONNTRACK_LIBS) $(LDNS_LIBS)
agent_network_libnetwork_a_SOURCES = \
	agent/network/announce.c \
	agent/network/announce.h \
	agent/network/attach.c \
	agent/network/attach.h \
	agent/network/attach_record.c \
	agent/network/attach_record.h \
	agent/network/backends.h \
	agent/network/balancer_addresses.c \
	agent/network/balancer_addresses.h \
	agent/network/balancers.c \
	agent/network/balancers.h \
	agent/network/change_times.c \
	agent/network/change_times.h \
	agent/network/cidr.c \
	agent/network/cidr.h \
	agent/network/cni.h \
	agent/network/cni_conf.c \
	agent/network/cni_run.c \
	agent/network/conntrack.c \
	agent/network/conntrack.h \
	agent/network/dns.h \
	agent/network/dns_forward.c \
	agent/network/dns_forward.h \
	agent/network/dns_records.c \
	agent/network/dns_server.c \
	agent/network/dns_server.h \
	agent/network/dns_wire.c \
	agent/network/election.c \
	agent/network/election.h \
	agent/network/firewall.c \
	agent/network/firewall.h \
	agent/network/firewall_listing.c \
	agent/network/firewall_listing.h \
	agent/network/health_ports.c \
	agent/network/health_ports.h \
	agent/network/iproute.c \
	agent/network/iproute.h \
	agent/network/link_state.c \
	agent/network/link_state.h \
	agent/network/netlink.c \
	agent/network/netlink.h \
	agent/network/network.c \
	agent/network/network.h \
	agent/network/nft.c \
	agent/network/nft.h \
	agent/network/nft_events.c \
	agent/network/nft_events.h \
	agent/network/node_rows.c \
	agent/network/node_rows.h \
	agent/network/pod_bridge.c \
	agent/network/pod_bridge.h \
	agent/network/pod_sources.c \
	agent/network/pod_sources.h \
	agent/network/policy.c \
	agent/network/policy.h \
	agent/network/policy_rows.c \
	agent/network/policy_rows.h \
	agent/network/policy_rules.c \
	agent/network/proxy.c \
	agent/network/proxy.h \
	agent/network/proxy_addresses.c \
	agent/network/proxy_backends.c \
	agent/network/proxy_elements.c \
	agent/network/proxy_flows.c \
	agent/network/proxy_impl.h \
	agent/network/proxy_rules.c \
	agent/network/resolv_conf.c \
	agent/network/resolv_conf.h \
	agent/network/routes.c \
	agent/network/routes.h \
	agent/network/routing.c \
	agent/network/routing.h \
	agent/network/rules.c \
	agent/network/rules.h \
	agent/network/services.c \
	agent/network/services.h \
	agent/network/setup.c \
	agent/network/setup.h \
	agent/network/source_prefixes.c \
	agent/network/source_prefixes.h \
	agent/network/sysctl.c \
	agent/network/sysctl.h
$(agent_network_libnetwork_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/agent/check-network
tests_unit_agent_check_network_CPPFLAGS = $(agent_network_libnetwork_a_CPPFLAGS)
tests_unit_agent_check_network_SOURCES = \
	tests/lib/sample.c \
	tests/lib/sample.h \
	tests/unit/agent/change_times.c \
	tests/unit/agent/cni.c \
	tests/unit/agent/dns.c \
	tests/unit/agent/election.c \
	tests/unit/agent/firewall_listing.c \
	tests/unit/agent/policy.c \
	tests/unit/agent/policy_wait.c \
	tests/unit/agent/proxy.c \
	tests/unit/agent/proxy_world.c \
	tests/unit/agent/proxy_world.h \
	tests/unit/agent/resolv_conf.c \
	tests/unit/agent/setup.c \
	tests/unit/agent/source_prefixes.c
tests_unit_agent_check_network_LDADD = tests/lib/libtest.a agent/network/libnetwork.a api/client/libclient.a api/machinery/libmachinery.a net/libnet.a \
	proto/libproto.a $(MACHINERY_LIBS) $(NET_LIBS) $(NETWORK_LIBS)
$(tests_unit_agent_check_network_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

# The proxy's rules in the kernel, timed (docs/benchmarks.md); as root, in a namespace of its own.
EXTRA_PROGRAMS += tests/bench/proxy-rules
tests_bench_proxy_rules_SOURCES = tests/bench/proxy_rules.c
tests_bench_proxy_rules_LDADD = agent/network/libnetwork.a api/client/libclient.a api/machinery/libmachinery.a net/libnet.a proto/libproto.a \
	$(MACHINERY_LIBS) $(NET_LIBS) $(NETWORK_LIBS)
$(tests_bench_proxy_rules_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

# A node's network alone, over objects from files, for tests/e2e/75-network.
EXTRA_PROGRAMS += tests/e2e/netnode
tests_e2e_netnode_SOURCES = tests/e2e/check/netnode.c
tests_e2e_netnode_LDADD = agent/network/libnetwork.a api/client/libclient.a api/machinery/libmachinery.a net/libnet.a proto/libproto.a \
	$(MACHINERY_LIBS) $(NET_LIBS) $(NETWORK_LIBS)
$(tests_e2e_netnode_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

# ---- fuzzing: see tests/fuzz/fuzz_dns.c ----
tests_fuzz_fuzz_dns_SOURCES = tests/fuzz/fuzz.h tests/fuzz/fuzz_dns.c tests/fuzz/replay.c
tests_fuzz_fuzz_dns_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_dns_LDADD = agent/network/libnetwork.a api/client/libclient.a api/machinery/libmachinery.a net/libnet.a proto/libproto.a \
	$(MACHINERY_LIBS) $(NET_LIBS) $(NETWORK_LIBS)
$(tests_fuzz_fuzz_dns_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_firewall_SOURCES = tests/fuzz/fuzz.h tests/fuzz/fuzz_firewall.c tests/fuzz/replay.c
tests_fuzz_fuzz_firewall_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_firewall_LDADD = agent/network/libnetwork.a base/libbase.a $(MACHINERY_LIBS)
$(tests_fuzz_fuzz_firewall_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
EXTRA_DIST += tests/lib/dns_peer.py tests/lib/netlab.sh tests/bench/bench-network
bench-network: tests/e2e/netnode tests/bench/proxy-rules
	BUILD=$(abs_top_builddir) $(top_srcdir)/tests/bench/bench-network
.PHONY: bench-network
